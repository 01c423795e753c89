/**
 * Infers leader epochs, which Produce and older Fetch versions do not carry. Only the final epoch can be inferred with
 * certainty: for a broker that has acknowledged or served a batch from that epoch, or for any broker if the epoch never
 * changed.
 */
import type { Partition } from "../../simulator/oracle/client-operation-types.js";
import type { Call } from "./decode-recorded-requests.js";
import type { Fetched } from "./reconstruct-fetches.js";
import { acknowledgement, type Sent } from "./sent-batches.js";
import type { Source } from "./builder-context.js";

/** The epoch in which a call was handled; -1 if that is not known. */
export type EpochOf = (partition: Partition, call: Call) => number;

export function epochsOf({ before, after }: Source, sent: readonly Sent[], fetched: readonly Fetched[]): EpochOf {
  /** The earliest time at which each broker is known to be in a partition's final epoch. */
  const since = new Map<string, number>();
  const sinceMs = ({ number }: Partition, { broker }: Call) => since.get(`${number} ${broker}`) ?? Infinity;
  const note = (partition: Partition, call: Call) =>
    since.set(`${partition.number} ${call.broker}`, Math.min(sinceMs(partition, call), call.endedMs));

  const firstOffsets = new Map(
    [...after].map(([partition, { batches, leaderEpoch }]) => [
      partition,
      batches.find(({ header }) => header.leaderEpoch === leaderEpoch)?.header.baseOffset,
    ]),
  );
  for (const one of sent) {
    const ack = acknowledgement(one);
    if (ack?.acks === -1 && ack.offset >= (firstOffsets.get(one.partition) ?? Infinity)) note(one.partition, ack.call);
  }
  for (const { partition, call, batches } of fetched)
    if ((batches.at(-1)?.header.leaderEpoch ?? -1) === after.get(partition)?.leaderEpoch) note(partition, call);

  return (partition, call) => {
    const last = after.get(partition)?.leaderEpoch ?? -1;
    return last === 0 || last === before.get(partition)?.leaderEpoch || sinceMs(partition, call) < call.sentMs
      ? last
      : -1;
  };
}
