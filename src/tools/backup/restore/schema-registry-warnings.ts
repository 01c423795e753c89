/** A restore's messages about the schema registry's topic. */
import { SCHEMAS_TOPIC } from "../../../protocol/schemas/schemas-topic-name.js";
import { encodeAgain, OTHER_IDS, SCHEMAS_LEFT_OUT } from "../../schemas/schema-id-warnings.js";
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import type { Manifest } from "../manifest.js";
import type { TopicPlan } from "./types.js";

/**
 * If the topic id matches the backup, the topic has only grown and its schema ids are valid. Otherwise they may
 * conflict.
 */
export const isOtherRegistry = ({ name, action, existing, stored }: TopicPlan): boolean =>
  name === SCHEMAS_TOPIC && action === "replace" && existing !== stored.id;

export const WAYS_PAST_REGISTRY: readonly string[] = [
  `${SCHEMAS_TOPIC} stores the schema registry's data: ${OTHER_IDS}`,
  "restore into a cluster that has no schemas yet",
  encodeAgain("that cluster"),
  "--topic restores individual topics, which is safe if their records contain no schema ids",
];

/** @param existing the topic id of the cluster's own schemas topic */
export function schemaNotes(
  manifest: Manifest,
  topics: readonly TopicPlan[],
  existing: Uuid | null,
): readonly string[] {
  if (topics.some(isOtherRegistry))
    return [`${SCHEMAS_TOPIC} is replaced by the topic of a different registry: ${OTHER_IDS}`];
  const stored = manifest.topics.find(({ name }) => name === SCHEMAS_TOPIC);
  if (stored === undefined || stored.id === existing || topics.length === 0) return [];
  if (topics.some((one) => one.stored.name === SCHEMAS_TOPIC)) return [];
  return [existing === null ? SCHEMAS_LEFT_OUT : `the backup's ${SCHEMAS_TOPIC} is not included: ${OTHER_IDS}`];
}
