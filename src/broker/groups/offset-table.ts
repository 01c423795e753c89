/**
 * The committed offsets of one group for one topic, in 24 bytes each instead of an object with boxed numbers.
 *
 * A page is an array of doubles without spare capacity, for up to 64 consecutive partitions: its first partition, then
 * a row for each offset, sorted by partition. A row is three numbers: a header (rank, partition within the page,
 * whether the offset has a topic id, leader epoch), the offset, and the commit time. An offset that needs more, such as
 * one with metadata, is also kept as an object.
 */
import type { Uuid } from "../../platform/base/branded-id-types.js";
import { stringBytes } from "../shards/coordinator-memory-accounting.js";
import { SizedMap } from "./sized-map.js";

export interface Committed {
  readonly offset: bigint;
  readonly leaderEpoch: number; // -1 unknown
  readonly metadata: string;
  readonly commitMs: number; // wall time
  readonly expireMs: number; // wall time, -1 none: only old clients set it
  readonly topicId: Uuid | null;
  /** The offset of its record, or BEFORE_TRANSACTIONS. */
  readonly at: number;
}

/** A placeholder for the offset of a record that precedes all pending transactional commits for its partition. */
export const BEFORE_TRANSACTIONS = -1;

const PAGE_PARTITIONS = 64;
const ROW = 3;
const HAS_TOPIC_ID = 2 ** 32;
const PARTITION_UNIT = 2 ** 33;
/** The rank is the size of the table when the row was added. It takes the remaining bits of a safe integer. */
const RANK_UNIT = PARTITION_UNIT * PAGE_PARTITIONS;
const RANK_MAX = 2 ** 14 - 1;

export const TABLE_BYTES = 112;
export const PAGE_BYTES = 64;
export const ROW_BYTES = ROW * 8;

export function objectBytes({ metadata }: Pick<Committed, "metadata">): number {
  return 152 + stringBytes(metadata);
}

export function fitsRow({ metadata, expireMs, offset }: Omit<Committed, "at">): boolean {
  return metadata === "" && expireMs === -1 && Number.isSafeInteger(Number(offset));
}

export function pageStart(partition: number): number {
  return partition & -PAGE_PARTITIONS;
}

export class OffsetTable {
  size = 0;
  #pages: number[][] = [];
  #topicId: Uuid | null = null;
  #objects: SizedMap<number, Committed> | null = null;

  get bytes(): number {
    return TABLE_BYTES + this.#pages.length * PAGE_BYTES + this.size * ROW_BYTES + (this.#objects?.bytes ?? 0);
  }

  /** Returns the size of the offset's additional object, or 0 if the offset fits in its row. */
  objectBytesOf(partition: number): number {
    return this.#objects?.bytesOf(partition) ?? 0;
  }

  has(partition: number): boolean {
    const page = this.#pages[findPage(this.#pages, partition)];
    return page !== undefined && partitionAt(page, findRow(page, partition)) === partition;
  }

  get(partition: number): Committed | undefined {
    const page = this.#pages[findPage(this.#pages, partition)];
    if (page === undefined) return undefined;
    const row = findRow(page, partition);
    if (partitionAt(page, row) !== partition) return undefined;
    const header = page[row] as number;
    return (
      this.#objects?.get(partition) ?? {
        offset: BigInt(page[row + 1] as number),
        leaderEpoch: header | 0,
        metadata: "",
        commitMs: page[row + 2] as number,
        expireMs: -1,
        topicId: (header / HAS_TOPIC_ID) & 1 ? this.#topicId : null,
        at: BEFORE_TRANSACTIONS,
      }
    );
  }

  /** @param keepsOrder whether `value.at` is still needed */
  set(partition: number, value: Committed, keepsOrder: boolean): void {
    const { topicId, leaderEpoch, commitMs } = value;
    this.#topicId ??= topicId;
    if (!keepsOrder && fitsRow(value) && (topicId === null || topicId === this.#topicId))
      this.#objects?.delete(partition);
    else (this.#objects ??= new SizedMap<number, Committed>(objectBytes)).set(partition, value);

    const start = pageStart(partition);
    const header = (partition - start) * PARTITION_UNIT + (topicId === null ? 0 : HAS_TOPIC_ID) + (leaderEpoch >>> 0);
    const offset = Number(value.offset);
    const index = findPage(this.#pages, partition);
    let page = this.#pages[index];
    if (page?.[0] !== start) this.#pages = this.#pages.toSpliced(index, 0, (page = [start]));
    const row = findRow(page, partition);
    if (partitionAt(page, row) === partition) {
      page[row] = rankAt(page, row) * RANK_UNIT + header;
      page[row + 1] = offset;
      page[row + 2] = commitMs;
      return;
    }
    const added = [Math.min(this.size, RANK_MAX) * RANK_UNIT + header, offset, commitMs];
    this.size++;
    this.#pages[index] = row === page.length ? page.concat(added) : page.slice(0, row).concat(added, page.slice(row));
  }

  delete(partition: number): void {
    const index = findPage(this.#pages, partition);
    const page = this.#pages[index];
    if (page === undefined) return;
    const row = findRow(page, partition);
    if (partitionAt(page, row) !== partition) return;
    this.size--;
    this.#objects?.delete(partition);
    if (page.length === 1 + ROW) this.#pages = this.#pages.toSpliced(index, 1);
    else this.#pages[index] = page.slice(0, row).concat(page.slice(row + ROW));
  }

  /** Partitions in ascending order. If the table changes meanwhile, deleted ones may appear and new ones may not. */
  *keys(): Generator<number> {
    for (const page of this.#pages) for (let row = 1; row < page.length; row += ROW) yield partitionAt(page, row);
  }

  /** Returns the partitions in the order of their first commits, which is the order that earlier releases return. */
  inCommitOrder(): readonly number[] {
    const rows: (readonly [rank: number, partition: number])[] = [];
    for (const page of this.#pages)
      for (let row = 1; row < page.length; row += ROW) rows.push([rankAt(page, row), partitionAt(page, row)]);
    return rows.sort((a, b) => a[0] - b[0]).map(([, partition]) => partition);
  }
}

function rankAt(page: readonly number[], row: number): number {
  return Math.floor((page[row] as number) / RANK_UNIT);
}

/** NaN past the last row. */
function partitionAt(page: readonly number[], row: number): number {
  return row < page.length
    ? ((page[0] as number) + (((page[row] as number) / PARTITION_UNIT) & (PAGE_PARTITIONS - 1))) | 0
    : NaN;
}

/** The index at which the partition's page is, or would be inserted. */
function findPage(pages: readonly (readonly number[])[], partition: number): number {
  const start = pageStart(partition);
  let low = 0;
  for (let high = pages.length; low < high;) {
    const middle = (low + high) >>> 1;
    if ((pages[middle]?.[0] as number) < start) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** The index at which the partition's row is, or would be inserted. */
function findRow(page: readonly number[], partition: number): number {
  let low = 0;
  for (let high = (page.length - 1) / ROW; low < high;) {
    const middle = (low + high) >>> 1;
    if (partitionAt(page, 1 + middle * ROW) < partition) low = middle + 1;
    else high = middle;
  }
  return 1 + low * ROW;
}
