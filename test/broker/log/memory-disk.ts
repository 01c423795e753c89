/**
 * An in-memory disk for log tests. A power loss drops unsynced data: individual file pages, and directory entries
 * changed since the directory's last sync. What survives is random or chosen by the test, which can also cut the power
 * at any call. Each incarnation uses its own view, which stops working when the incarnation is killed.
 *
 * It differs from the simulation's disk in two ways. Its pages are small enough that batches of a few records can tear
 * anywhere. It also records writes to a file whose sync is in flight, which disks allow but the log must avoid.
 */
import {
  DiskFault,
  type Disk,
  type DiskEntry,
  type DiskFile,
  type DiskLock,
} from "../../../src/platform/world/disk.js";
import { Halted } from "../../../src/platform/world/halt-guard.js";
import type { Draw } from "../../draws.js";

const PAGE_BYTES = 64; // small, so that batches of tests span pages

/** Thrown by every call after a power loss. */
export class PowerLost extends Error {}

/** Decides which unsynced changes survive a power loss. */
interface PowerLoss {
  /** Chooses the surviving state of a directory: 0 is the synced state, and `newest` includes every change. */
  names(newest: number): number;
  content(synced: Buffer, written: Buffer): Buffer;
}

/**
 * Randomly chooses a state for each directory, the old or new content for each page, and a file length between the
 * synced and the written length.
 */
const drawnLoss = (draw: Draw): PowerLoss => ({
  names: (newest) => draw(newest + 1),
  content(synced, written) {
    const lengths = [synced.length, written.length];
    const between = Math.min(...lengths) + draw(Math.abs(written.length - synced.length) + 1);
    const length = draw(3) === 0 ? between : (lengths[draw(2)] ?? 0);
    const left = Buffer.alloc(length);
    for (let at = 0; at < length; at += PAGE_BYTES) {
      const source = draw(2) === 0 ? synced : written;
      if (at < source.length) source.copy(left, at, at, Math.min(at + PAGE_BYTES, length));
    }
    return left;
  },
});

const newestNames = (newest: number) => newest;

const LOSSES = {
  nothing: { names: () => 0, content: (synced) => synced },
  names: { names: newestNames, content: (synced) => synced },
  everything: { names: newestNames, content: (_, written) => written },
  half: {
    names: newestNames,
    content: (synced, written) =>
      written.subarray(0, Math.max(synced.length, Math.floor((synced.length + written.length) / 2))),
  },
  /** New content reached the disk, and a truncation did not. */
  lengths: {
    names: newestNames,
    content: (synced, written) => Buffer.concat([written, synced.subarray(written.length)]),
  },
} satisfies { readonly [kept: string]: PowerLoss };

/** Selects the unsynced changes that survive a power loss. */
export type Kept = keyof typeof LOSSES;

class FileNode {
  readonly kind = "file";
  content: Buffer = Buffer.alloc(0);
  durable: Buffer = Buffer.alloc(0);
  modifiedMs = 0;
  /** The views that have an fdatasync of this file in flight. */
  syncing: DiskView[] = [];
  /** The byte range that a failed sync skipped. It counts as written back, so no later sync writes it. */
  skipped = { from: 0, to: 0 };

  afterPowerLoss(loss: PowerLoss): FileNode {
    const { content, durable } = this;
    const left = new FileNode();
    left.content = Buffer.from(content.equals(durable) ? durable : loss.content(durable, content));
    left.durable = Buffer.from(left.content);
    left.modifiedMs = this.modifiedMs;
    return left;
  }
}

class FolderNode {
  readonly kind = "directory";
  entries = new Map<string, Node>();
  durable = new Map<string, Node>();
  /** States since the last directory sync, oldest first: a power loss leaves one of them. */
  since: Map<string, Node>[] = [];

  changed(): void {
    this.since.push(new Map(this.entries));
  }

  afterPowerLoss(loss: PowerLoss): FolderNode {
    const left = new FolderNode();
    const states = [this.durable, ...this.since];
    for (const [name, node] of states[loss.names(this.since.length)] ?? [])
      left.entries.set(name, node.afterPowerLoss(loss));
    left.durable = new Map(left.entries);
    return left;
  }
}

type Node = FileNode | FolderNode;

export class MemoryDisk {
  root = new FolderNode();
  bootId = "boot-1";
  /** Violations of the disk usage rules by a log. */
  readonly violations: string[] = [];
  /** Makes the next fdatasync fail. */
  failSyncs = false;
  full = false;
  failWrites = false;
  /** The number of event loop turns that a sync takes. */
  syncTurns: Draw | null = null;
  syncs = 0;
  locks = new Set<string>();
  /** Counts the calls that modify or sync the disk. */
  steps = 0;
  /** The step at which the power fails. */
  failAt = Infinity;

  powerLoss(draw: Draw): void {
    this.root = this.root.afterPowerLoss(drawnLoss(draw));
    this.bootId = `boot-${this.bootId}+`;
    this.locks.clear();
  }

