/**
 * GiveUpPartition, a Kontiki API for `kontiki topics give-up`, which accepts data loss to make a partition available
 * again. It is not listed in ApiVersions, and a broker that does not support it closes the connection.
 */
import { array, bool, defaults, int16, int32, int64, nullable, request, response, string, struct, type Infer } from "../message.js";

const GIVE_UP_PARTITION = { key: 31_005, versions: [0, 0], flexibleSince: null } as const;

/** Limited because the leader fills the offset gap with one batch per 2^31 offsets. */
export const FIRST_NEW_OFFSET_MAX = 4_000_000_000_000;
/** The hidden topic setting with which `kontiki restore` skips lost offsets, once a client produces a record. */
export const FIRST_PRODUCED_OFFSET = "kontiki.first.produced.offset";

export const GiveUpPartitionRequest = request(GIVE_UP_PARTITION, {
  topic: string(),
  partition: int32(),
  partitionEpoch: defaults(-1, int32()), // from an earlier response; -1 only describes the partition
  keep: defaults(-1, int32()), // the broker whose replica becomes the leader; -1 for a new, empty replica
  firstNewOffset: defaults(0n, int64()), // the minimum offset for new records
  corruptOffsets: defaults(0n, int64()), // the number of corrupt offsets that the earlier response listed
});
export type GiveUpPartitionRequest = Infer<typeof GiveUpPartitionRequest>;

export const GiveUpPartitionResponse = response(GIVE_UP_PARTITION, {
  throttleTimeMs: int32(),
  errorCode: int16(), // POLICY_VIOLATION: the partition has a working leader, or a replica may still return
  errorMessage: defaults(null, nullable(string())),
  partitionEpoch: int32(),
  leader: int32(),
  firstNewOffset: int64(), // the value from a previous give-up, the end of the uploaded records, or 0
  replicas: array(struct({
    broker: int32(),
    state: string(), // up, down, gone, failed disk
    isComplete: bool(), // in the ISR or the ELR
  })),
  // The replica of the broker that responds, if it has one. A partition with uploaded records always has two entries:
  // that replica or an empty one, and the bucket's copy.
  copies: array(struct({
    lastEpoch: int32(),
    start: int64(),
    end: int64(),
    intactEnd: int64(),
    openTransactions: array(int64()), // the first offset of each open transaction
    corrupt: array(struct({ base: int64(), next: int64(), isKept: bool() })), // corrupt ranges; leaders only
  })),
});
export type GiveUpPartitionResponse = Infer<typeof GiveUpPartitionResponse>;

/**
 * The end offset of a lost log is unknown, because consumers may have read past their committed offsets. New offsets
 * therefore start at least this far above every known offset, at a recognizable round number.
 */
const MARGIN = 1_000_000_000;

export const offsetAfterLoss = (known: number): number => (Math.ceil(known / MARGIN) + 1) * MARGIN;
