/** OffsetForLeaderEpoch of one partition: where an epoch ends in the leader's log (KIP-101, KIP-320). */
import type { Epoch } from "../../../platform/base/ids.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import type { FoundLeader } from "../local-replicas.js";

export interface EpochEnd {
  readonly error: ErrorName;
  readonly epoch: number;
  readonly end: bigint;
}

export function endOfEpoch(
  found: FoundLeader,
  { currentEpoch, epoch }: { readonly currentEpoch: number; readonly epoch: number },
): EpochEnd {
  if (!found.ok) return { error: found.error, epoch: -1, end: -1n };
  const current = found.replica.epoch;
  if (currentEpoch >= 0 && currentEpoch !== current)
    return { error: currentEpoch < current ? "FENCED_LEADER_EPOCH" : "UNKNOWN_LEADER_EPOCH", epoch: -1, end: -1n };
  if (epoch > current || epoch < 0) return { error: "NONE", epoch: -1, end: -1n };
  const end = found.replica.log.endOfEpoch(epoch as Epoch);
  return { error: "NONE", epoch: end.epoch, end: BigInt(end.end) };
}
