/** One pass over the logs that the broker had when the pass began or resumed. */
import { unlessExhausted } from "../../../platform/world/full-disk.js";
import type { World } from "../../../platform/world/world.js";
import type { LocalReplicas } from "../local-replicas.js";
import type { LogDirectories } from "../log-directories.js";
import { MIN_COST_BYTES, nextRange, remainingBytes, STEP_BYTES, type Cursor } from "./schedule.js";
import { verifyBatches } from "./verify-batches.js";

/** A log that is being truncated or moved is retried this often, and then left for the next pass. */
const RETRIES_MAX = 100;

export interface ScrubbedLogs {
  readonly replicas: Pick<LocalReplicas, "all" | "get">;
  readonly directories: Pick<LogDirectories, "attend">;
}

export interface Step {
  readonly bytes: number;
  /** The amount that counts against the scrub's rate. */
  readonly costBytes: number;
}

export class ScrubPass {
  #cursor: Cursor | null;
  /** The logs after the cursor, in reverse order. */
  readonly #waiting: { readonly key: string; readonly bytes: number }[] = [];
  #waitingBytes = 0;
  #totalBytes = 0;
  #retries = 0;

  constructor(
    readonly world: World,
    readonly logs: ScrubbedLogs,
    cursor: Cursor | null,
  ) {
    this.#cursor = cursor;
    for (const { key, log } of logs.replicas.all) {
      const { bytes } = log;
      this.#totalBytes += bytes;
      if (cursor !== null && key <= cursor.key) continue;
      this.#waiting.push({ key, bytes });
      this.#waitingBytes += bytes;
    }
    this.#waiting.sort((a, b) => (a.key < b.key ? 1 : -1));
  }

  get cursor(): Cursor | null {
    return this.#cursor;
  }

  /** The estimated fraction of the data that this pass has covered. */
  get fraction(): number {
    const cursor = this.#cursor;
    const log = cursor && this.logs.replicas.get(cursor.key)?.log;
    const leftBytes = this.#waitingBytes + (cursor && log ? remainingBytes(cursor, log) : 0);
    return Math.max(0, 1 - leftBytes / Math.max(1, this.#totalBytes));
  }

  /** Reads once, or begins the next log's turn. @returns null if the pass is complete */
  async step(): Promise<Step | null> {
    const cursor = this.#cursor;
    const replica = cursor && this.logs.replicas.get(cursor.key);
    if (!cursor || !replica || replica.log.isClosed || this.#retries >= RETRIES_MAX) return this.#beginLog();
    const { log } = replica;
    const range = nextRange({ ...cursor, offset: log.repair.intactFrom(Math.max(cursor.offset, log.start)) }, log);
    if (range === null) return this.#beginLog();
    const verified = replica.busy
      ? null
      : await this.logs.directories.attend(log, verifyBatches(this.world, replica, range));
    if (verified === null) {
      this.#retries++;
      return { bytes: 0, costBytes: STEP_BYTES };
    }
    this.#retries = 0;
    this.#cursor = { ...cursor, offset: verified.next };
    return { bytes: verified.bytes, costBytes: Math.max(MIN_COST_BYTES, verified.bytes) };
  }

  async #beginLog(): Promise<Step | null> {
    const next = this.#waiting.pop();
    if (next === undefined) return null;
    const log = this.logs.replicas.get(next.key)?.log;
    this.#waitingBytes -= next.bytes;
    this.#retries = 0;
    this.#cursor = { key: next.key, offset: 0, end: log?.writtenEnd ?? 0 };
    // Reads do not notice that an open file was removed.
    if (log !== undefined && log.bytes > 0)
      await this.logs.directories.attend(
        log,
        unlessExhausted(() => log.repair.checkFiles()),
      );
    return { bytes: 0, costBytes: MIN_COST_BYTES };
  }
}
