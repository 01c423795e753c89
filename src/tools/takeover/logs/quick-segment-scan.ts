/**
 * Describes a flushed segment from the files that Kafka itself trusts at startup, checked against a few batch headers.
 * If anything is missing or inconsistent, the caller reads the whole segment.
 *
 *   .log        first header · · · · not read (a full scan checks it with index-audit.ts) · · · · last headers
 *   .index      locates the last headers          .timeindex  has the largest timestamp
 *   .txnindex   has the aborted transactions      .snapshot   has the producer state at the segment's end
 */
import { segmentName } from "../../../broker/log/files/file-names.js";
import type { LeaderEpochCache } from "../../../broker/log/leader-epoch-cache.js";
import { decodeSnapshot } from "../../../broker/log/producers/producer-snapshot.js";
import { CACHED_BATCHES, type ProducerStateManager } from "../../../broker/log/producers/producer-state-manager.js";
import {
  abortedChecksum,
  decodeAborted,
  ENTRY_BYTES,
  type AbortedTransaction,
} from "../../../broker/log/producers/aborted-transaction-index-format.js";
import { IndexAudit } from "./index-audit.js";
import { KafkaIndexes } from "./kafka-indexes.js";
import { markerOf, readBatches, type Reading, type SeenBatch } from "./read-batches.js";
import type { SegmentFile } from "./segment-files.js";

/** A smaller segment is cheaper to read than its indexes. */
const SEGMENT_MIN_BYTES = 8 * 1024;
const HEADERS_MAX = 50_000;
/** The default of `delivery.timeout.ms`: a producer that has been idle for longer retries nothing. */
const RETRY_MS = 120_000;
const RETRIED_BATCHES_MAX = 1024;

export interface SkimmedSegment {
  /** The first batch and the last ones, in order. */
  readonly batches: readonly SeenBatch[];
  /** Whether there are unread batches after the first. */
  readonly hasUnread: boolean;
  /** Null if no batch has a timestamp. */
  readonly newestMs: number | null;
  readonly aborted: readonly AbortedTransaction[];
}

export interface SkimContext {
  readonly directory: string;
  readonly start: number;
  readonly highWatermark: number;
  readonly epochs: LeaderEpochCache;
  /** The base offset of the next segment, or Infinity for the last segment. */
  readonly following: number;
  /** The segment may have batches whose acknowledgement was lost when Kafka stopped. */
  readonly isNearEnd: boolean;
}

/** Returns null if the whole segment must be read. */
export async function skimSegment(
  reading: Reading,
  file: SegmentFile,
  context: SkimContext,
): Promise<SkimmedSegment | null> {
  if (file.bytes < SEGMENT_MIN_BYTES) return null;
  const indexes = KafkaIndexes.open(reading.disk, context.directory, file.base);
  if (indexes === null) return null;
  return new Skim(reading, file, context, indexes).run().finally(() => indexes.close());
}

class Skim {
  /** The batches from `#position` to the end of the file. */
  #tail: readonly SeenBatch[] = [];
  #position: number;
  /** The number of offset index entries that the tail covers. */
  #entries = 0;

  constructor(
    private readonly reading: Reading,
    private readonly file: SegmentFile,
    private readonly context: SkimContext,
    private readonly indexes: KafkaIndexes,
  ) {
    this.#position = file.bytes;
  }

