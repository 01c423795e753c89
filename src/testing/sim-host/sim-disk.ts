/** The simulated `Disk` interface, through which a process accesses its machine's disk. */
import {
  DiskFault,
  type Disk,
  type DiskEntry,
  type DiskFile,
  type DiskLock,
  type PinnedFile,
} from "../../platform/world/disk.js";
import { bytesTotal } from "../../platform/base/bytes.js";
import type { FileContent } from "./file-content.js";
import { never } from "../../platform/world/halt-guard.js";
import type { SimLifetime } from "./sim-lifetime.js";
import type { DiskWork, MachineDisk } from "./machine-disk.js";

/** Fills a buffer while an asynchronous read into it is pending. */
const PENDING_READ = 0xb3;

export class SimDisk implements Disk {
  readonly #open = new Set<SimFile>();
  readonly #root: string;

  /** @param root the absolute path against which relative paths are resolved */
  constructor(
    private readonly life: SimLifetime,
    private readonly machine: MachineDisk,
    root: string,
  ) {
    this.#root = root === "/" ? "" : root;
  }

  get openFiles(): number {
    return this.#open.size;
  }

  /** The number of redundant handles: handles on deleted files, and duplicate handles on the same file. */
  get spareHandles(): number {
    return (
      this.#open.size - new Set([...this.#open].map((file) => file.content).filter((content) => content.links > 0)).size
    );
  }

  get ballastBytes(): number {
    return this.machine.ballastBytes;
  }

  get silentMs(): number {
    return this.life.disk.ms;
  }

  open(name: string, options: { readonly create?: boolean; readonly readOnly?: boolean } = {}): DiskFile {
    this.life.check();
    const path = this.#at(name);
    const { tree } = this.machine;
    const volume = tree.volumeAt(path);
    let content = tree.findFile(path);
    if (content === null) {
      if (options.create !== true) throw new DiskFault("missing", path, "no such file");
      this.machine.admitWrite(this.life, volume, path);
      this.machine.admitGrowth(volume, path, 1);
      content = tree.createFile(path);
      content.modifiedMs = this.machine.wallMs();
      this.machine.named(path);
    }
    const file: SimFile = new SimFile(this.life, this.machine, path, content, options.readOnly === true, () =>
      this.#open.delete(file),
    );
    this.#open.add(file);
    return file;
  }

