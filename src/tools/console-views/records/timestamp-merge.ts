/**
 * Runs one step of a record search by merging a topic's partitions in rank (timestamp) order. A partition is fetched
 * only when it may hold the next record, together with the partitions that follow it in that order.
 */
import { thousands } from "../../../platform/base/plurals.js";
import { MinHeap } from "../../../platform/base/min-heap.js";
import type { Direction } from "../../../protocol/reports/record-view-types.js";
import type { CursorPosition } from "./cursor.js";
import { PartitionScan, type Step } from "./partition-scan.js";
import type { Hit, ScanFilter } from "./scan-batch.js";
import type { BoundedSchemaDecoder } from "./schema-decoder.js";
import type { TopicReader, Wanted } from "./topic-reader.js";

/** A step ends when it exceeds `STEP_BYTES` or `STEP_MS`, provided that it has made progress. */
const STEP_BYTES = 32 << 20;
const STEP_MS = 400;
const ROUND_PARTITIONS = 128;
const ROUND_BYTES = { search: 4 << 20, page: 1 << 20 };
const PARTITION_BYTES = { min: 64 << 10, max: 1 << 20 };
const NOTES_MAX = 10;

export interface PartitionHit extends Hit {
  readonly partition: number;
}

export class TimestampMerge implements Step {
  readonly scans: PartitionScan[] = [];
  readonly notes: string[] = [];
  readonly #turns: MinHeap<PartitionScan>;

  constructor(
    readonly reader: TopicReader,
    readonly direction: Direction,
    readonly matches: ScanFilter | null,
    public maxRecords: number,
    public leftBytes = STEP_BYTES,
    readonly schemas: BoundedSchemaDecoder | null = null,
  ) {
    const sign = direction === "older" ? -1 : 1;
    this.#turns = new MinHeap((a, b) => (a.rank === b.rank ? sign * (a.partition - b.partition) < 0 : a.rank < b.rank));
  }

  add(partition: number, begin: CursorPosition, stop: number): void {
    const scan = new PartitionScan(this, partition, begin, stop);
    this.scans.push(scan);
    this.#queue(scan);
  }

  /** The number of offsets left to scan in the readable partitions. */
  get left(): number {
    const open = this.scans.filter(({ partition }) => !this.reader.failed.has(partition));
    return open.reduce((sum, { position, stop }) => sum + Math.abs(stop - position.at), 0);
  }

  leaveOut(partition: number, from: number, end: number, why: string): void {
    const what = end - from === 1 ? `Offset ${from}` : `Offsets ${from} to ${end - 1} (${thousands(end - from)})`;
    if (this.notes.length < NOTES_MAX)
      this.notes.push(`${what} of partition ${partition} ${end - from === 1 ? "is" : "are"} omitted: ${why}.`);
    else this.leftBytes = 0; // end this step, so that the next step can report further omissions
  }

  async run(): Promise<readonly PartitionHit[]> {
    const { clock } = this.reader.leaders.first.connectOptions;
    const untilMs = clock.nowMs() + STEP_MS;
    const hits: PartitionHit[] = [];
    let hasMoved = false;
    for (let first = this.#turns.peek(); first !== undefined && this.maxRecords > 0; first = this.#turns.peek()) {
      if (first.hasHit) {
        this.#turns.pop();
        const hit = first.take();
        if (hit !== undefined) hits.push({ ...hit, partition: first.partition });
        this.maxRecords--;
        this.#queue(first);
        continue;
      }
      if (hasMoved && (this.leftBytes <= 0 || clock.nowMs() >= untilMs)) break;
      const { at } = first.position;
      await this.#round();
      hasMoved ||= first.hasHit || first.position.at !== at;
    }
    return hits;
  }

  async #round(): Promise<void> {
    const { reader } = this;
    const next: PartitionScan[] = [];
    for (let one; next.length < ROUND_PARTITIONS && (one = this.#turns.pop()) !== undefined;) next.push(one);
    const empty = next.filter((one) => !one.hasHit);
    const share = Math.floor(ROUND_BYTES[this.matches === null ? "page" : "search"] / empty.length);
    const maxBytes = Math.min(Math.max(share, PARTITION_BYTES.min), PARTITION_BYTES.max);
    const wanted = empty.map((one) => this.#wanted(one, one.fetchOffset));
    const responses = await reader.fetch(wanted, maxBytes);
    for (const [i, scan] of empty.entries()) {
      const response = responses.get(scan.partition);
      if (response === undefined || (i > 0 && this.leftBytes <= 0)) continue;
      if (response !== "damaged") {
        this.leftBytes -= response.bytes.length;
        scan.onResponse(response);
        await this.schemas?.arrived();
      } else if (scan.onCorruption()) await this.#skipCorruption(scan);
      await reader.leaders.first.connectOptions.clock.yield();
    }
    for (const one of next) this.#queue(one);
  }

  /**
   * Brokers do not report where a corrupt range ends, so this finds the next readable offset by exponential and then
   * binary search.
   */
  async #skipCorruption(scan: PartitionScan): Promise<void> {
    const { at } = scan.position;
    const isOlder = this.direction === "older";
    const isCorrupt = async (distance: number) => {
      const wanted = this.#wanted(scan, isOlder ? at - 1 - distance : at + distance);
      return (await this.reader.fetch([wanted], 1)).get(scan.partition) === "damaged";
    };
    let [corrupt, served] = [0, Math.abs(scan.stop - at)];
    while (served - corrupt > 1) {
      const distance = Math.min(2 * corrupt + 1, Math.floor((corrupt + served) / 2));
      if (await isCorrupt(distance)) corrupt = distance;
      else served = distance;
    }
    scan.skipCorruption(isOlder ? at - served : at + served);
  }

  #wanted({ partition, position, stop }: PartitionScan, fetchOffset: number): Wanted {
    return { partition, fetchOffset, end: Math.max(position.at, stop) };
  }

  #queue(scan: PartitionScan): void {
    if (!scan.isDone && !this.reader.failed.has(scan.partition)) this.#turns.push(scan);
  }
}
