/** GiveUpPartition, an API of Kontiki for `kontiki topics give-up`. It is not listed in ApiVersions, and a broker that does not know it closes the connection. */
import { array, bool, defaults, int16, int32, int64, nullable, request, response, string, struct, type Infer } from "../schema.js";

const GIVE_UP_PARTITION = { key: 31_005, versions: [0, 0], flexibleSince: null } as const;

/** A leader fills the distance with one batch for each 2^31 offsets. */
export const FIRST_NEW_OFFSET_MAX = 4_000_000_000_000;

export const GiveUpPartitionRequest = request(GIVE_UP_PARTITION, {
  topic: string(),
  partition: int32(),
  partitionEpoch: defaults(-1, int32()), // as an earlier response had it; -1: nothing is changed
  keep: defaults(-1, int32()), // the broker whose replica is to lead; -1: a new, empty one
  firstNewOffset: defaults(0n, int64()), // no record gets a lower offset from now on
  damagedOffsets: defaults(0n, int64()), // how many the earlier response had in `damaged`
});
export type GiveUpPartitionRequest = Infer<typeof GiveUpPartitionRequest>;

export const GiveUpPartitionResponse = response(GIVE_UP_PARTITION, {
  throttleTimeMs: int32(),
  errorCode: int16(), // POLICY_VIOLATION: it has a leader that serves, or a copy may come back
  errorMessage: defaults(null, nullable(string())),
  partitionEpoch: int32(),
  leader: int32(),
  firstNewOffset: int64(), // of an earlier time that it was given up; 0 without
  replicas: array(struct({
    broker: int32(),
    state: string(), // up, down, gone, failed disk
    isComplete: bool(), // in the ISR or the ELR
  })),
  copies: array(struct({ // the replica of the broker that responds, if it has one
    lastEpoch: int32(),
    start: int64(),
    end: int64(),
    intactEnd: int64(),
    openTransactions: array(int64()), // where each begins
    damaged: array(struct({ base: int64(), next: int64(), isKept: bool() })), // of a leader only
  })),
});
export type GiveUpPartitionResponse = Infer<typeof GiveUpPartitionResponse>;
