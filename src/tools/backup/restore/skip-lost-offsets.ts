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
import { configure } from "./topic-admin-requests.js";
import type { TopicPlan } from "./types.js";

/** @returns notes */
export async function skipLostOffsets(side: ClusterClient, topics: readonly TopicPlan[]): Promise<readonly string[]> {
  // No offset was ever used under a new name, and the registry skips ids instead.
  const wanted = topics.filter(({ name, stored }) => name === stored.name && name !== SCHEMAS_TOPIC);
  const unsupported: string[] = [];
  await forEachConcurrently(wanted, async ({ name, cuts, replacedEnd }) => {
    const known = cuts.reduce((max, { log }) => Math.max(max, log.end), replacedEnd);
    const first = Math.min(offsetAfterLoss(known), FIRST_NEW_OFFSET_MAX);
    await configure(side, name, new Map([[FIRST_PRODUCED_OFFSET, String(first)]])).catch((error: unknown) => {
      if (!isRejectedWith(error, "INVALID_CONFIG")) throw error;
      unsupported.push(name);
    });
  });
  if (unsupported.length === 0) return [];
  return [
    `this cluster runs an older version, so new records in ${someNames(unsupported.sort())} reuse the offsets of lost records: upgrade it, and run this command again before producers start`,
  ];
}
