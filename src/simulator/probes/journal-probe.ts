/** The journals on one node's disk: which bytes of which segments a start would write again. Such bytes are as durable as those that were synced in place. */
import { JOURNAL } from "../../log/files/file-names.js";
import { decodeJournal, type Redo } from "../../log/journal/journal-format.js";
import type { FileContent } from "../../sim-host/file-content.js";
import type { MachineDisk } from "../../sim-host/machine-disk.js";
import { getOrInsert } from "../maps.js";

interface Known {
  /** Frames up to here are known. */
  end: number | undefined;
  readonly segments: Set<FileContent>;
}

export interface JournalEvents {
  journaled(segment: FileContent, redo: Redo): void;
  /** A crash may leave no frame of it from now on. */
  unjournaled(segment: FileContent): void;
}

export class JournalProbe {
  readonly #redos = new Map<FileContent, Redo[]>();
  /** By log directory. */
  readonly #journals = new Map<string, Known>();

  constructor(
    private readonly disk: MachineDisk,
    private readonly events: JournalEvents,
  ) {}

  /** The log directory whose journal this is; null for other files. */
  static rootOf(path: string): string | null {
    return path.endsWith(`/${JOURNAL}`) ? path.slice(0, -JOURNAL.length - 1) : null;
  }

  redosOf(segment: FileContent): readonly Redo[] {
    return this.#redos.get(segment) ?? [];
  }

  /** Takes the frames that have become durable. They count only under a durable name. */
  read(root: string): void {
    const path = `${root}/${JOURNAL}`;
    const file = this.disk.tree.durableFile(path);
    if (file === null || file !== this.disk.tree.findFile(path)) return;
    const known = getOrInsert(this.#journals, root, (): Known => ({ end: undefined, segments: new Set() }));
    const { redos, end } = decodeJournal(file.peekDurable(), known.end);
    known.end = end;
    for (const found of redos) {
      const segment = this.disk.tree.findFile(`${root}/${found.path}`);
      if (segment === null) continue;
      const redo = { ...found, bytes: Buffer.from(found.bytes) };
      getOrInsert(this.#redos, segment, () => []).push(redo);
      known.segments.add(segment);
      this.events.journaled(segment, redo);
    }
  }

  /** Its header is overwritten, or its name has changed. */
  drop(root: string): void {
    for (const segment of this.#journals.get(root)?.segments ?? []) {
      this.#redos.delete(segment);
      this.events.unjournaled(segment);
    }
    this.#journals.delete(root);
  }
}
