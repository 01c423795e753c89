/**
 * Runs jobs in worker threads: pure functions over bytes, in a small pool that starts with the first job, or in a
 * dedicated thread, whose jobs share memory. In an in-process cluster, jobs run in the caller's thread, one turn of the
 * loop later.
 */
import type { Worker } from "node:worker_threads";
import { assert } from "../../base/assert.js";
import { errorMessage, isError } from "../../base/cross-realm-type-checks.js";
import { isWorkerFailure, WORKER_ENDED } from "../../world/worker-failure.js";
import { inlineWorker } from "../../world/inline-worker.js";
import type { JobTable, OffloadMemory, OffloadParameters, OwnWorker, WorkerLimits, World } from "../../world/world.js";
import { usableCores } from "../process/cpu-quota.js";
import type { HostLifetime } from "../process/host-lifetime.js";
import { memoryLimits } from "../process/memory-limits.js";
import { setImmediate } from "../real-timers.js";
import { zstdDecoder } from "../zstd-decoder.js";
import { startWorker } from "./start-worker.js";

/**
 * `{ module }`: the absolute path of a compiled CommonJS module that exports `jobs: JobTable`, loaded by each worker
 * thread. A table: jobs run in the caller's thread.
 */
export type Jobs = JobTable | { readonly module: string };

type RunJob = OwnWorker["run"];

const QUEUE_MAX_JOBS = 10_000;
/** Jobs open files only to load modules. Without a free descriptor, Node may also report a module as missing. */
const LOAD_FAILURES: ReadonlySet<string> = new Set(["EMFILE", "ENFILE", "MODULE_NOT_FOUND", "ERR_MODULE_NOT_FOUND"]);

/** Each thread has its own heap, and holds a whole decompressed batch: 64 MiB with default settings. */
export function poolThreads(processBytes: number): number {
  return processBytes < 2 ** 30 ? 1 : 2;
}

/**
 * The number of extra worker threads. Two cores are reserved for the event loop, the controller, the garbage collector
 * and the kernel. Each thread requires 512 MiB of process memory, and may use a tenth of that. One event loop cannot
 * keep more than four busy.
 */
export function spareThreads(cores: number, processBytes: number): number {
  return Math.max(0, Math.floor(Math.min(4, cores - 2, processBytes / 2 ** 29 - 1)));
}

export function makeOffload(
  life: HostLifetime,
  jobs: Jobs,
): Pick<World, "offload" | "worker" | "spareThreads" | "zstdDecoder"> {
  if (isModule(jobs)) {
    const begin = (threads: number, keepsMemory: boolean, limits?: WorkerLimits) => {
      const pool = new JobThreads(jobs.module, threads, keepsMemory, limits);
      const forget = life.keep(() => pool.end());
      const run: RunJob = (job, input, parameters) => life.living(() => pool.run(job, input, parameters));
      return { run, end: () => (forget(), pool.end()), tryReset: () => pool.tryReset() };
    };
    // Native packages leak up to 3 kB in each thread that loads them, and every compaction pass takes a worker.
    let spare: ReturnType<typeof begin> | null = null;
    const borrow = (): OwnWorker => {
      let held: typeof spare = spare ?? begin(1, true);
      spare = null;
      return {
        run: (...given) => held?.run(...given) ?? new Promise(() => undefined),
        end() {
          if (spare === null && held?.tryReset() === true) spare = held;
          else held?.end();
          held = null;
        },
      };
    };
    const { processBytes } = memoryLimits();
    return {
      offload: begin(poolThreads(processBytes), false).run,
      worker: (limits) => (limits === undefined ? borrow() : begin(1, true, limits)),
      spareThreads: spareThreads(usableCores(), processBytes),
      zstdDecoder,
    };
  }
  const runWith =
    (memory: OffloadMemory): RunJob =>
    (job, input, parameters) =>
      life.living(async () => {
        const work = Object.hasOwn(jobs, job) ? jobs[job] : undefined;
        assert(work !== undefined, `unknown job ${job}`);
        await new Promise<void>((resolve) => setImmediate(resolve));
        return work(input, parameters, memory);
      });
  return { offload: (...given) => runWith(new Map())(...given), worker: () => inlineWorker(runWith) };
}

export function isModule(jobs: Jobs): jobs is { readonly module: string } {
  return typeof jobs["module"] === "string";
}

interface Order {
  readonly job: string;
  readonly input: Uint8Array;
  readonly parameters: OffloadParameters;
  readonly resolve: (output: Uint8Array) => void;
  readonly reject: (error: Error) => void;
}

type Outcome =
  | { readonly output: Uint8Array }
  | { readonly error: { readonly name: string; readonly message: string; readonly code?: string } };

