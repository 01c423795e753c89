/**
 * A worker loop, which is one member of the share group and yields its jobs.
 *
 * 1. startup-checks.ts checks the cluster, and membership.ts joins the group.
 * 2. share-session-scheduler.ts keeps a share session (share-session.ts) with each leader, and fetches as many jobs as
 *    demand.ts computes.
 * 3. extract-acquired-records.ts extracts the jobs, which wait until `next` returns them.
 * 4. acquisition-lock.ts records each job's result, and acknowledgements.ts builds the request that reports it.
 *
 *     new ─▶ open ─▶ draining (the signal has aborted) ─▶ closing (also by break, close() or an error) ─▶ closed
 */
import { toError } from "../../platform/base/cross-realm-type-checks.js";
import type { Timer } from "../../platform/world/clock.js";
import { within } from "../../platform/world/promise-timeout.js";
import { BrokerConnections } from "./broker-connections.js";
import type { Context, LoopWorld } from "./outage-tracker.js";
import { type Demand, demandOf, ProcessingRate } from "./demand.js";
import { expireIfDue, type Fetched } from "./held-locks.js";
import type { AcquisitionLock } from "./acquisition-lock.js";
import { retryDelayMs } from "./options.js";
import { QueueError } from "./queue-error.js";
import { ShareSessionScheduler } from "./share-session-scheduler.js";
import { prepare } from "./startup-checks.js";
import type { Job } from "./types.js";

/** The timeout for a graceful close. After it, brokers release the jobs when they see the connections close. */
const CLOSE_MS = 5_000;
/** A prefetched job that has not started within this time is released to other workers. */
const WAITS_MAX_MS = 5_000;
const POLL_MS = 500;
const END = { done: true, value: undefined } as const;

export interface LoopHost {
  /** @param onFault called after an unexpected error has halted the World */
  readonly makeWorld: (onFault: (cause: unknown) => void) => LoopWorld;
  readonly warn: (warning: QueueError) => void;
}

interface Taker {
  readonly resolve: (result: IteratorResult<Job, undefined>) => void;
  readonly reject: (error: Error) => void;
}

