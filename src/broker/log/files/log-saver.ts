/** Saves what a start would else have to read from the batches: indexes, producers, leader epochs, aborted transactions. */
import { ifRoom, untilRoom } from "../../../platform/world/full-disk.js";
import type { DirectoryServices } from "../directory/directory-services.js";
import type { LogLane } from "../log-lane.js";
import type { LogState } from "../log-state.js";
import { snapshotFiles, type DerivedFiles } from "./derived-files.js";
import { SUSPECT } from "./file-names.js";
import { markFolder } from "./small-files.js";

/** A checkpoint saves producers and indexes once so much was appended since: it bounds what recovery reads beyond the unsynced part. */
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

  /** Durable when it resolves, and recorded for the next checkpoint. @throws DiskFault "full" */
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
    checkpoints.recordRecoveryPoint(key, point);
  }

  /**
   * For a clean stop. Indexes and producers go to the page cache: if power fails before they are on the disk, or it is full, the next start rebuilds them, a little slower.
   * @throws DiskFault "full"
   */
  async saveAll(): Promise<void> {
    const { indexes, diskSpace } = this.services;
    const { active, end, segments } = this.state;
    await this.files.saveAborted(this.state);
    await this.files.saveEpochs(this.state);
    const slice = this.services.world.slices.task("closing logs"); // a broker closes all of its logs concurrently
    if (slice.isOver(100)) await slice.next();
    if (diskSpace.isFull) return; // the next start needs the ballast more
    active.noteMaxTimestamp();
    await ifRoom(() => {
      indexes.write(active);
      if (end > (segments[0]?.base ?? 0)) this.#writeSnapshot();
    });
  }

  /** Frees the memory of the active segment's unsaved index entries. @throws DiskFault "full" */
  saveIndexes(): void {
    const { active } = this.state;
    if (active.offsets.unsavedBytes > 0) this.services.indexes.write(active);
  }

  /** Replaces the snapshot once most of its producers have expired: the next start would load them all again. */
  async expireProducers(nowMs: number): Promise<void> {
    const { state, services } = this;
    const { producers } = state;
    const slice = services.world.slices.task("producer expiry");
    await producers.expireInSlices(slice, nowMs, state.settings.producerExpirationMs);
    if (producers.expiredCount <= producers.size + EXPIRED_MIN || state.closed || services.diskSpace.isFull) return;
    // The snapshot at the first segment cannot be rebuilt, so it is never overwritten.
    if (state.end > (state.segments[0]?.base ?? 0)) await ifRoom(() => this.#writeSnapshot());
  }

  /** Marks the folder, durably; on a full disk once there is room. */
  async markSuspect(lane: LogLane): Promise<void> {
    const mark = () => lane.run(() => markFolder(this.services.disk, this.files.folder, SUSPECT));
    if (await ifRoom(mark)) return;
    const { world } = this.services;
    const isOpen = () => !this.state.closed;
    const again = () => untilRoom(world.clock, () => (isOpen() ? mark() : undefined), isOpen);
    world.own(ifRoom(again), "marking a damaged log");
  }

  #writeSnapshot(): void {
    const { end, producers, segments } = this.state;
    this.files.writeSnapshot(end, snapshotFiles(end, producers), segments);
    producers.expiredCount = 0;
  }
}
