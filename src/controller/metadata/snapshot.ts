/**
 * Serializes a metadata image into blocks of at most about 256 KiB, and loads it again. Partitions are stored in their
 * in-memory row format, so loading only copies bytes, one block per event loop iteration. Equal images produce equal
 * bytes, which tests use to compare them.
 *
 *     header (cluster, brokers, directories, producer ids) ── settings… ── topics with rows… ── tiers…
 */
import { Packr } from "msgpackr";
import { assert } from "../../platform/base/assert.js";
import { concatBytes } from "../../platform/base/bytes.js";
import { uuid, type Uuid } from "../../platform/base/branded-id-types.js";
import { ClusterImage, TopicState, type BrokerState } from "./image-implementation.js";
import type { Position } from "./image-interfaces.js";
import { DirectoryTable } from "./directory-table.js";
import { PackedPartitionTable, rowLength } from "./packed-partition-table.js";
import { checkFeatureLevel } from "./records.js";
import { applyTierChange, type TierChange, tierChangesOf } from "./tier-table.js";

export const SNAPSHOT_BLOCK_BYTES = 256 << 10;
const SNAPSHOT_VERSION = 1;
/** A topic whose partition rows exceed this size is split across blocks. */
const ROWS_MAX_BYTES = SNAPSHOT_BLOCK_BYTES - (8 << 10);
/** The estimated overhead of a block entry, excluding its rows and name. */
const ENTRY_BYTES = 64;
const TIER_CHANGES_PER_BLOCK = 512;

const packr = new Packr({ useRecords: false, variableMapSize: true, copyBuffers: true });

type Block =
  | {
      readonly kind: "header";
      readonly version: number;
      readonly position: bigint;
      readonly clusterId: string;
      readonly featureLevel: number;
      readonly brokers: readonly BrokerState[];
      readonly directories: readonly Uuid[];
      readonly nextProducerId: bigint;
      readonly uncleanElections: number;
    }
  | {
      readonly kind: "settings";
      readonly entries: readonly (readonly [string, readonly (readonly [string, string])[]])[];
    }
  | { readonly kind: "tiers"; readonly entries: readonly TierChange[] }
  /** Each entry is [topic id, name, width, first row, total row count, rows as little-endian int32]. */
  | {
      readonly kind: "topics";
      readonly entries: readonly (readonly [string, string, number, number, number, Uint8Array])[];
    };

/** Generates the blocks lazily, which is safe because the image is immutable. */
export function* snapshotBlocks(image: ClusterImage): IterableIterator<Uint8Array> {
  yield pack({
    kind: "header",
    version: SNAPSHOT_VERSION,
    position: image.position,
    clusterId: image.clusterId,
    featureLevel: image.featureLevel,
    brokers: image.brokers(),
    directories: image.directories.ids,
    nextProducerId: image.nextProducerId,
    uncleanElections: image.uncleanElections,
  });

  let settings: (readonly [string, readonly (readonly [string, string])[]])[] = [];
  let bytes = 0;
  for (const [key, values] of image.configs.entries()) {
    const pairs = [...values].sort(([a], [b]) => (a < b ? -1 : 1));
    settings.push([key, pairs]);
    bytes +=
      ENTRY_BYTES +
      3 * key.length +
      pairs.reduce((sum, [name, value]) => sum + 3 * (name.length + value.length) + 8, 0);
    if (bytes < SNAPSHOT_BLOCK_BYTES / 2) continue;
    yield pack({ kind: "settings", entries: settings });
    settings = [];
    bytes = 0;
  }
  if (settings.length > 0) yield pack({ kind: "settings", entries: settings });

  let topics: (readonly [string, string, number, number, number, Uint8Array])[] = [];
  bytes = 0;
  for (const topic of image.topics()) {
    const { columns } = topic;
    const rowBytes = 4 * rowLength(columns.width);
    const step = Math.max(1, Math.floor(ROWS_MAX_BYTES / rowBytes));
    for (let first = 0; first === 0 || first < columns.count; first += step) {
      const end = Math.min(columns.count, first + step);
      const size = ENTRY_BYTES + 3 * topic.name.length + (end - first) * rowBytes;
      if (bytes + size > SNAPSHOT_BLOCK_BYTES && topics.length > 0) {
        yield pack({ kind: "topics", entries: topics });
        topics = [];
        bytes = 0;
      }
      const rows = columns.rows(first, end);
      topics.push([
        topic.id,
        topic.name,
        columns.width,
        first,
        columns.count,
        new Uint8Array(rows.buffer, rows.byteOffset, rows.byteLength),
      ]);
      bytes += size;
    }
  }
  if (topics.length > 0) yield pack({ kind: "topics", entries: topics });
  yield* tierBlocks(image);
}

