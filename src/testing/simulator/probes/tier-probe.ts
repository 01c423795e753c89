/**
 * Reads the objects that the committed rows of tiered storage reference, independently of the brokers' read path. It
 * sees them as they were written; damaged-objects.ts tracks what faults have done to them.
 */
import { LeaderEpochCache } from "../../../broker/log/leader-epoch-cache.js";
import { decodeResumePoint } from "../../../broker/log/resume-point.js";
import { decodeDocument, type Documents, type SegmentEntry } from "../../../broker/tier/object-formats.js";
import type { TierRow } from "../../../controller/metadata/tier-table.js";
import { crc32c } from "../../../platform/base/crc32c.js";
import { type BatchHeader, isIntact, readBatchHeader, splitBatches } from "../../../protocol/records/batch.js";
import type { BucketRequest, SimBucket } from "../../sim-host/bucket.js";
import { getOrInsert } from "../map-helpers.js";
import { SPARE_MACHINE } from "../run-types.js";
import { EventListeners } from "./event-listeners.js";
import type { LogProbe } from "./log-probe.js";
import type { MetadataProbe } from "./metadata-probe.js";
import type { PartitionBatches } from "./partition-batches.js";

/** What one partition retains in the bucket. */
export interface StoredPartition {
  readonly facts: PartitionBatches;
  readonly row: TierRow;
  /** The common start of its keys. */
  readonly path: string;
  readonly keys: ReadonlySet<string>;
  readonly segments: readonly SegmentEntry[];
  readonly batches: readonly BatchHeader[];
  readonly epochs: LeaderEpochCache;
}

export class TierProbe {
  readonly onCommitted = new EventListeners<StoredPartition>();
  /** A referenced object is missing or corrupt. */
  readonly onUnreadable = new EventListeners<string>();
  readonly onOverwritten = new EventListeners<string>();
  readonly onRemoved = new EventListeners<{ readonly key: string; readonly machine: string }>();
  readonly onStored = new EventListeners<BucketRequest>();
  /** A node sends a write or a removal. */
  readonly onRequest = new EventListeners<BucketRequest>();
  /** A spare cluster sends a write or a removal. */
  readonly onSpareRequest = new EventListeners<BucketRequest>();
  /** The keys of these requests. */
  readonly spareKeys = new Set<string>();
  /** Every key that a row has ever referenced. */
  readonly committedKeys = new Set<string>();
  /** By `prefix/partition/`. Includes deleted tiers. */
  readonly #stored = new Map<string, StoredPartition>();
  readonly #batches = new Map<string, readonly BatchHeader[]>();

  constructor(
    private readonly bucket: SimBucket,
    private readonly metadata: MetadataProbe,
    logs: LogProbe,
  ) {
    const written = new Map<string, number>();
    bucket.onRequest = (request) => {
      if (request.op === "get" || request.op === "list") return;
      if (!request.machine.startsWith(SPARE_MACHINE)) return this.onRequest.emit(request);
      this.spareKeys.add(request.key);
      this.onSpareRequest.emit(request);
    };
    bucket.onChange = (request) => {
      if (request.op === "remove" && request.machine.startsWith(SPARE_MACHINE)) return;
      if (request.op === "remove") return this.onRemoved.emit(request);
      const crc = crc32c(bucket.objects.get(request.key) ?? new Uint8Array(0));
      if ((written.get(request.key) ?? crc) !== crc) this.onOverwritten.emit(request.key);
      written.set(request.key, crc);
      this.onStored.emit(request);
    };
    metadata.onRecord.on(({ record, image }) => {
      if (record.kind !== "tier-changed") return;
      const { change } = record;
      if (change.op === "disable")
        for (const { facts } of this.#stored.values())
          if (facts.topicId === change.topicId) facts.start = Math.max(facts.start, facts.tierEnd);
      if (change.op !== "row") return;
      const { topicId, partition, row } = change;
      const facts = logs.partition(topicId, image.topicById(topicId)?.name ?? "", partition);
      facts.start = Math.max(facts.start, row.start);
      facts.tierEnd = Math.max(facts.tierEnd, row.end);
      const path = `${image.tiers.topics.get(topicId)?.prefix}/${partition}/`;
      const stored = { facts, row, path, ...this.#read(path, row) };
      this.#stored.set(path, stored);
      for (const key of stored.keys) this.committedKeys.add(key);
      this.onCommitted.emit(stored);
    });
  }

  /** Undefined if the partition is not tiered, or has no row yet. */
  of({ topicId, partition }: PartitionBatches): StoredPartition | undefined {
    const tier = this.metadata.image.tiers.topics.get(topicId);
    return tier && this.#stored.get(`${tier.prefix}/${partition}/`);
  }

  isReferenced(key: string): boolean {
    const stored = this.#stored.get(key.slice(0, key.lastIndexOf("/") + 1));
    return stored !== undefined && this.of(stored.facts)?.keys.has(key) === true;
  }

  #read(path: string, row: TierRow): Pick<StoredPartition, "keys" | "segments" | "batches" | "epochs"> {
    const keys = new Set<string>();
    const read = <Kind extends keyof Documents>(id: string | null | undefined, kind: Kind) => {
      if (id == null) return undefined;
      keys.add(`${path}${id}.${kind}`);
      return this.#document(path + id, kind);
    };
    const isRetained = ({ next }: { readonly next: number }) => next > row.start;
    const { pages = [], segments: newest = [], state } = read(row.manifest, "manifest") ?? {};
    const epochs = new LeaderEpochCache(decodeResumePoint(read(state, "state") ?? new Uint8Array(0))?.epochs);
    const paged = pages.filter(isRetained).flatMap(({ id }) => read(id, "page") ?? []);
    const segments = [...paged, ...newest].filter(isRetained);
    for (const { id, objects } of segments) {
      keys.add(`${path}${id}.index`);
      for (let i = 0; i < objects; i++) keys.add(`${path}${id}.${i}.log`);
    }
    for (const key of keys) if (this.bucket.asWritten(key) === undefined) this.onUnreadable.emit(`${key} is missing`);
    // A segment is cut off where its records were uploaded again.
    const batchesOf = (segment: SegmentEntry) =>
      this.#batchesOf(path, segment).filter(({ baseOffset }) => baseOffset < segment.next);
    return { keys, segments, epochs, batches: segments.flatMap(batchesOf) };
  }

  #document<Kind extends keyof Documents>(name: string, kind: Kind): Documents[Kind] | undefined {
    const bytes = this.bucket.asWritten(`${name}.${kind}`);
    return bytes && (decodeDocument(`${name}.${kind}`, bytes) as Documents[Kind]); // the checksum covers the kind
  }

  #batchesOf(path: string, { id }: SegmentEntry): readonly BatchHeader[] {
    return getOrInsert(this.#batches, path + id, () =>
      (this.#document(path + id, "index") ?? []).flatMap(({ object, position, bytes, abortedBytes, crc }) => {
        const key = `${path}${id}.${object}.log`;
        const block = this.bucket.asWritten(key)?.subarray(position, position + bytes + abortedBytes);
        if (block === undefined) return [];
        const { spans } = splitBatches(block.subarray(0, bytes));
        if (crc32c(block) !== crc || spans.some((span) => !isIntact(block, span.position, span.bytes)))
          this.onUnreadable.emit(`${key} is corrupt`);
        return spans.map((span) => readBatchHeader(block, span.position));
      }),
    );
  }
}
