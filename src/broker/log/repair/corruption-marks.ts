/**
 * Tracks the corrupt ranges of an open log. A read marks a single offset, a scan of its segment then determines the
 * extent, and the `SUSPECT` marker makes the next startup find the ranges again.
 */
import { unlinkDurably } from "../../../platform/world/atomic-file.js";
import type { CompactionParts } from "../compact/types.js";
import { SUSPECT } from "../files/file-names.js";
import { writeMarkerFile } from "../files/small-files.js";
import { segmentOf } from "../read/find-batch.js";
import { PLACEHOLDER_BYTES, placeholderFor } from "../recover/corrupt-range.js";
import type { Segment } from "../segment.js";
import { locateCorruption, type FoundCorruption } from "./locate-corruption.js";

/** A read error may be transient, and an operator may restore a file, so such segments are scanned again. */
const RESCAN_MS = 60_000;

interface Located {
  readonly found: readonly FoundCorruption[];
  readonly cuts: number;
  readonly atMs: number;
}

export class CorruptionMarks {
  readonly #located = new WeakMap<Segment, Located>();
  /** Segments whose file continues past their end offset, with batches that a bad sector had hidden from recovery. */
  readonly #overlapping = new Set<Segment>();
  /** The last marked offset that turned out to be intact. */
  #falseAlarm: { readonly at: number; readonly untilMs: number } | null = null;
  /** A marked offset whose corruption a scan cannot determine. */
  #unlocated: number | null = null;
  /** The content of the saved marker. */
  #saved: number | null | undefined;

  constructor(readonly parts: CompactionParts) {}

  /** The offset from which the log must be refetched, because its corruption cannot be replaced. Null if none. */
  get unlocated(): number | null {
    const at = this.#unlocated;
    const { corruption, start } = this.parts.state;
    return at !== null && at >= start && corruption.ranges.some(({ base, next }) => base <= at && at < next)
      ? at
      : null;
  }