  /** Returns a copy of the disk as it would be after a power loss now. This disk is unaffected. */
  afterPowerLoss(kept: Kept): MemoryDisk {
    const next = new MemoryDisk();
    next.root = this.root.afterPowerLoss(LOSSES[kept]);
    return next;
  }

  step(): void {
    this.checkPower();
    this.steps++;
  }

  checkPower(): void {
    if (this.steps >= this.failAt) throw new PowerLost();
  }

  node(path: string): Node | null {
    let node: Node = this.root;
    for (const name of path.split("/").filter((part) => part !== "" && part !== ".")) {
      if (node.kind !== "directory") return null;
      const next = node.entries.get(name);
      if (next === undefined) return null;
      node = next;
    }
    return node;
  }

  folder(path: string): FolderNode {
    const node = this.node(path);
    if (node?.kind !== "directory") throw new DiskFault("missing", path, "no such folder");
    return node;
  }

  file(path: string): Buffer {
    const node = this.node(path);
    if (node?.kind !== "file") throw new DiskFault("missing", path, "no such file");
    return node.content;
  }

  /** Simulates the effect of a failed sync. */
  forgetUnsynced(path: string): void {
    const node = this.node(path);
    if (node?.kind === "file")
      node.skipped = { from: Math.min(node.durable.length, node.content.length), to: node.content.length };
  }

  /** Corrupts bytes durably, bypassing the file API. */
  damage(path: string, change: (content: Buffer) => Buffer): void {
    const node = this.node(path);
    if (node?.kind !== "file") throw new DiskFault("missing", path, "no such file");
    node.content = change(Buffer.from(node.content));
    node.durable = Buffer.from(node.content);
  }

  put(path: string, bytes: Uint8Array): void {
    const { parent, name } = this.parentOf(path, true);
    const node = new FileNode();
    node.content = Buffer.from(bytes);
    node.durable = Buffer.from(bytes);
    parent.entries.set(name, node);
    parent.durable.set(name, node);
  }

  /** Removes a file durably, bypassing the file API. */
  remove(path: string): void {
    const { parent, name } = this.parentOf(path);
    parent.entries.delete(name);
    parent.durable.delete(name);
  }

  names(path: string): string[] {
    return [...this.folder(path).entries.keys()].sort();
  }

  parentOf(path: string, make = false): { readonly parent: FolderNode; readonly name: string } {
    const parts = path.split("/").filter((part) => part !== "" && part !== ".");
    const name = parts.pop() ?? "";
    let folder = this.root;
    for (const part of parts) {
      let next = folder.entries.get(part);
      if (next === undefined && make) {
        next = new FolderNode();
        folder.entries.set(part, next);
        folder.durable.set(part, next);
      }
      if (next?.kind !== "directory") throw new DiskFault("missing", path, "no such folder");
      folder = next;
    }
    return { parent: folder, name };
  }
}

/** One incarnation's view of the disk. */
export class DiskView implements Disk {
  readonly silentMs = 0;
  dead = false;
  readonly #disk: MemoryDisk;
  readonly #held: string[] = [];

  constructor(
    disk: MemoryDisk,
    readonly wallMs: () => number,
  ) {
    this.#disk = disk;
  }

