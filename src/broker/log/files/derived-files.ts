/**
 * Files that are derived from a log's segments: producer snapshots, leader epoch checkpoint, index of aborted
 * transactions. Tracks which snapshots exist, and removes old ones.
 */
import { unlinkDurably, writeFileAtomically } from "../../../platform/world/atomic-file.js";
import { CompactionCheckpoint } from "../compact/compaction-checkpoint.js";
import type { LogState } from "../log-state.js";
import { EPOCH_CHECKPOINT, GAPLESS, SEGMENT_KINDS, segmentName } from "./file-names.js";
import { encodeBatches, encodeSnapshot } from "../producers/producer-snapshot.js";
import type { ProducerStateManager } from "../producers/producer-state-manager.js";
import type { DirectoryServices } from "../directory/directory-services.js";
import { writeSmallFile } from "./small-files.js";
import { segmentOf } from "../read/find-batch.js";

/**
 * How many snapshots are kept besides those at segment base offsets. The newest may still be above the recovery point,
 * so its predecessor is kept too.
 */
const BETWEEN_MAX = 2;

export interface DerivedFile {
  readonly name: string;
  readonly bytes: Uint8Array;
}

/** Encodes the current producer state as snapshot files for offset `at`. */
export function snapshotFiles(at: number, producers: ProducerStateManager): readonly DerivedFile[] {
  return [
    { name: segmentName(at, "producers"), bytes: encodeBatches(producers) },
    { name: segmentName(at, "snapshot"), bytes: encodeSnapshot(producers) },
  ];
}

export class DerivedFiles {
  readonly #services: DirectoryServices;
  /** The partition directory. A move to another log directory replaces this field and `compacted`. */
  directory: string;
  compacted: CompactionCheckpoint;
  #snapshots: number[];
  #isMarkedGapless = false;
  /** The `epochsVersion` that is saved or being saved, unless the checkpoint is removed. Null after a failed write. */
  #savedEpochsVersion: number | "removed" | null = 0;

  constructor(services: DirectoryServices, directory: string, snapshots: readonly number[]) {
    this.#services = services;
    this.directory = directory;
    this.compacted = new CompactionCheckpoint(services.disk, directory);
    this.#snapshots = [...snapshots];
  }

  get snapshots(): readonly number[] {
    return this.#snapshots;
  }

  hasSnapshot(at: number): boolean {
    return this.#snapshots.includes(at);
  }

  path(name: string): string {
    return `${this.directory}/${name}`;
  }

  /** Writes a producer snapshot without syncing it, and removes old snapshots. */
  writeSnapshot(
    at: number,
    files: readonly DerivedFile[],
    { segments, start }: Pick<LogState, "segments" | "start">,
  ): void {
    for (const file of files) writeSmallFile(this.#services.disk, this.path(file.name), file.bytes);
    if (!this.#snapshots.includes(at)) this.#snapshots.push(at);
    this.#snapshots.sort((a, b) => a - b);
    // Snapshots below the first segment are removed with the files of their segments (delete/log-start.ts).
    const isBetween = (one: number) => one > (segments[segmentOf(segments, one)]?.base ?? 0);
    // This one may replace corrupt batches that were deleted (repair/deleted-producers.ts).
    const belowStart = this.#snapshots.findLast((one) => one <= start);
    const between = this.#snapshots.filter((one) => one !== at && one !== belowStart && isBetween(one));
    this.#services.world.own(
      this.#remove(between.slice(0, Math.max(0, between.length - BETWEEN_MAX + 1))),
      "removing old producer snapshots",
    );
  }

  /** Writes the `GAPLESS` marker if it applies. It is not synced, because its loss only suspends a check. */
  markIfGapless({ compactedTo, settings, segments }: LogState): void {
    if (this.#isMarkedGapless || (!settings.cleanupCompact && compactedTo === 0) || segments.length === 1) return;
    if (segments.some(({ mayEndEarly }) => mayEndEarly)) return;
    writeSmallFile(this.#services.disk, this.path(GAPLESS), new Uint8Array(0));
    this.#isMarkedGapless = true;
  }

  async removeSnapshots(which: (at: number) => boolean): Promise<void> {
    await this.#remove(this.#snapshots.filter(which));
  }

  /**
   * Durably writes the leader epoch checkpoint if it has changed. Recovery may take its first entry for the log start
   * offset, so a log has no checkpoint while the epoch of its oldest, corrupt batches is unknown.
   */
  async saveEpochs(state: LogState): Promise<void> {
    const firstKnown = state.epochs.entries[0]?.start ?? state.start;
    const isPartial = firstKnown > state.start && state.corruption.ranges.some(({ base }) => base < firstKnown);
    const version = isPartial ? "removed" : state.epochsVersion;
    if (this.#savedEpochsVersion === version) return;
    const { checkpoints, disk, inTurn } = this.#services;
    // Persist the log start offset first: earlier epochs are omitted, and would be missing if a crash reverted it.
    if (state.durableStart < state.start) await checkpoints.saveLogStart(state.key, state.start);
    this.#savedEpochsVersion = version;
    try {
      const path = this.path(EPOCH_CHECKPOINT);
      if (isPartial) await inTurn(() => unlinkDurably(disk, path));
      else await inTurn(() => writeFileAtomically(disk, path, state.epochs.encode({ isSealed: true })));
    } catch (error) {
      this.#savedEpochsVersion = null;
      throw error;
    }
  }

  /**
   * Durably writes the transaction indexes. This must happen before the recovery point advances: recovery reads no
   * batches below that point, so consumers would otherwise see aborted records as committed.
   */
  async saveAborted({ segments }: Pick<LogState, "segments">): Promise<void> {
    for (const segment of segments.filter(({ aborted }) => aborted?.isDirty === true)) {
      await this.#services.indexes.syncAborted(segment);
      await this.#services.disk.syncDirectory(this.directory);
    }
  }

  async removeSegment(base: number): Promise<void> {
    for (const kind of SEGMENT_KINDS) await this.#services.disk.unlink(this.path(segmentName(base, kind)));
  }

  async #remove(snapshots: readonly number[]): Promise<void> {
    const removed = new Set(snapshots);
    if (removed.size > 0) this.#snapshots = this.#snapshots.filter((at) => !removed.has(at));
    for (const at of snapshots) {
      await this.#services.disk.unlink(this.path(segmentName(at, "snapshot")));
      await this.#services.disk.unlink(this.path(segmentName(at, "producers")));
    }
  }
}