function* tierBlocks({ tiers }: ClusterImage): IterableIterator<Uint8Array> {
  const entries: TierChange[] = [];
  for (const change of tierChangesOf(tiers))
    if (entries.push(change) === TIER_CHANGES_PER_BLOCK) yield pack({ kind: "tiers", entries: entries.splice(0) });
  if (entries.length > 0) yield pack({ kind: "tiers", entries });
}

function pack(block: Block): Uint8Array {
  return packr.pack(block);
}

/** Builds an image incrementally from snapshot blocks, which must be added in order. */
export class SnapshotLoader {
  #image: ClusterImage | null = null;
  #position: Position = 0n;
  #directories = new DirectoryTable([]);
  #partial: {
    readonly topicId: Uuid;
    readonly name: string;
    readonly width: number;
    readonly count: number;
    readonly parts: Uint8Array[];
    rows: number;
  } | null = null;

  add(bytes: Uint8Array): void {
    const block = packr.unpack(bytes) as Block; // the header's version guarantees the block format
    if (block.kind === "header") return this.#header(block);
    assert(this.#image !== null, "a snapshot begins with its header");
    if (block.kind === "settings") {
      let configs = this.#image.configs;
      for (const [key, pairs] of block.entries) configs = configs.with(key, new Map(pairs));
      this.#image = this.#image.with({ configs });
      return;
    }
    if (block.kind === "tiers") {
      this.#image = this.#image.with({ tiers: block.entries.reduce(applyTierChange, this.#image.tiers) });
      return;
    }
    assert(block.kind === "topics", "a snapshot has no other blocks");
    for (const entry of block.entries) this.#topic(entry);
  }

  finish(): ClusterImage {
    assert(this.#image !== null, "a snapshot begins with its header");
    assert(this.#partial === null, "a snapshot holds all rows of its last topic");
    return this.#image.with({ position: this.#position });
  }

  #header(block: Extract<Block, { kind: "header" }>): void {
    assert(this.#image === null, "a snapshot has one header");
    assert(
      block.version === SNAPSHOT_VERSION,
      `a metadata snapshot of version ${block.version} requires a newer build`,
    );
    checkFeatureLevel(block.featureLevel);
    this.#directories = new DirectoryTable(block.directories);
    this.#position = block.position;
    this.#image = ClusterImage.empty.with({
      clusterId: block.clusterId,
      featureLevel: block.featureLevel,
      brokerList: block.brokers,
      directories: this.#directories,
      nextProducerId: block.nextProducerId,
      uncleanElections: block.uncleanElections,
    });
  }

  #topic([id, name, width, first, count, bytes]: readonly [string, string, number, number, number, Uint8Array]): void {
    assert(this.#image !== null, "a snapshot begins with its header");
    const partial = this.#partial ?? { topicId: uuid(id), name, width, count, parts: [], rows: 0 };
    assert(
      partial.topicId === id && partial.rows === first && partial.width === width,
      "rows of a topic follow each other",
    );
    partial.parts.push(bytes);
    partial.rows += count === 0 ? 0 : bytes.length / (4 * rowLength(width));
    this.#partial = partial;
    if (partial.rows < count) return;
    const rows = new Int32Array(concatBytes(partial.parts).buffer); // copied, as the bytes of a block may be unaligned
    const columns = count === 0 ? PackedPartitionTable.empty : PackedPartitionTable.fromRows(count, width, rows);
    this.#image = this.#image.withTopic(new TopicState(partial.topicId, name, columns, this.#directories));
    this.#partial = null;
  }
}
