/**
 * Snapshots as files `<index>-<term>.snapshot`: written under a temporary name, synced, renamed. They are sent as they
 * are, and verified by the receiver.
 *
 *     magic uint32, version uint32, index uint64, term uint64, members length uint32, members; chain uint32
 *     blocks: length uint32, bytes, chain uint32; at the end a length of 0xffffffff and the chain
 *
 * The chain is the CRC-32C of everything before it, without the chains.
 */
import { crc32c } from "../../../platform/base/crc32c.js";
import { DiskFault, isExhausted, isFull, withDescriptor, type DiskFile } from "../../../platform/world/disk.js";
import type { World } from "../../../platform/world/world.js";
import { decodeMembership, encodeMembership } from "../membership-codec-and-majority.js";
import { readUint64, writeUint64 } from "./store-format.js";
import type { LogPoint, Membership, Snapshot } from "../types.js";

const MAGIC = 0x4b6e536e;
const VERSION = 1;
const HEAD_BYTES = 28;
const END = 0xffffffff;
export const BLOCK_MAX_BYTES = 1 << 20;
const MEMBERS_MAX_BYTES = 1 << 20;
/**
 * Keep the newest snapshot and its predecessor, which serves as a backup and may still be in transfer to a follower.
 */
const KEEP = 2;

export class SnapshotFiles {
  #incoming: DiskFile | null = null;
  #closed = false;

  constructor(
    readonly world: World,
    readonly directory: string,
  ) {}

  /**
   * Intact snapshots, newest first. Corrupt ones are renamed and returned as `broken`. Incomplete files are removed.
   */
  async recover(): Promise<{ readonly whole: readonly Snapshot[]; readonly broken: readonly LogPoint[] }> {
    const { disk, logger } = this.world;
    const whole: Snapshot[] = [];
    const broken: LogPoint[] = [];
    const names = await disk.list(this.directory);
    for (const { name } of names) if (name.endsWith(".snapshot.tmp")) await disk.unlink(`${this.directory}/${name}`);
    for (const { path, point } of this.#complete(names)) {
      const snapshot = await this.#check(path, point);
      if (snapshot !== null) whole.push(snapshot);
      else {
        logger.error({ file: path }, "metadata snapshot is corrupt: renamed and ignored");
        await disk.rename(path, `${path}.damaged`);
        await disk.syncDirectory(this.directory);
        broken.push(point);
      }
    }
    return { whole, broken };
  }

  /** Returns the newest intact snapshot, without modifying any files. */
  async newest(): Promise<Snapshot | null> {
    for (const { path, point } of this.#complete(await this.world.disk.list(this.directory))) {
      const snapshot = await this.#check(path, point);
      if (snapshot !== null) return snapshot;
    }
    return null;
  }

