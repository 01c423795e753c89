/** Tracks the log files in a directory of a simulated disk. */
import type { FileContent, SyncSnapshot } from "../../sim-host/file-content.js";
import type { TreeNode } from "../../sim-host/file-tree.js";
import type { MachineDisk } from "../../sim-host/machine-disk.js";
import type { RecordFile } from "./record-file.js";

/** Selects the content that a process would read now, or the content that would survive a power loss. */
export type View = "written" | "durable";

/** The segment files in one directory, which holds either the Raft log or a partition. */
export class SegmentDirectory<R> {
  protected readonly files = new Map<FileContent, RecordFile<R>>();
  /** The files by their first index or offset. */
  protected written: readonly RecordFile<R>[] = [];
  protected durable: readonly RecordFile<R>[] = [];

  wrote(file: FileContent, position: number): void {
    this.files.get(file)?.wrote(position);
  }

  /** @returns whether the truncation removed only a torn tail */
  truncated(file: FileContent): boolean {
    return this.files.get(file)?.truncated() ?? false;
  }

  synced(file: FileContent, snapshot: SyncSnapshot): void {
    this.files.get(file)?.synced(snapshot);
  }

  fileOf(content: FileContent): RecordFile<R> | undefined {
    return this.files.get(content);
  }

  get lastWritten(): R | null {
    return this.written.findLast(({ written }) => written.length > 0)?.written.at(-1)?.record ?? null;
  }
}

const NO_NAMES: ReadonlyMap<string, TreeNode> = new Map();

/** A value that is computed from a directory's entries, and cached until they change. */
export class DirectoryView<T> {
  #made: { readonly directory: TreeNode | null; readonly version: number; readonly value: T } | null = null;

  constructor(
    private readonly disk: MachineDisk,
    private readonly path: string,
    private readonly view: "entries" | "durable",
    private readonly make: (names: ReadonlyMap<string, TreeNode>) => T,
  ) {}

  /** Returns the same value as long as the directory's entries are unchanged. */
  read(): T {
    const directory = this.disk.tree.find(this.path);
    const isDirectory = directory?.kind === "directory";
    const version = !isDirectory ? -1 : this.view === "entries" ? directory.entriesVersion : directory.durableVersion;
    if (this.#made === null || this.#made.directory !== directory || this.#made.version !== version)
      this.#made = { directory, version, value: this.make(isDirectory ? directory[this.view] : NO_NAMES) };
    return this.#made.value;
  }

  /** Drops the cached value, after file contents have changed. */
  forget(): void {
    this.#made = null;
  }
}

/** Files whose names are a number of 20 digits with this extension, by number. */
export function numbered(
  names: ReadonlyMap<string, TreeNode>,
  ending: string,
): readonly { readonly number: number; readonly content: Extract<TreeNode, { kind: "file" }> }[] {
  const found = [];
  let ascends = true;
  for (const [name, content] of names) {
    if (content.kind !== "file" || name.length !== 20 + ending.length || !name.endsWith(ending)) continue;
    const number = Number(name.slice(0, 20));
    if (!Number.isSafeInteger(number)) continue;
    ascends &&= number >= (found.at(-1)?.number ?? 0);
    found.push({ number, content });
  }
  return ascends ? found : found.sort((a, b) => a.number - b.number);
}
