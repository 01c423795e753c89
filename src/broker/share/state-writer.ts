/**
 * Persists the in-memory state of one share partition with group commit: one write is in flight, and the next contains
 * all changes made meanwhile. A write begins at the end of the tick, so that it includes both a request's
 * acknowledgements and its acquisitions.
 *
 * The in-memory state is never rolled back. If a write fails or its outcome is unknown, the difference from the last
 * committed state is written again.
 */
import { backoffMs } from "../../platform/base/backoff.js";
import type { GivenUp } from "../../protocol/wire/internal/undeliverable-share-record-counts.js";
import type { World } from "../../platform/world/world.js";
import { countOf, isDone, type InFlight } from "./in-flight/ranges.js";
import { changedBatches, toStored, type Stored } from "./in-flight/stored-state.js";
import type { Persisted, ShareState, StateWrite } from "./persister.js";

const RETRY = { firstMs: 20, maxMs: 100 };
const INT32_MAX = 0x7fffffff;
const COMMITTED: Persisted = { ok: true, value: null };
const CLOSED: Persisted = {
  ok: false,
  error: "FENCED_LEADER_EPOCH",
  message: "This broker is no longer the partition leader.",
};

export type Failed = Extract<Persisted, { readonly ok: false }>;
export type Write = (changes: Omit<StateWrite, "stateEpoch" | "leaderEpoch">) => Promise<Persisted>;

type Waiter = (outcome: Persisted) => void;

export class StateWriter {
  #stored: Stored;
  /** The latest state, or null if a write already includes it. */
  #unwritten: InFlight | null = null;
  /** The counts of dead-lettered and dropped records: the latest values, and the last stored values. */
  #givenUp: GivenUp | undefined;
  #storedGivenUp: GivenUp | undefined;
  #waitingForNext: Waiter[] = [];
  #waitingForThis: Waiter[] = [];
  #isWriting = false;
  #isClosed = false;

  constructor(
    readonly world: World,
    stored: Stored & Pick<ShareState, "givenUp">,
    readonly write: Write,
  ) {
    this.#stored = stored;
    this.#storedGivenUp = stored.givenUp;
  }

  get isWriting(): boolean {
    return this.#isWriting;
  }

  /** The start offset that is known to be committed. */
  get startOffset(): number {
    return this.#stored.startOffset;
  }

  save(state: InFlight, givenUp: GivenUp | undefined): void {
    this.#givenUp = givenUp;
    this.#unwritten = state;
    if (this.#isWriting) return;
    this.#isWriting = true;
    this.world.own(this.#run(), "writing share state");
  }

  /** Resolves once all state saved so far is committed, or its write has failed. */
  committed(): Promise<Persisted> {
    if (this.#isClosed || !this.#isWriting) return Promise.resolve(this.#isClosed ? CLOSED : COMMITTED);
    return new Promise((resolve) =>
      (this.#unwritten === null ? this.#waitingForThis : this.#waitingForNext).push(resolve),
    );
  }

  close(): void {
    this.#isClosed = true;
    for (const resolve of [...this.#waitingForThis.splice(0), ...this.#waitingForNext.splice(0)]) resolve(CLOSED);
  }

  async #run(): Promise<void> {
    const { clock, random } = this.world;
    for (let failures = 0; this.#unwritten !== null;) {
      await (failures === 0 ? clock.yield() : clock.sleep(backoffMs(failures - 1, RETRY, random.fraction())));
      if (this.#isClosed) break;
      const state = this.#unwritten;
      this.#unwritten = null;
      this.#waitingForThis = this.#waitingForNext.splice(0);
      const outcome = await this.#writeChanges(state, { isRetry: failures > 0 });
      failures = outcome.ok ? 0 : failures + 1;
      if (!outcome.ok) this.#unwritten ??= state;
      for (const resolve of this.#waitingForThis.splice(0)) resolve(outcome);
    }
    this.#isWriting = false;
  }

  /** A retry is sent even if no changes remain, to detect when the coordinator is available again. */
  async #writeChanges(state: InFlight, { isRetry }: { readonly isRetry: boolean }): Promise<Persisted> {
    const next = toStored(state);
    const stateBatches = changedBatches(this.#stored, next);
    const givenUp = this.#givenUp === this.#storedGivenUp ? undefined : this.#givenUp;
    const isSame = stateBatches.length === 0 && next.startOffset === this.#stored.startOffset && givenUp === undefined;
    if (isSame && !isRetry) return COMMITTED;
    const deliveryCompleteCount = Math.min(INT32_MAX, countOf(state.ranges, isDone));
    const outcome = await this.write({ startOffset: next.startOffset, deliveryCompleteCount, stateBatches, givenUp });
    if (outcome.ok) [this.#stored, this.#storedGivenUp] = [next, givenUp ?? this.#storedGivenUp];
    return outcome;
  }
}
