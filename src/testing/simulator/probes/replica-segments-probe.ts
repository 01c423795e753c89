/** One replica on one node's disk: its written and its durable batches, read from the segment files. */
import { HEADER_BYTES, isIntact, MAGIC, readBatchHeader } from "../../../protocol/records/batch.js";
import { readControlRecord } from "../../../protocol/records/control-records.js";
import { eachRecord } from "../../../protocol/records/record-reader.js";
import type { FileContent } from "../../sim-host/file-content.js";
import type { TreeNode } from "../../sim-host/file-tree.js";
import type { MachineDisk } from "../../sim-host/machine-disk.js";
import { checkpointedStart, markedStart } from "./saved-log-start.js";
import { DirectoryView, numbered, SegmentDirectory, type View } from "./segment-directory.js";
import { DamagedReplicas, explainsLack, isDestroyed, type ReplicaDamage } from "./damaged-replicas.js";
import { batchAfterDeletedHole, isFiller, lacksFirstPage, nextIntactBatch } from "./intact-batches.js";
import type { JournalProbe } from "./journal-probe.js";
import { EventListeners } from "./event-listeners.js";
import { type BatchFact, isLeftOf, type PartitionBatches } from "./partition-batches.js";
import { type Positioned, type ReadRecord, RecordFile, type RecordFileEvents, recordsOf } from "./record-file.js";

/** Events for changes to any replica's files. */
export class LogEvents {
  damaged = new DamagedReplicas();
  /** Emitted when a batch is written that no replica had before. */
  readonly onFirstWritten = new EventListeners<{ readonly replica: LogReplica; readonly fact: BatchFact }>();
  /**
   * Like `onFirstWritten`, but emitted once the batch's bytes can be read. It is not repeated if a node fetches or
   * copies its own batch again.
   */
  readonly onFirstAdded = new EventListeners<{ readonly replica: LogReplica; readonly fact: BatchFact }>();
  /** `before` is the previous batch; null for the first one. */
  readonly onAdded = new EventListeners<{
    readonly replica: LogReplica;
    readonly fact: BatchFact;
    readonly before: BatchFact | null;
  }>();
  /** Emitted when a node truncates its log, with the removed batches in offset order. */
  readonly onCut = new EventListeners<{ readonly replica: LogReplica; readonly facts: readonly BatchFact[] }>();
  /** Compaction or a repair replaced segments of a compacted log by a new one. */
  readonly onCompacted = new EventListeners<{
    readonly replica: LogReplica;
    readonly old: readonly SegmentBytes[];
    readonly fresh: SegmentBytes;
  }>();
  readonly onConflict = new EventListeners<{
    readonly replica: LogReplica;
    readonly known: BatchFact;
    readonly text: string;
  }>();
}

export interface SegmentBytes {
  readonly base: number;
  readonly bytes: Buffer;
}

/** No run reaches this leader epoch, so a larger value indicates corruption. */
const EPOCHS_MAX = 65_536;

