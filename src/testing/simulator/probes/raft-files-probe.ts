/** The quorum's files on one node's disk: identity, term and vote, log and snapshots, as written and as durable. */
import { crc32c } from "../../../platform/base/crc32c.js";
import { decodeMembership } from "../../../controller/raft/membership-codec-and-majority.js";
import type { Membership } from "../../../controller/raft/types.js";
import type { FileContent } from "../../sim-host/file-content.js";
import type { TreeNode } from "../../sim-host/file-tree.js";
import type { MachineDisk } from "../../sim-host/machine-disk.js";
import { DirectoryView, numbered, SegmentDirectory, type View } from "./segment-directory.js";
import { EventListeners } from "./event-listeners.js";
import { type Positioned, RecordFile, type RecordFileEvents, recordsOf } from "./record-file.js";

/** Identity of a voter, as `id/directory id`. A wiped node gets a new one. */
export type VoterKey = string;

/** One entry of the quorum's log, on any disk. */
export interface EntryFact {
  readonly index: number;
  readonly term: number;
  /** Term of the entry before it. */
  readonly previousTerm: number;
  /** 0 for a no-op, 1 for data, and 2 for a membership change. */
  readonly kind: number;
  readonly payload: Buffer;
  readonly members: Membership | null;
  /** The entry with the membership that applies at this point of the log: this one, or an earlier one. */
  inForce: EntryFact | null;
  /** The voters on whose disks the entry has ever been durable. */
  readonly durableOn: Set<VoterKey>;
}

export interface Vote {
  readonly term: number;
  readonly votedFor: VoterKey | null;
}

export interface SnapshotPoint {
  readonly index: number;
  readonly term: number;
  readonly content: FileContent;
}

const RECORD_HEAD_BYTES = 29;
const SEGMENT_HEAD_BYTES = 32;

/** Changes of the quorum's files on any disk. */
export class RaftNodeEvents {
  /** Two entries with the same index and term but different content. */
  readonly onConflict = new EventListeners<{
    readonly node: RaftNode;
    readonly known: EntryFact;
    readonly text: string;
  }>();
  readonly onEntry = new EventListeners<{ readonly node: RaftNode; readonly fact: EntryFact }>();
  readonly onCut = new EventListeners<{ readonly node: RaftNode; readonly facts: readonly EntryFact[] }>();
  readonly onVoteDurable = new EventListeners<{ readonly node: RaftNode; readonly now: Vote }>();
  readonly onSnapshot = new EventListeners<{ readonly node: RaftNode; readonly point: SnapshotPoint }>();
}

/** All entries that any node ever wrote, by index and term. */
export class EntryFacts {
  readonly #byIndex: EntryFact[][] = [];

  at(index: number): readonly EntryFact[] {
    return this.#byIndex[index] ?? [];
  }

  of(index: number, term: number): EntryFact | null {
    return this.#byIndex[index]?.find((fact) => fact.term === term) ?? null;
  }

  add(fact: EntryFact): EntryFact {
    (this.#byIndex[fact.index] ??= []).push(fact);
    return fact;
  }
}

export class RaftNode extends SegmentDirectory<EntryFact> implements RecordFileEvents<EntryFact> {
  key: VoterKey | null = null;
  vote: Vote | null = null;
  /** Durable snapshots, newest last. */
  snapshots: readonly SnapshotPoint[] = [];
  readonly #names: {
    readonly written: DirectoryView<readonly RecordFile<EntryFact>[]>;
    readonly durable: DirectoryView<readonly RecordFile<EntryFact>[]>;
    readonly snapshots: DirectoryView<readonly SnapshotPoint[]>;
  };
  #voteFile: FileContent | null = null;
  /** The disk was changed by a fault, not by the node: emit no events. */
  #quiet = false;

