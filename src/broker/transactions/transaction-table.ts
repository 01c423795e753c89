/**
 * Every transactional id of one partition. Most are idle: some clients use a new one for each transaction, and it stays
 * until it expires. An idle id takes 33 bytes, packed into a string and unpacked when it is read; ids with a
 * transaction stay objects. There are several maps, since resizing a large one blocks the event loop, and a map is
 * limited to 16 million entries.
 */
import { javaHash } from "../../protocol/wire/partitioning-hashes.js";
import { stringBytes } from "../shards/coordinator-memory-accounting.js";
import {
  isEnding,
  isOpen,
  NO_PARTITIONS,
  NO_PRODUCER,
  STATUS_NAMES,
  type Status,
  type Transaction,
} from "./transaction.js";

const PARTS_BITS = 6;
/** Spreads hashes that share a remainder, as all ids of one partition do. */
const SPREAD = 0x9e3779b1;

/** An idle id's packed state and its entry in a map. */
const IDLE_BYTES = 96;
const BUSY_BYTES = 560;
const TOPIC_BYTES = 200;
const PARTITION_BYTES = 32;

/** Returns the heap usage of a transactional id's entry, or 0 if there is no entry. */
export function entryBytes(transactionalId: string, entry: Transaction | string | null | undefined): number {
  if (entry == null) return 0;
  let bytes = IDLE_BYTES + stringBytes(transactionalId);
  if (typeof entry === "string" || !(isOpen(entry) || isEnding(entry))) return bytes;
  for (const [topic, { size }] of entry.partitions) bytes += TOPIC_BYTES + topic.length + size * PARTITION_BYTES;
  return bytes + BUSY_BYTES + stringBytes(transactionalId);
}

export class TransactionTable {
  bytes = 0;
  readonly #parts = Array.from({ length: 1 << PARTS_BITS }, () => new Map<string, Transaction | string>());

  get size(): number {
    return this.#parts.reduce((sum, { size }) => sum + size, 0);
  }

  get(transactionalId: string): Transaction | null {
    const found = this.#partOf(transactionalId).get(transactionalId);
    return typeof found === "string" ? unpack(found) : (found ?? null);
  }

  set(transactionalId: string, transaction: Transaction): void {
    const isBusy = isOpen(transaction) || isEnding(transaction);
    const part = this.#partOf(transactionalId);
    this.bytes += entryBytes(transactionalId, transaction) - entryBytes(transactionalId, part.get(transactionalId));
    part.set(transactionalId, isBusy ? transaction : pack(transaction));
  }

  delete(transactionalId: string): void {
    const part = this.#partOf(transactionalId);
    this.bytes -= entryBytes(transactionalId, part.get(transactionalId));
    part.delete(transactionalId);
  }

  /** The table may change while this is iterated: an id that stays is visited once. */
  *ids(): IterableIterator<string> {
    for (const part of this.#parts) yield* part.keys();
  }

  #partOf(transactionalId: string): Map<string, Transaction | string> {
    const at = Math.imul(javaHash(transactionalId), SPREAD) >>> (32 - PARTS_BITS);
    return this.#parts[at] as Map<string, Transaction | string>;
  }
}

const PRODUCER_ID = 0;
const STARTED_MS = 8;
const CHANGED_MS = 16;
const TIMEOUT_MS = 24;
const PRODUCER_EPOCH = 28;
const SHOWN_EPOCH = 30;
const STATUS = 32;
/** The position of the optional last field, which is omitted if there is no previous producer id. */
const PREVIOUS_PRODUCER_ID = 33;
const PACKED_MAX_BYTES = 41;
const EPOCH_RISES = 0x80;
const scratch = Buffer.alloc(PACKED_MAX_BYTES);

function pack(transaction: Transaction): string {
  const { status, previousProducerId } = transaction;
  scratch.writeBigInt64LE(transaction.producerId, PRODUCER_ID);
  scratch.writeDoubleLE(transaction.startedMs, STARTED_MS);
  scratch.writeDoubleLE(transaction.changedMs, CHANGED_MS);
  scratch.writeInt32LE(transaction.timeoutMs, TIMEOUT_MS);
  scratch.writeInt16LE(transaction.producerEpoch, PRODUCER_EPOCH);
  scratch.writeInt16LE(transaction.shownEpoch, SHOWN_EPOCH);
  scratch.writeUInt8(STATUS_NAMES.indexOf(status) | (transaction.epochRises ? EPOCH_RISES : 0), STATUS);
  if (previousProducerId === NO_PRODUCER) return scratch.toString("latin1", 0, PREVIOUS_PRODUCER_ID);
  scratch.writeBigInt64LE(previousProducerId, PREVIOUS_PRODUCER_ID);
  return scratch.toString("latin1", 0, PACKED_MAX_BYTES);
}

function unpack(packed: string): Transaction {
  scratch.write(packed, "latin1");
  const status = scratch.readUInt8(STATUS);
  return {
    status: STATUS_NAMES[status & ~EPOCH_RISES] as Status,
    producerId: scratch.readBigInt64LE(PRODUCER_ID),
    producerEpoch: scratch.readInt16LE(PRODUCER_EPOCH),
    previousProducerId:
      packed.length > PREVIOUS_PRODUCER_ID ? scratch.readBigInt64LE(PREVIOUS_PRODUCER_ID) : NO_PRODUCER,
    nextProducerId: NO_PRODUCER,
    timeoutMs: scratch.readInt32LE(TIMEOUT_MS),
    partitions: NO_PARTITIONS,
    startedMs: scratch.readDoubleLE(STARTED_MS),
    changedMs: scratch.readDoubleLE(CHANGED_MS),
    epochRises: (status & EPOCH_RISES) !== 0,
    shownEpoch: scratch.readInt16LE(SHOWN_EPOCH),
  };
}