export class LogReplica extends SegmentDirectory<BatchFact> implements RecordFileEvents<BatchFact> {
  /** Files written by compaction or by a repair. */
  readonly #swapped = new WeakSet<FileContent>();
  /** Files whose parsing stopped before their end, possibly at a hole. */
  readonly #unread = new Set<RecordFile<BatchFact>>();
  /** Batches that no replica had before, and that are about to be added here. */
  readonly #unseen = new Set<BatchFact>();
  readonly #names: {
    readonly written: DirectoryView<readonly RecordFile<BatchFact>[]>;
    readonly durable: DirectoryView<readonly RecordFile<BatchFact>[]>;
  };
  /**
   * The first offset of the batches that survived a power loss without having been synced. Reset to Infinity by the
   * next append.
   */
  unsyncedFrom = Infinity;
  #quiet = true;
  /** Whether some directory changes are not durable yet. */
  #unsettled = true;
  #tail: BatchFact | null = null;

  /** @param tracked maps each segment file to its replica */
  constructor(
    readonly node: number,
    readonly directory: string,
    readonly facts: PartitionBatches,
    private readonly disk: MachineDisk,
    private readonly tracked: Map<FileContent, LogReplica>,
    private readonly events: LogEvents,
    private readonly journals: Pick<JournalProbe, "redosOf">,
  ) {
    super();
    const segments = (names: ReadonlyMap<string, TreeNode>) => this.#segments(names);
    this.#names = {
      written: new DirectoryView(disk, directory, "entries", segments),
      durable: new DirectoryView(disk, directory, "durable", segments),
    };
    this.named();
    this.namesSynced();
    this.#tail = this.lastWritten; // ignores deleted segments whose deletion is not durable yet
    this.#quiet = false;
  }

  get name(): string {
    return this.facts.name;
  }

  /** What faults have done to the replica's files, or null if they are intact or repaired. */
  get damage(): ReplicaDamage | null {
    return this.events.damaged.of(this.node, this.facts.topicId, this.facts.partition);
  }

  /** Like `damage`, but prefers the damage that destroyed the batch at this offset, which may be an earlier one. */
  damageAt(base: number): ReplicaDamage | null {
    const { damage } = this;
    if (explainsLack(damage, { base, last: base })) return damage;
    return this.events.damaged.lastAt(this.node, this.facts.topicId, this.facts.partition, base) ?? damage;
  }

  // ---- disk events

  named(): void {
    this.#unsettled = true;
    const files = this.#names.written.read();
    if (files === this.written) return;
    const kept = new Set(files);
    const before = this.written;
    const gone = before.filter((file) => !kept.has(file));
    this.written = files;
    const hadHidden = forgetHidden(files);
    const first = files[0]?.base ?? Infinity;
    const fresh = files.find((file) => this.#swapped.has(file.content) && !before.includes(file));
    const replaced = gone.filter(
      (file) => fresh !== undefined && file.base >= fresh.base && lastOf(file) <= lastOf(fresh),
    );
    if (fresh !== undefined && replaced.length > 0 && this.facts.compacted)
      this.events.onCompacted.emit({ replica: this, old: replaced.map(bytesOf), fresh: bytesOf(fresh) });
    for (const file of gone) {
      this.tracked.delete(file.content);
      const isReplaced = replaced.includes(file);
      if (isReplaced && this.facts.compacted) continue;
      // A repaired segment must have all batches of the one that it replaces.
      const readable = file.written.filter(({ at, end }) => file.content.isReadable(at, end));
      const lost = recordsOf(readable).filter((fact) => this.batchAt(fact.base) !== fact);
      // Retention removes segments from the front; if none is left, the log was reset.
      if ((isReplaced || files.length === 0 || file.base > first) && lost.length > 0) this.cut(file, lost);
    }
    if (gone.length > 0 || fresh !== undefined || hadHidden) this.#tail = this.lastWritten;
  }

  /** Forgets the file's batches that were only buffered in a process that has exited. */
  dropped(file: FileContent): void {
    this.fileOf(file)?.dropped();
    this.#tail = this.lastWritten;
  }

  /** Called when directory changes may have become durable. */
  namesSynced(): void {
    this.#readPastDeletedHoles();
    if (!this.#unsettled) return;
    const files = this.#names.durable.read();
    this.#unsettled = files.length !== this.written.length || files.some((file, i) => file !== this.written[i]);
    if (files === this.durable) return;
    this.durable = files;
    const kept = new Set([...files, ...this.written].map((file) => file.content));
    for (const content of [...this.files.keys()]) if (!kept.has(content)) this.files.delete(content);
  }

  /** A directory sync may have raised `deletedEnd` past a hole. The batches after it are not new, so emit nothing. */
  #readPastDeletedHoles(): void {
    for (const file of [...this.#unread]) {
      this.#unread.delete(file);
      if (this.written.includes(file) && file.resume()) this.#tail = this.lastWritten;
    }
  }

  // ---- queries

  /** End offset of the written log. */
  get end(): number {
    return endOf(this.written, "written", this);
  }

  /** End offset of the durable log. */
  get durableEnd(): number {
    return endOf(this.durable, "durable", this);
  }

  /** End offset of the log, excluding batches that are only buffered in the process's memory. */
  get keptEnd(): number {
    const newest = this.written.at(-1);
    const first = newest?.written[newest.written.findLastIndex(({ end }) => end <= newest.content.size) + 1];
    return first === undefined ? this.end : Math.max(first.record.base, this.durableEnd);
  }

  /** Whether the last power loss left a hole in the newest segment. Older ones must have been synced. */
  get isTorn(): boolean {
    return this.written.at(-1)?.content.isTorn === true;
  }

  /** First offset of the written log. */
  get start(): number {
    return this.written[0]?.base ?? 0;
  }

  /** First offset of the durable log. */
  get durableStart(): number {
    return this.durable[0]?.base ?? 0;
  }

  get checkpointedStart(): number {
    return checkpointedStart(this.disk, this.directory);
  }

  /**
   * The offset below which the replica has durably deleted its records, possibly before any leader did. A power loss
   * may restore any subset of those segments, which recovery removes again. If a fault has damaged the checkpoint, they
   * remain, and the gaps between them are repaired. `retention` checks the offset itself.
   */
  get deletedEnd(): number {
    const lostStart = this.events.damaged.lostStart(this.node, this.facts.topicId, this.facts.partition);
    return Math.max(this.checkpointedStart, markedStart(this.disk, this.directory), lostStart);
  }

  /** Whether the replica has this batch, or had it before compaction. */
  holds(fact: BatchFact, view: View = "written"): boolean {
    const found = this.batchAt(fact.base, view);
    return found === fact || (found === null && this.facts.compacted && this.#hasPassed(fact, view));
  }

  /** Whether the log extends past this batch, and has no other batch at its offsets. */
  #hasPassed(fact: BatchFact, view: View): boolean {
    if (fact.last >= (view === "written" ? this.end : this.durableEnd)) return false;
    const list = this.#segmentFor(fact.base, view)?.[view] ?? [];
    const before = list[lowerBound(list, fact.base) - 1]?.record;
    const after = list[lowerBound(list, fact.base)]?.record;
    return (before?.last ?? -1) < fact.base && (after?.base ?? Infinity) > fact.last;
  }

  batchAt(base: number, view: View = "written"): BatchFact | null {
    const list = this.#segmentFor(base, view)?.[view] ?? [];
    const at = lowerBound(list, base);
    const found = list[at]?.record;
    return found?.base === base ? found : null;
  }

  /** The last written batch that ends at or below an offset. */
  batchBefore(end: number): BatchFact | null {
    const list = this.#segmentFor(end - 1, "written")?.written ?? [];
    const found = list[lowerBound(list, end) - 1]?.record;
    return found !== undefined && found.last < end ? found : null;
  }

  get segments(): readonly SegmentBytes[] {
    return this.written.map(bytesOf);
  }

  bytesOf({ base }: BatchFact): Buffer | null {
    const file = this.#segmentFor(base, "written");
    const positioned = file?.written[lowerBound(file.written, base)];
    return file === undefined || positioned?.record.base !== base
      ? null
      : file.content.peek().subarray(positioned.at, positioned.end);
  }

  /** Batches with base offsets from `offset` to below `end`. */
  *from(offset: number, end: number): IterableIterator<BatchFact> {
    for (const segment of this.written) {
      const list = segment.written;
      if ((list.at(-1)?.record.base ?? -1) < offset) continue;
      for (let i = lowerBound(list, offset); i < list.length; i++) {
        const fact = list[i]?.record;
        if (fact === undefined || fact.base >= end) return;
        yield fact;
      }
    }
  }

  #segmentFor(base: number, view: View): RecordFile<BatchFact> | undefined {
    return this[view].findLast((file) => file.base <= base);
  }

  // ---- segment file events

  added(_file: RecordFile<BatchFact>, fact: BatchFact): void {
    const before = this.#tail;
    // The journal has restored a damaged batch.
    if (before !== null && fact.last < before.base && isDestroyed(this.damageAt(fact.base), fact)) return;
    this.#tail = fact;
    const isFirst = this.#unseen.delete(fact);
    if (this.#quiet) return;
    this.unsyncedFrom = Infinity;
    if (isFirst) this.events.onFirstAdded.emit({ replica: this, fact });
    this.events.onAdded.emit({ replica: this, fact, before });
  }

  cut(_file: RecordFile<BatchFact>, facts: readonly BatchFact[]): void {
    this.#tail = this.lastWritten;
    if (!this.#quiet) this.events.onCut.emit({ replica: this, facts });
  }

  becameDurable(): void {
    // Only the Raft log needs this event.
  }

  /** Skips a torn write that affects only deleted records, because recovery keeps the batches after it. */
  readonly #read: ReadRecord<BatchFact> = (bytes, from, before, file) => {
    const positioned = this.#readAt(bytes, from, before, file);
    if (positioned !== null || from >= bytes.length) return positioned;
    const expected = before === null ? file.base : before.last + 1;
    const next = batchAfterDeletedHole(bytes, from, expected, this.deletedEnd);
    if (next === null) this.#unread.add(file);
    return next === null ? null : this.#readAt(bytes, next.at, before, file);
  };

  /** Skips the damaged bytes of a damaged replica, because the broker keeps the batches after them. */
  readonly #readAt: ReadRecord<BatchFact> = (bytes, from, before, file) => {
    const damage = this.damageAt(before === null ? file.base : before.last + 1);
    const at = damage === null ? from : (nextIntactBatch(bytes, from, damage)?.at ?? bytes.length);
    if (bytes.length - at < HEADER_BYTES) return null;
    const header = readBatchHeader(bytes, at);
    // The checksum does not cover offset and epoch.
    const { bytes: size, baseOffset: base, leaderEpoch: stated, crc, control } = header;
    const end = at + size;
    if (size < HEADER_BYTES || end > bytes.length || header.magic !== MAGIC) return null;
    if (!isIntact(bytes, at, size)) return null; // torn or incomplete
    // Compaction leaves the same kind of batch, but only in place of one with the same offsets.
    if (isFiller(header) && !(this.facts.compacted && this.facts.of(base, stated)?.last === header.lastOffset))
      return this.#read(bytes, end, before, file);
    if (before !== null && base <= before.last && lacksFirstPage(bytes, at)) return null;
    // The epoch may have a flipped bit, which compaction copies unchanged.
    const epoch = stated >>> 0 < EPOCHS_MAX ? stated : (this.facts.at(base).at(-1)?.epoch ?? stated);
    const known = this.facts.of(base, epoch);
    if (known !== null && known.crc === crc && known.bytes === size) return { record: known, at, end };
    // A batch with a corrupt offset is recognized by its position and checksum. `CorruptionTracker` already tracks the
    // corruption.
    const meant = before === null || base === before.last + 1 ? null : this.facts.of(before.last + 1, epoch);
    if (meant !== null && meant.crc === crc && meant.bytes === size) return { record: meant, at, end };
    const fact: BatchFact = {
      base,
      last: header.lastOffset,
      epoch,
      crc,
      bytes: size,
      producerId: Number(header.producerId),
      producerEpoch: header.producerEpoch,
      sequence: header.baseSequence,
      control,
      transactional: header.transactional,
      end: control ? endIn(bytes.subarray(at, end)) : null,
      timestampMs: header.maxTimestamp,
      stamped: header.logAppendTime,
      node: this.node,
    };
    if (known !== null && this.facts.compacted && isLeftOf(fact, known)) return { record: known, at, end };
    if (known !== null) this.#differs(known, `${known.bytes} bytes with checksum ${known.crc} and ${size} with ${crc}`);
    else {
      const shares = this.facts.add(fact);
      if (shares !== null)
        this.#differs(
          shares,
          `offsets ${shares.base} to ${shares.last} are one batch and ${base} to ${fact.last} another`,
        );
      this.events.onFirstWritten.emit({ replica: this, fact });
    }
    this.#unseen.add(fact);
    return { record: fact, at, end };
  };

  #differs(known: BatchFact, text: string): void {
    this.events.onConflict.emit({ replica: this, known, text });
  }

  /**
   * A compacted or repaired segment counts as soon as it has its .swap name, while the segments that it replaces may
   * still exist.
   */
  #segments(names: ReadonlyMap<string, TreeNode>): readonly RecordFile<BatchFact>[] {
    const fresh = numbered(names, ".log.swap").map(({ number, content }) => {
      this.#swapped.add(content);
      return this.#file(number, content);
    });
    const isReplaced = (base: number) => fresh.some((file) => base >= file.base && base <= lastOf(file));
    const named = numbered(names, ".log");
    const unlinked = this.damage?.unlinked ?? null;
    const isUnlinked = unlinked !== null && !named.some(({ number }) => number === unlinked.base);
    const plain = (isUnlinked ? [...named, { number: unlinked.base, content: unlinked.content }] : named)
      .filter(({ number }) => !isReplaced(number))
      .map(({ number, content }) => this.#file(number, content));
    return fresh.length === 0 && !isUnlinked ? plain : [...plain, ...fresh].sort((a, b) => a.base - b.base);
  }

  #file(base: number, content: FileContent): RecordFile<BatchFact> {
    let file = this.files.get(content);
    if (file === undefined) {
      // Recovery does not replay the journal into a tail that has lost synced bytes.
      const redos = () => ((this.damage?.tailFrom ?? Infinity) < Infinity ? [] : this.journals.redosOf(content));
      file = new RecordFile(content, base, 0, this.#read, this, redos);
      this.files.set(content, file);
      if (this.damage !== null && content.size > 0 && !this.#quiet) this.#swapped.add(content);
      const wasQuiet = this.#quiet;
      // A compacted segment contains only known batches, so it emits no events.
      this.#quiet ||= this.#swapped.has(content);
      const tail = this.#tail;
      file.reread();
      if (this.#swapped.has(content)) this.#tail = tail;
      this.#quiet = wasQuiet;
    }
    this.tracked.set(content, this);
    return file;
  }
}

function endIn(batch: Buffer): BatchFact["end"] {
  for (const record of eachRecord(batch)) {
    const { type } = readControlRecord(record);
    return type === "commit" || type === "abort" ? type : null;
  }
  return null;
}

/**
 * Forgets the unreadable batches at offsets that belong to the next file. A bad sector hid them from recovery, so the
 * broker continued the log before them.
 * @returns whether there were any
 */
function forgetHidden(files: readonly RecordFile<BatchFact>[]): boolean {
  let found = false;
  for (const [i, { content, written, durable }] of files.entries()) {
    const isHidden = (one?: Positioned<BatchFact>) =>
      one !== undefined && one.record.base >= (files[i + 1]?.base ?? Infinity) && !content.isReadable(one.at, one.end);
    found ||= isHidden(written.at(-1));
    for (const list of [written, durable]) while (isHidden(list.at(-1))) list.pop();
  }
  return found;
}

function lastOf({ written, base }: RecordFile<BatchFact>): number {
  return written.at(-1)?.record.last ?? base - 1;
}

function bytesOf({ base, content }: RecordFile<BatchFact>): SegmentBytes {
  return { base, bytes: content.peek() };
}

/**
 * Returns the end offset of the newest segment that is contiguous with its predecessor. A log that was reset to its
 * leader's start offset or to the end of the tier begins there, even if the deletion of older segments is not durable.
 */
function endOf(files: readonly RecordFile<BatchFact>[], view: View, replica: LogReplica): number {
  const { start, tierEnd } = replica.facts;
  const end = (file: RecordFile<BatchFact>) => (file[view].at(-1)?.record.last ?? file.base - 1) + 1;
  const newest = files.findLast((file, i) => {
    const before = files[i - 1];
    if (before === undefined || end(before) >= file.base || replica.damage !== null) return true;
    return file.base <= Math.max(start, tierEnd, replica.deletedEnd);
  });
  if (newest !== undefined) return end(newest);
  return replica.damage === null ? 0 : replica.deletedEnd; // a fault has removed every segment
}

/** Index of the first batch at or after an offset. */
function lowerBound(list: readonly Positioned<BatchFact>[], offset: number): number {
  let [low, high] = [0, list.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((list[middle]?.record.base ?? 0) < offset) low = middle + 1;
    else high = middle;
  }
  return low;
}