  constructor(
    readonly id: number,
    readonly directory: string,
    private readonly disk: MachineDisk,
    private readonly facts: EntryFacts,
    private readonly events: RaftNodeEvents,
  ) {
    super();
    const log = `${directory}/log`;
    const segments = (names: ReadonlyMap<string, TreeNode>) => this.#segments(names);
    this.#names = {
      written: new DirectoryView(disk, log, "entries", segments),
      durable: new DirectoryView(disk, log, "durable", segments),
      snapshots: new DirectoryView(disk, log, "durable", snapshotsIn),
    };
  }

  // ---- disk events

  reread(): void {
    this.#quiet = true;
    this.files.clear();
    for (const names of Object.values(this.#names)) names.forget();
    this.#voteFile = null;
    this.vote = null;
    this.written = [];
    this.named();
    this.namesSynced();
    this.#quiet = false;
  }

  /** Called after directory entries have changed. */
  named(): void {
    this.#readIdentity();
    const files = this.#names.written.read();
    const gone = this.written.filter((file) => !files.includes(file));
    this.written = files;
    for (const file of gone) if (file.written.length > 0) this.cut(file, recordsOf(file.written));
  }

  namesSynced(): void {
    const before = this.durable;
    this.durable = this.#names.durable.read();
    if (this.durable !== before)
      for (const file of this.durable)
        if (!before.includes(file)) for (const { record } of file.durable) this.#noteDurable(record);
    this.#readVote();
    this.#readSnapshots();
  }

  // ---- queries

  entry(index: number, view: View): EntryFact | null {
    const list = this[view].findLast((file) => (file[view][0]?.record.index ?? Infinity) <= index)?.[view] ?? [];
    return list[index - (list[0]?.record.index ?? 0)]?.record ?? null;
  }

  /** Index of the newest durable snapshot; 0 for none. */
  get snapshotIndex(): number {
    return this.snapshots.at(-1)?.index ?? 0;
  }

  /** Last index of the durable log without a gap, starting at the newest snapshot. */
  get durableEnd(): number {
    let end = this.snapshotIndex;
    for (const { durable } of this.durable) {
      const [first, last] = [durable[0], durable.at(-1)];
      if (first !== undefined && last !== undefined && first.record.index <= end + 1)
        end = Math.max(end, last.record.index);
    }
    return end;
  }

  /** First index of the durable log; null if it is empty. */
  get firstDurable(): number | null {
    return this.durable.find(({ durable }) => durable.length > 0)?.durable[0]?.record.index ?? null;
  }

  /** Whether the entry is durable, in the log or in a snapshot. */
  keeps(fact: EntryFact): boolean {
    return this.snapshotIndex >= fact.index || this.entry(fact.index, "durable") === fact;
  }

  /** Whether a restarted process would find a valid vote file, durable or not. */
  get findsVote(): boolean {
    const file = this.disk.tree.find(`${this.directory}/log/vote`);
    return file?.kind === "file" && decodeVote(file.peek()) !== null;
  }

  // ---- segment file events

  added(_file: RecordFile<EntryFact>, fact: EntryFact): void {
    if (!this.#quiet) this.events.onEntry.emit({ node: this, fact });
  }

  cut(_file: RecordFile<EntryFact>, facts: readonly EntryFact[]): void {
    if (!this.#quiet) this.events.onCut.emit({ node: this, facts });
  }

  /** An entry counts as durable only if the file's directory entry is also durable. */
  becameDurable(file: RecordFile<EntryFact>, fact: EntryFact): void {
    if (this.durable.includes(file)) this.#noteDurable(fact);
  }

  #noteDurable(fact: EntryFact): void {
    if (this.key !== null) fact.durableOn.add(this.key);
  }

  readonly #read = (
    bytes: Buffer,
    at: number,
    before: EntryFact | null,
    file: RecordFile<EntryFact>,
  ): Positioned<EntryFact> | null => {
    if (bytes.length - at < RECORD_HEAD_BYTES || bytes.length < SEGMENT_HEAD_BYTES) return null;
    const length = bytes.readUInt32BE(at);
    const end = at + RECORD_HEAD_BYTES + length;
    const index = uint64(bytes, at + 12);
    if (end > bytes.length || index !== (before === null ? file.base : before.index + 1)) return null;
    const term = uint64(bytes, at + 20);
    const kind = bytes.readUInt8(at + 28);
    const payload = bytes.subarray(at + RECORD_HEAD_BYTES, end);
    const previousTerm = before === null ? uint64(bytes, 16) : before.term;
    const known = this.facts.of(index, term);
    const same =
      known !== null && known.kind === kind && known.previousTerm === previousTerm && known.payload.equals(payload);
    if (same) return { record: known, at, end };
    if (crc32c(bytes.subarray(at + 8, end), crc32c(bytes.subarray(at, at + 4))) !== bytes.readUInt32BE(at + 4))
      return null; // torn or corrupt
    if (known !== null) {
      const text = `kind ${known.kind}, ${known.payload.length} bytes after term ${known.previousTerm}, and kind ${kind}, ${length} bytes after term ${previousTerm}`;
      this.events.onConflict.emit({ node: this, known, text });
    }
    const own = Buffer.from(payload);
    const fact: EntryFact = {
      index,
      term,
      previousTerm,
      kind,
      payload: own,
      members: kind === 2 ? decodeMembership(own) : null,
      inForce: null,
      durableOn: new Set(),
    };
    fact.inForce = kind === 2 ? fact : (this.facts.of(index - 1, previousTerm)?.inForce ?? null);
    return { record: known === null ? this.facts.add(fact) : fact, at, end };
  };

  #segments(names: ReadonlyMap<string, TreeNode>): readonly RecordFile<EntryFact>[] {
    return numbered(names, ".log").map(({ number, content }) => {
      let file = this.files.get(content);
      if (file === undefined) {
        file = new RecordFile(content, number, SEGMENT_HEAD_BYTES, this.#read, this);
        this.files.set(content, file);
        file.reread();
      }
      return file;
    });
  }

  #readIdentity(): void {
    const file = this.disk.tree.find(`${this.directory}/meta.properties`);
    const directory =
      file?.kind === "file" ? /^directory\.id=(\S+)$/m.exec(file.peek().toString("latin1"))?.[1] : undefined;
    this.key = directory === undefined ? null : `${this.id}/${directory}`;
  }

  #readVote(): void {
    const file = this.disk.tree.durableFile(`${this.directory}/log/vote`);
    if (file === this.#voteFile) return;
    this.#voteFile = file;
    this.vote = decodeVote(file?.peekDurable());
    if (this.vote !== null) this.events.onVoteDurable.emit({ node: this, now: this.vote });
  }

  #readSnapshots(): void {
    const before = this.snapshots;
    this.snapshots = this.#names.snapshots.read();
    if (this.snapshots === before) return;
    for (const point of this.snapshots)
      if (!before.some((known) => known.content === point.content)) this.events.onSnapshot.emit({ node: this, point });
  }
}

function decodeVote(bytes: Buffer | undefined): Vote | null {
  if (bytes === undefined || bytes.length < 4 || crc32c(bytes.subarray(4)) !== bytes.readUInt32BE(0)) return null;
  // The cast is safe, because the checksum was verified.
  const read = JSON.parse(bytes.toString("utf8", 4)) as { readonly term: number; readonly votedFor: string | null };
  return { term: read.term, votedFor: read.votedFor };
}

function snapshotsIn(names: ReadonlyMap<string, TreeNode>): readonly SnapshotPoint[] {
  const found: SnapshotPoint[] = [];
  for (const [name, content] of names) {
    const named = name.endsWith(".snapshot") ? /^(\d{20})-(\d+)\.snapshot$/.exec(name) : null;
    if (named !== null && content.kind === "file")
      found.push({ index: Number(named[1]), term: Number(named[2]), content });
  }
  return found.sort((a, b) => a.index - b.index || a.term - b.term);
}

function uint64(bytes: Buffer, at: number): number {
  return bytes.readUInt32BE(at) * 2 ** 32 + bytes.readUInt32BE(at + 4);
}
