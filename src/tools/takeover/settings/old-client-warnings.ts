/** Nodes support the request versions of Kafka 4 (KIP-896). Kafka's files do not record which versions clients use. */
import type { TakeoverReport } from "../types.js";
import { WARNING } from "../warning-marker-phrases.js";

export function oldClientNotes({ cluster }: TakeoverReport): readonly string[] {
  if (cluster === null || cluster.origin === "kontiki-zookeeper" || Number.parseInt(cluster.version ?? "3") >= 4)
    return [];
  return [
    `clients that are ${WARNING.tooOldForKafka4} will fail: upgrade those older than Kafka 2.1, and remove settings that pin an old protocol, such as api.version.request=false. From 3.7, Kafka's metric DeprecatedRequestsPerSec shows them`,
  ];
}
