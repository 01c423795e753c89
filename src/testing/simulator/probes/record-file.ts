/**
 * A file of consecutive records, which is parsed as it is written. It tracks the records in the page cache and the
 * durable records.
 *
 *     written   ▒▒▒|▒▒▒▒|▒▒|▒▒▒▒▒|▒▒▒|        shortened when the file is truncated or overwritten
 *     durable   ▒▒▒|▒▒▒▒|▒▒|                  updated at the end of each sync
 *
 * Both lists include records that recovery would restore from the journal.
 */
import type { Redo } from "../../../broker/log/journal/journal-format.js";
import { type FileContent, PAGE_BYTES, type SyncSnapshot } from "../../sim-host/file-content.js";

export interface Positioned<R> {
  readonly record: R;
  readonly at: number;
  readonly end: number;
}

/** @returns the record at `at` and its end; null if it is incomplete or corrupt. `before` is the previous record. */
export type ReadRecord<R> = (bytes: Buffer, at: number, before: R | null, file: RecordFile<R>) => Positioned<R> | null;

export interface RecordFileEvents<R> {
  added(file: RecordFile<R>, record: R): void;
  /** Called with the truncated records, oldest first. */
  cut(file: RecordFile<R>, records: readonly R[]): void;
  becameDurable(file: RecordFile<R>, record: R): void;
}

export class RecordFile<R> {
  readonly written: Positioned<R>[] = [];
  readonly durable: Positioned<R>[] = [];
  /** File version of the last change that was not an append. */
  #cutVersion = -1;

  constructor(
    readonly content: FileContent,
    /** First offset or index, from the file's name. */
    readonly base: number,
    private readonly headBytes: number,
    private readonly read: ReadRecord<R>,
    private readonly events: RecordFileEvents<R>,
    private readonly redos: () => readonly Redo[] = () => [],
  ) {}

  /** Parses the file again: after a power loss, or when it is first seen. Emits no `cut`. */
  reread(): void {
    this.written.length = 0;
    this.durable.length = 0;
    this.#cutVersion = this.content.version;
    this.#append(this.written, this.#redone(this.content.peek()), (record) => this.events.added(this, record));
    this.#append(this.durable, this.#redone(this.content.peekDurable()), (record) =>
      this.events.becameDurable(this, record),
    );
  }

  /**
   * Continues parsing where it stopped, for a reader that may now skip the bytes there. Emits no events.
   * @returns whether it found more records
   */
  resume(): boolean {
    const { length } = this.written;
    this.#append(this.written, this.content.peek(), () => undefined);
    if (this.written.length === length) return false;
    this.#append(this.durable, this.#redone(this.content.peekDurable()), () => undefined);
    return true;
  }

  wrote(position: number): void {
    if (position < this.#endOf(this.written)) return this.#rewrote(position);
    this.#append(this.written, this.content.peek(), (record) => this.events.added(this, record));
  }

  /** Emits only records that differ: recovery may write the same records again after a failed sync. */
  #rewrote(position: number): void {
    const { written } = this;
    const first = written.findIndex(({ end }) => end > position);
    const before = written.splice(first);
    this.#append(written, this.#redone(this.content.peek()), () => undefined);
    // The journal may have restored a damaged record in front of the others.
    const isRestored = before.length > 0 && before.every(({ record }) => written.some((one) => one.record === record));
    if (isRestored) before.splice(0, Infinity, ...written.slice(first).filter(({ end }) => end <= this.#endOf(before)));
    let same = 0;
    while (same < before.length && before[same]?.record === written[first + same]?.record) same++;
    this.#cutVersion = this.content.version;
    if (same < before.length) this.events.cut(this, recordsOf(before.slice(same)));
    for (const { record } of written.slice(first + same)) this.events.added(this, record);
  }

  /** Forgets records that a process had buffered but never wrote. Emits no `cut` event. */
  dropped(): void {
    const end = Math.max(this.content.size, this.#endOf(this.durable));
    while (this.#endOf(this.written) > end) this.written.pop();
  }

  /** @returns whether only a torn tail was removed, no complete record */
  truncated(): boolean {
    const { size, durableSize } = this.content;
    const torn = size < durableSize && size >= this.#endOf(this.written);
    this.#cutVersion = this.content.version;
    const gone = this.written.splice(this.written.findLastIndex(({ end }) => end <= size) + 1);
    if (gone.length > 0) this.events.cut(this, recordsOf(gone));
    return torn;
  }

  synced(snapshot: SyncSnapshot): void {
    const { durable, written } = this;
    if (snapshot.version >= this.#cutVersion && !this.content.hasHoles) {
      // There were only appends since the sync began, so the durable records are a prefix of the written records.
      while (durable.length > 0 && durable.at(-1)?.record !== written[durable.length - 1]?.record) durable.pop();
      for (const next of written.slice(durable.length)) {
        if (next.end > this.content.durableSize) return;
        durable.push(next);
        this.events.becameDurable(this, next.record);
      }
      return;
    }
    const kept = snapshot.pages.reduce((min, page) => Math.min(min, page * PAGE_BYTES), snapshot.size);
    while (durable.length > 0 && (durable.at(-1)?.end ?? 0) > kept) durable.pop();
    this.#append(durable, this.#redone(this.content.peekDurable()), (record) =>
      this.events.becameDurable(this, record),
    );
  }

  /** Marks journaled records as durable, if they are contiguous with the durable records and match the file's bytes. */
  journaled({ position, bytes }: Redo): void {
    const end = position + bytes.length;
    // Corrupt bytes may lie between the durable records and the next one.
    const nextAt = Math.min(this.written[this.durable.length]?.at ?? 0, this.content.durableSize);
    if (position > Math.max(this.#endOf(this.durable), nextAt)) return;
    if (!bytes.equals(this.content.peek().subarray(position, end))) return;
    for (const next of this.written.slice(this.durable.length)) if (next.end <= end) this.durable.push(next);
  }

  /**
   * Called when one of the two journal files is discarded. Records in the other file remain durable only if they are
   * contiguous with the segment's synced data.
   */
  unjournaled(): void {
    let end = this.content.durableSize;
    for (const { position, bytes } of this.redos()) if (position <= end) end = Math.max(end, position + bytes.length);
    while ((this.durable.at(-1)?.end ?? 0) > end) this.durable.pop();
  }

  #redone(bytes: Buffer): Buffer {
    const redos = this.redos();
    if (redos.length === 0) return bytes;
    const whole = Buffer.alloc(
      redos.reduce((max, one) => Math.max(max, one.position + one.bytes.length), bytes.length),
    );
    whole.set(bytes);
    for (const one of redos) whole.set(one.bytes, one.position);
    return whole;
  }

  #endOf(list: readonly Positioned<R>[]): number {
    return list.at(-1)?.end ?? this.headBytes;
  }

  #append(list: Positioned<R>[], bytes: Buffer, emit: (record: R) => void): void {
    for (;;) {
      const positioned = this.read(bytes, this.#endOf(list), list.at(-1)?.record ?? null, this);
      if (positioned === null) return;
      list.push(positioned);
      emit(positioned.record);
    }
  }
}

export function recordsOf<R>(list: readonly Positioned<R>[]): readonly R[] {
  return list.map(({ record }) => record);
}
