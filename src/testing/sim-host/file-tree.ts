/**
 * The directory tree, as processes see it and as it would be after a power loss. Each creation, rename and removal is
 * pending until its directory is synced. A power loss keeps either a prefix of the pending operations (as with ext4's
 * journal) or any subset (all that POSIX guarantees). Renames are atomic, and renames that would fail on Windows also
 * fail here. Each volume has its own journal.
 */
import { DiskFault } from "../../platform/world/disk.js";
import { FileContent } from "./file-content.js";
import type { SeededRandom } from "./seeded-random.js";
import { Volume } from "./volume.js";

export type TreeNode = DirectoryNode | FileContent;

export class DirectoryNode {
  readonly kind = "directory";
  readonly entries = new Map<string, TreeNode>();
  readonly durable = new Map<string, TreeNode>();
  /** Counters that increase with each change of `entries` and `durable`, so that readers can cache the listings. */
  entriesVersion = 0;
  durableVersion = 0;

  constructor(readonly volume: Volume) {}
}

/** How directory operations become durable: in order ("journal"), or independently of each other ("any"). */
export type NameOrder = "journal" | "any";

interface NameChange {
  readonly directory: DirectoryNode;
  readonly name: string;
  readonly node: TreeNode | null;
}

export type NameOperation = readonly NameChange[];

export class FileTree {
  readonly root: DirectoryNode;
  /** The volumes other than the root volume, innermost mount point first. */
  #mounted: readonly Volume[] = [];
  #pending: NameOperation[] = [];

  constructor(
    readonly order: NameOrder,
    capacityBytes: number,
  ) {
    this.root = new DirectoryNode(new Volume("", capacityBytes));
  }

  get mounted(): readonly Volume[] {
    return this.#mounted;
  }

  volumeAt(path: string): Volume {
    return this.#mounted.find((volume) => volume.holds(path)) ?? this.root.volume;
  }

  /** Mounts an empty volume, in place of whatever is at the path. */
  mount(path: string, capacityBytes: number): Volume {
    const volume = new Volume(path, capacityBytes);
    this.makeDirectory(path.slice(0, path.lastIndexOf("/")));
    const parent = this.#resolveParent(path);
    this.#change([{ ...parent, node: new DirectoryNode(volume) }]);
    this.completeSync(this.#pendingOn(parent.directory.volume));
    this.#mounted = [volume, ...this.#mounted.filter((other) => !volume.holds(other.path))];
    return volume;
  }

  /** @param path absolute, without . and .. */
  find(path: string): TreeNode | null {
    let node: TreeNode | undefined = this.root;
    for (const name of partsOf(path)) {
      if (node?.kind !== "directory") return null;
      node = node.entries.get(name);
    }
    return node ?? null;
  }

  findFile(path: string): FileContent | null {
    const node = this.find(path);
    if (node?.kind === "directory") throw new DiskFault("failed", path, "not a file");
    return node;
  }

  createFile(path: string): FileContent {
    const { directory, name } = this.#resolveParent(path);
    const file = new FileContent(directory.volume);
    this.#change([{ directory, name, node: file }]);
    return file;
  }

  makeDirectory(path: string): void {
    let directory = this.root;
    for (const name of partsOf(path)) {
      let next = directory.entries.get(name);
      if (next?.kind === "file") throw new DiskFault("failed", path, "not a directory");
      if (next === undefined) {
        next = new DirectoryNode(directory.volume);
        this.#change([{ directory, name, node: next }]);
      }
      directory = next;
    }
  }

  rename(from: string, to: string): void {
    const node = this.find(from);
    if (node === null) throw new DiskFault("missing", from, "no such file");
    const [source, target] = [this.#resolveParent(from), this.#resolveParent(to)];
    if (source.directory === target.directory && source.name === target.name) return;
    if (node.volume !== target.directory.volume) throw new DiskFault("failed", to, "it is on another file system");
    const replaced = target.directory.entries.get(target.name);
    if (replaced !== undefined && replaced.kind !== node.kind)
      throw new DiskFault("failed", to, "a file cannot replace a directory, nor a directory a file");
    if (replaced?.kind === "directory" && replaced.entries.size > 0)
      throw new DiskFault("failed", to, "the folder is not empty");
    if (replaced?.kind === "file" && replaced.open > 0)
      throw new DiskFault("failed", to, "Windows does not replace an open file");
    if (node.kind === "directory" && hasOpenFile(node))
      throw new DiskFault("failed", from, "Windows does not move a folder with open files");
    this.#change([
      { ...source, node: null },
      { ...target, node },
    ]);
  }

  /**
   * Creates a hard link. The new entry is not durable until it is synced, and does not make the content durable.
   * @returns false if the paths are on different volumes
   */
  link(from: string, to: string): boolean {
    const node = this.findFile(from);
    if (node === null) throw new DiskFault("missing", from, "no such file");
    const target = this.#resolveParent(to);
    if (target.directory.entries.has(target.name)) throw new DiskFault("failed", to, "the name is taken");
    if (node.volume !== target.directory.volume) return false;
    this.#change([{ ...target, node }]);
    return true;
  }

  unlink(path: string): void {
    const node = this.find(path);
    if (node === null) return;
    if (node.kind === "directory") throw new DiskFault("failed", path, "is a directory");
    this.#change([{ ...this.#resolveParent(path), node: null }]);
  }

