/**
 * The disk of one machine, with its files, faults and latencies. It outlives the machine's processes. Killing a process
 * leaves the page cache intact, while a power loss keeps the synced data and a random part of the rest.
 */
import { createHash } from "node:crypto";
import { assert } from "../../platform/base/assert.js";
import type { DiskLock } from "../../platform/world/disk.js";
import { DiskFault } from "../../platform/world/disk.js";
import { type DiskFaultEffect, type DiskFaults, type FileDamage, NO_DISK_FAULTS, ReadFault } from "./disk-faults.js";
import { type DiskImage, imageOf, merged, restore } from "./disk-image.js";
import type { Survival } from "./file-content.js";
import { FileTree, type NameOrder } from "./file-tree.js";
import type { SimLifetime } from "./sim-lifetime.js";
import type { Observer } from "./io-observer.js";
import type { Scheduler } from "./scheduler.js";
import type { SeededRandom } from "./seeded-random.js";
import type { Volume } from "./volume.js";

export interface DiskOptions {
  /** Which unsynced directory operations can survive a power loss. Random by default. */
  readonly names?: NameOrder;
  /** Defaults to 64 GiB. */
  readonly capacityBytes?: number;
  /** The mount points of separate file systems, with their capacities in bytes. */
  readonly volumes?: { readonly [path: string]: number };
  /** See `Disk.ballastBytes`. Defaults to 0. */
  readonly ballastBytes?: number;
  /** The typical duration of a sync. Defaults to a random value from 0.2 to 3 ms. */
  readonly syncMs?: number;
}

export type DiskWork = "sync" | "read" | "names";

export const DISK_BYTES = 64 * 2 ** 30;
/** The maximum latency of a slow disk. Longer delays are simulated by the separate stall fault. */
const SLOWEST_MS = 10_000;
const USUAL_MS: { readonly [work in Exclude<DiskWork, "sync">]: number } = { read: 0.08, names: 0.12 };

export class MachineDisk {
  tree: FileTree;
  readonly ballastBytes: number;
  /** Called after a directory entry is created, replaced or removed. Faults use this to trigger at a specific step. */
  readonly onNamed = new Set<(path: string) => void>();
  /** Path → the time of its latest failed read. */
  readonly readErrors = new Map<string, number>();
  /** Extra latency for every sync. It is a property of the device, so it remains when faults end. */
  syncDelayMs = 0;
  readonly #syncMs: number;
  #faults: DiskFaults = NO_DISK_FAULTS;
  #boots = 0;
  #held: (() => void)[] = [];
  readonly #locks = new Map<string, SimLifetime>();
  /** Increases with each change of the durable content, so that checks can skip unchanged disks. */
  durableVersion = 0;

  constructor(
    private readonly scheduler: Scheduler,
    private readonly seeded: SeededRandom,
    options: DiskOptions,
    readonly wallMs: () => number,
    private readonly onEffect: (effect: DiskFaultEffect) => void,
  ) {
    this.ballastBytes = options.ballastBytes ?? 0;
    this.#syncMs = options.syncMs ?? seeded.fork("speed").between(0.2, 3);
    const order = options.names ?? (seeded.fork("names").chance(0.5) ? "journal" : "any");
    this.tree = new FileTree(order, options.capacityBytes ?? DISK_BYTES);
    for (const [path, bytes] of Object.entries(options.volumes ?? {})) this.tree.mount(path, bytes);
  }

  // ---- called by Worlds

  get observer(): Observer | null {
    return this.scheduler.observer;
  }

  get bootId(): string {
    return `boot-${this.#boots}`;
  }

  /** The volume that holds a path. */
  volume(path: string): Volume {
    return this.tree.volumeAt(path);
  }

  freeBytes(volume: Volume): number {
    return this.#faults.full ? 0 : volume.freeBytes;
  }

