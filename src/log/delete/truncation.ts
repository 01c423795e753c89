/**
 * Truncates a follower's log where it diverges from its leader's, or empties it. The order of steps lets a crash leave a shorter log, but no holes. If the truncated part has a
 * damaged range, it is kept beside the log. A step that writes waits for room.
 */
import { assert } from "../../base/assert.js";
import type { DerivedFiles } from "../files/derived-files.js";
import type { LogLane } from "../log-lane.js";
import type { LogState } from "../log-state.js";
import type { LogWriter } from "../append/log-writer.js";
import { segmentName } from "../files/file-names.js";
import { LogError } from "../types.js";
import { placeIn, segmentOf } from "../read/read-plan.js";
import { rebuildProducers, resumeSegment } from "../recover/rebuild.js";
import type { LogStart } from "./log-start.js";
import { Segment } from "../segment.js";
import { quarantine, unusedName } from "../recover/quarantine.js";
import type { DirectoryServices } from "../directory/directory-services.js";

export class Truncation {
  constructor(
    readonly services: DirectoryServices,
    readonly state: LogState,
    readonly files: DerivedFiles,
    readonly writer: LogWriter,
    readonly logStart: LogStart,
    readonly lane: LogLane,
  ) {}

  async truncateTo(wanted: number): Promise<void> {
    const state = this.state;
    await this.lane.patiently(() => this.writer.settle());
    const to = this.#damagedFrom(wanted) ? this.#reachable(wanted) : wanted;
    const copiesAgain = this.#mustCopyAgain(to);
    if (to < state.end) await (copiesAgain || this.#keepsNothing(to) ? this.#empty(state.start) : this.#cut(to));
    if (state.epochs.truncateFromEnd(copiesAgain ? state.end : to)) state.epochsDirty = true; // also when nothing was cut (KAFKA-10706)
    await this.lane.patiently(() => this.files.saveEpochs(state));
  }

  /**
   * The offset up to which batch headers are readable. Damage found while the log was in use has no placeholder yet. The last batch before it may have the wrong length, so it
   * is truncated too.
   */
  #reachable(to: number): number {
    const { indexes, walk } = this.services;
    const segment = this.state.segments[segmentOf(this.state.segments, to)];
    assert(segment !== undefined, "a log has a segment");
    let last = segment.base;
    try {
      const begin = indexes.of(segment, this.state.indexIntervalBytes).offsets.positionBefore(to);
      for (let more = walk.begin(segment.file, begin, segment.written); more && walk.last < to; more = walk.next())
        last = walk.base;
      return to;
    } catch (error) {
      if (error instanceof LogError) return last;
      throw error;
    }
  }

  async resetTo(start: number): Promise<void> {
    await this.lane.patiently(() => this.writer.settle());
    this.state.epochs.clear();
    this.state.epochsDirty = true;
    await this.#empty(start);
    await this.lane.patiently(() => this.files.saveEpochs(this.state));
  }