  /** Selects the finished snapshot files, newest first, without verifying them. */
  #complete(
    names: readonly { readonly name: string }[],
  ): readonly { readonly path: string; readonly point: LogPoint }[] {
    const files = names.flatMap(({ name }) => {
      const [, index, term] = /^(\d{20})-(\d+)\.snapshot$/.exec(name) ?? [];
      return index === undefined
        ? []
        : [{ path: `${this.directory}/${name}`, point: { index: Number(index), term: Number(term) } }];
    });
    return files.reverse();
  }

  /**
   * Writes one block per event loop iteration.
   * @returns null if the disk is full, in which case the snapshot is skipped
   */
  async write(point: LogPoint, members: Membership, blocks: Iterator<Uint8Array>): Promise<Snapshot | null> {
    if (this.#closed) return null;
    const temporary = `${this.#path(point)}.tmp`;
    return this.#unlessDiskFull(temporary, () => this.#write(temporary, point, members, blocks));
  }

  /** Runs `work`. If the disk is full, removes the temporary file and returns null. */
  async #unlessDiskFull(temporary: string, work: () => Promise<Snapshot>): Promise<Snapshot | null> {
    try {
      return await work();
    } catch (error) {
      if (!isExhausted(error)) throw error;
      await this.world.disk.unlink(temporary);
      return null;
    }
  }

  async #write(
    temporary: string,
    point: LogPoint,
    members: Membership,
    blocks: Iterator<Uint8Array>,
  ): Promise<Snapshot> {
    const file = this.world.disk.open(temporary, { create: true });
    let position = 0;
    let chain = 0;
    const put = (parts: readonly Uint8Array[]) => {
      for (const part of parts) chain = crc32c(part, chain);
      file.writeAt(position, [...parts, uint32(chain)]);
      position += parts.reduce((sum, part) => sum + part.length, 4);
    };
    try {
      file.truncate(0);
      put([encodeHead(point, members)]);
      for (let next = blocks.next(); next.done !== true; next = blocks.next()) {
        if (next.value.length > BLOCK_MAX_BYTES)
          throw new Error(`a block of a snapshot must not exceed ${BLOCK_MAX_BYTES} bytes`);
        put([uint32(next.value.length), next.value]);
        await this.world.clock.yield();
      }
      put([uint32(END)]);
    } catch (error) {
      file.close();
      throw error;
    }
    await this.#keep(file, temporary, point);
    return { ...point, members, bytes: position };
  }

  async #keep(file: DiskFile, temporary: string, point: LogPoint): Promise<void> {
    await file.sync();
    file.close();
    await this.world.disk.rename(temporary, this.#path(point));
    await this.world.disk.syncDirectory(this.directory);
    const files = this.#complete(await this.world.disk.list(this.directory));
    for (const { path } of files.slice(KEEP)) await this.world.disk.unlink(path);
  }

  async isIntact(snapshot: Snapshot): Promise<boolean> {
    try {
      return (await this.#check(this.#path(snapshot), snapshot)) !== null;
    } catch (error) {
      if (error instanceof DiskFault && error.code === "missing") return false;
      throw error;
    }
  }

  /** @returns null if the file is too short or missing, for example because newer snapshots have replaced it */
  async readChunk(snapshot: Snapshot, position: number, bytes: number): Promise<Uint8Array | null> {
    let file: DiskFile;
    try {
      file = await openToRead(this.world, this.#path(snapshot));
    } catch (error) {
      if (error instanceof DiskFault && error.code === "missing") return null;
      throw error;
    }
    try {
      const chunk = new Uint8Array(bytes);
      return (await file.read(position, chunk)) === bytes ? chunk : null;
    } finally {
      file.close();
    }
  }

  /** Stores a chunk of a leader's snapshot, in order from 0. @returns false if the disk is full */
  storeChunk(position: number, chunk: Uint8Array): boolean {
    try {
      this.#incoming ??= this.world.disk.open(this.#incomingPath, { create: true });
      if (position === 0) this.#incoming.truncate(0);
      this.#incoming.writeAt(position, [chunk]);
      return true;
    } catch (error) {
      if (!isExhausted(error)) throw error;
      this.#dropChunks();
      return false;
    }
  }

  /** Frees the disk space of a partially received snapshot, which the leader will resend from the start. */
  #dropChunks(): void {
    try {
      this.#incoming?.truncate(0);
    } catch (error) {
      if (!isFull(error)) throw error;
    }
  }

  /**
   * Verifies the received snapshot and makes it durable under its final name.
   * @returns null if it is corrupt, or the disk is full
   */
  async install(point: LogPoint, total: number): Promise<Snapshot | null> {
    const file = this.#incoming;
    if (file === null) return null;
    const snapshot = file.size() === total ? await this.#check(this.#incomingPath, point) : null;
    this.#incoming = null;
    if (snapshot === null) {
      file.close();
      await this.world.disk.unlink(this.#incomingPath);
      return null;
    }
    return this.#unlessDiskFull(this.#incomingPath, () =>
      this.#keep(file, this.#incomingPath, point).then(() => snapshot),
    );
  }

  /** The snapshot's blocks. @throws if one is corrupt */
  async *blocks(snapshot: Snapshot): AsyncGenerator<Uint8Array> {
    const reading = await openReading(this.world, this.#path(snapshot));
    try {
      if ((await readHead(reading)) === null) throw new Error(`the header of ${this.#path(snapshot)} is corrupt`);
      for (let block = await readBlock(reading); block !== "end"; block = await readBlock(reading)) {
        if (block === null) throw new Error(`${this.#path(snapshot)} is corrupt near byte ${reading.position}`);
        yield block;
      }
    } finally {
      reading.file.close();
    }
  }

  async #check(path: string, point: LogPoint): Promise<Snapshot | null> {
    const reading = await openReading(this.world, path);
    try {
      const head = await readHead(reading);
      if (head === null || head.point.index !== point.index || head.point.term !== point.term) return null;
      let block = await readBlock(reading);
      for (; block !== null && block !== "end"; block = await readBlock(reading));
      if (block === null || reading.position !== reading.file.size()) return null;
      return { ...point, members: head.members, bytes: reading.position };
    } finally {
      reading.file.close();
    }
  }

  #path(point: LogPoint): string {
    return `${this.directory}/${String(point.index).padStart(20, "0")}-${point.term}.snapshot`;
  }

  get #incomingPath(): string {
    return `${this.directory}/incoming.snapshot.tmp`;
  }

  close(): void {
    this.#closed = true;
    this.#incoming?.close();
    this.#incoming = null;
  }
}

