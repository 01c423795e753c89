/** Bounds the fetched records that wait in memory for a disk that is slower than the link. */
import type { PartitionLog } from "../../log/partition-log.js";

/** Per leader. Beyond it, a partition is not fetched again until its queued records are written. */
export const BACKLOG_MAX_BYTES = 16 * 1024 * 1024;

type QueuedLog = Pick<PartitionLog, "queuedBytes">;

export class WriteBacklog {
  readonly #queued = new Map<QueuedLog, number>();
  #bytes = 0;

  get isFull(): boolean {
    return this.#bytes >= BACKLOG_MAX_BYTES;
  }

  /** Called after an append to the log, and after it has written records. */
  update(log: QueuedLog): void {
    this.remove(log);
    if (log.queuedBytes === 0) return;
    this.#queued.set(log, log.queuedBytes);
    this.#bytes += log.queuedBytes;
  }

  remove(log: QueuedLog): void {
    this.#bytes -= this.#queued.get(log) ?? 0;
    this.#queued.delete(log);
  }
}
