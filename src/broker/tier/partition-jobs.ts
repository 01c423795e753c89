/** Runs the jobs of one tiered replica. Each runs once at a time, and backs off after a failure. */
import { backoffMs } from "../../platform/base/backoff.js";
import type { Semaphore } from "../../platform/base/semaphore.js";
import { isCrowded } from "../../platform/world/disk.js";
import { ObjectStoreError } from "../../platform/world/object-store.js";
import type { World } from "../../platform/world/world.js";
import { extendStreak, type FailureStreak, isPersistent, UploadStopped } from "./tier-problems.js";

const RETRY = { firstMs: 250, maxMs: 15_000 };

export type JobName = "upload" | "expire" | "verify" | "trim" | "reread";

export interface JobParts {
  /** Limits how many partitions run each job concurrently. */
  readonly slots: Readonly<Record<JobName, Semaphore>>;
  /** Runs the job, unless the replica cannot do any work now. */
  readonly perform: (job: () => Promise<void>) => Promise<unknown>;
  readonly onEnd: () => void;
}

export class PartitionJobs {
  readonly #running = new Set<JobName>();
  readonly #failures = new Map<JobName, FailureStreak & { readonly count: number; readonly error: Error }>();

  constructor(
    readonly world: World,
    readonly parts: JobParts,
  ) {}

  /** Why a job fails, or null. A failed upload says most about the remedy. */
  get problem(): string | null {
    return [this.#failures.get("upload"), ...this.#failures.values()].find((one) => one?.message)?.message ?? null;
  }

  get uploadProblem(): string | null {
    const message = this.#failures.get("upload")?.message ?? "";
    return message === "" ? null : message;
  }

  /** Why the job fails despite its retries, or null. */
  lastingProblem(name: JobName): string | null {
    const failure = this.#failures.get(name);
    return failure !== undefined && isPersistent(failure) ? failure.message : null;
  }

  /** The offset below which the latest upload has found records to be lost. */
  get lostEnd(): number | undefined {
    const error = this.#failures.get("upload")?.error;
    return error instanceof UploadStopped ? error.lostEnd : undefined;
  }

  hasFailed(name: JobName): boolean {
    return this.#failures.has(name);
  }

  /** The job has made progress, or is no longer needed. */
  forgetFailures(name: JobName): void {
    this.#failures.delete(name);
  }

  start(name: JobName, job: () => Promise<void>): void {
    if (this.#running.has(name)) return;
    this.#running.add(name);
    this.world.own(this.#run(name, job), `tiered storage: ${name}`);
  }

  async #run(name: JobName, job: () => Promise<void>): Promise<void> {
    const { slots, perform, onEnd } = this.parts;
    try {
      await slots[name].run(() => perform(job));
      this.#failures.delete(name);
    } catch (error) {
      if (!(error instanceof ObjectStoreError || error instanceof UploadStopped || isCrowded(error))) throw error;
      const count = this.#failures.get(name)?.count ?? 0;
      const streak = extendStreak(this.#failures.get(name), error.message, this.world.clock.nowMs());
      this.#failures.set(name, { ...streak, count: count + 1, error });
      await this.world.clock.sleep(backoffMs(count, RETRY, this.world.random.fraction()));
    }
    this.#running.delete(name);
    onEnd();
  }
}
