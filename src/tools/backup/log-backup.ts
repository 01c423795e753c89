/**
 * Backs up one partition: reuses the data files of earlier backups that still match the log, and writes new files for
 * later batches.
 *
 * - Retention: files below the log start offset are no longer referenced.
 * - Truncation: files are dropped from the end until the last file's last batch is still in the log.
 * - Compaction: files are kept, including records that the log has since dropped. If compaction may have removed a
 *   tombstone or marker that was never backed up, the whole log is read again.
 */
import { errorName } from "../../protocol/wire/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { UserError, Retriable } from "../../client/cluster/errors.js";
import { isRemote, notDownloaded } from "../../client/admin/list-offsets.js";
import { emptyTailEnd } from "../copy/detect-empty-log-tail.js";
import { fetchError, fetchStored, type PartitionRef } from "../copy/fetch-and-append-requests.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import { partitionKey } from "../../client/cluster/topic-partition.js";
import type { Throttle } from "./throttle.js";
import { type Batch, batchesIn, describeChunk, isSound } from "./data-file.js";
import { type Position, positionOf, positions } from "./partition-offsets.js";
import { type Chunk, chunkKey, type StoredLog } from "./manifest.js";
import type { Store } from "./store/store.js";

const FETCH_BYTES = 4 * 1024 * 1024;
/** A parsed batch takes about 400 bytes of heap, however small it is, and a restore parses whole files. */
export const CHUNK_BATCHES_MAX = 32_768;
/** The allowance for clock skew. */
const MARGIN_MS = 60_000;

export interface Job {
  readonly side: ClusterClient;
  readonly store: Store;
  readonly pace: Throttle;
  /** The sizes of the data files that are already stored and need no upload, by key. */
  readonly files: Map<string, number>;
  /** The maximum size of a data file, unless it holds a single larger batch. */
  readonly chunkBytes: number;
  readonly sent: { files: number; bytes: number };
}

export interface Goal {
  readonly start: number;
  readonly end: Position;
  /** The time at which `end` was the log end offset. */
  readonly atMs: number;
  /** How long compaction keeps tombstones and markers, or null if the topic is not compacted. */
  readonly deleteRetentionMs: number | null;
}

/** "changed" means that the log has lost records since the target end offset was read. */
export type Outcome = "complete" | "changed";

export class LogBackup {
  start = 0;
  /** All records below this offset are stored. */
  end = 0;
  /** The next offset to read. */
  position = 0;
  #chunks: Chunk[] = [];
  /** The time at which `end` was the log end offset, or 0 if unknown. */
  #completeMs = 0;
  /** Whether the last `extend` found offsets without a record. */
  hasGaps = false;
  isTruncated = false;
  /** Whether retention deleted records before any backup had read them. */
  isOutrun = false;

