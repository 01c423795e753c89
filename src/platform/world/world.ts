/**
 * The interface to all side effects: time, randomness, disk, network and logging. A process gets a real World
 * (`host/`), and a test or simulation gets a deterministic, seeded World (`sim-host/`).
 *
 * A World belongs to one incarnation of one role of one node. `halt` is the only way to stop: afterwards the World is
 * dead, its awaited calls never settle, its synchronous ones throw Halted, and nothing reaches disk or network. A World
 * is passed to constructors, never looked up.
 */
import type { Clock } from "./clock.js";
import type { Disk } from "./disk.js";
import type { ObjectStore } from "./object-store.js";
import type { EventRing } from "./event-ring.js";
import type { Expiry } from "./expiry-clocks.js";
import type { Logger } from "./logger.js";
import type { MemoryBudget } from "./memory-budget.js";
import type { Meter } from "./metrics-interface.js";
import type { Network } from "./network.js";
import type { Pass } from "./pass.js";
import type { Random } from "./random.js";
import type { Rpc } from "./rpc.js";
import type { TimeSlices } from "./time-slices.js";

export interface World {
  readonly clock: Clock;
  readonly pass: Pass;
  /** Set only when a test controls expiration time. Read it with `expiryOf`. */
  readonly expiry?: Expiry;
  readonly random: Random;
  readonly disk: Disk;
  readonly network: Network;
  readonly rpc: Rpc;
  readonly logger: Logger;
  readonly events: EventRing;
  readonly meter: Meter;
  readonly memoryBudget: MemoryBudget;
  readonly slices: TimeSlices;
  /**
   * Runs work in a pool of threads. `job` names a pure function over bytes that node/simulation-worker-jobs.ts has
   * registered. Rejects with the job's error.
   */
  offload(job: string, input: Uint8Array, parameters: OffloadParameters): Promise<Uint8Array>;
  /** Starts a dedicated thread, which lasts until the caller ends it: for jobs that share memory between them. */
  worker(limits?: WorkerLimits): OwnWorker;
  /** Opens `s3://bucket/prefix` or a directory, without any I/O until its first use. */
  openObjectStore?(url: string): ObjectStore;
  /** How many busy workers the cores and the memory allow besides the node's other threads. Defaults to 0. */
  readonly spareThreads?: number;
  /** An optional fast path, absent when nodes share a process. */
  readonly zstdDecoder?: ZstdDecoder;
  /** Absent in simulations, where work takes no time. */
  watchThread?(onPause: (pause: Pause) => void): ThreadWatch;
  /** Supervises a promise that is not awaited. If it rejects, this node halts. */
  own(promise: Promise<unknown>, what: string): void;
  /**
   * Ends this incarnation. `reason` is for the log; `cause` is a fault or a broken invariant, absent for a clean stop.
   */
  halt(reason: string, cause?: unknown): void;
  /** True once halted. */
  readonly halted: boolean;
}

/** Decodes one whole Zstandard frame and returns its length in `output`, or null if it cannot, for whatever reason. */
export type ZstdDecoder = (frame: Uint8Array, output: Uint8Array) => number | null;

export type OffloadParameters = { readonly [name: string]: string | number | boolean };

/** These limits apply only if the worker has its own thread. */
export interface WorkerLimits {
  /** A job that needs more is rejected with the code ERR_WORKER_OUT_OF_MEMORY. */
  readonly heapMaxMb: number;
}

/** Runs the same jobs as `offload`, in order. `input` must not be modified until the promise settles. */
export interface OwnWorker {
  run(job: string, input: Uint8Array, parameters: OffloadParameters): Promise<Uint8Array>;
  /** Frees the worker's memory, and ends its thread or leaves it to the next worker. Pending jobs never settle. */
  end(): void;
}

/** State that persists between the jobs of one worker. Always empty for jobs run by `offload`. */
export type OffloadMemory = Map<string, unknown>;

export type Job = (
  input: Uint8Array,
  parameters: OffloadParameters,
  memory: OffloadMemory,
) => Uint8Array | Promise<Uint8Array>;

/** The jobs by name. */
export interface JobTable {
  readonly [job: string]: Job;
}

/** How busy a thread is, to explain slow requests. Times are those of the World's clock. */
export interface ThreadWatch {
  /** How long its event loop has been active, from an arbitrary start. */
  busyMs(): number;
  end(): void;
}

/** Garbage collection paused the thread. */
export interface Pause {
  readonly fromMs: number;
  readonly toMs: number;
}