  /**
   * Simulates an asynchronous call. A directory operation randomly takes effect at the start or the end of the call, so
   * that a crash in between can leave either state.
   * @param path the absolute path, which determines the volume
   * @param act performs the operation. An exception rejects the promise.
   */
  later<T>(life: SimLifetime, work: DiskWork, path: string, act: () => T): Promise<T> {
    return life.awaited<T>((resolve, reject) => {
      let outcome: (() => void) | null = null;
      const carryOut = () => {
        try {
          const value = act();
          outcome = () => resolve(value);
        } catch (error) {
          outcome = () => reject(error);
        }
      };
      if (work === "names" && this.seeded.chance(0.5)) carryOut();
      life.disk.asked();
      const unwatch = work === "names" ? null : life.disk.watch();
      this.#wait(life, work, this.volume(path), () => {
        unwatch?.();
        life.disk.completed();
        if (outcome === null) carryOut();
        life.run(outcome ?? (() => undefined));
      });
    });
  }

  /** Called before any call that touches a volume. @throws DiskFault */
  admit(volume: Volume, path: string): void {
    if (!volume.failed) return;
    this.onEffect("volume-failed");
    throw new DiskFault("failed", path, "input/output error");
  }

  /** @throws DiskFault */
  admitWrite(life: SimLifetime, volume: Volume, path: string): void {
    this.occupy(life);
    this.admit(volume, path);
    if (this.#faults.writes === "fail") {
      this.onEffect("write-failed");
      throw new DiskFault("failed", path, "input/output error");
    }
  }

  /** @throws DiskFault */
  admitGrowth(volume: Volume, path: string, moreBytes: number): void {
    if (moreBytes <= this.freeBytes(volume)) return;
    this.onEffect("disk-full");
    throw new DiskFault("full", path, "no space left");
  }

  /**
   * @param isReadable false if the read touches a bad sector
   * @throws DiskFault
   */
  admitRead(volume: Volume, path: string, isReadable = true): void {
    this.admit(volume, path);
    if (this.#faults.reads === "ok" && isReadable) return;
    if (this.#faults.reads !== "ok") this.onEffect("read-failed");
    this.readErrors.set(path, this.scheduler.nowMs);
    throw new ReadFault(path);
  }

  /** Blocks the thread for the duration of a synchronous call. */
  occupy(life: SimLifetime): void {
    if (this.#faults.callMs === 0) return;
    this.onEffect("call-slow");
    life.thread.spend(this.seeded.around(this.#faults.callMs));
  }

  /** Outcome of a sync that ends now. */
  syncOutcome(volume = this.tree.root.volume): "ok" | "fail" | "lie" {
    if (volume.failed) {
      this.onEffect("volume-failed");
      return "fail";
    }
    const { syncs } = this.#faults;
    if (syncs !== "lie") this.durableVersion++;
    if (syncs === "ok") return "ok";
    this.onEffect(syncs === "lie" ? "sync-lied" : "sync-failed");
    if (syncs === "fail-once") this.#faults = { ...this.#faults, syncs: "ok" };
    return syncs === "lie" ? "lie" : "fail";
  }

  /** Reports a failed sync to the observer, unless the volume has been replaced since the sync began. */
  syncFailed(life: SimLifetime, volume: Volume, path: string): void {
    if (this.volume(path) === volume) this.observer?.syncFailed(this, path, life);
  }

  named(path: string): void {
    this.observer?.named(this, path);
    for (const listener of this.onNamed) listener(path);
  }

  drawBelow(end: number): number {
    return this.seeded.below(end);
  }

  lock(life: SimLifetime, path: string): DiskLock | null {
    if (this.#locks.has(path)) return null;
    this.#locks.set(path, life);
    const free = () => void (this.#locks.get(path) === life && this.#locks.delete(path));
    const forget = life.keep(free);
    return {
      release: () =>
        this.later(life, "names", path, () => {
          forget();
          free();
        }),
    };
  }

  #wait(life: SimLifetime, work: DiskWork, volume: Volume, done: () => void): void {
    if (this.#faults.stalled || (volume.stalled && !volume.failed)) {
      this.onEffect("disk-stalled");
      this.#held.push(() => this.#wait(life, work, volume, done));
      return;
    }
    if (this.#faults.slowness > 1 || this.#faults.syncMs > 0) this.onEffect("disk-slow");
    const usualMs = (work === "sync" ? this.#syncMs : USUAL_MS[work]) * this.#faults.slowness;
    this.scheduler.at(
      life.thread.nowMs +
        this.seeded.around(usualMs, Math.min(usualMs * 20, SLOWEST_MS)) +
        (work === "sync" ? this.syncDelayMs + volume.syncDelayMs + this.#faults.syncMs : 0),
      life.thread,
      done,
    );
  }

  // ---- called by the simulation

  get faults(): DiskFaults {
    return this.#faults;
  }

  /** Updates the given faults, and leaves the others unchanged. */
  fault(change: Partial<DiskFaults>): void {
    this.#faults = { ...this.#faults, ...change };
    this.#retryHeld();
  }

  /** Stalls or resumes the asynchronous calls of the one volume that holds the path. */
  stallVolume(path: string, stalled = true): void {
    this.volume(path).stalled = stalled;
    this.#retryHeld();
  }

  #retryHeld(): void {
    if (this.#faults.stalled) return;
    const held = this.#held;
    this.#held = [];
    for (const resume of held) resume();
  }

  /**
   * Simulates a power loss. No process may be running.
   * @param survives how much unsynced data survives; random by default
   * @returns the numbers of lost pages and directory operations
   */
  losePower(survives?: Survival): { readonly pages: number; readonly names: number } {
    this.#boots++;
    this.durableVersion++;
    this.#held = [];
    this.#locks.clear();
    const lost = this.#loseUnsynced(survives ?? this.#drawSurvival(), [this.tree.root.volume, ...this.tree.mounted]);
    this.observer?.invalidated(this);
    return lost;
  }

  /** Discards unsynced data of one volume without changing the boot id. No process may be running. */
  remount(path: string): void {
    this.durableVersion++;
    this.#loseUnsynced(this.#drawSurvival(), [this.volume(path)]);
    this.observer?.remounted(this, path, "same");
  }

  #loseUnsynced(survival: Survival, volumes: readonly Volume[]): { readonly pages: number; readonly names: number } {
    let names = 0;
    for (const volume of volumes) names += this.tree.losePower(this.seeded, survival, volume);
    let pages = 0;
    for (const file of new Set(this.tree.files().map((one) => one.file))) {
      if (!volumes.includes(file.volume)) continue;
      pages += file.losePower(this.seeded, survival);
      file.volume.usedBytes += file.size;
    }
    if (pages > 0) this.onEffect("page-lost");
    if (names > 0) this.onEffect("name-lost");
    return { pages, names };
  }

  #drawSurvival(): Survival {
    const draw = this.seeded.below(20);
    return draw < 4 ? "none" : draw === 4 ? "all" : "mixed";
  }

  /** Replaces the disk with an empty disk. No process may be running. */
  wipe(): void {
    this.#empty();
    this.onEffect("disk-wiped");
    this.observer?.invalidated(this);
  }

  /** Replaces the disk's content with an older image, except for the directory `kept`. No process may be running. */
  restoreCopy(copy: DiskImage, kept: string | null): void {
    const image = kept === null ? copy : merged(copy, this.image(), kept);
    this.#empty();
    restore(this.tree, image);
    this.onEffect("old-copy-restored");
    this.observer?.invalidated(this);
  }

  #empty(): void {
    const { order, root, mounted } = this.tree;
    this.tree = new FileTree(order, root.volume.capacityBytes);
    for (const { path, capacityBytes } of mounted.toReversed()) this.tree.mount(path, capacityBytes);
    this.durableVersion++;
    this.#locks.clear();
    this.#held = [];
  }

  /**
   * Replaces a mounted volume with an empty, working volume, even while processes are running. Calls on handles of the
   * old volume fail.
   */
  replaceVolume(path: string): void {
    const old = this.volume(path);
    assert(old.path === path, `a volume is mounted at ${path}`);
    old.failed = true;
    this.#retryHeld();
    this.tree.mount(path, old.capacityBytes);
    for (const locked of [...this.#locks.keys()]) if (old.holds(locked)) this.#locks.delete(locked);
    this.durableVersion++;
    this.onEffect("volume-replaced");
    this.observer?.remounted(this, path, "empty");
  }

  image(): DiskImage {
    return imageOf(this.tree, this.#boots);
  }

  /** Replaces the disk's content with an image. No process may be running. */
  load(image: DiskImage): void {
    this.wipe();
    this.#boots = image.boots;
    restore(this.tree, image);
  }

  /** Writes a file durably while no process runs. */
  replaceFile(path: string, bytes: Uint8Array): void {
    this.tree.makeDirectory(path.slice(0, path.lastIndexOf("/")));
    const file = this.tree.findFile(path) ?? this.tree.createFile(path);
    file.volume.usedBytes += bytes.length - file.size;
    file.truncate(0);
    file.write(0, [bytes]);
    file.completeSync(file.beginSync());
    this.tree.makeDurable();
    this.durableVersion++;
    this.observer?.invalidated(this);
  }

  /** @returns false if there is no such byte on disk */
  flipBit(path: string, position: number, bit: number): boolean {
    const flipped = this.tree.durableFile(path)?.flip(position, bit) ?? false;
    if (flipped) this.durableVersion++;
    if (flipped) this.onEffect("bit-flipped");
    if (flipped) this.observer?.invalidated(this);
    return flipped;
  }

  /**
   * Durably damages an existing file, even while processes are running. Open handles keep working on a removed file.
   * The caller must notify the observer.
   */
  damage(path: string, damage: FileDamage): void {
    const file = this.tree.findFile(path);
    assert(file !== null, `${path} exists`);
    if (damage.is === "removed") this.tree.unlinkDurably(path);
    else if (damage.is === "unreadable") file.makeUnreadable(damage.from, damage.end);
    else {
      if (damage.is === "shortened") {
        file.volume.usedBytes -= file.size - damage.size;
        file.truncate(damage.size);
      }
      file.completeSync(file.beginSync()); // otherwise, a dirty page would hide the damage
      if (damage.is === "flipped") for (const position of damage.positions) file.flip(position, damage.bit);
    }
    this.durableVersion++;
    this.onEffect(`file-${damage.is}`);
  }

  // ---- called by checks

  /** Paths of all durable files. */
  durablePaths(): readonly string[] {
    return this.tree.files("durable").map((one) => one.path);
  }

  /** The durable content of a file, or null if its directory entry is not durable. */
  durable(path: string): Uint8Array | null {
    const file = this.tree.durableFile(path);
    return file === null ? null : new Uint8Array(file.peekDurable());
  }

  /** Content of a file as processes see it; null if there is none. */
  cached(path: string): Uint8Array | null {
    const node = this.tree.find(path);
    return node?.kind === "file" ? node.bytes() : null;
  }

  /** A hash of the paths and contents of all durable files. */
  hash(): string {
    const hash = createHash("sha256");
    for (const { path, file } of this.tree.files("durable"))
      hash.update(`${path}\0${file.durableSize}\0`).update(file.peekDurable());
    return hash.digest("hex").slice(0, 32);
  }
}