  async run(): Promise<SkimmedSegment | null> {
    const { following, epochs, start } = this.context;
    if (!(await this.#extendTail())) return null;
    const next = (this.#tail.at(-1)?.header.lastOffset ?? -1) + 1;
    const snapshot = await this.#readFile(following === Infinity ? next : following, "snapshot");
    const producers = snapshot === null ? null : decodeSnapshot(snapshot, 0);
    if (producers === null) return null;
    while (this.#position > 0 && !isEnough(this.#tail, producers, this.context))
      if (!(await this.#extendTail())) return null;

    const head = this.#position === 0 ? [] : await this.#read(0, this.#position, 0);
    const newestMs = await this.#newestMs();
    const aborted = await this.#aborted(next);
    if (head === null || newestMs === "wrong" || aborted === null) return null;
    const hasUnread = (head[0]?.header.bytes ?? 0) < this.#position;
    const batches = [...head, ...this.#tail];
    const isOrdered = batches.every(({ header }, i) => {
      const before = batches[i - 1]?.header ?? { lastOffset: this.file.base - 1, leaderEpoch: 0 };
      return header.baseOffset > before.lastOffset && header.leaderEpoch >= before.leaderEpoch;
    });
    if (!isOrdered || epochs.epochAt(Math.max(start, batches[0]?.header.baseOffset ?? 0)) < 0) return null;
    for (const part of [head, this.#tail]) {
      const audit = new IndexAudit(epochs, start);
      audit.begin({ newestMs, aborted });
      for (const { header, marker } of part) audit.add(header, marker);
      if (audit.wrongFile !== null) return null;
    }
    return { batches, hasUnread, newestMs, aborted };
  }

  /** Doubles the tail. Before 4.0.1, a follower's index entry may name a later batch than the one at its position. */
  async #extendTail(): Promise<boolean> {
    this.#entries = Math.max(1, 2 * this.#entries);
    const entry = await this.indexes.entryFromEnd(this.#entries);
    if (entry !== null && (entry.position <= 0 || entry.position >= this.#position)) return false;
    const more = await this.#read(entry?.position ?? 0, this.#position);
    if (more === null || (entry !== null && !more.some(({ header }) => header.lastOffset === entry.offset)))
      return false;
    this.#tail = [...more, ...this.#tail];
    this.#position = entry?.position ?? 0;
    return true;
  }

  /** The batches between two positions, up to the first that reaches `offset`. Null if they are corrupt or too many. */
  async #read(from: number, to: number, offset = Infinity): Promise<readonly SeenBatch[] | null> {
    const batches: SeenBatch[] = [];
    const { reason } = await readBatches(
      this.reading,
      { path: this.file.path, bytes: to, sparseFrom: from },
      {
        checksums: false,
        visit: (header, bytes, at) => {
          batches.push({ header, marker: markerOf(header, bytes, at) });
          return header.lastOffset < offset && batches.length + this.#tail.length < HEADERS_MAX;
        },
      },
    );
    return reason === "end" || (batches.at(-1)?.header.lastOffset ?? -1) >= offset ? batches : null;
  }

  async #newestMs(): Promise<number | null | "wrong"> {
    const entry = await this.indexes.lastTime();
    if (entry === null) return null;
    const { offset, timestampMs } = entry;
    const isInTail = this.#position === 0 || offset >= (this.#tail[0]?.header.baseOffset ?? Infinity);
    const batches = isInTail
      ? this.#tail
      : await this.#read(await this.indexes.positionBefore(offset), this.file.bytes, offset);
    const batch = batches?.find(({ header }) => header.lastOffset >= offset);
    return batch?.header.maxTimestamp === timestampMs && timestampMs >= 0 && Number.isSafeInteger(timestampMs)
      ? timestampMs
      : "wrong";
  }

  async #aborted(next: number): Promise<readonly AbortedTransaction[] | null> {
    const { base } = this.file;
    const bytes = (await this.#readFile(base, "txnindex")) ?? new Uint8Array(0);
    const checksum = await this.#readFile(base, "txnsum"); // only Kontiki writes one
    const entries = decodeAborted(bytes);
    const isValid =
      entries.length * ENTRY_BYTES === bytes.length &&
      entries.every(({ lastOffset }) => lastOffset >= base && lastOffset < next) &&
      (checksum === null || abortedChecksum(bytes).equals(checksum));
    return isValid ? entries : null;
  }

  #readFile(base: number, suffix: string): Promise<Uint8Array | null> {
    return this.reading.disk.readFile(`${this.context.directory}/${segmentName(base, suffix)}`);
  }
}

/**
 * Whether the tail contains what Kafka's producer snapshot lacks: the batches that producers may retry, and the start
 * of each transaction whose marker is at or above the high watermark.
 */
function isEnough(tail: readonly SeenBatch[], producers: ProducerStateManager, context: SkimContext): boolean {
  const all = [...producers.describe()];
  const newestMs = all.reduce((max, { lastTimestampMs }) => Math.max(max, lastTimestampMs), -1);
  const active = all.filter(({ lastTimestampMs }) => lastTimestampMs >= newestMs - RETRY_MS).length;
  const seen = new Set(tail.map(({ header }) => header.producerId).filter((id) => id >= 0n)).size;
  const retried = Math.min(RETRIED_BATCHES_MAX, (CACHED_BATCHES + 1) * Math.max(active, seen));
  if (context.isNearEnd && tail.length < retried) return false;
  const hasUncommitted = (tail[0]?.header.baseOffset ?? 0) <= context.highWatermark;
  if (all.every(({ coordinatorEpoch }) => coordinatorEpoch < 0))
    return hasUncommitted || !context.isNearEnd || all.length === 0 || tail.length >= RETRIED_BATCHES_MAX;

  const hasBoundary = new Set<bigint>();
  for (const { header, marker } of tail) {
    if (marker === null) continue;
    if (header.lastOffset >= context.highWatermark && !hasBoundary.has(header.producerId)) return false;
    hasBoundary.add(header.producerId);
  }
  return hasUncommitted;
}
