/** The reasons for which a checker accepts what would otherwise be a violation. Each goes back to the plan. */
import { getOrInsert } from "./maps.js";

/** Listed in docs/internals/invariants.md. */
export const EXCUSES = [
  "corrupt-disk",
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
  "non-durable-topic",
  "half-open-connection",
  "unreachable-controller",
  "idle-stalled-disk",
] as const;

export type Excuse = (typeof EXCUSES)[number];

/** Counts the nodes or partitions that each excuse was granted to, however often checkers ask. */
export class Excuses {
  readonly #subjects = new Map<Excuse, Set<number | string>>();

  readonly grant = (excuse: Excuse, subject: number | string): void =>
    void getOrInsert(this.#subjects, excuse, () => new Set()).add(subject);

  get counts(): ReadonlyMap<string, number> {
    return new Map([...this.#subjects].map(([excuse, { size }]) => [excuse, size]));
  }
}