  kill(): void {
    this.dead = true;
    for (const path of this.#held) this.#disk.locks.delete(path);
  }

  check(): void {
    this.#disk.checkPower();
    if (this.dead) throw new Halted("dead");
  }

  async later<T>(work: () => T): Promise<T> {
    this.check();
    await new Promise<void>((resolve) => setImmediate(resolve));
    this.#disk.step();
    if (this.dead) return new Promise<T>(() => undefined);
    return work();
  }

  open(path: string, options: { readonly create?: boolean } = {}): DiskFile {
    this.check();
    this.#disk.step();
    const { parent, name } = this.#disk.parentOf(path);
    let node = parent.entries.get(name);
    if (node === undefined && options.create === true) {
      node = new FileNode();
      parent.entries.set(name, node);
      parent.changed();
    }
    if (node?.kind !== "file") throw new DiskFault("missing", path, "no such file");
    return new OpenFile(this, this.#disk, path, node);
  }

  readFile(path: string): Promise<Uint8Array | null> {
    return this.later(() => {
      const node = this.#disk.node(path);
      return node?.kind === "file" ? Uint8Array.from(node.content) : null;
    });
  }

  exists(path: string): Promise<boolean> {
    return this.later(() => this.#disk.node(path) !== null);
  }

  list(path: string, isWanted: (name: string) => boolean = () => true): Promise<readonly DiskEntry[]> {
    return this.later(() => {
      const node = this.#disk.node(path);
      if (node?.kind !== "directory") return [];
      return [...node.entries]
        .filter(([name]) => isWanted(name))
        .sort(([a], [b]) => (a < b ? -1 : 1))
        .map(([name, entry]) => ({
          name,
          kind: entry.kind,
          bytes: entry.kind === "file" ? entry.content.length : 0,
          modifiedMs: entry.kind === "file" ? entry.modifiedMs : 0,
        }));
    });
  }

  makeDirectory(path: string): Promise<void> {
    return this.later(() => {
      let folder = this.#disk.root;
      for (const part of path.split("/").filter((one) => one !== "" && one !== ".")) {
        let next = folder.entries.get(part);
        if (next === undefined) {
          next = new FolderNode();
          folder.entries.set(part, next);
          folder.changed();
        }
        if (next.kind !== "directory") throw new DiskFault("failed", path, "a file is in the way");
        folder = next;
      }
    });
  }

  rename(from: string, to: string): Promise<void> {
    return this.later(() => {
      const source = this.#disk.parentOf(from);
      const target = this.#disk.parentOf(to);
      const node = source.parent.entries.get(source.name);
      if (node === undefined) throw new DiskFault("missing", from, "no such file");
      source.parent.entries.delete(source.name);
      target.parent.entries.set(target.name, node);
      source.parent.changed();
      if (target.parent !== source.parent) target.parent.changed();
    });
  }

  unlink(path: string): Promise<void> {
    return this.later(() => {
      if (this.#disk.node(path) === null) return;
      const { parent, name } = this.#disk.parentOf(path);
      parent.entries.delete(name);
      parent.changed();
    });
  }

  removeTree(path: string): Promise<void> {
    return this.unlink(path);
  }

  syncDirectory(path: string): Promise<void> {
    return this.later(() => {
      const folder = this.#disk.folder(path);
      folder.durable = new Map(folder.entries);
      folder.since = [];
    });
  }

  lock(path: string): Promise<DiskLock | null> {
    return this.later(() => {
      if (this.#disk.locks.has(path)) return null;
      this.#disk.locks.add(path);
      this.#held.push(path);
      return { release: async () => void this.#disk.locks.delete(path) };
    });
  }

  freeBytes(): Promise<number> {
    return this.later(() => 1e12);
  }

  bootId(): Promise<string> {
    return this.later(() => this.#disk.bootId);
  }
}

class OpenFile implements DiskFile {
  #closed = false;

  constructor(
    readonly view: DiskView,
    readonly disk: MemoryDisk,
    readonly path: string,
    readonly node: FileNode,
  ) {}

  size(): number {
    return this.node.content.length;
  }

  writeAt(position: number, parts: readonly Uint8Array[]): void {
    this.#check();
    this.disk.step();
    this.#checkIdle("written to");
    if (this.disk.failWrites) throw new DiskFault("failed", this.path, "EIO");
    if (this.disk.full) throw new DiskFault("full", this.path, "ENOSPC");
    const bytes = Buffer.concat(parts);
    const end = Math.max(this.node.content.length, position + bytes.length);
    const grown = Buffer.alloc(end);
    this.node.content.copy(grown);
    bytes.copy(grown, position);
    this.node.content = grown;
    this.node.modifiedMs = this.view.wallMs();
    const { skipped } = this.node;
    if (position <= skipped.from) skipped.from = Math.max(skipped.from, position + bytes.length);
  }

  readAt(position: number, into: Uint8Array): number {
    this.#check();
    const { content } = this.node;
    return position >= content.length ? 0 : content.copy(into, 0, position, position + into.length);
  }

  read(position: number, into: Uint8Array): Promise<number> {
    this.#check();
    return this.view.later(() =>
      position >= this.size() ? 0 : this.node.content.copy(into, 0, position, position + into.length),
    );
  }

  async sync(): Promise<void> {
    this.#check();
    this.disk.syncs++;
    const asBegun = Buffer.from(this.node.content);
    this.node.syncing.push(this.view);
    const turns = 1 + (this.disk.syncTurns?.(4) ?? 0);
    for (let i = 0; i < turns; i++) await this.view.later(() => undefined);
    this.node.syncing.splice(this.node.syncing.indexOf(this.view), 1);
    const { node } = this;
    if (this.disk.failSyncs) {
      this.disk.forgetUnsynced(this.path);
      throw new DiskFault("failed", this.path, "EIO");
    }
    node.durable = asBegun;
    if (node.skipped.from < node.skipped.to)
      node.durable.fill(0, node.skipped.from, Math.min(node.skipped.to, asBegun.length));
  }

  truncate(bytes: number): void {
    this.#check();
    this.disk.step();
    this.#checkIdle("truncated");
    const changed = Buffer.alloc(bytes);
    this.node.content.copy(changed, 0, 0, bytes);
    this.node.content = changed;
    this.node.modifiedMs = this.view.wallMs();
    this.node.skipped.to = Math.min(this.node.skipped.to, bytes);
  }

  close(): void {
    this.#closed = true;
  }

  #check(): void {
    this.view.check();
    if (this.#closed) throw new DiskFault("closed", this.path, "closed");
  }

  #checkIdle(what: string): void {
    if (this.node.syncing.some((view) => !view.dead))
      this.disk.violations.push(`${this.path} was ${what} while its sync was in flight`);
  }
}