  /** Removes a file and syncs its directory. */
  unlinkDurably(path: string): void {
    this.unlink(path);
    this.completeSync(this.beginSync(this.#resolveParent(path).directory));
  }

  removeTree(path: string): void {
    const node = this.find(path);
    if (node === null) return;
    if (node.kind === "directory") for (const name of [...node.entries.keys()]) this.removeTree(`${path}/${name}`);
    this.#change([{ ...this.#resolveParent(path), node: null }]);
  }

  /**
   * Returns the operations that a sync of this directory makes durable, including earlier operations on the same
   * entries.
   */
  beginSync(directory: DirectoryNode): readonly NameOperation[] {
    if (this.order === "journal") return this.#pendingOn(directory.volume);
    const covered: NameOperation[] = [];
    const names = new Map<DirectoryNode, Set<string>>();
    for (let i = this.#pending.length - 1; i >= 0; i--) {
      const operation = this.#pending[i] ?? [];
      if (
        !operation.some(
          (change) => change.directory === directory || names.get(change.directory)?.has(change.name) === true,
        )
      )
        continue;
      for (const change of operation)
        names.set(change.directory, (names.get(change.directory) ?? new Set()).add(change.name));
      covered.unshift(operation);
    }
    return covered;
  }

  /**
   * Returns the directory operations that an fsync of this file makes durable by flushing the file system's journal.
   */
  beginSyncOf(file: FileContent): readonly NameOperation[] {
    return this.order === "journal" ? this.#pendingOn(file.volume) : [];
  }

  completeSync(covered: readonly NameOperation[]): void {
    if (covered.length === 0) return;
    const due = new Set(covered);
    this.#pending = this.#pending.filter((operation) => {
      if (!due.has(operation)) return true;
      keep(operation);
      return false;
    });
  }

  /** Makes all directory entries durable, for example after creating a mount point. */
  makeDurable(): void {
    for (const operation of this.#pending) keep(operation);
    this.#pending = [];
  }

  /** @returns how many operations are lost */
  losePower(seeded: SeededRandom, survives: "none" | "all" | "mixed", volume: Volume): number {
    const pending = this.#pendingOn(volume);
    this.#pending = this.#pending.filter((operation) => operation[0]?.directory.volume !== volume);
    const prefix = survives === "none" ? 0 : survives === "all" ? pending.length : seeded.below(pending.length + 1);
    const kept = pending.filter((_, i) =>
      this.order === "journal" || survives !== "mixed" ? i < prefix : seeded.chance(0.5),
    );
    for (const operation of kept) keep(operation);
    volume.usedBytes = 0;
    const root = this.find(volume.path);
    if (root?.kind === "directory") this.#reread(root, new Set());
    return pending.length - kept.length;
  }

  /** All reachable files, by path. */
  files(view: "entries" | "durable" = "entries"): readonly { readonly path: string; readonly file: FileContent }[] {
    const found: { path: string; file: FileContent }[] = [];
    const visit = (directory: DirectoryNode, path: string) => {
      for (const name of [...directory[view].keys()].sort()) {
        const node = directory[view].get(name);
        if (node?.kind === "file") found.push({ path: `${path}/${name}`, file: node });
        else if (node !== undefined) visit(node, `${path}/${name}`);
      }
    };
    visit(this.root, "");
    return found;
  }

  durableFile(path: string): FileContent | null {
    let node: TreeNode | undefined = this.root;
    for (const name of partsOf(path)) node = node?.kind === "directory" ? node.durable.get(name) : undefined;
    return node?.kind === "file" ? node : null;
  }

  /** Frees the space of a file that has no links and no open handles. */
  free(file: FileContent): void {
    if (file.links === 0 && file.handles === 0) file.volume.usedBytes -= file.size;
  }

  #pendingOn(volume: Volume): readonly NameOperation[] {
    return this.#pending.filter((operation) => operation[0]?.directory.volume === volume);
  }

  #change(operation: NameOperation): void {
    for (const { directory, name, node } of operation) {
      const before = directory.entries.get(name);
      if (node === null) directory.entries.delete(name);
      else directory.entries.set(name, node);
      directory.entriesVersion++;
      if (node?.kind === "file") node.links++;
      if (before?.kind === "file") {
        before.links--;
        if (node !== before && !operation.some((other) => other.node === before)) this.free(before);
      }
    }
    this.#pending.push(operation);
  }

  #reread(directory: DirectoryNode, seen: Set<TreeNode>): void {
    directory.entries.clear();
    directory.entriesVersion++;
    for (const [name, node] of directory.durable) {
      directory.entries.set(name, node);
      if (node.kind === "file") {
        if (!seen.has(node)) node.links = 0;
        node.links++;
      }
      if (seen.has(node)) continue;
      seen.add(node);
      if (node.kind === "directory" && node.volume === directory.volume) this.#reread(node, seen);
    }
  }

  #resolveParent(path: string): { readonly directory: DirectoryNode; readonly name: string } {
    const slash = path.lastIndexOf("/");
    const name = path.slice(slash + 1);
    const directory = this.find(path.slice(0, slash));
    if (name === "") throw new DiskFault("failed", path, "the root has no name");
    if (directory?.kind !== "directory") throw new DiskFault("missing", path, "no such folder");
    return { directory, name };
  }
}

function hasOpenFile(directory: DirectoryNode): boolean {
  return [...directory.entries.values()].some((node) => (node.kind === "file" ? node.open > 0 : hasOpenFile(node)));
}

function keep(operation: NameOperation): void {
  for (const { directory, name, node } of operation) {
    if (node === null) directory.durable.delete(name);
    else directory.durable.set(name, node);
    directory.durableVersion++;
  }
}

function partsOf(path: string): readonly string[] {
  const parts = path.split("/");
  return parts.includes("") ? parts.filter((part) => part !== "") : parts;
}
