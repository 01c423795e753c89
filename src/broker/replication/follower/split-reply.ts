/** A partition that is catching up may fill a whole response, with 100,000 small batches that take 300 ms to append. */
import { baseOffsetAt, HEADER_BYTES, lastOffsetAt, leaderEpochAt, sizeAt } from "../../../protocol/records/batch.js";
import type { FetchReply, PartitionReply } from "./fetch-messages.js";
import type { FetchPosition } from "./partition-fetch-readiness.js";

const STEPS_PER_BATCH = 5;
const BATCHES_MIN = 16;

export interface ReplyPiece {
  readonly reply: PartitionReply;
  /** The end offset of the previous piece; null for the first. */
  readonly continues: number | null;
}

/** Yields pieces whose batches can be appended within one time slice. The last has any malformed or partial batch. */
export function* splitReply({ partitions }: FetchReply, sliceSteps: number): Generator<ReplyPiece> {
  const batchesMax = Math.max(BATCHES_MIN, sliceSteps / STEPS_PER_BATCH);
  for (const whole of partitions) {
    let piece: ReplyPiece = { reply: whole, continues: null };
    for (let cut; whole.error === "NONE" && (cut = findCut(piece.reply.records, batchesMax)) !== null;) {
      const { head, rest, next } = cut;
      yield { ...piece, reply: { ...piece.reply, records: head } };
      const reply = { ...whole, records: rest, first: baseOffsetAt(rest), firstEpoch: leaderEpochAt(rest) };
      piece = { reply, continues: next };
    }
    yield piece;
  }
}

/** A later piece counts as the response to a fetch that did not wait for the sync, so it can only be appended. */
export function positionOf(continues: number | null, sent: FetchPosition | undefined): FetchPosition | undefined {
  return sent === undefined || continues === null ? sent : { ...sent, offset: continues, isUnsynced: true };
}

/** @returns null unless a complete batch follows the first `batches` */
function findCut(records: Uint8Array | null, batches: number) {
  if (records === null) return null;
  for (let count = 0, previous = 0, at = 0; at + HEADER_BYTES <= records.length; count++) {
    const size = sizeAt(records, at);
    if (size < HEADER_BYTES || at + size > records.length) break;
    if (count >= batches && isInOrder(records, previous, at))
      return { head: records.subarray(0, at), rest: records.subarray(at), next: lastOffsetAt(records, previous) + 1 };
    previous = at;
    at += size;
  }
  return null;
}

/** No checksum covers a batch's base offset and epoch. If one was raised, only the next batch in its piece shows it. */
function isInOrder(records: Uint8Array, previous: number, at: number): boolean {
  return (
    baseOffsetAt(records, at) > lastOffsetAt(records, previous) &&
    leaderEpochAt(records, at) >= leaderEpochAt(records, previous)
  );
}