  /** No complete batch between the log start and `to` would remain. */
  #keepsNothing(to: number): boolean {
    if (to <= this.state.start) return true;
    const first = this.state.segments[segmentOf(this.state.segments, this.state.start)];
    assert(first !== undefined, "a log has a segment");
    const place = placeIn(this.state, first, this.state.start);
    return place === null || place.last >= to;
  }

  /**
   * Whether the rest would be useless without the truncated part, so that the log has to be copied again from its start. After an unclean election, compaction may have removed
   * values below `to` whose newer ones are truncated now. And if a compacted log is damaged, the other replicas may have removed tombstones that this one never applied: deleted
   * keys would come back.
   */
  #mustCopyAgain(to: number): boolean {
    const { compactedTo, end, key, settings } = this.state;
    if (to >= end) return false;
    const isDamaged = settings.cleanupCompact && this.#damagedFrom(to);
    if (to >= compactedTo && !isDamaged) return false;
    this.services.world.logger.warn(
      { log: key, to, compactedTo },
      isDamaged
        ? "compacted log is damaged: copying all of it again"
        : "log truncated below its compacted offset: copying all of it again",
    );
    return true;
  }

  async #cut(to: number): Promise<void> {
    const { indexes, disk } = this.services;
    const quarantined = this.#damagedFrom(to);
    const base = this.state.segments[segmentOf(this.state.segments, to)]?.base ?? 0;
    await this.lane.patiently(() => this.services.checkpoints.lowerRecoveryPoint(this.state.key, base));
    // In memory within one turn, so that no reader sees a part of the change.
    const { segment, gone } = this.#cutMemory(to);
    // On disk the newest segment first: a crash leaves a shorter log without holes.
    await this.files.removeSnapshots((at) => at > this.state.end);
    segment.file.removePlaceholders(segment.written);
    const rest = { file: segment.file, from: segment.written, to: segment.file.size() };
    if (quarantined && rest.from < rest.to)
      await this.lane.patiently(() =>
        quarantine(this.services, this.files.path(segmentName(this.state.end, "damaged")), rest),
      );
    await this.#removeSegments(gone, quarantined);
    await disk.syncDirectory(this.files.folder);
    if (segment.file.size() > segment.written) await this.lane.patiently(() => segment.file.truncate(segment.written));
    await segment.file.sync();
    await this.lane.patiently(() => indexes.write(segment));
    await indexes.sync(segment); // entries of truncated batches must not come back and point at new ones
    this.state.aborted = this.state.aborted.filter((entry) => entry.lastOffset < this.state.end);
    await this.lane.patiently(() => this.files.replaceAborted(segment, this.state.aborted));
    const at = {
      folder: this.files.folder,
      snapshots: this.files.snapshots,
      segments: this.state.segments,
      upTo: this.state.end,
      nowMs: this.services.world.clock.wallMs(),
    };
    this.state.producers = await rebuildProducers(this.services, at);
    this.state.touched = true;
  }

  /** Keeps complete batches below `to`. */
  #cutMemory(to: number): { readonly segment: Segment; readonly gone: Segment[] } {
    const { indexes, walk } = this.services;
    const keep = segmentOf(this.state.segments, to);
    const segment = this.state.segments[keep];
    assert(segment !== undefined, "a log has a segment");
    const size = to <= segment.base ? 0 : (placeIn(this.state, segment, to)?.position ?? segment.written);
    const known = indexes.of(segment, this.state.settings.indexIntervalBytes);
    indexes.forget(segment);
    segment.sealed = false;
    segment.indexed = true;
    const from = resumeSegment(segment, known, walk, { from: to, size });
    segment.saved = { offsets: 0, times: 0 }; // what was in memory may be in no file
    for (let more = walk.begin(segment.file, from, size); more; more = walk.next())
      segment.accept(walk.header, this.state.settings.indexIntervalBytes);
    assert(segment.bytes === size, "the walk ends where the cut is made");
    segment.written = size;
    const gone = this.state.segments.splice(keep + 1);
    assert(segment.next > this.state.start, "a cut that leaves nothing empties the log instead");
    this.state.cutAt(segment.next);
    this.writer.restart(segment);
    return { segment, gone };
  }

  /** Removes all batches; the next one begins at `start`. */
  async #empty(start: number): Promise<void> {
    const quarantined = this.#damagedFrom(this.state.start);
    await this.lane.patiently(() => this.services.checkpoints.lowerRecoveryPoint(this.state.key, 0));
    // First: with it a crash from here on leads to the same empty log.
    await this.lane.patiently(() => this.services.checkpoints.saveLogStart(this.state.key, start));
    await this.logStart.removeDropped(); // without delay: after a crash they would seem to be part of the new log, with a hole between
    const gone = this.state.segments.splice(0);
    const segment = new Segment(start, this.services.files.existing(this.files.path(segmentName(start, "log")), 0), {
      next: start,
      bytes: 0,
    });
    this.state.segments.push(segment);
    this.state.start = this.state.durableStart = start;
    this.state.cutAt(start);
    this.state.producers.clear();
    this.state.aborted = [];
    this.state.touched = true;
    this.writer.restart(segment);
    await this.files.removeSnapshots(() => true);
    await this.#removeSegments(gone, quarantined);
    await this.services.disk.syncDirectory(this.files.folder);
    await this.files.compacted.remove(); // when no compacted segment is left
    this.state.compactedTo = 0;
    if (this.services.checkpoints.cleanedTo(this.state.key) !== null)
      await this.lane.patiently(() => this.services.checkpoints.saveCleaned(this.state.key, 0));
    await this.lane.patiently(() => this.services.files.create(segment.file));
    await this.services.disk.syncDirectory(this.files.folder);
  }

  #damagedFrom(from: number): boolean {
    return this.state.damaged.some((place) => place.next > from);
  }

  /** The newest first. */
  async #removeSegments(gone: readonly Segment[], quarantined: boolean): Promise<void> {
    const { indexes, disk } = this.services;
    for (const segment of [...gone].reverse()) {
      indexes.forget(segment);
      segment.file.retire();
      const { path } = segment.file;
      if (quarantined && segment.written > 0)
        await this.lane.patiently(async () => disk.rename(path, await unusedName(disk, `${path}.damaged`)));
      await this.files.removeSegment(segment.base);
    }
  }
}
