/**
 * Finds the original record of a dead letter. The source topic is preferred, because a dead letter never has the
 * original headers, and often has no copy of the key and value.
 */
import type { RecordView } from "../../protocol/records/record-reader.js";
import { partitionKey } from "../../client/cluster/topic-partition.js";
import { hasCopy, type Letter } from "./parse-dead-letter.js";
import type { PartitionClient, Stretch } from "./partition-client.js";

/** The maximum number of partitions whose latest fetch is cached. */
const KEPT_MAX = 64;
/** How far a producer's clock may be ahead of the broker's. */
const CLOCK_SKEW_MS = 60_000;

export interface Original extends Pick<RecordView, "key" | "value" | "headers"> {
  readonly from: "source" | "copy";
}

export class OriginalRecords {
  readonly #partitionCounts = new Map<string, number>();
  readonly #reads = new Map<string, Omit<Stretch, "records"> & { readonly records: ReadonlyMap<number, RecordView> }>();

  constructor(readonly logs: PartitionClient) {}

  /** Returns null if the source topic no longer has the record and the dead letter has no copy. */
  async of(letter: Letter): Promise<Original | null> {
    const found = await this.#read(letter.source);
    if (found !== null && isAbout(letter, found)) return { ...found, from: "source" };
    return hasCopy(letter) ? { key: letter.record.key, value: letter.record.value, headers: [], from: "copy" } : null;
  }

  async #read({ topic, partition, offset }: Letter["source"]): Promise<RecordView | null> {
    const count = this.#partitionCounts.get(topic) ?? (await this.logs.partitionCount(topic));
    this.#partitionCounts.set(topic, count);
    if (partition >= count) return null;
    const key = partitionKey({ topic, partition });
    let read = this.#reads.get(key);
    if (read === undefined || offset < read.from || offset >= read.next) {
      const stretch = await this.logs.read({ topic, partition }, offset);
      read = { ...stretch, records: new Map(stretch.records.map((record) => [record.offset, record])) };
      if (this.#reads.size >= KEPT_MAX) this.#reads.clear();
      this.#reads.set(key, read);
    }
    return read.records.get(offset) ?? null;
  }
}

/**
 * Whether `found` is the dead letter's original. A recreated topic has a different record at that offset, which differs
 * from the copy or is newer than the dead letter.
 */
function isAbout(letter: Letter, found: RecordView): boolean {
  const { key, value, timestamp } = letter.record;
  if (hasCopy(letter)) return isEqual(key, found.key) && isEqual(value, found.value);
  return found.timestamp <= timestamp + CLOCK_SKEW_MS;
}

function isEqual(a: Uint8Array | null, b: Uint8Array | null): boolean {
  return a === null || b === null ? a === b : Buffer.compare(a, b) === 0;
}