  /**
   * The segments to rewrite that are not deleted, oldest first. The active segment counts even if its records are
   * deleted: the next batch would be appended behind the corruption, and an append starts no repair.
   */
  get segments(): readonly Segment[] {
    const { corruption, start } = this.parts.state;
    const isKept = ({ next, sealed, file }: Segment) => next > start || !(sealed || file.isMissing);
    for (const one of this.#overlapping) if (this.segmentAt(one.base) !== one) this.#overlapping.delete(one);
    const marked = corruption.ranges.map(({ base }) => this.segmentAt(base));
    return [...new Set([...marked, ...this.#overlapping])].filter(isKept).sort((a, b) => a.base - b.base);
  }

  /** @returns false if the offset was already marked */
  mark(offset: number, { isUnlocatable = false } = {}): boolean {
    const { state } = this.parts;
    const at = Math.max(state.segments[0]?.base ?? 0, Math.min(offset, state.writtenEnd - 1));
    if (isUnlocatable) this.#unlocated = at;
    if (at >= state.writtenEnd || !state.markCorrupt(at)) return false;
    this.forgetScan(this.segmentAt(at));
    return true;
  }

  forgetScan(segment: Segment): void {
    this.#located.delete(segment);
  }

  /** Whether the corrupt ranges of this offset's segment have their full extent. */
  isLocated(offset: number): boolean {
    return this.#located.get(this.segmentAt(offset))?.cuts === this.parts.state.cuts;
  }

  /** The located range at this offset, if it is a batch whose leader epoch alone is in doubt. */
  doubtedAt(offset: number): FoundCorruption | null {
    const found = this.isLocated(offset) ? this.#located.get(this.segmentAt(offset))?.found : undefined;
    return found?.find(({ base, next, isDoubted }) => isDoubted && base <= offset && offset < next) ?? null;
  }

  /** @throws DiskFault "full" */
  async save(): Promise<void> {
    const { services, files, taskQueue, state } = this.parts;
    if (this.#saved === state.corruption.tornFrom) return;
    await taskQueue.run(async () => {
      if (state.closed) return;
      const { tornFrom } = state.corruption;
      // Recovery has written the offset, and a crash during a rewrite would lose it.
      if (tornFrom === null) await writeMarkerFile(services.disk, files.directory, SUSPECT);
      this.#saved = tornFrom;
    });
  }

  /** Removes the marker, unless `isIntact` no longer holds. @throws DiskFault "full" */
  clear(isIntact: () => boolean): Promise<void> {
    const { services, files, taskQueue, state } = this.parts;
    return taskQueue.run(async () => {
      state.checkOpen();
      await files.saveEpochs(state); // the next startup will not scan the repaired batches
      if (!isIntact()) return;
      this.#saved = undefined;
      await unlinkDurably(services.disk, files.path(SUSPECT));
    });
  }

  /** Replaces the marks of a segment by its corrupt ranges. @param check throws if the log has changed */
  async locate(segment: Segment, check: () => void): Promise<readonly FoundCorruption[]> {
    const { state, services } = this.parts;
    const { file } = segment;
    const known = this.#located.get(segment);
    const mayRecover = known !== undefined && (file.hasBadSector || file.isMissing);
    if (mayRecover && services.world.clock.nowMs() - known.atMs > RESCAN_MS) file.removePlaceholders(0);
    else if (known?.cuts === state.cuts) return known.found;
    const marks = state.corruption.ranges.filter(({ base }) => base >= segment.base && base < segment.next);
    const found = await this.scan(segment, check);
    const [first] = marks;
    if (found.length > 0 || first === undefined || mayRecover) return found;
    // After a compaction gap, a read attributes a corrupt batch to the end of the previous one.
    const following = state.segments[state.segments.indexOf(segment) + 1];
    if (following !== undefined && first.base < state.compactedTo && (await this.scan(following, check)).length > 0)
      return found;
    // Reads keep failing although the scan finds nothing.
    const nowMs = services.world.clock.nowMs();
    const isRepeated = this.#falseAlarm?.at === first.base && nowMs < this.#falseAlarm.untilMs;
    if (isRepeated && segment.aborted?.isCorrupt !== true) this.#unlocated = first.base;
    this.#falseAlarm = { at: first.base, untilMs: nowMs + RESCAN_MS };
    if (this.#unlocated === first.base) state.markCorrupt(first.base);
    return found;
  }

  /** Scans a segment, and keeps only the marks that reads have added meanwhile. */
  async scan(segment: Segment, check: () => void): Promise<readonly FoundCorruption[]> {
    const { state, services } = this.parts;
    const before = new Set(state.corruption.ranges);
    const found = await locateCorruption(state, segment, check);
    const isWithin = (at: number) => at >= segment.base && at < segment.next;
    const added = state.corruption.ranges.filter((range) => !before.has(range) && isWithin(range.base));
    const { unlocated } = this;
    const ranges = found.filter(({ base, next }) => base < next).map(({ base, next }) => ({ base, next }));
    // The transaction index of a missing file was removed at startup.
    if (!segment.isEndChecked && segment.sealed && found.at(-1)?.next === segment.next) segment.lacksAborted = true;
    if (found.some(({ base }) => base >= segment.next)) this.#overlapping.add(segment);
    else this.#overlapping.delete(segment);
    for (const range of found) this.#cover(segment, range);
    state.corruption.replace(segment, ranges);
    this.#located.set(segment, { found, cuts: state.cuts, atMs: services.world.clock.nowMs() });
    for (const { base } of added) this.mark(base);
    if (unlocated !== null && isWithin(unlocated)) state.markCorrupt(unlocated);
    return found;
  }

  /** Lets reads pass the corrupt bytes, because the batches after them may be the only intact copies. */
  #cover({ file }: Segment, range: FoundCorruption): void {
    const { from: position, to, timestampMs } = range;
    if (to - position < PLACEHOLDER_BYTES || range.base >= range.next) return;
    const epoch = Math.max(0, this.parts.state.epochs.epochAt(range.base));
    file.addPlaceholder(placeholderFor(range, { position, bytes: to - position, epoch, timestampMs }));
  }

  segmentAt(offset: number): Segment {
    const { segments } = this.parts.state;
    return segments[segmentOf(segments, offset)] as Segment;
  }
}
