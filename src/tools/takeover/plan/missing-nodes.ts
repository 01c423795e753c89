import type { NodeId } from "../../../platform/base/ids.js";
import type { NodeSurvey } from "../types.js";
import { ascending, brokersWithReplicas, countingCopy, kafkaVoters } from "./metadata-copy.js";

/**
 * The voters, and the brokers that have replicas, whose survey has not come and that are not left out: ascending. A
 * survey may bring newer metadata, so this is asked again after each.
 */
export function missingNodes(
  surveys: readonly NodeSurvey[],
  { without }: { readonly without: readonly NodeId[] },
): NodeId[] {
  const cluster = countingCopy(surveys);
  const ofKafka = cluster === null ? [] : [...kafkaVoters(cluster, surveys), ...brokersWithReplicas(cluster)];
  return ascending([...surveys.flatMap(({ voters }) => voters), ...ofKafka]).filter(
    (id) => !without.includes(id) && !surveys.some(({ nodeId }) => nodeId === id),
  );
}
