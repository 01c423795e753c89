/**
 * Keeps new records from getting the offsets of records that were lost after the backup. An application that stores its
 * offsets elsewhere would skip them.
 *
 * The restore only stores the first new offset, and the leader skips to it before the first produced record. Until
 * then, the log ends where the backup does, so a newer backup can still be restored on top.
 */
import { FIRST_NEW_OFFSET_MAX, FIRST_PRODUCED_OFFSET, offsetAfterLoss } from "../../../client/admin/topics.js";
import type { ClusterClient } from "../../../client/cluster/cluster-client.js";
import { isRejectedWith } from "../../../client/cluster/errors.js";
import { someNames } from "../../../platform/format/lists.js";
import { SCHEMAS_TOPIC } from "../../../protocol/schemas/schemas-topic-name.js";
import { forEachConcurrently } from "../throttle.js";
import { configure, createTopic } from "./topic-admin-requests.js";
import { newTopic, type TopicSpec } from "./topic-specs.js";
import type { TopicPlan } from "./types.js";

// No offset was ever used under a new name, and the registry skips ids instead.
const needsSkip = ({ name, stored }: TopicPlan) => name === stored.name && name !== SCHEMAS_TOPIC;

function skipSetting({ cuts, replacedEnd }: TopicPlan) {
  // A topic that is kept from the bucket may end later than the backup.
  const known = cuts.reduce((max, { log, tail }) => Math.max(max, log.end, tail?.end ?? 0), replacedEnd);
  return [FIRST_PRODUCED_OFFSET, String(Math.min(offsetAfterLoss(known), FIRST_NEW_OFFSET_MAX))] as const;
}

/** Stores the first new offset with the topic, because a resumed restore cannot see where a replaced topic ended. */
export async function createSkippingTopic(side: ClusterClient, topic: TopicSpec): Promise<void> {
  const plain = newTopic(topic);
  if (!needsSkip(topic)) return createTopic(side, plain);
  const settings = new Map([...plain.settings, skipSetting(topic)]);
  await createTopic(side, { ...plain, settings }).catch((error: unknown) => {
    if (!isRejectedWith(error, "INVALID_CONFIG")) throw error;
    return createTopic(side, plain); // 0.6.0 lacks the setting, which `skipLostOffsets` reports
  });
}

/** @returns why the restore is not complete */
export async function skipLostOffsets(side: ClusterClient, topics: readonly TopicPlan[]): Promise<readonly string[]> {
  const unsupported: string[] = [];
  await forEachConcurrently(topics.filter(needsSkip), async (topic) => {
    await configure(side, topic.name, new Map([skipSetting(topic)])).catch((error: unknown) => {
      if (!isRejectedWith(error, "INVALID_CONFIG")) throw error;
      unsupported.push(topic.name);
    });
  });
  if (unsupported.length === 0) return [];
  return [
    `this cluster runs an older version, so new records in ${someNames(unsupported.sort())} reuse the offsets of lost records: upgrade it, and run this command again before producers start`,
  ];
}
