/**
 * Random histories of a compacted partition and their expected contents: committed and aborted transactions,
 * tombstones, every codec, several leader epochs.
 */
import { CODECS, readBatchHeader, splitBatches, stampBase } from "../../../../src/protocol/records/batch.js";
import { buildBatch, type NewRecord } from "../../../../src/protocol/records/build-batch.js";
import { buildMarker, readControlRecord } from "../../../../src/protocol/records/control-records.js";
import { readRecords } from "../../../../src/protocol/records/record-reader.js";
import type { Draw } from "../../../draws.js";
import { NOW } from "../world.js";

export interface Written {
  readonly offset: number;
  readonly key: string;
  readonly value: string | null;
  readonly timestamp: number;
  readonly headers: readonly string[];
}

interface Producer {
  readonly id: bigint;
  epoch: number;
  sequence: number;
  open: boolean;
  readonly transactional: boolean;
  /** The records of this producer's open transaction. */
  pending: Written[];
}

/** Writes a history batch by batch, as a leader would, and tracks the expected contents. */
export class History {
  readonly batches: Uint8Array[] = [];
  /** All committed records, in commit order. */
  readonly committed: Written[] = [];
  readonly aborted = new Set<number>();
  readonly markers = new Map<number, "commit" | "abort">();
  end = 0;
  leaderEpoch = 1;
  readonly #producers: Producer[];

  constructor(
    readonly draw: Draw,
    readonly keys: number,
  ) {
    this.#producers = Array.from({ length: 4 }, (_, i) => ({
      id: BigInt(i + 1) * 1000n,
      epoch: 0,
      sequence: 0,
      open: false,
      transactional: i < 2,
      pending: [],
    }));
  }

  /** Appends one batch: a producer's data or a transaction marker. */
  step(): void {
    if (this.draw(15) === 0) this.leaderEpoch++;
    const producer = this.draw(4) === 0 ? null : (this.#producers[this.draw(this.#producers.length)] ?? null);
    if (producer !== null && producer.open && this.draw(3) === 0) return this.finish(producer, this.draw(2) === 0);
    this.#data(producer);
  }

  /** Ends all open transactions. */
  settle(): void {
    for (const producer of this.#producers) if (producer.open) this.finish(producer, this.draw(2) === 0);
  }

  finish(producer: Producer, commit: boolean): void {
    const { id: producerId, epoch: producerEpoch } = producer;
    const at = this.#write(buildMarker({ producerId, producerEpoch, commit, coordinatorEpoch: 1 }, NOW + this.end), 1);
    this.markers.set(at, commit ? "commit" : "abort");
    if (commit) this.committed.push(...producer.pending);
    else for (const one of producer.pending) this.aborted.add(one.offset);
    this.committed.sort((a, b) => a.offset - b.offset);
    producer.pending = [];
    producer.open = false;
  }

  #data(producer: Producer | null): void {
    const count = 1 + this.draw(this.draw(5) === 0 ? 40 : 4);
    const written: Written[] = [];
    const records = Array.from({ length: count }, (_, i): NewRecord => {
      const key = `key-${this.draw(this.keys)}`;
      const value = this.draw(5) === 0 ? null : `${key} at ${this.end + i}${"x".repeat(this.draw(60))}`;
      const timestamp = NOW + this.end * 10 - this.draw(50);
      const headers = this.draw(4) === 0 ? [{ key: "h", value: Buffer.from("1") }] : [];
      written.push({ offset: this.end + i, key, value, timestamp, headers: headers.map((one) => one.key) });
      return { key: Buffer.from(key), value: value === null ? null : Buffer.from(value), timestamp, headers };
    });
    const codec = CODECS[this.draw(CODECS.length)] ?? "none";
    const transactional = producer?.transactional ?? false;
    const batch = buildBatch(records, {
      codec,
      transactional,
      ...(producer === null
        ? {}
        : { producer: { id: producer.id, epoch: producer.epoch, sequence: producer.sequence } }),
    });
    this.#write(batch, count);
    if (producer !== null) producer.sequence += count;
    if (producer !== null && transactional) {
      producer.open = true;
      producer.pending.push(...written);
    } else this.committed.push(...written);
  }

  #write(batch: Uint8Array, count: number): number {
    const base = this.end;
    stampBase(batch, 0, { offset: base, epoch: this.leaderEpoch });
    this.batches.push(batch);
    this.end += count;
    return base;
  }

  /** The last value of each key below `to`, including tombstones. */
  last(to = Infinity): Map<string, Written> {
    const last = new Map<string, Written>();
    for (const one of this.committed) if (one.offset < to) last.set(one.key, one);
    return last;
  }
}

export interface Found {
  readonly records: readonly Written[];
  readonly markers: ReadonlyMap<number, string>;
  readonly headers: readonly ReturnType<typeof readBatchHeader>[];
}

/** Decodes the contents of a log. */
export function contentsOf(bytes: Uint8Array): Found {
  const records: Written[] = [];
  const markers = new Map<number, string>();
  const headers = [];
  for (const { position, bytes: size } of splitBatches(bytes).spans) {
    const batch = bytes.subarray(position, position + size);
    const header = readBatchHeader(batch);
    headers.push(header);
    for (const record of readRecords(batch)) {
      if (header.control) markers.set(record.offset, readControlRecord(record).type);
      else
        records.push({
          offset: record.offset,
          key: Buffer.from(record.key ?? []).toString(),
          value: record.value === null ? null : Buffer.from(record.value).toString(),
          timestamp: record.timestamp,
          headers: record.headers.map((one) => one.key),
        });
    }
  }
  return { records, markers, headers };
}
