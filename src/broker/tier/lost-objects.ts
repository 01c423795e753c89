/** Remembers the objects of a partition that could not be read, until they are readable again or no longer needed. */
import type { TierRow } from "../../controller/metadata/tier-table.js";
import type { ObjectStoreError } from "../../platform/world/object-store.js";
import { type Bucket, isLoss, storeError } from "./bucket.js";
import { extendStreak, type FailureStreak, isPersistent } from "./tier-problems.js";

/** Further failures are recorded when they recur after earlier ones were resolved. */
const FAILURES_MAX = 8;

interface Needed {
  /** The object is no longer needed once the log starts at this offset. */
  readonly end: number;
  /** Set for a manifest, which is also no longer needed once it is replaced, and for a page that it lists. */
  readonly manifest?: string | null;
  readonly page?: string;
}

interface FailedRead extends Needed {
  readonly read: () => Promise<unknown>;
  /**
   * - "suspected": the cause may be one faulty response, or an outage of the whole bucket.
   * - "lost": two consecutive reads found the object missing or corrupt.
   * - "unreadable": reads keep failing for another reason while the bucket responds. The object may be intact.
   */
  state: "suspected" | "lost" | "unreadable";
  error: ObjectStoreError;
  /** The failures other than losses after which the bucket responded. */
  streak?: FailureStreak | undefined;
}

export class LostObjects {
  readonly #failures = new Set<FailedRead>();

  /** @param path the common start of the partition's keys */
  constructor(
    readonly bucket: Bucket,
    readonly path: string,
  ) {}

  /** Performs a read, and records a failure before rethrowing it. */
  async watch<T>(needed: Needed, read: () => Promise<T>): Promise<T> {
    try {
      return await read();
    } catch (thrown) {
      const error = storeError(thrown);
      const isKnown = [...this.#failures].some(
        ({ end, manifest, page }) => end === needed.end && (page ?? manifest) === (needed.page ?? needed.manifest),
      );
      if (!isKnown && this.#failures.size < FAILURES_MAX)
        this.#failures.add({ ...needed, read, error, state: "suspected" });
      throw error;
    }
  }

  /** Called after a rewrite, whose manifest lists no lost page. */
  forgetLostPages(): void {
    for (const one of this.#failures) if (one.page !== undefined && isLoss(one.error.code)) this.#failures.delete(one);
  }

  /** The failures that affect this row, highest offsets first. */
  of(row: TierRow): readonly Readonly<FailedRead>[] {
    for (const failure of this.#failures) {
      // Later manifests keep a page, until `forgetLostPages`.
      const isReplaced = failure.page === undefined && (failure.manifest ?? row.manifest) !== row.manifest;
      if (failure.end <= row.start || isReplaced) this.#failures.delete(failure);
    }
    return [...this.#failures].sort((a, b) => b.end - a.end);
  }

  /** @throws ObjectStoreError if an object is still unreadable */
  async reread(row: TierRow): Promise<void> {
    for (const failure of this.of(row).toReversed()) {
      // A loss was an answer. Otherwise, one request tells an outage from a failure of the object.
      if (!isLoss(failure.error.code) && !(await this.bucket.answersReads(this.path))) {
        // The broker reports an outage as one problem. A reader that is still there records its object again.
        for (const one of this.#failures) if (one.state === "suspected") this.#failures.delete(one);
        throw failure.error;
      }
      const error = await failure.read().then(() => null, storeError);
      if (error === null) this.#failures.delete(failure);
      else this.#onFailure(failure, error);
    }
    const [left] = this.of(row);
    if (left !== undefined) throw left.error;
  }

  #onFailure(failure: FailedRead, error: ObjectStoreError): void {
    if (isLoss(error.code)) {
      if (isLoss(failure.error.code)) failure.state = "lost";
      failure.streak = undefined;
    } else {
      failure.streak = extendStreak(failure.streak, error.message, this.bucket.world.clock.nowMs());
      if (isPersistent(failure.streak)) failure.state = "unreadable";
      else if (failure.state === "lost") return;
    }
    failure.error = error;
  }
}
