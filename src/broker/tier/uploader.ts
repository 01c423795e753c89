/** Writes the next manifest of a partition. After a failure, it continues with the objects that are missing. */
import type { TierRow } from "../../controller/metadata/tier-table.js";
import { assert } from "../../platform/base/assert.js";
import { offset } from "../../platform/base/branded-id-types.js";
import { bytesTotal } from "../../platform/base/bytes.js";
import { crc32c } from "../../platform/base/crc32c.js";
import type { MemoryPool } from "../../platform/world/memory-backpressure-pool.js";
import type { ReadRecords } from "../log/read/read-records.js";
import { AwaitsRepair } from "../log/partition-log.js";
import { encodeResumePoint } from "../log/resume-point.js";
import { isCorruption, onCorruption, readIntact } from "../replication/leader/corrupt-batch-read-handling.js";
import { inMemory } from "../replication/leader/tiered-reads.js";
import type { ReplicaManagerParts } from "../replication/replica-manager-dependencies.js";
import type { BlockSource } from "./block-cache.js";
import { type CorruptBlock, GenerationWriter, type Piece } from "./generation-writer.js";
import {
  BLOCK_BYTES,
  type BlockEntry,
  corruptObject,
  type Manifest,
  type SegmentList,
  spanOf,
  type TopicDescription,
} from "./object-formats.js";
import { unlessLost } from "./restore/search-bucket.js";
import { headersOf } from "./select-batches.js";
import { UploadStopped } from "./tier-problems.js";
import { uploadPauseMs } from "./upload-pause-ms.js";

/** A manifest with this many segments moves them to a page. */
const PAGE_SEGMENTS = 128;

export interface UploadParts extends Pick<ReplicaManagerParts, "coordination" | "directories"> {
  readonly uploadMemory: MemoryPool;
  /** Waits for the upload quota. */
  readonly throttleUpload: (bytes: number) => Promise<void>;
}

export interface UploadPlan {
  readonly replaced: TierRow;
  readonly start: number;
  readonly end: number;
  /** The segments that stay in the bucket. */
  readonly kept: SegmentList;
  /** The records that follow them, up to `end`. */
  readonly pieces: readonly Piece[];
  /** The leader epochs and producer state at `end`. */
  readonly state: "new" | { readonly id: string | null };
}

export class Uploader {
  readonly #leaderEpoch: number;
  readonly #writer: GenerationWriter;
  /** Kept once they are built, because a key never gets other content. */
  #state: Uint8Array | null = null;
  #manifest: Manifest | null = null;
  #isObsolete = false;
  #readBytes = 0;

  /** @param isLeading whether the replica still leads in the same epoch, so that its log has not been truncated */
  constructor(
    readonly parts: UploadParts,
    readonly source: BlockSource,
    readonly isLeading: () => boolean,
    readonly plan: UploadPlan & { readonly generation: number; readonly topic: TopicDescription },
  ) {
    const { replaced, end, pieces, generation } = plan;
    assert(generation > replaced.generation && end >= replaced.end, "a tier only advances");
    assert((pieces.at(-1)?.next ?? end) === end, "the uploaded records reach the manifest's end");
    this.#leaderEpoch = source.replica.epoch;
    this.#writer = new GenerationWriter(source.remote, generation, parts.uploadMemory);
  }

  /** Whether another attempt can succeed and be committed. */
  get isCurrent(): boolean {
    const { generation, start } = this.source.row;
    const copiesDeleted = this.plan.pieces.some(({ storedId, next }) => storedId !== undefined && next <= start);
    return !this.#isObsolete && !copiesDeleted && generation === this.plan.replaced.generation;
  }

  /** The most objects that were stored at any time. */
  get progress(): number {
    return this.#writer.storedMax;
  }

  /** @returns the manifest to commit. @throws ObjectStoreError, UploadStopped */
  async run(): Promise<Manifest> {
    try {
      return await this.#write();
    } catch (error) {
      this.#isObsolete ||= error instanceof UploadStopped && error.message === "";
      await this.#writer.settle();
      throw error;
    }
  }

