/** Reads and writes the objects of one partition. Every call may throw ObjectStoreError. */
import { hasRecords, type Inherited, type TierRow } from "../../controller/metadata/tier-table.js";
import { assert } from "../../platform/base/assert.js";
import { crc32c } from "../../platform/base/crc32c.js";
import { type AbortedTransaction, decodeAborted } from "../log/producers/aborted-transaction-index-format.js";
import { decodeResumePoint, type ResumePoint } from "../log/resume-point.js";
import type { Bucket } from "./bucket.js";
import {
  type BlockEntry,
  corruptObject,
  type Documents,
  encodeDocument,
  generationOf,
  generationPrefix,
  type Manifest,
  type ObjectName,
  parseKey,
  type SegmentEntry,
  type SegmentList,
  type Span,
} from "./object-formats.js";
import { LostObjects } from "./lost-objects.js";

export interface BlockLocation {
  /** The segment's id. */
  readonly id: string;
  readonly entry: BlockEntry;
  /** The offset after the last block in the same data object. */
  readonly objectEnd?: number;
}

export interface BlockContent {
  readonly batches: Uint8Array;
  readonly aborted: readonly AbortedTransaction[];
}

export type StoredObject = ObjectName & { readonly key: string; readonly bytes: number };

/** Generations continue across a restore, so an id tells which prefix has the object. */
export class RemoteLog {
  /** The common start of the keys that are not inherited. */
  readonly path: string;
  readonly lost: LostObjects;

  constructor(
    readonly bucket: Bucket,
    readonly prefix: string,
    readonly partition: number,
    readonly inherited: readonly Inherited[] = [],
  ) {
    this.path = `${prefix}/${partition}/`;
    this.lost = new LostObjects(bucket, this.path);
  }

  /** Resolves keys through the row's inherited prefixes. Its failed reads are not reported for the partition. */
  asOf({ inherited }: TierRow): RemoteLog {
    return new RemoteLog(this.bucket, this.prefix, this.partition, inherited);
  }

  key(id: string, kind: ObjectName["kind"]): string {
    const source = this.inherited.find(({ generation }) => generationOf(id) <= generation);
    return `${source?.prefix ?? this.prefix}/${this.partition}/${id}.${kind}`;
  }

  read<Kind extends keyof Documents>(id: string, kind: Kind): Promise<Documents[Kind]> {
    // The checksum covers the key, and thus the kind.
    return this.bucket.document(this.key(id, kind)) as Promise<Documents[Kind]>;
  }

  encode<Kind extends keyof Documents>(id: string, kind: Kind, value: Documents[Kind]): readonly [string, Uint8Array] {
    const key = this.key(id, kind);
    assert(key.startsWith(this.path), "nothing is written under an inherited prefix");
    return [key, encodeDocument(key, value)];
  }

  /** Null if the row has no records, so that deleting all records also recovers from a lost manifest. */
  async manifest(row: TierRow): Promise<Manifest | null> {
    const { manifest, end } = row;
    if (manifest === null || !hasRecords(row)) return null;
    return await this.lost.watch({ manifest, end }, () => this.read(manifest, "manifest"));
  }

  /** Iterates in offset order. @param isWanted must accept a page if it accepts any of its segments */
  async *segments(
    list: (SegmentList & Pick<Manifest, "row">) | null,
    isWanted: (span: Span) => boolean,
  ): AsyncGenerator<SegmentEntry> {
    if (list === null) return;
    for (const { id, next } of list.pages.filter(isWanted)) {
      const needed = { end: next, manifest: list.row.manifest, page: id };
      for (const segment of await this.lost.watch(needed, () => this.read(id, "page")))
        if (isWanted(segment)) yield segment;
    }
    for (const segment of list.segments) if (isWanted(segment)) yield segment;
  }

  /** An index has blocks beyond its segment if those records were uploaded again. */
  async *blocks(row: TierRow, isWanted: (span: Span) => boolean): AsyncGenerator<BlockLocation, undefined> {
    for await (const { id, next } of this.segments(await this.manifest(row), isWanted)) {
      const index = await this.lost.watch({ end: next }, () => this.read(id, "index"));
      for (const entry of index)
        if (entry.base < next && isWanted(entry))
          yield { id, entry, objectEnd: index.find(({ object }) => object > entry.object)?.base ?? next };
    }
  }

  download({ id, entry, objectEnd = entry.next }: BlockLocation): Promise<BlockContent> {
    const key = this.key(id, `${entry.object}.log`);
    const size = entry.bytes + entry.abortedBytes;
    const decode = (bytes: Uint8Array) => {
      if (bytes.length !== size || crc32c(bytes) !== entry.crc) throw corruptObject(key);
      return { batches: bytes.subarray(0, entry.bytes), aborted: decodeAborted(bytes.subarray(entry.bytes)) };
    };
    const range = { start: entry.position, end: entry.position + size };
    return this.lost.watch({ end: objectEnd }, () => this.bucket.get(key, decode, range));
  }

  /** The state at `row.end`, or null if the row has no records. */
  async resumePoint(row: TierRow): Promise<ResumePoint | null> {
    const state = (await this.manifest(row))?.state ?? null;
    return state === null ? null : decodeResumePoint(await this.read(state, "state"));
  }

  /** Lists the objects of this and all later generations. */
  async *objects(generation: number): AsyncGenerator<StoredObject> {
    let from = generation;
    for (const { prefix, generation: last } of this.inherited) {
      if (from <= last) yield* this.#list(prefix, from, last);
      from = Math.max(from, last + 1);
    }
    yield* this.#list(this.prefix, from, Infinity);
  }

  /** Lists what the sources have written after the restored manifests. No row of this cluster can reference it. */
  async *objectsAfterRestore(): AsyncGenerator<StoredObject> {
    for (const { prefix, generation } of this.inherited) yield* this.#list(prefix, generation + 1, Infinity);
  }

  async *#list(prefix: string, first: number, last: number): AsyncGenerator<StoredObject> {
    const path = `${prefix}/${this.partition}/`;
    for await (const object of this.bucket.list(path, path + generationPrefix(first))) {
      const name = parseKey(object.key);
      if (name === null) continue;
      if (generationOf(name.id) > last) return;
      yield { ...object, ...name };
    }
  }

  /** The manifest that reaches furthest among those after the row's generation. It may not have been committed. */
  async laterManifest(row: TierRow): Promise<Manifest | null> {
    let best: Manifest | null = null;
    for await (const { id, kind } of this.objects(row.generation + 1)) {
      const manifest = kind === "manifest" ? await this.read(id, kind) : null;
      if (manifest !== null && manifest.row.end >= (best?.row ?? row).end) best = manifest;
    }
    return best;
  }
}