/**
 * The worker's source, as text so that it needs no file of its own. Runs one job at a time, with the thread's memory or
 * a new one, and returns errors as plain data. A message without a job frees the thread's memory, which takes a
 * forced collection because an idle thread runs none.
 */
const WORKER = `
const { parentPort, workerData } = require("node:worker_threads");
const { jobs } = require(workerData.module);
const kept = workerData.keepsMemory ? new Map() : null;
let collect;
function reset() {
  kept.clear();
  if (collect === undefined) {
    require("node:v8").setFlagsFromString("--expose-gc");
    collect = require("node:vm").runInNewContext("globalThis.gc");
    require("node:v8").setFlagsFromString("--no-expose-gc");
  }
  collect?.();
}
parentPort.on("message", async ({ job, input, parameters }) => {
  if (job === undefined) return reset();
  try {
    if (!Object.hasOwn(jobs, job)) throw new Error("unknown job " + job);
    const output = new Uint8Array(await jobs[job](input, parameters, kept ?? new Map()));
    parentPort.postMessage({ output }, [output.buffer]);
  } catch (thrown) {
    const error = thrown instanceof Error ? thrown : new Error(String(thrown));
    parentPort.postMessage({ error: { ...JSON.parse(JSON.stringify(error)), name: error.name, message: error.message } });
  }
});
`;

class JobThreads {
  readonly #idle: Worker[] = [];
  readonly #busy = new Map<Worker, Order>();
  readonly #waiting: Order[] = [];
  #ended = false;

  constructor(
    private readonly module: string,
    private readonly maxThreads: number,
    private readonly keepsMemory: boolean,
    private readonly limits: WorkerLimits | undefined,
  ) {}

  run(job: string, input: Uint8Array, parameters: OffloadParameters): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      if (this.#waiting.length >= QUEUE_MAX_JOBS)
        return reject(Object.assign(new Error(`the queue is full: ${QUEUE_MAX_JOBS} jobs`), { code: "queue-full" }));
      this.#waiting.push({ job, input, parameters, resolve, reject });
      this.#next();
    });
  }

  end(): void {
    this.#ended = true;
    const workers = [...this.#idle, ...this.#busy.keys()];
    this.#busy.clear(); // pending jobs never settle
    for (const worker of workers) void worker.terminate();
  }

  /** Prepares the thread for another user. @returns false if there is none, or if it still has a job */
  tryReset(): boolean {
    const [worker] = this.#idle;
    worker?.postMessage({});
    return worker !== undefined;
  }

  #next(): void {
    if (this.#ended || this.#waiting.length === 0) return;
    const worker = this.#idle.pop() ?? (this.#busy.size < this.maxThreads ? this.#tryStart() : null);
    const order = worker === null ? undefined : this.#waiting.shift();
    if (worker === null || order === undefined) return;
    this.#busy.set(worker, order);
    worker.ref();
    const input = new Uint8Array(order.input);
    worker.postMessage({ job: order.job, input, parameters: order.parameters }, [input.buffer]);
  }

  /** If no thread can start, the waiting jobs are left to the busy threads, or fail if there is none. */
  #tryStart(): Worker | null {
    try {
      return this.#start();
    } catch (error) {
      if (this.#busy.size === 0) for (const { reject } of this.#waiting.splice(0)) reject(threadFailure(error));
      return null;
    }
  }

  #start(): Worker {
    const { module, keepsMemory, limits } = this;
    const worker = startWorker(WORKER, { eval: true, workerData: { module, keepsMemory } }, limits?.heapMaxMb);
    worker.on("message", (outcome: Outcome) => {
      if ("error" in outcome && LOAD_FAILURES.has(outcome.error.code ?? "")) {
        void worker.terminate(); // it may have cached the failure
        return lost(new Error(outcome.error.message));
      }
      const order = this.#busy.get(worker);
      this.#busy.delete(worker);
      this.#idle.push(worker);
      worker.unref(); // idle threads do not keep the process alive
      if (order !== undefined) settle(order, outcome);
      this.#next();
    });
    const lost = (error: Error) => {
      const order = this.#busy.get(worker);
      this.#busy.delete(worker);
      const at = this.#idle.indexOf(worker);
      if (at >= 0) this.#idle.splice(at, 1);
      order?.reject(threadFailure(error));
      this.#next(); // continue with another thread
    };
    worker.on("error", lost);
    worker.on("exit", () => lost(new Error("the worker thread has ended")));
    return worker;
  }
}

function threadFailure(cause: unknown): Error {
  if (isError(cause) && isWorkerFailure(cause)) return cause;
  return Object.assign(new Error(errorMessage(cause), { cause }), { code: WORKER_ENDED });
}

function settle(order: Order, outcome: Outcome): void {
  if ("output" in outcome) order.resolve(outcome.output);
  else order.reject(Object.assign(new Error(outcome.error.message), outcome.error));
}
