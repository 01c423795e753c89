/**
 * Moves the validation of compressed batches to spare cores while the event loop is busy.
 *
 * The first small batches of each event loop iteration are validated inline, so a lightly loaded broker never waits for
 * a thread. The rest are distributed to idle threads at the end of the iteration. The pool never rejects a batch: if it
 * is full, a thread fails or a batch is invalid, the caller validates as it would without a pool.
 *
 * Results arrive in any order. A request appends once it has all its results, and the next request on its connection
 * waits until then.
 */
import { errorMessage } from "../../platform/base/cross-realm-type-checks.js";
import type { OwnWorker, World } from "../../platform/world/world.js";
import { type GroupMember, type GroupValidationResult, validateGroup } from "./multi-batch-validation-job.js";
import { isExpensive, type ProduceRules } from "./validate-produced-batch.js";

/** Validating this many compressed bytes takes about half a millisecond. */
export const TURN_INLINE_BYTES = 96 * 1024;
/** Offloading a smaller batch saves too little event loop time. */
export const BATCH_MIN_BYTES = 2 * 1024;
/** The minimum amount of work that justifies waking another thread. */
const GROUP_MIN_BYTES = 64 * 1024;
/** The maximum size of one job. The queue holds at most the same amount per thread. */
export const GROUP_MAX_BYTES = 1024 * 1024;
export const RESTART_DELAY_MS = 60_000;
const HEAP_MAX_MB = 64;

interface PoolWorld extends Pick<World, "spareThreads" | "worker" | "pass" | "own"> {
  readonly clock: Pick<World["clock"], "nowMs">;
  readonly logger: Pick<World["logger"], "warn">;
}

interface Waiting extends GroupMember {
  readonly resolve: (result: GroupValidationResult) => void;
}

interface Thread {
  readonly worker: OwnWorker;
  readonly staging: Uint8Array;
  state: "starting" | "idle" | "busy";
}

export class ValidationPool {
  #threads: Thread[] = [];
  /** The queued batches. They are views of request buffers, which already count against the memory budget. */
  readonly #waiting: Waiting[] = [];
  #waitingBytes = 0;
  /** The total size of the small batches offered in this event loop iteration. */
  #turnBytes = 0;
  /** No thread starts before this time; Infinity once the pool is closed. */
  #nextStartMs = -Infinity;
  readonly #atTurnEnd: () => void;

  constructor(private readonly world: PoolWorld) {
    this.#atTurnEnd = world.pass.step("write", () => {
      this.#turnBytes = 0;
      this.#dispatch();
    });
  }

  /**
   * @param bytes a compressed batch, which must not change until the promise settles
   * @returns null, or a promise of null, if the caller must validate the batch itself
   */
  offer(bytes: Uint8Array, rules: ProduceRules): Promise<GroupValidationResult> | null {
    if ((this.world.spareThreads ?? 0) === 0 || bytes.length < BATCH_MIN_BYTES || bytes.length > GROUP_MAX_BYTES)
      return null;
    this.#atTurnEnd();
    if (!isExpensive(bytes) && (this.#turnBytes += bytes.length) <= TURN_INLINE_BYTES) return null;
    const ready = this.#threads.length - this.#count("starting");
    if (this.#count("idle") === 0 || this.#waitingBytes > ready * GROUP_MIN_BYTES) this.#grow();
    if (this.#waitingBytes + bytes.length > ready * GROUP_MAX_BYTES) return null;
    this.#waitingBytes += bytes.length;
    return new Promise((resolve) => this.#waiting.push({ bytes, rules, resolve }));
  }

  /** Stops idle threads immediately, and busy threads after their current job. */
  close(): void {
    this.#nextStartMs = Infinity;
    for (const { worker, state } of this.#threads.splice(0)) if (state === "idle") worker.end();
    this.#returnWaiting();
  }

  #count(state: Thread["state"]): number {
    return this.#threads.reduce((sum, thread) => sum + Number(thread.state === state), 0);
  }

  /** Starts another thread. Its first job is empty, so that no batch waits while the thread loads its modules. */
  #grow(): void {
    const { spareThreads = 0, clock } = this.world;
    if (this.#threads.length >= spareThreads || this.#count("starting") > 0 || clock.nowMs() < this.#nextStartMs)
      return;
    const worker = this.world.worker({ heapMaxMb: HEAP_MAX_MB });
    const thread: Thread = { worker, staging: new Uint8Array(GROUP_MAX_BYTES), state: "starting" };
    this.#threads.push(thread);
    this.world.own(this.#run(thread, []), "starting a validation thread");
  }

  #dispatch(): void {
    for (const thread of this.#threads) {
      if (thread.state !== "idle" || this.#waiting.length === 0) continue;
      const shares = Math.max(1, Math.min(this.#count("idle"), Math.floor(this.#waitingBytes / GROUP_MIN_BYTES)));
      thread.state = "busy";
      this.world.own(this.#run(thread, this.#take(this.#waitingBytes / shares)), "batch validation");
    }
  }

  #take(wantedBytes: number): Waiting[] {
    let [count, takenBytes] = [0, 0];
    for (const { bytes } of this.#waiting) {
      if (takenBytes >= wantedBytes || takenBytes + bytes.length > GROUP_MAX_BYTES) break;
      takenBytes += bytes.length;
      count++;
    }
    this.#waitingBytes -= takenBytes;
    return this.#waiting.splice(0, count);
  }

  async #run(thread: Thread, group: readonly Waiting[]): Promise<void> {
    let results: readonly GroupValidationResult[] = [];
    try {
      results = await validateGroup(thread.worker, group, thread.staging);
      thread.state = "idle";
    } catch (error) {
      this.#threads = this.#threads.filter((other) => other !== thread);
      this.#nextStartMs = Math.max(this.#nextStartMs, this.world.clock.nowMs() + RESTART_DELAY_MS);
      this.#returnWaiting();
      this.world.logger.warn(
        { reason: errorMessage(error) },
        "a validation thread has failed: other threads take over its batches",
      );
    }
    if (!this.#threads.includes(thread)) thread.worker.end();
    group.forEach(({ resolve }, i) => resolve(results[i] ?? null));
    this.#dispatch();
  }

  #returnWaiting(): void {
    this.#waitingBytes = 0;
    for (const { resolve } of this.#waiting.splice(0)) resolve(null);
  }
}