export class WorkerLoop implements AsyncIterableIterator<Job> {
  #state: "new" | "open" | "draining" | "closing" | "closed" = "new";
  #world: LoopWorld | null = null;
  #sessions: ShareSessionScheduler | null = null;
  readonly #waiting = new Map<AcquisitionLock, { readonly job: Job; readonly sinceMs: number }>();
  readonly #running = new Set<AcquisitionLock>();
  readonly #takers: Taker[] = [];
  #pace = new ProcessingRate();
  /** The timer that releases stale prefetched jobs. It runs only while there are prefetched jobs. */
  #giveBack: Timer | null = null;
  /** The error that ended the loop. `next` throws it once. */
  #error: Error | null = null;
  #onClosed: () => void = () => undefined;
  readonly closed = new Promise<void>((resolve) => (this.#onClosed = resolve));

  constructor(
    private readonly host: LoopHost,
    private readonly settings: Context["settings"],
    private readonly signal: AbortSignal | undefined,
  ) {}

  [Symbol.asyncIterator](): this {
    return this;
  }

  next(): Promise<IteratorResult<Job, undefined>> {
    return new Promise((resolve, reject) => {
      this.#takers.push({ resolve, reject });
      if (this.#state === "new") this.#open();
      else if (this.#running.size > 0 && this.settings.concurrency === 1)
        this.#fail(
          new QueueError(
            "misuse",
            "the previous job was not acknowledged: call job.done(), job.retry() or job.reject() before taking the next job, or pass take() a concurrency above 1",
          ),
        );
      this.#serve();
    });
  }

  async return(): Promise<IteratorResult<Job, undefined>> {
    await this.close("the worker loop has ended");
    return END;
  }

  close(why: string): Promise<void> {
    if (this.#state === "closing" || this.#state === "closed") return this.closed;
    this.#state = "closing";
    for (const lock of [...this.#waiting.keys(), ...this.#running]) lock.revoke("closed", why);
    const [world, sessions] = [this.#world, this.#sessions];
    if (world === null) this.#end();
    else {
      const closing = world.clock.yield().then(() => sessions?.close());
      world.own(
        within(world.clock, CLOSE_MS, closing, undefined).then(() => this.#end()),
        "closing",
      );
    }
    return this.closed;
  }

  #open(): void {
    const { signal } = this;
    if (signal?.aborted === true) return this.#end();
    signal?.addEventListener("abort", this.#drain);
    this.#state = "open";
    const world = (this.#world = this.host.makeWorld((cause) => {
      this.#error ??= toError(cause);
      this.#end();
    }));
    const context = { world, settings: this.settings, warn: this.host.warn, fail: this.#fail };
    const brokers = new BrokerConnections(context);
    const customer = {
      demand: () => this.#demand(),
      deliver: (jobs: readonly Fetched[]) => this.#receive(world, jobs),
    };
    const join = () => {
      if (this.#state === "open") this.#sessions = new ShareSessionScheduler(context, brokers, customer);
    };
    world.own(
      prepare(context, brokers).then(join, (error: unknown) => this.#fail(toError(error))),
      "starting",
    );
  }

  readonly #fail = (error: Error): void => {
    if (this.#state !== "open" && this.#state !== "draining") return;
    this.#error = error;
    void this.close(error.message);
  };

  readonly #drain = (): void => {
    if (this.#state !== "open") return;
    this.#state = "draining";
    for (const lock of [...this.#waiting.keys()]) lock.revoke("closed", "the worker loop has ended");
    if (this.#running.size > 0) this.#sessions?.unsubscribe();
    this.#serve();
  };

  #end(): void {
    this.#state = "closed";
    this.signal?.removeEventListener("abort", this.#drain);
    this.#sessions?.abandon("the worker loop ended before the broker responded");
    this.#world?.halt("closed");
    this.#onClosed();
    this.#serve();
  }

  #demand(): Demand {
    if (this.#state !== "open") return { needed: 0, wanted: 0 };
    const { concurrency } = this.settings;
    const free = this.#takers.length === 0 ? 0 : concurrency - this.#running.size;
    return demandOf({ free, waiting: this.#waiting.size, ahead: this.#pace.ahead(this.settings) });
  }

  #receive({ clock }: LoopWorld, jobs: readonly Fetched[]): void {
    for (const { lock, job } of jobs) {
      this.#waiting.set(lock, { job, sinceMs: clock.nowMs() });
      lock.onSettled = () => this.#waiting.delete(lock);
      if (this.#state !== "open") lock.revoke("closed", "the worker loop has ended");
    }
    this.#serve();
  }

  /**
   * Releases prefetched jobs that have waited too long. This uses up a delivery attempt, so it applies only to first
   * deliveries.
   */
  #giveBackWaiting({ clock }: LoopWorld): void {
    this.#giveBack = null;
    for (const [lock, { job, sinceMs }] of [...this.#waiting]) {
      if (job.deliveryCount > 1 || clock.nowMs() - sinceMs < WAITS_MAX_MS) continue;
      this.#pace = new ProcessingRate(); // Reset the estimate, or this worker would prefetch the job again.
      lock.revoke("closed", "the prefetched job waited too long for a free worker");
    }
    this.#serve();
  }

  #serve(): void {
    if (this.#state === "draining" && this.#running.size === 0) void this.close("the worker loop has ended");
    if (this.#state === "closed")
      for (const { resolve, reject } of this.#takers.splice(0)) {
        if (this.#error === null) resolve(END);
        else reject(this.#error);
        this.#error = null;
      }
    if (this.#state !== "open" || this.#world === null) return;
    for (const [lock, { job }] of this.#waiting) {
      if (this.#takers.length === 0 || this.#running.size >= this.settings.concurrency) break;
      expireIfDue(lock, this.#world.clock.nowMs()); // The expiry timer cannot run if a job blocks the event loop.
      if (lock.isOpen) this.#handOut(this.#world, lock, job);
    }
    const world = this.#world;
    if (this.#waiting.size > 0) this.#giveBack ??= world.clock.after(POLL_MS, () => this.#giveBackWaiting(world));
    this.#sessions?.wake();
  }

  #handOut({ clock }: LoopWorld, lock: AcquisitionLock, job: Job): void {
    const { jobTimeoutMs } = this.settings;
    const beganMs = clock.nowMs();
    const timeOut = () => {
      const why = `delivery ${job.deliveryCount} was not acknowledged within jobTimeoutMs, ${jobTimeoutMs} ms`;
      lock.revoke("timed-out", why, retryDelayMs(this.settings, job.deliveryCount));
      this.host.warn(lock.signal.reason as QueueError);
    };
    const timer = jobTimeoutMs === Infinity ? null : clock.after(jobTimeoutMs, timeOut);
    this.#waiting.delete(lock);
    this.#running.add(lock);
    lock.onSettled = () => {
      timer?.cancel();
      this.#running.delete(lock);
      if (this.#state === "open") this.#pace.add(clock.nowMs() - beganMs);
      this.#serve();
    };
    this.#takers.shift()?.resolve({ done: false, value: job });
  }
}
