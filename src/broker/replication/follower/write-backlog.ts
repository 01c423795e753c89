/** Bounds the fetched records that wait in memory for a disk that is slower than the link. */
import type { MemoryShare } from "../../../platform/world/memory-budget.js";
import type { PartitionLog } from "../../log/partition-log.js";

/** The limit per leader. Above it, a partition is not fetched again until its queued records are written. */
export const BACKLOG_MAX_BYTES = 16 * 1024 * 1024;

type QueuedLog = Pick<PartitionLog, "queuedBytes">;

export class WriteBacklog {
  readonly #queued = new Map<QueuedLog, number>();
  #bytes = 0;

  /** @param share the memory budget shared by all fetchers; a quarter of it is left for network transfers */
  constructor(private readonly share: MemoryShare | null = null) {}

  get isFull(): boolean {
    const { share } = this;
    return this.#bytes >= BACKLOG_MAX_BYTES || (share !== null && share.freeBytes < share.limitBytes / 4);
  }

  /** Called after an append to the log, and after it has written records. */
  update(log: QueuedLog): void {
    this.remove(log);
    if (log.queuedBytes === 0) return;
    this.#queued.set(log, log.queuedBytes);
    this.#add(log.queuedBytes);
  }

  remove(log: QueuedLog): void {
    if (this.#queued.size === 0) return;
    this.#add(-(this.#queued.get(log) ?? 0));
    this.#queued.delete(log);
  }

  #add(bytes: number): void {
    this.#bytes += bytes;
    this.share?.add(bytes);
  }
}