  readFile(name: string): Promise<Uint8Array | null> {
    return this.#later("read", name, () => {
      const path = this.#at(name);
      this.machine.admitRead(this.machine.volume(path), path);
      const file = this.machine.tree.findFile(path);
      if (file !== null) this.machine.admitRead(file.volume, path, file.isReadable());
      return file?.bytes() ?? null;
    });
  }

  exists(name: string): Promise<boolean> {
    return this.#later("read", name, () => this.machine.tree.find(this.#at(name)) !== null);
  }

  list(name: string, isWanted: (name: string) => boolean = () => true): Promise<readonly DiskEntry[]> {
    return this.#later("read", name, () => {
      const directory = this.machine.tree.find(this.#at(name));
      if (directory?.kind !== "directory") return [];
      return [...directory.entries]
        .filter(([entry]) => isWanted(entry))
        .map(([entry, node]): DiskEntry => {
          if (node.kind === "directory") return { name: entry, kind: node.kind, bytes: 0, modifiedMs: 0 };
          const file: DiskEntry = { name: entry, kind: node.kind, bytes: node.size, modifiedMs: node.modifiedMs };
          return node.links > 1 ? { ...file, isLinked: true } : file;
        })
        .sort((a, b) => (a.name < b.name ? -1 : 1));
    });
  }

  makeDirectory(name: string): Promise<void> {
    return this.#change(name, (path) => {
      const { machine } = this;
      if (machine.tree.find(path) === null) machine.admitGrowth(machine.volume(path), path, 1);
      machine.tree.makeDirectory(path);
    });
  }

  rename(from: string, to: string): Promise<void> {
    return this.#change(from, (path) => {
      this.machine.tree.rename(path, this.#at(to));
      this.machine.named(this.#at(to));
    });
  }

  async link(from: string, to: string): Promise<boolean> {
    let isLinked = false;
    await this.#change(to, (path) => (isLinked = this.machine.tree.link(this.#at(from), path)));
    return isLinked;
  }

  setModified(name: string, modifiedMs: number): Promise<void> {
    return this.#change(name, (path) => {
      const file = this.machine.tree.findFile(path);
      if (file === null) throw new DiskFault("missing", path, "no such file");
      file.modifiedMs = modifiedMs;
    });
  }

  unlink(name: string): Promise<void> {
    return this.#change(name, (path) => this.machine.tree.unlink(path));
  }

  pin(name: string, aboveBytes: number): PinnedFile | null {
    const path = resolvePath(this.#root, name);
    const content = path === null ? null : this.machine.tree.findFile(path);
    if (content === null || content.volume.failed || content.size <= aboveBytes) return null;
    const file = this.open(name);
    const shrink = (bytes: number) => {
      if (content.links > 0 || content.handles > 1 || content.volume.failed) return false;
      content.volume.usedBytes -= content.size - bytes;
      content.truncate(bytes);
      content.completeSync(content.beginSync());
      return true;
    };
    return {
      bytes: content.size,
      shrink: (bytes) => this.#later("sync", name, () => shrink(bytes)),
      release: () => this.#later("names", name, () => undefined).then(() => file.close()),
    };
  }

  removeTree(name: string): Promise<void> {
    return this.#change(name, (path) => this.machine.tree.removeTree(path));
  }

  syncDirectory(name: string): Promise<void> {
    const machine = this.machine;
    const path = resolvePath(this.#root, name);
    const directory = machine.tree.find(path ?? "/");
    const covered = directory?.kind === "directory" ? machine.tree.beginSync(directory) : [];
    return machine.later(this.life, "sync", path ?? "/", () => {
      if (path === null || directory?.kind !== "directory") throw new DiskFault("missing", name, "no such folder");
      const outcome = machine.syncOutcome(directory.volume);
      if (outcome === "fail") {
        machine.syncFailed(this.life, directory.volume, path);
        throw new DiskFault("failed", path, "input/output error");
      }
      if (outcome === "ok") {
        machine.tree.completeSync(covered);
        machine.observer?.namesSynced(machine);
      }
    });
  }

  lock(name: string): Promise<DiskLock | null> {
    return this.#later("read", name, () => this.machine.lock(this.life, this.#at(name)));
  }

  freeBytes(name: string): Promise<number> {
    return this.#later("read", name, () => this.#space(name).freeBytes);
  }

  space(name: string): Promise<{ readonly freeBytes: number; readonly totalBytes: number }> {
    return this.#later("read", name, () => this.#space(name));
  }

  bootId(): Promise<string> {
    return this.machine.later(this.life, "read", "/", () => this.machine.bootId);
  }

  #later<T>(work: DiskWork, name: string, act: () => T): Promise<T> {
    return this.machine.later(this.life, work, resolvePath(this.#root, name) ?? "/", act);
  }

  #space(name: string): { readonly freeBytes: number; readonly totalBytes: number } {
    const volume = this.machine.volume(this.#at(name));
    return { freeBytes: this.machine.freeBytes(volume), totalBytes: volume.capacityBytes };
  }

  #change(name: string, act: (path: string) => void): Promise<void> {
    return this.#later("names", name, () => {
      const path = this.#at(name);
      this.machine.admitWrite(this.life, this.machine.volume(path), path);
      act(path);
      this.machine.named(path);
    });
  }

  /** Resolves a path. @throws DiskFault if the path escapes the root, or if its volume has failed */
  #at(name: string): string {
    const path = resolvePath(this.#root, name);
    if (path === null) throw new DiskFault("failed", name, "the path leads out of the data directory");
    this.machine.admit(this.machine.volume(path), path);
    return path;
  }
}

/** Returns the absolute path, or null if a relative path escapes the root. */
function resolvePath(root: string, name: string): string | null {
  const absolute = name.startsWith("/");
  const parts: string[] = [];
  for (const part of `${absolute ? "" : root}/${name}`.split("/")) {
    if (part === "..") parts.pop();
    else if (part !== "." && part !== "") parts.push(part);
  }
  const path = `/${parts.join("/")}`;
  return absolute || root === "" || path === root || path.startsWith(`${root}/`) ? path : null;
}

class SimFile implements DiskFile {
  #open = true;
  #underWay = 0;
  #hasAnnounced = false;
  readonly #forget: () => void;

  constructor(
    readonly life: SimLifetime,
    readonly machine: MachineDisk,
    readonly path: string,
    readonly content: FileContent,
    readonly readOnly: boolean,
    readonly closed: () => void,
  ) {
    content.handles++;
    content.open++;
    this.#forget = life.keep(() => this.#close());
  }

  size(): number {
    this.#check();
    return this.content.size;
  }

