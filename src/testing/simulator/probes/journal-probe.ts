/**
 * Tracks the write-ahead logs (journals) on one node's disk, to determine which segment bytes recovery would restore.
 * These bytes are as durable as bytes that were synced in the segment itself.
 */
import { JOURNAL_HALVES } from "../../../broker/log/files/file-names.js";
import { decodeJournal, type Redo } from "../../../broker/log/journal/journal-format.js";
import type { FileContent } from "../../sim-host/file-content.js";
import type { MachineDisk } from "../../sim-host/machine-disk.js";
import { parentDirectory } from "../../../platform/world/atomic-file.js";
import { getOrInsert } from "../map-helpers.js";

interface Known {
  /** The file position up to which frames have been parsed. */
  end: number | undefined;
  readonly redos: Map<FileContent, Redo[]>;
}

export interface JournalEvents {
  journaled(segment: FileContent, redo: Redo): void;
  /** Called when a journal file's frames for this segment may no longer survive a crash. */
  unjournaled(segment: FileContent): void;
}

export function isJournal(path: string): boolean {
  return JOURNAL_HALVES.some((name) => path.endsWith(`/${name}`));
}

export class JournalProbe {
  /** The state of each of the journal's two files, by path. */
  readonly #halves = new Map<string, Known>();

  constructor(
    private readonly disk: MachineDisk,
    private readonly events: JournalEvents,
  ) {}

  /** Returns the journaled writes for a segment, ordered by file position. */
  redosOf(segment: FileContent): readonly Redo[] {
    const all = [...this.#halves.values()].flatMap(({ redos }) => redos.get(segment) ?? []);
    return all.sort((one, other) => one.position - other.position);
  }

  /** Parses the frames that have become durable. They count only if the file's directory entry is also durable. */
  read(path: string): void {
    const file = this.disk.tree.durableFile(path);
    if (file === null || file !== this.disk.tree.findFile(path)) return;
    const known = getOrInsert(this.#halves, path, (): Known => ({ end: undefined, redos: new Map() }));
    const { redos, end } = decodeJournal(file.peekDurable(), known.end);
    known.end = end;
    for (const found of redos) {
      const segment = this.disk.tree.findFile(`${parentDirectory(path)}/${found.path}`);
      if (segment === null) continue;
      const redo = { ...found, bytes: Buffer.from(found.bytes) };
      getOrInsert(known.redos, segment, () => []).push(redo);
      this.events.journaled(segment, redo);
    }
  }

  /** Forgets a journal file's frames after its header was overwritten or its directory entry changed. */
  drop(path: string): void {
    const known = this.#halves.get(path);
    this.#halves.delete(path);
    for (const segment of known?.redos.keys() ?? []) this.events.unjournaled(segment);
  }
}
