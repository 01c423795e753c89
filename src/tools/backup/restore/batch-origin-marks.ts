/**
 * The origin mark that a restore writes into each batch, so that a later restore can recognize the batch.
 *
 * The mark encodes the topic id and the batch's leader epoch in the source cluster. Two logs that have the same epoch
 * at an offset are identical up to that offset. A later restore can therefore tell whether its backup continues a
 * restored log, even if the original backup has been pruned. A restore with --until omits records that a later restore
 * could not add, so its mark identifies only that backup and time. Older Kontiki versions used that kind of mark for
 * all batches.
 */
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import type { BatchHeader } from "../../../protocol/records/batch.js";
import { hasOriginMark, MARKED } from "../../../protocol/records/origin-mark.js";
import { originOf } from "../../copy/convert-fetched-batches.js";
import type { StoredLog } from "../manifest.js";

/** How far a mark's epoch may exceed the backup's last epoch. An older or empty backup lacks the newer epochs. */
const UNKNOWN_EPOCHS = 4_096;

export const markOfBackup = (backup: string, topicId: Uuid, untilMs: number): number =>
  originOf(`${backup} ${topicId} ${untilMs}`);

export const markOfEpoch = (topicId: Uuid, epoch: number): number =>
  MARKED + ((originOf(`restored ${topicId}`) + Math.max(0, epoch)) % MARKED);

/** @returns null if an ordinary producer wrote the batch */
export const markOf = (header: BatchHeader): number | null => (hasOriginMark(header) ? header.baseSequence : null);

export const lastEpochOf = ({ chunks }: Pick<StoredLog, "chunks">): number => chunks.at(-1)?.last.epoch ?? 0;

/** @returns null if the mark does not belong to this topic */
export function epochOfMark(mark: number, topicId: Uuid, log: Pick<StoredLog, "chunks">): number | null {
  const epoch = (mark - markOfEpoch(topicId, 0) + MARKED) % MARKED;
  return epoch <= lastEpochOf(log) + UNKNOWN_EPOCHS ? epoch : null;
}
