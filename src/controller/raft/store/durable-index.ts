/**
 * Stores a lower bound of the log's durable end, by which recovery distinguishes a torn tail from the loss of
 * acknowledged entries. It is therefore synced after the entries, and before they are acknowledged. Writes alternate
 * between two slots, so that a torn one leaves the other.
 */
import { isFull, type DiskFile } from "../../../platform/world/disk.js";
import type { World } from "../../../platform/world/world.js";
import { readUint64, sealed, unsealed, writeUint64 } from "./store-format.js";
import type { Index } from "../types.js";

const SLOT_BYTES = 512;
const BODY_BYTES = 16;

/** Returns the newest intact slot. */
export function decodeDurableIndex(bytes: Uint8Array): { readonly sequence: number; readonly index: Index } {
  let best = { sequence: 0, index: 0 };
  for (const at of [0, SLOT_BYTES]) {
    const body = unsealed(bytes.subarray(at, at + 4 + BODY_BYTES));
    if (body === null || body.length !== BODY_BYTES) continue;
    const sequence = readUint64(body, 0);
    if (sequence > best.sequence) best = { sequence, index: readUint64(body, 8) };
  }
  return best;
}

export class DurableIndex {
  private constructor(
    readonly world: World,
    readonly file: DiskFile,
    private sequence: number,
    private value: Index,
  ) {}

  static async open(world: World, path: string): Promise<DurableIndex> {
    const best = decodeDurableIndex((await world.disk.readFile(path)) ?? new Uint8Array(0));
    return new DurableIndex(world, world.disk.open(path, { create: true }), best.sequence, best.index);
  }

  get index(): Index {
    return this.value;
  }

  /** Records that the log is synced up to `index`. @throws DiskFault "full", in which case the value is unchanged */
  async set(index: Index): Promise<void> {
    if (index === this.value) return;
    this.#write(index);
    await this.file.sync();
  }

  /** Writes and syncs the same value again: a sync of a clean file might not reach the disk. */
  async rewrite(): Promise<void> {
    try {
      this.#write(this.value);
    } catch (error) {
      if (!isFull(error)) throw error;
    }
    await this.file.sync();
  }

  #write(index: Index): void {
    const sequence = this.sequence + 1;
    const body = Buffer.alloc(BODY_BYTES);
    writeUint64(body, sequence, 0);
    writeUint64(body, index, 8);
    this.file.writeAt((sequence % 2) * SLOT_BYTES, [sealed(body)]);
    this.value = index;
    this.sequence = sequence;
  }

  /** Lowers the index before a truncation, so that recovery does not mistake the truncation for data loss. */
  async lower(index: Index): Promise<void> {
    if (index < this.value) await this.set(index);
  }

  async sync(): Promise<void> {
    await this.file.sync();
  }

  close(): void {
    this.file.close();
  }
}