// ---- encoding and decoding

interface Reading {
  readonly file: DiskFile;
  position: number;
  chain: number;
}

function openToRead({ disk }: World, path: string): Promise<DiskFile> {
  return withDescriptor(disk, () => Promise.resolve(disk.open(path, { readOnly: true })));
}

async function openReading(world: World, path: string): Promise<Reading> {
  return { file: await openToRead(world, path), position: 0, chain: 0 };
}

function encodeHead(point: LogPoint, members: Membership): Buffer {
  const names = encodeMembership(members);
  const head = Buffer.alloc(HEAD_BYTES);
  head.writeUInt32BE(MAGIC, 0);
  head.writeUInt32BE(VERSION, 4);
  writeUint64(head, point.index, 8);
  writeUint64(head, point.term, 16);
  head.writeUInt32BE(names.length, 24);
  return Buffer.concat([head, names]);
}

async function readHead(reading: Reading): Promise<{ readonly point: LogPoint; readonly members: Membership } | null> {
  const head = await take(reading, HEAD_BYTES);
  if (head === null || head.readUInt32BE(0) !== MAGIC || head.readUInt32BE(4) !== VERSION) return null;
  const length = head.readUInt32BE(24);
  const names = length > MEMBERS_MAX_BYTES ? null : await take(reading, length);
  if (names === null || !(await chainAgrees(reading, [head, names]))) return null;
  return { point: { index: readUint64(head, 8), term: readUint64(head, 16) }, members: decodeMembership(names) };
}

/** Returns null if the block is corrupt or incomplete. */
async function readBlock(reading: Reading): Promise<Uint8Array | "end" | null> {
  const head = await take(reading, 4);
  if (head === null) return null;
  const length = head.readUInt32BE(0);
  if (length === END) return (await chainAgrees(reading, [head])) ? "end" : null;
  const bytes = length > BLOCK_MAX_BYTES ? null : await take(reading, length);
  return bytes !== null && (await chainAgrees(reading, [head, bytes])) ? bytes : null;
}

async function chainAgrees(reading: Reading, parts: readonly Uint8Array[]): Promise<boolean> {
  for (const part of parts) reading.chain = crc32c(part, reading.chain);
  const stored = await take(reading, 4);
  return stored !== null && stored.readUInt32BE(0) === reading.chain;
}

async function take(reading: Reading, bytes: number): Promise<Buffer | null> {
  const into = Buffer.alloc(bytes);
  if (bytes > 0 && (await reading.file.read(reading.position, into)) !== bytes) return null;
  reading.position += bytes;
  return into;
}

function uint32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}
