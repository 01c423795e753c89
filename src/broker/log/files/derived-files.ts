/**
 * Files that are derived from a log's segments: producer snapshots, leader epoch checkpoint, index of aborted transactions. Tracks which snapshots
 * exist, and removes old ones.
 */
import { writeFileAtomically } from "../../../platform/world/atomic-file.js";
import type { Disk } from "../../../platform/world/disk.js";
import { CompactedMark } from "../compact/compacted-mark.js";
import type { LogState } from "../log-state.js";
import { EPOCH_CHECKPOINT, SEGMENT_KINDS, segmentName } from "./file-names.js";
import { encodeBatches, encodeSnapshot } from "../producers/producer-snapshot.js";
import type { Producers } from "../producers/producer-state.js";
import type { Segment } from "../segment.js";
import type { DirectoryServices } from "../directory/directory-services.js";
import { syncFile, writeSmallFile, writeTail } from "./small-files.js";
import { abortedChecksum, encodeAborted, ENTRY_BYTES, type AbortedTransaction } from "../producers/transactions.js";

/** Snapshots between segment bases. The newest may still be above the recovery point, so the one before it is kept. */
const BETWEEN_MAX = 2;

export interface DerivedFile {
  readonly name: string;
  readonly bytes: Uint8Array;
}

/** The current producer state, for the offset `at`. */
export function snapshotFiles(at: number, producers: Producers): readonly DerivedFile[] {
  return [
    { name: segmentName(at, "producers"), bytes: encodeBatches(producers) },
    { name: segmentName(at, "snapshot"), bytes: encodeSnapshot(producers) },
  ];
}

export class DerivedFiles {
  readonly #services: DirectoryServices;
  /** A move to another directory replaces both. */
  folder: string;
  compacted: CompactedMark;
  #snapshots: number[];
  /** Bases of segments whose index of aborted transactions lacks entries. */
  readonly #unsavedAborted = new Set<number>();

  constructor(services: DirectoryServices, folder: string, snapshots: readonly number[]) {
    this.#services = services;
    this.folder = folder;
    this.compacted = new CompactedMark(services.disk, folder);
    this.#snapshots = [...snapshots];
  }

  get snapshots(): readonly number[] {
    return this.#snapshots;
  }

  hasSnapshot(at: number): boolean {
    return this.#snapshots.includes(at);
  }

  path(name: string): string {
    return `${this.folder}/${name}`;
  }

  /** To the page cache. */
  writeSnapshot(at: number, files: readonly DerivedFile[], segments: readonly Segment[]): void {
    for (const file of files) writeSmallFile(this.#services.disk, this.path(file.name), file.bytes);
    if (!this.#snapshots.includes(at)) this.#snapshots.push(at);
    this.#snapshots.sort((a, b) => a - b);
    const between = this.#snapshots.filter((one) => one !== at && !segments.some((segment) => segment.base === one));
    this.#services.world.own(
      this.#remove(between.slice(0, Math.max(0, between.length - BETWEEN_MAX + 1))),
      "removing old producer snapshots",
    );
  }

  async removeSnapshots(which: (at: number) => boolean): Promise<void> {
    await this.#remove(this.#snapshots.filter(which));
  }

  /** Durable when it resolves. */
  async saveEpochs(state: LogState): Promise<void> {
    if (!state.epochsDirty) return;
    const { checkpoints, disk, inTurn } = this.#services;
    // Epochs below the start are gone, and would be missed if the start fell back.
    if (state.durableStart < state.start) await checkpoints.saveLogStart(state.key, state.start);
    state.epochsDirty = false;
    try {
      await inTurn(() => writeFileAtomically(disk, this.path(EPOCH_CHECKPOINT), state.epochs.encode()));
    } catch (error) {
      state.epochsDirty = true;
      throw error;
    }
  }

  /** An aborted transaction ended in that segment: `saveAborted` adds it to the index. */
  noteAborted(segment: Segment): void {
    this.#unsavedAborted.add(segment.base);
  }

  /** Durable when it resolves. Must come before the recovery point moves on: recovery reads no batch below it, and consumers would see aborted records as committed. */
  async saveAborted(state: Pick<LogState, "segments" | "aborted">): Promise<void> {
    if (this.#unsavedAborted.size === 0) return;
    const segments = state.segments.filter(({ base }) => this.#unsavedAborted.has(base));
    this.#unsavedAborted.clear();
    try {
      await this.#appendAborted(segments, state);
    } catch (error) {
      for (const { base } of segments) this.#unsavedAborted.add(base);
      throw error;
    }
  }

  async #appendAborted(segments: readonly Segment[], state: Pick<LogState, "aborted">): Promise<void> {
    for (const { base, next } of segments) {
      const own = state.aborted.filter(({ lastOffset }) => lastOffset >= base && lastOffset < next);
      const file = this.#services.disk.open(this.path(segmentName(base, "txnindex")), { create: true });
      try {
        const known = Math.floor(file.size() / ENTRY_BYTES); // entries are only appended, or the file is rewritten
        file.writeAt(known * ENTRY_BYTES, [encodeAborted(own.slice(known))]);
        await file.sync();
      } finally {
        file.close();
      }
      writeChecksum(this.#services.disk, this.folder, base, encodeAborted(own));
    }
    await this.#services.disk.syncDirectory(this.folder);
  }

  /** After a truncation: entries of removed batches must not apply to new ones. Durable when it resolves. */
  async replaceAborted(segment: Segment, aborted: readonly AbortedTransaction[]): Promise<void> {
    const { disk } = this.#services;
    const own = aborted.filter((entry) => entry.lastOffset >= segment.base);
    if (own.length > 0 || (await disk.exists(this.path(segmentName(segment.base, "txnindex")))))
      await writeAborted(disk, this.folder, segment.base, own);
  }

  async removeSegment(base: number): Promise<void> {
    this.#unsavedAborted.delete(base);
    for (const kind of SEGMENT_KINDS) await this.#services.disk.unlink(this.path(segmentName(base, kind)));
  }

  async #remove(snapshots: readonly number[]): Promise<void> {
    this.#snapshots = this.#snapshots.filter((at) => !snapshots.includes(at));
    for (const at of snapshots) {
      await this.#services.disk.unlink(this.path(segmentName(at, "snapshot")));
      await this.#services.disk.unlink(this.path(segmentName(at, "producers")));
    }
  }
}

/** Replaces a segment's index of aborted transactions. Durable when it resolves. */
export async function writeAborted(
  disk: Disk,
  folder: string,
  base: number,
  aborted: readonly AbortedTransaction[],
): Promise<void> {
  const path = `${folder}/${segmentName(base, "txnindex")}`;
  const entries = encodeAborted(aborted);
  writeTail(disk, path, 0, entries); // in place: a crash after truncating first would leave it empty
  await syncFile(disk, path);
  writeChecksum(disk, folder, base, entries);
}

/** To the page cache: if it does not match, the next start reads the batches. */
function writeChecksum(disk: Disk, folder: string, base: number, entries: Uint8Array): void {
  writeSmallFile(disk, `${folder}/${segmentName(base, "txnsum")}`, abortedChecksum(entries));
}