  async #write(): Promise<Manifest> {
    const { remote, replica } = this.source;
    const [plan, writer] = [this.plan, this.#writer];
    const { replaced: old, start, end, topic } = plan;
    const list = await this.#writeSegments();
    if (!this.isLeading()) throw new UploadStopped();
    const lastEpoch = end > old.end && end > start ? replica.log.epochAt(offset(end - 1)) : old.lastEpoch;
    const state =
      plan.state === "new" ? writer.document("state", (this.#state ??= await this.#stateAt(end))) : plan.state.id;
    await writer.verify();
    const bytes = await this.#bytesOf(list);
    const id = writer.idOf("manifest");
    const row: TierRow = {
      start,
      end,
      lastEpoch,
      bytes,
      maxTimestampMs: spanOf([...list.pages, ...list.segments]).maxTimestampMs,
      generation: writer.generation,
      manifest: id,
      leaderEpoch: this.#leaderEpoch,
      ...(old.inherited && { inherited: old.inherited }),
    };
    const { clusterId, nextProducerId } = this.parts.coordination.image;
    const writtenMs = remote.bucket.world.clock.wallMs();
    this.#manifest ??= { ...list, row, state, topic, clusterId, nextProducerId, writtenMs };
    // Written last, so that every manifest in the bucket is complete, and verified by reading it back.
    await remote.bucket.put(...remote.encode(id, "manifest", this.#manifest));
    return await remote.read(id, "manifest");
  }

  /** The size from the first segment on. An upload that only appends does not depend on the oldest page. */
  async #bytesOf(list: SegmentList): Promise<number> {
    const { replaced: old, start, kept, pieces } = this.plan;
    const reading = this.source.remote.segments({ ...list, row: old }, ({ next }) => next > start).next();
    const isAppend = start === old.start && pieces.every(({ base }) => base >= old.end);
    const first = await (isAppend ? unlessLost(reading) : reading);
    if (first === null) return old.bytes + list.endPosition - kept.endPosition;
    return first.done === true ? 0 : list.endPosition - first.value.position;
  }

  async #stateAt(end: number): Promise<Uint8Array> {
    const { log } = this.source.replica;
    if (log.start > end) throw new UploadStopped();
    try {
      return encodeResumePoint(await log.resumePoint(end));
    } catch (error) {
      throw log.isClosed || error instanceof AwaitsRepair ? new UploadStopped() : error;
    }
  }

  async #writeSegments(): Promise<SegmentList> {
    const { kept, start, pieces } = this.plan;
    const pages = kept.pages.filter(({ next }) => next > start);
    const segments = kept.segments.filter(({ next }) => next > start);
    let { endPosition } = kept;
    for (const piece of pieces) {
      const { storedId } = piece;
      const read = storedId === undefined ? this.#read : this.#readStored.bind(this, storedId);
      const entry = await this.#writer.segment(piece, endPosition, read);
      assert(entry.base >= (segments.at(-1)?.next ?? 0), "segments do not overlap");
      segments.push(entry);
      endPosition += entry.bytes;
    }
    if (segments.length < PAGE_SEGMENTS) return { pages, segments, endPosition };
    pages.push({ ...spanOf(segments), id: this.#writer.document("page", segments) });
    return { pages, segments: [], endPosition };
  }

  readonly #read = async (at: number, upTo: number): Promise<ReadRecords> => {
    const { replica, remote } = this.source;
    const { world } = remote.bucket;
    const { log } = replica;
    const from = offset(at);
    await world.clock.yield();
    if (!this.isLeading() || from < log.start) throw new UploadStopped();
    const reading = async () => {
      const plan = log.plan(from, { maxBytes: BLOCK_BYTES, upTo, wholeFirstBatch: true, defersCold: true });
      return await readIntact(world, replica, { ...plan, fromDisk: true }, { from, isolated: true });
    };
    const read = await this.parts.directories.attend(log, reading()).catch((error: unknown) => {
      if (!isCorruption(error)) throw error;
      return onCorruption(world, replica, error, from);
    });
    if (read === "CORRUPT_MESSAGE") throw new UploadStopped(`the local log is corrupt at offset ${from}`);
    if (read === null || typeof read === "string") throw new UploadStopped();
    await this.#pace(bytesTotal(read.parts));
    return read;
  };

  /** Returns the next block. If an object is gone, for example by the cleaner, the next plan uses the other copy. */
  async #readStored(id: string, from: number, upTo: number): Promise<ReadRecords | CorruptBlock> {
    const { remote, row } = this.source;
    if (!this.isLeading()) throw new UploadStopped();
    const index = await unlessLost(remote.read(id, "index"));
    if (index === null) throw new UploadStopped();
    // Pieces begin with a block. After a cut in an offset gap, `from` is inside a block that was already copied.
    const entry = index.find(({ base }) => base >= from);
    if (entry === undefined || entry.base >= upTo) return inMemory([], from, upTo);
    // The segment may be garbage, whose loss must not be recorded in `remote`.
    const block = await unlessLost(remote.asOf(row).download({ id, entry }));
    await this.#pace(entry.bytes);
    if (block === null) return await this.#readCorrupt(id, entry);
    const { batches, aborted } = block;
    const cut = [...headersOf(batches)].find(([{ baseOffset }]) => baseOffset >= upTo)?.[1];
    return { ...inMemory([batches.subarray(0, cut)], from, Math.min(entry.next, upTo)), aborted };
  }

  /** The original will be deleted, so two reads must agree: a faulty response must not replace an intact block. */
  async #readCorrupt(id: string, entry: BlockEntry): Promise<CorruptBlock> {
    const { remote, replica } = this.source;
    const key = remote.key(id, `${entry.object}.log`);
    const size = entry.bytes + entry.abortedBytes;
    const range = { start: entry.position, end: entry.position + size };
    const read = () => unlessLost(remote.bucket.get(key, (bytes) => bytes, range));
    const [content, again] = [await read(), await read()];
    if (content === null || again === null) throw new UploadStopped();
    if (Buffer.compare(content, again) !== 0 || crc32c(content) === entry.crc) throw corruptObject(key);
    if (content.length !== size) throw new UploadStopped();
    remote.bucket.world.logger.warn(
      { topic: replica.topic, partition: replica.partition, key, from: entry.base, to: entry.next },
      "copying a corrupt block to a new object: its records stay unreadable",
    );
    return { entry, content };
  }

  async #pace(bytes: number): Promise<void> {
    const { replica, remote } = this.source;
    const { pacer, segments } = replica.log;
    const { end, replaced } = this.plan;
    const pauseMs = uploadPauseMs(bytes, {
      isPacing: pacer.isPacing && end > replaced.end, // lost objects are replaced at full speed
      readBytes: (this.#readBytes += bytes),
      newerBytes: segments.reduce((sum, segment) => sum + (segment.base >= end ? segment.bytes : 0), 0),
    });
    if (pauseMs > 0) await remote.bucket.world.clock.sleep(pauseMs);
    await this.parts.throttleUpload(bytes);
  }
}
