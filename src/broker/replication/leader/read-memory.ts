/** Reserves memory for the records of a fetch before they are read. */
import { isPromise } from "../../../platform/base/realm.js";
import type { FetchOutcome, Lookup, ReadLease, ReadMemory } from "../replicas.js";

type Outcome = FetchOutcome | Promise<FetchOutcome>;

/** The smallest pooled buffer. */
const PARTITION_MIN_BYTES = 4096;
/** The size of a cold first batch is unknown until it is read. Few topics that allow more than this have such batches. */
const COLD_BATCH_MAX_BYTES = 4 * 1024 * 1024;

/** Clients take an empty first partition for the end of its records (KIP-74), so no partition is reported. */
const WITHHELD: FetchOutcome = { partitions: [], isWithheld: true, release: () => undefined };

/** @param lookUpAgain answers the fetch within the given memory; plans do not survive a wait */
export function readWithin(
  memory: ReadMemory | undefined,
  lookups: readonly Lookup[],
  read: () => Outcome,
  lookUpAgain: (granted: ReadMemory) => Outcome,
): Outcome {
  const bytes = plannedBytes(lookups);
  if (memory === undefined || bytes === 0) return read();
  const lease = memory.tryTake(bytes, lookups.every(reachesEnd));
  if (lease !== null) return holding(lease, read());
  return memory.wait(bytes).then((granted) => {
    if (granted === null) return WITHHELD;
    const outcome = lookUpAgain({
      maxBytes: bytes,
      tryTake: () => granted,
      wait: () => Promise.resolve(null),
    });
    return holding(granted, outcome);
  });
}

const reachesEnd = ({ plan, lastStable }: Lookup) =>
  plan === null || (plan.deferred === undefined && plan.next >= lastStable);

const bufferBytes = (bytes: number) => (bytes === 0 ? 0 : Math.max(PARTITION_MIN_BYTES, bytes));

function plannedBytes(lookups: readonly Lookup[]): number {
  let [bytes, firstBatchBytes] = [0, 0];
  for (const { plan, replica } of lookups) {
    if (plan === null || replica === null) continue;
    if (bytes === 0 && plan.deferred !== undefined)
      firstBatchBytes = Math.min(replica.rules.log.maxMessageBytes, COLD_BATCH_MAX_BYTES);
    bytes += bufferBytes(plan.bytes);
  }
  return bytes === 0 ? 0 : Math.max(bytes, firstBatchBytes);
}

function holding(lease: ReadLease, outcome: Outcome): Outcome {
  if (isPromise(outcome)) return outcome.then((read) => holding(lease, read));
  const { partitions } = outcome;
  lease.resize(partitions.reduce((sum, { bytes }) => sum + bufferBytes(bytes), 0));
  const release = () => {
    outcome.release();
    lease.release();
  };
  return { partitions, release };
}