  writeAt(position: number, parts: readonly Uint8Array[]): void {
    const crashes = this.#open && this.life.dueAtThisCall();
    if (!crashes) this.#check();
    this.#mayWrite();
    const { volume, size } = this.content;
    this.machine.admitWrite(this.life, volume, this.path);
    const more = position + bytesTotal(parts) - size;
    const fits = size + this.machine.freeBytes(volume) - position;
    // A short write fills the remaining disk space.
    if (fits > 0 && fits < bytesTotal(parts)) this.#write(position, [Buffer.concat(parts, fits)]);
    this.machine.admitGrowth(volume, this.path, more);
    if (crashes) {
      const joined = Buffer.concat(parts); // killed during the call: any prefix may be written
      this.#write(position, [joined.subarray(0, this.machine.drawBelow(joined.length + 1))]);
      this.life.strike();
      this.life.alive();
    }
    this.#write(position, parts);
  }

  announce(position: number, parts: readonly Uint8Array[]): void {
    this.life.alive();
    this.#hasAnnounced = true;
    this.content.announce(position, parts);
    this.machine.observer?.written(this.machine, this.path, this.content, position);
  }

  readAt(position: number, into: Uint8Array): number {
    this.#check();
    this.machine.occupy(this.life);
    return this.#read(position, into);
  }

  read(position: number, into: Uint8Array): Promise<number> {
    if (this.life.halted) return never();
    if (!this.#open) return Promise.reject(this.#closedFault());
    into.fill(PENDING_READ);
    return this.#awaited("read", () => this.#read(position, into));
  }

  sync(): Promise<void> {
    if (this.life.halted) return never();
    if (!this.#open) return Promise.reject(this.#closedFault());
    const snapshot = this.content.beginSync();
    const covered = this.machine.tree.beginSyncOf(this.content);
    return this.#awaited("sync", () => {
      const outcome = this.machine.syncOutcome(this.content.volume);
      if (outcome === "ok") {
        this.content.completeSync(snapshot);
        this.machine.tree.completeSync(covered);
        const { observer } = this.machine;
        observer?.synced(this.machine, this.path, this.content, snapshot);
        if (covered.length > 0) observer?.namesSynced(this.machine);
        return;
      }
      this.content.failSync(snapshot);
      if (outcome !== "fail") return;
      this.machine.syncFailed(this.life, this.content.volume, this.path);
      throw new DiskFault("failed", this.path, "input/output error");
    });
  }

  truncate(bytes: number): void {
    this.#check();
    this.#mayWrite();
    const more = bytes - this.content.size;
    this.machine.admitWrite(this.life, this.content.volume, this.path);
    this.machine.admitGrowth(this.content.volume, this.path, more);
    this.content.truncate(bytes);
    this.content.modifiedMs = this.machine.wallMs();
    this.content.volume.usedBytes += more;
    this.machine.observer?.truncated(this.machine, this.path, this.content);
  }

  close(): void {
    this.life.check();
    this.#close();
  }

  #read(position: number, into: Uint8Array): number {
    const { content } = this;
    this.machine.admitRead(content.volume, this.path, content.isReadable(position, position + into.length));
    return content.read(position, into);
  }

  #write(position: number, parts: readonly Uint8Array[]): void {
    const before = this.content.size;
    const isKnown = this.content.isAnnounced(position, parts);
    this.content.write(position, parts);
    this.content.writer = this.life;
    this.content.modifiedMs = this.machine.wallMs();
    this.content.volume.usedBytes += this.content.size - before;
    if (!isKnown) this.machine.observer?.written(this.machine, this.path, this.content, position);
  }

  #awaited<T>(work: "read" | "sync", act: () => T): Promise<T> {
    this.#underWay++;
    return this.machine.later(this.life, work, this.path, () => {
      this.#underWay--;
      if (!this.#open) this.#release();
      return act();
    });
  }

  #close(): void {
    if (!this.#open) return;
    this.#open = false;
    this.content.open--;
    if (this.#hasAnnounced && this.content.dropAnnounced()) this.machine.observer?.dropped(this.machine, this.content);
    this.#forget();
    this.closed();
    if (this.life.halted) this.#underWay = 0;
    this.#release();
  }

  #release(): void {
    if (this.#underWay > 0) return;
    this.content.handles--;
    this.machine.tree.free(this.content);
  }

  #check(): void {
    this.life.check();
    if (!this.#open) throw this.#closedFault();
  }

  #mayWrite(): void {
    if (!this.#open) throw this.#closedFault();
    if (this.readOnly) throw new DiskFault("failed", this.path, "opened for reading only");
  }

  #closedFault(): DiskFault {
    return new DiskFault("closed", this.path, "the file is closed");
  }
}
