/** The records of a log on disk, which of them belong to aborted transactions, and the last value of each key. */
import { crc32c } from "../../../platform/base/crc32c.js";
import { readBatchHeader, splitBatches } from "../../../protocol/records/batch.js";
import { readControlRecord } from "../../../protocol/records/control-records.js";
import { eachRecord } from "../../../protocol/records/record-reader.js";

export interface LoggedRecord {
  readonly offset: number;
  /** Null if the record has no key. */
  readonly key: string | null;
  readonly deletes: boolean;
  /** The checksum of the key and value. */
  readonly checksum: number;
  /** The producer id if the record is transactional, or else null. */
  readonly producerId: bigint | null;
  readonly end: "commit" | "abort" | null;
}

const NOTHING = new Uint8Array(0);

export function* loggedRecords(bytes: Uint8Array): Generator<LoggedRecord, void, void> {
  for (const { position, bytes: size } of splitBatches(bytes).spans) {
    const { control, transactional, producerId } = readBatchHeader(bytes, position);
    for (const record of eachRecord(bytes.subarray(position, position + size))) {
      const { offset, key, value } = record;
      const type = control ? readControlRecord(record).type : null;
      yield {
        offset,
        key: control || key === null ? null : Buffer.from(key.buffer, key.byteOffset, key.length).toString("latin1"),
        deletes: value === null,
        checksum: crc32c(value ?? NOTHING, crc32c(key ?? NOTHING)),
        producerId: transactional ? producerId : null,
        end: type === "commit" || type === "abort" ? type : null,
      };
    }
  }
}

/** Outcome of each transactional record: decided by the next marker of its producer. */
export class TransactionOutcomes {
  readonly #aborted = new Set<number>();
  readonly #open = new Map<bigint, LoggedRecord[]>();

  /** @param records all records of a log, in order */
  constructor(records: Iterable<LoggedRecord>) {
    for (const record of records) {
      if (record.producerId === null) continue;
      const open = this.#open.get(record.producerId) ?? [];
      if (record.end === null) this.#open.set(record.producerId, [...open, record]);
      else {
        if (record.end === "abort") for (const { offset } of open) this.#aborted.add(offset);
        this.#open.delete(record.producerId);
      }
    }
  }

  isAborted({ offset }: LoggedRecord): boolean {
    return this.#aborted.has(offset);
  }

  isOpen({ offset, producerId }: LoggedRecord): boolean {
    return producerId !== null && (this.#open.get(producerId)?.some((one) => one.offset === offset) ?? false);
  }
}

/** The newest record of each key, without those of open and aborted transactions. */
export function newestOf(
  records: readonly LoggedRecord[],
  outcomes = new TransactionOutcomes(records),
): Map<string, LoggedRecord> {
  const newest = new Map<string, LoggedRecord>();
  for (const record of records)
    if (record.key !== null && !outcomes.isAborted(record) && !outcomes.isOpen(record)) newest.set(record.key, record);
  return newest;
}
