/** The journals on one node's disk: which bytes of which segments a start would write again. Such bytes are as durable as those that were synced in place. */
import { JOURNAL_HALVES } from "../../../broker/log/files/file-names.js";
import { decodeJournal, type Redo } from "../../../broker/log/journal/journal-format.js";
import type { FileContent } from "../../sim-host/file-content.js";
import type { MachineDisk } from "../../sim-host/machine-disk.js";
import { parentFolder } from "../../../platform/world/atomic-file.js";
import { getOrInsert } from "../maps.js";

interface Known {
  /** Frames up to here are known. */
  end: number | undefined;
  readonly redos: Map<FileContent, Redo[]>;
}

export interface JournalEvents {
  journaled(segment: FileContent, redo: Redo): void;
  /** A crash may leave no frame of it from now on. */
  unjournaled(segment: FileContent): void;
}

export function isJournal(path: string): boolean {
  return JOURNAL_HALVES.some((name) => path.endsWith(`/${name}`));
}

export class JournalProbe {
  /** By the path of each half. */
  readonly #halves = new Map<string, Known>();

  constructor(
    private readonly disk: MachineDisk,
    private readonly events: JournalEvents,
  ) {}

  /** In the order of their positions. */
  redosOf(segment: FileContent): readonly Redo[] {
    const all = [...this.#halves.values()].flatMap(({ redos }) => redos.get(segment) ?? []);
    return all.sort((one, other) => one.position - other.position);
  }

  /** Takes the frames that have become durable. They count only under a durable name. */
  read(path: string): void {
    const file = this.disk.tree.durableFile(path);
    if (file === null || file !== this.disk.tree.findFile(path)) return;
    const known = getOrInsert(this.#halves, path, (): Known => ({ end: undefined, redos: new Map() }));
    const { redos, end } = decodeJournal(file.peekDurable(), known.end);
    known.end = end;
    for (const found of redos) {
      const segment = this.disk.tree.findFile(`${parentFolder(path)}/${found.path}`);
      if (segment === null) continue;
      const redo = { ...found, bytes: Buffer.from(found.bytes) };
      getOrInsert(known.redos, segment, () => []).push(redo);
      this.events.journaled(segment, redo);
    }
  }

  /** Its header is overwritten, or its name has changed. */
  drop(path: string): void {
    const known = this.#halves.get(path);
    this.#halves.delete(path);
    for (const segment of known?.redos.keys() ?? []) this.events.unjournaled(segment);
  }
}