  constructor(
    readonly job: Job,
    readonly partitionRef: PartitionRef,
    earlier: { readonly log: StoredLog; readonly pointMs: number } | null,
  ) {
    if (earlier === null) return;
    const { start, end, chunks } = earlier.log;
    const lost = chunks.findIndex((one) => job.files.get(chunkKey(partitionRef, one)) !== one.bytes);
    [this.start, this.end, this.#chunks, this.#completeMs] = [start, end, [...chunks], earlier.pointMs];
    if (lost >= 0) this.#keep(lost);
  }

  get stored(): StoredLog {
    const { topic, partition } = this.partitionRef;
    return { topic, partition, start: this.start, end: this.end, chunks: this.#chunks };
  }

  forget(): void {
    this.#keep(0);
  }

  lookUpStart(): Promise<number> {
    return this.job.side.withRetries(this.partitionRef, () => this.#offset("start"));
  }

  async #offset(which: "start" | "end"): Promise<number> {
    return positionOf(await positions(this.job.side, [this.partitionRef], which), this.partitionRef).offset;
  }

  /** @throws TopicGone, UserError */
  async extend(goal: Goal, workerIndex: number): Promise<Outcome> {
    this.#raiseStart(Math.min(goal.start, goal.end.offset));
    await this.#dropUntrue(goal, workerIndex);
    const isContinued = this.#chunks.length > 0;
    if ((await this.#read(goal, workerIndex)) === "changed") return "changed";
    const sinceMs = this.job.pace.clock.wallMs() - this.#completeMs + MARGIN_MS;
    if (isContinued && this.hasGaps && sinceMs >= (goal.deleteRetentionMs ?? Infinity)) {
      this.forget();
      return this.extend(goal, workerIndex);
    }
    this.#completeMs = goal.atMs;
    return "complete";
  }

  /** Keeps only the first `count` files. The age of the records after them is unknown, so `#completeMs` is reset. */
  #keep(count: number): void {
    this.#chunks = this.#chunks.slice(0, count);
    this.end = this.#chunks.at(-1)?.end ?? 0;
    if (count === 0) this.start = 0;
    this.#completeMs = 0;
  }

  #raiseStart(start: number): void {
    this.isOutrun ||= this.#completeMs > 0 && start > this.end;
    this.start = Math.max(this.start, start);
    this.end = Math.max(this.end, this.start);
    this.#chunks = this.#chunks.filter((one) => one.end > this.start);
  }

  async #dropUntrue(goal: Goal, workerIndex: number): Promise<void> {
    let count = this.#chunks.length;
    while (count > 0 && !(await this.#isTrue(this.#chunks[count - 1] as Chunk, goal, workerIndex))) count--;
    if (count === this.#chunks.length && this.end <= goal.end.offset) return;
    this.isTruncated = true;
    this.#keep(count);
    this.#raiseStart(Math.min(goal.start, goal.end.offset));
  }

  /**
   * Whether the log still contains the file's last batch. If compaction may have changed or removed the batch, it is
   * enough that the batch's leader epoch extends to the file's end offset.
   */
  async #isTrue({ last, end }: Chunk, goal: Goal, workerIndex: number): Promise<boolean> {
    if (end > goal.end.offset) return false;
    const [found] = (await this.#fetch({ offset: end - 1, maxBytes: 1 }, workerIndex))?.batches ?? [];
    const { baseOffset, leaderEpoch, crc } = found?.header ?? {};
    if (baseOffset === last.base && leaderEpoch === last.epoch && crc === last.crc) return true;
    if (goal.deleteRetentionMs === null && found !== undefined && found.header.baseOffset < end) return false;
    const after = await this.#fetch({ offset: end, maxBytes: 1, lastFetchedEpoch: last.epoch }, workerIndex);
    return after?.diverges === false;
  }

  async #read(goal: Goal, workerIndex: number): Promise<Outcome> {
    const { pace, chunkBytes } = this.job;
    let open = { batches: [] as Batch[], bytes: 0, hasGaps: false };
    let storing = Promise.resolve();
    const close = async () => {
      const { batches, hasGaps } = open;
      open = { batches: [], bytes: 0, hasGaps: false };
      await storing;
      if (batches.length === 0) return;
      storing = this.#store(batches, hasGaps);
      storing.catch(() => undefined); // the error is thrown when `storing` is awaited
    };
    [this.position, this.hasGaps] = [this.end, false];
    try {
      while (this.position < goal.end.offset) {
        const batches = await this.#next(goal, workerIndex);
        if (batches === "changed") return "changed";
        if (batches === "empty-tail") {
          const offsets = `${this.position} to ${goal.end.offset - 1}`;
          pace.line.warn(
            `${partitionKey(this.partitionRef)}: the cluster has no records at its last offsets, ${offsets}`,
          );
          [this.position, this.hasGaps] = [goal.end.offset, true];
          break;
        }
        if (typeof batches === "number") {
          await storing;
          open = { batches: [], bytes: 0, hasGaps: false };
          this.#raiseStart((this.position = Math.min(batches, goal.end.offset)));
          this.isOutrun = true;
          continue;
        }
        let bytes = 0;
        for (const batch of batches) {
          const { baseOffset, lastOffset, leaderEpoch, recordCount } = batch.header;
          if (this.position >= goal.end.offset) break;
          const hasGaps = baseOffset > this.position || recordCount <= lastOffset - baseOffset;
          this.hasGaps ||= hasGaps;
          if (baseOffset >= goal.end.offset) {
            this.position = goal.end.offset;
            break;
          }
          if (leaderEpoch > goal.end.epoch || lastOffset >= goal.end.offset) return "changed";
          if (!isSound(batch) || lastOffset < this.position)
            throw new UserError(`${partitionKey(this.partitionRef)}: the batch at offset ${baseOffset} is corrupt`);
          if (open.bytes + batch.bytes.length > chunkBytes || open.batches.length === CHUNK_BATCHES_MAX) await close();
          open.batches.push(batch);
          open.bytes += batch.bytes.length;
          open.hasGaps ||= hasGaps;
          bytes += batch.bytes.length;
          this.position = lastOffset + 1;
        }
        await pace.add(bytes);
      }
      await close();
    } finally {
      await storing;
    }
    this.end = goal.end.offset;
    return "complete";
  }

  /** @returns the batches starting at `position`, or the log start offset if that is greater than `position` */
  #next(goal: Goal, workerIndex: number): Promise<readonly Batch[] | number | "changed" | "empty-tail"> {
    const { side, pace } = this.job;
    const wanted = { offset: this.position, maxBytes: Math.min(FETCH_BYTES, pace.throttle ?? Infinity) };
    return side.withRetries(this.partitionRef, async () => {
      const found = await side.atLeader(this.partitionRef, (leader) => this.#fetchAt(leader, wanted), workerIndex);
      if (found !== null && found.batches.length > 0) return found.batches;
      const start = await this.#offset("start");
      if (start > this.position) return start;
      if ((await this.#offset("end")) < goal.end.offset) return "changed";
      const end = await side.atLeader(
        this.partitionRef,
        (leader) => emptyTailEnd(leader, this.partitionRef, this.position),
        workerIndex,
      );
      if (end !== null && end >= goal.end.offset) return "empty-tail";
      throw new Retriable(`${partitionKey(this.partitionRef)} does not serve offset ${this.position}`);
    });
  }

  #fetch(wanted: Parameters<typeof fetchStored>[2], workerIndex: number) {
    const { side } = this.job;
    return side.withRetries(this.partitionRef, () =>
      side.atLeader(this.partitionRef, (one) => this.#fetchAt(one, wanted), workerIndex),
    );
  }

  /** @returns null if the offset is out of range */
  async #fetchAt(leader: KafkaClient, wanted: Parameters<typeof fetchStored>[2]) {
    const fetched = await fetchStored(leader, this.partitionRef, wanted);
    if (errorName(fetched.errorCode) === "OFFSET_OUT_OF_RANGE") return null;
    const error = fetchError(this.job.side, this.partitionRef, fetched);
    if (error !== null) throw error;
    const diverges = fetched.divergingEpoch.epoch >= 0;
    if (!diverges && fetched.highWatermark < wanted.offset) throw new Retriable("the leader is still catching up");
    const batches = batchesIn(fetched.records ?? new Uint8Array(0));
    const isWithheld = batches.length === 0 && !diverges && wanted.offset < fetched.highWatermark;
    if (isWithheld && (await isRemote(leader, this.partitionRef, wanted.offset)))
      throw notDownloaded(this.partitionRef, wanted.offset);
    return { batches, diverges };
  }

  async #store(batches: readonly Batch[], hasGaps: boolean): Promise<void> {
    const { store, files, sent, pace } = this.job;
    const bytes = Buffer.concat(batches.map((one) => one.bytes));
    const chunk = describeChunk(bytes, batches, hasGaps ? pace.clock.wallMs() : null);
    const key = chunkKey(this.partitionRef, chunk);
    if (files.get(key) !== chunk.bytes) {
      await store.put(key, bytes);
      files.set(key, chunk.bytes);
      sent.files++;
      sent.bytes += chunk.bytes;
    }
    this.#chunks.push(chunk);
    this.end = chunk.end;
  }
}
