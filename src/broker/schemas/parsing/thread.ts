/** The parser thread. It starts on the first request, and stops when it is idle or a job times out. */
import { WORKER_ENDED } from "../../../platform/world/worker-failure.js";
import { errorCode, errorMessage } from "../../../platform/base/cross-realm-type-checks.js";
import type { Timer } from "../../../platform/world/clock.js";
import type { OwnWorker, World } from "../../../platform/world/world.js";
import { memoryLimits, REGISTRY_LIMITS } from "../limits.js";
import { RegistryRequestQueue, type PendingCall } from "../registry-request-queue.js";
import { RegistryRejection } from "../errors.js";
import {
  type Compared,
  type CompareQuestion,
  type JobResult,
  type Printed,
  type PrintQuestion,
  SCHEMA_JOB,
} from "./parse-compare-worker-job.js";
import { pack, unpack } from "./thread-message-encoding.js";

const IDLE_MS = 60_000;

export class ParserThread {
  readonly #queue: RegistryRequestQueue;
  #worker: OwnWorker | null = null;
  /** The job's timeout while a job runs, and otherwise the idle timeout. */
  #timer: Timer | null = null;

  constructor(private readonly world: World) {
    this.#queue = new RegistryRequestQueue("be parsed", memoryLimits(world.memoryBudget).waitingBytes);
  }

  /** @throws RegistryRejection "invalidSchema" if the job fails or reaches a limit, or "store" if no thread starts */
  ask(call: PendingCall, question: PrintQuestion): Promise<JobResult<Printed>>;
  ask(call: PendingCall, question: CompareQuestion): Promise<JobResult<Compared>>;
  async ask(call: PendingCall, question: PrintQuestion | CompareQuestion): Promise<unknown> {
    const output = await this.#queue.run(call, () => this.#run(question));
    return unpack(output);
  }

  /** Stops the thread. The promise of a running job never settles. */
  end(): void {
    this.#timer?.cancel();
    this.#worker?.end();
    this.#worker = null;
  }

  #run(question: PrintQuestion | CompareQuestion): Promise<Uint8Array> {
    const { clock, logger } = this.world;
    const { parseMs } = REGISTRY_LIMITS;
    const { parseHeapMb } = memoryLimits(this.world.memoryBudget);
    const work = question.ask === "print" ? "parsing it" : "comparing it with an earlier version";
    const worker = (this.#worker ??= this.world.worker({ heapMaxMb: parseHeapMb }));
    this.#timer?.cancel();

    return new Promise((resolve, reject) => {
      const fail = (reason: string): void => {
        if (this.#worker !== worker) return;
        this.end();
        logger.warn({ type: question.type, reason }, "schema rejected: parsing or compatibility check failed");
        reject(new RegistryRejection("invalidSchema", `Invalid schema: ${work} ${reason}`));
      };
      const done = (output: Uint8Array): void => {
        if (this.#worker !== worker) return;
        this.#timer?.cancel();
        this.#timer = clock.after(IDLE_MS, () => this.end());
        resolve(output);
      };
      this.#timer = clock.after(parseMs, () => fail(`takes more than ${parseMs / 1000} s`));
      worker.run(SCHEMA_JOB, pack(question), {}).then(done, (error: unknown) => {
        if (errorCode(error) === WORKER_ENDED && this.#worker === worker) {
          this.end();
          return reject(
            new RegistryRejection("store", `The schema parser is unavailable: ${errorMessage(error)}. Try again.`),
          );
        }
        const isMemory = errorCode(error) === "ERR_WORKER_OUT_OF_MEMORY";
        fail(isMemory ? `requires more than ${parseHeapMb} MB` : `failed: ${errorMessage(error)}`);
      });
    });
  }
}
