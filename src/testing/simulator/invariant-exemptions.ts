/**
 * An excuse is an exemption: a reason for a checker to accept what would otherwise be a violation. Each excuse must
 * follow from the plan's settings or faults.
 */
import { getOrInsert } from "./map-helpers.js";

/** Listed in docs/internals/invariants.md. */
export const EXCUSES = [
  "corrupt-disk",
  "damaged-replica",
  "no-complete-replica",
  "failed-fsync",
  "process-failure",
  "lost-records",
  "log-never-written",
  "torn-write",
  "compacted-tail",
  "offline-directory",
  "transaction-log-down",
  "slow-disk",
  "unclean-election",
  "lost-by-election",
  "lost-by-reassignment",
  "lost-with-acks-1",
  "unchecked-partition",
  "drain-timeout",
  "drain-without-session",
  "stale-follower",
  "only-in-sync-replica",
  "quorum-down",
  "stale-confirmation",
  "non-durable-topic",
  "lost-page-cache",
  "disk-pressure",
  "wrong-clock",
  "expired-producer",
  "half-open-connection",
  "unreachable-controller",
  "stranded-broker",
  "idle-stalled-disk",
  "unchecked-deletion",
  "object-put-back",
] as const;

export type Excuse = (typeof EXCUSES)[number];

/** The excuses with which a run passes although acknowledged records are missing. */
export const LOSS_EXCUSES: readonly Excuse[] = ["lost-by-election", "lost-by-reassignment", "lost-with-acks-1"];

/** Counts the distinct nodes or partitions to which each exemption was granted. */
export class InvariantExemptions {
  readonly #subjects = new Map<Excuse, Set<number | string>>();

  readonly grant = (excuse: Excuse, subject: number | string): void =>
    void getOrInsert(this.#subjects, excuse, () => new Set()).add(subject);

  get counts(): ReadonlyMap<string, number> {
    return new Map([...this.#subjects].map(([excuse, { size }]) => [excuse, size]));
  }
}
