/**
 * The mark that a restore gives each batch, by which a later one knows it. Pure.
 *
 * It stands for the topic's id and the leader epoch that the batch had in the source. Two logs that have the same epoch at an offset are the same up to there, so any later
 * backup can tell whether it continues a restored log, also when the backup that filled it has been pruned. A restore with --until leaves out records that a later one could
 * not add, so its mark stands for that backup and time alone. Earlier builds gave such a mark to all batches.
 */
import type { Uuid } from "../../../platform/base/ids.js";
import type { BatchHeader } from "../../../protocol/records/batch.js";
import { originOf } from "../../copy/batches.js";
import type { StoredLog } from "../manifest.js";

/** Each mark has this bit, and none above it. */
const MARKED = 2 ** 30;
/** A backup that is older than the restored log, or has no batch, lacks its epochs. */
const UNKNOWN_EPOCHS = 4_096;

export const markOfBackup = (backup: string, topicId: Uuid, untilMs: number): number =>
  originOf(`${backup} ${topicId} ${untilMs}`);

export const markOfEpoch = (topicId: Uuid, epoch: number): number =>
  MARKED + ((originOf(`restored ${topicId}`) + Math.max(0, epoch)) % MARKED);

/** @returns null for a batch of a producer */
export const markOf = ({ producerId, baseSequence }: BatchHeader): number | null =>
  producerId === -1n && baseSequence >= MARKED ? baseSequence : null;

export const lastEpochOf = ({ chunks }: Pick<StoredLog, "chunks">): number => chunks.at(-1)?.last.epoch ?? 0;

/** @returns null if the mark is not of this topic */
export function epochOfMark(mark: number, topicId: Uuid, log: Pick<StoredLog, "chunks">): number | null {
  const epoch = (mark - markOfEpoch(topicId, 0) + MARKED) % MARKED;
  return epoch <= lastEpochOf(log) + UNKNOWN_EPOCHS ? epoch : null;
}
