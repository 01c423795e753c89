/**
 * Saves the state that startup would otherwise rebuild from the batches: indexes, producer state, leader epochs and
 * aborted transactions.
 */
import { unlessExhausted } from "../../../platform/world/full-disk.js";
import type { DirectoryServices } from "../directory/directory-services.js";
import type { LogState } from "../log-state.js";
import { snapshotFiles, type DerivedFiles } from "./derived-files.js";

/**
 * A checkpoint saves producer state and indexes after this many appended bytes. This bounds how much synced data
 * recovery must read.
 */
const SAVE_EVERY_BYTES = 1024 * 1024;
/** Fewer expired producers are not worth a new snapshot. */
const EXPIRED_MIN = 64;

export class LogSaver {
  /** The log's `appendedBytes` when a checkpoint last saved producers and indexes. */
  #savedBytes = 0;

  constructor(
    readonly services: DirectoryServices,
    readonly state: LogState,
    readonly files: DerivedFiles,
  ) {}

  /** Persists the log's derived files, then records its recovery point. @throws DiskFault "full" */
  async saveForCheckpoint(): Promise<void> {
    const { checkpoints, indexes } = this.services;
    const { active, durableEnd, end, key, segments } = this.state;
    const unindexed = segments.find((segment) => segment.sealed && !segment.indexed);
    const point = Math.min(durableEnd, Math.max(unindexed?.base ?? Infinity, checkpoints.recoveryPoint(key) ?? 0));
    if (this.state.appendedBytes - this.#savedBytes >= SAVE_EVERY_BYTES) {
      indexes.write(active);
      if (!this.files.hasSnapshot(end)) this.#writeSnapshot();
      this.#savedBytes = this.state.appendedBytes;
    }
    await this.files.saveEpochs(this.state);
    await this.files.saveAborted(this.state);
    this.recordRecoveryPoint(point);
  }

  recordRecoveryPoint(point: number): void {
    const { key, compactedTo } = this.state;
    if (compactedTo > 0) this.services.checkpoints.recordCompacted(key);
    this.services.checkpoints.recordRecoveryPoint(key, point);
  }

  /**
   * Saves all state for a clean shutdown. Indexes and producer state are not synced: after a power failure or on a full
   * disk, the next startup rebuilds them.
   * @throws DiskFault "full"
   */
  async saveAll(): Promise<void> {
    const { indexes, diskSpace } = this.services;
    const { active, end, segments } = this.state;
    await this.files.saveAborted(this.state);
    await this.files.saveEpochs(this.state);
    const slice = this.services.world.slices.task("closing logs"); // a broker closes all of its logs concurrently
    if (slice.isOver(100)) await slice.next();
    if (diskSpace.isFull) return; // leave the ballast space for the next startup
    active.noteMaxTimestamp();
    await unlessExhausted(() => {
      indexes.write(active);
      if (end > (segments[0]?.base ?? 0)) this.#writeSnapshot();
    });
  }

  /** Frees the memory of unsaved index entries, and marks a compacted log as gapless. @throws DiskFault "full" */
  saveIndexes(): void {
    this.files.markIfGapless(this.state);
    const { active } = this.state;
    if (active.offsets.unsavedBytes > 0) this.services.indexes.write(active);
  }

  /** Expires producers. Rewrites the snapshot once most have expired, so that a restart does not reload them. */
  async expireProducers(nowMs: number): Promise<void> {
    const { state, services } = this;
    const { producers } = state;
    const slice = services.world.slices.task("producer expiry");
    await producers.expireInSlices(slice, nowMs, state.settings.producerExpirationMs);
    if (producers.expiredCount <= producers.size + EXPIRED_MIN || state.closed || services.diskSpace.isFull) return;
    // The snapshot at the first segment cannot be rebuilt, so it is never overwritten.
    if (state.end > (state.segments[0]?.base ?? 0)) await unlessExhausted(() => this.#writeSnapshot());
  }

  #writeSnapshot(): void {
    const { end, producers, corruption } = this.state;
    // The snapshot would lack the corrupt batches, and would be trusted once they are repaired.
    if (corruption.unreplayedFrom !== null) return;
    this.files.writeSnapshot(end, snapshotFiles(end, producers), this.state);
    producers.expiredCount = 0;
  }
}
