/**
 * Stores a lower bound of the log's durable end, by which recovery distinguishes a torn tail from the loss of
 * acknowledged entries. It is therefore synced after the entries, and before they are acknowledged. Writes alternate
 * between two slots, so that a torn one leaves the other.
 *
 *     slot   checksum uint32, sequence uint64, index uint64, the checksum again
 *
 * Versions before 0.6.0 acknowledged entries before they synced this file. They neither read nor write the second
 * checksum, so it identifies the slots that they wrote.
 */
import { isFull, type DiskFile } from "../../../platform/world/disk.js";
import type { World } from "../../../platform/world/world.js";
import { readUint64, sealed, unsealed, writeUint64 } from "./store-format.js";
import type { Index } from "../types.js";

const SLOT_BYTES = 512;
const BODY_BYTES = 16;
const CHECKSUM_BYTES = 4;
const SEALED_BYTES = CHECKSUM_BYTES + BODY_BYTES;

/** Returns the newest intact slot. */
export function decodeDurableIndex(bytes: Uint8Array): { readonly sequence: number; readonly index: Index } {
  const [{ sequence, index } = { sequence: 0, index: 0 }] = intactSlots(bytes);
  return { sequence, index };
}

/** Returns the newest slot first. */
function intactSlots(bytes: Uint8Array) {
  const slots = [0, SLOT_BYTES].flatMap((at) => {
    const slot = bytes.subarray(at, at + SEALED_BYTES + CHECKSUM_BYTES);
    const body = unsealed(slot.subarray(0, SEALED_BYTES));
    if (body === null || body.length !== BODY_BYTES) return [];
    const isSyncedFirst = Buffer.compare(slot.subarray(0, CHECKSUM_BYTES), slot.subarray(SEALED_BYTES)) === 0;
    return [{ sequence: readUint64(body, 0), index: readUint64(body, 8), isSyncedFirst }];
  });
  return slots.sort((a, b) => b.sequence - a.sequence);
}

export class DurableIndex {
  private constructor(
    readonly world: World,
    readonly file: DiskFile,
    private sequence: number,
    private value: Index,
    /** Whether the file, as it was opened, proves that no entry after its index was acknowledged. */
    readonly wasExact = false,
  ) {}

  static async open(world: World, path: string): Promise<DurableIndex> {
    const [newest, older] = intactSlots((await world.disk.readFile(path)) ?? new Uint8Array(0));
    const { sequence = 0, index = 0, isSyncedFirst = false } = newest ?? {};
    const isExact = isSyncedFirst && older !== undefined; // a corrupt slot may have been the newer one
    return new DurableIndex(world, world.disk.open(path, { create: true }), sequence, index, isExact);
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

  /**
   * Raises the index to the end of the recovered log, all of which the member will acknowledge. It writes even an
   * unchanged value, which a failed sync may have left only in the page cache, and leaves both slots intact.
   * @throws DiskFault "full"
   */
  async confirm(index: Index): Promise<void> {
    do {
      this.#write(Math.max(index, this.value));
      await this.file.sync();
    } while (this.sequence < 2);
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
    const slot = sealed(body);
    this.file.writeAt((sequence % 2) * SLOT_BYTES, [slot, slot.subarray(0, CHECKSUM_BYTES)]);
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
