/** The committed metadata: applies each committed batch once, and emits its changes. */
import { ClusterImage } from "../../../controller/metadata/image-implementation.js";
import { decodeBatch, type MetadataRecord, type PartitionChange } from "../../../controller/metadata/records.js";
import { replay } from "../../../controller/metadata/replay.js";
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import type { PartitionImage, TopicImage } from "../../../controller/metadata/image-interfaces.js";
import type { EntryFact } from "./raft-files-probe.js";
import { EventListeners } from "./event-listeners.js";

/** A changed partition; `before` includes earlier records of the same batch. */
export interface RowChanged {
  readonly position: number;
  readonly topic: string;
  readonly before: PartitionImage;
  readonly change: PartitionChange;
  /** The partition's replicas after the change. */
  readonly members: Pick<PartitionImage, "replicas" | "adding" | "removing">;
  /** The metadata before this record. */
  readonly image: ClusterImage;
  readonly batch: readonly MetadataRecord[];
}

/** Images share unchanged parts, so keeping many is cheap. */
const IMAGES_MAX = 2_000;

export class MetadataProbe {
  image = ClusterImage.empty;
  readonly onRecord = new EventListeners<{
    readonly record: MetadataRecord;
    readonly position: number;
    readonly image: ClusterImage;
  }>();
  readonly onRow = new EventListeners<RowChanged>();
  /** A batch that could not be applied. */
  readonly onBroken = new EventListeners<{ readonly position: number; readonly text: string }>();
  readonly #images = new Map<number, ClusterImage>();
  readonly #payloads = new Map<number, Uint8Array>();
  /** Topic, partition and leader epoch → leader. */
  readonly #leaders = new Map<string, number>();

  committed(fact: EntryFact): void {
    if (fact.kind !== 1) return;
    let records: readonly MetadataRecord[];
    try {
      records = decodeBatch(fact.payload);
    } catch (error) {
      return this.onBroken.emit({ position: fact.index, text: String(error) });
    }
    this.applied(fact.index, fact.payload, records);
  }

  /** A new controller on ZooKeeper has read the metadata. */
  restored(image: ClusterImage): void {
    this.image = image;
    this.#keep(Number(image.position), image, null);
  }

  applied(position: number, payload: Uint8Array, records: readonly MetadataRecord[]): void {
    try {
      const before = this.image;
      let at = before;
      for (const [i, record] of records.entries()) {
        this.onRecord.emit({ record, position, image: at });
        if (record.kind === "partitions-made")
          record.rows.forEach((row, n) =>
            this.#noteLeader(record.topicId, record.first + n, row.leaderEpoch, row.leader),
          );
        if (record.kind === "partitions-changed" || record.kind === "partitions-reassigned")
          this.#rows(record, position, at, records);
        if (records.length > 1 && i < records.length - 1)
          at = replay(before, records.slice(0, i + 1), BigInt(position));
      }
      this.image = replay(before, records, BigInt(position));
      this.#keep(position, this.image, payload);
    } catch (error) {
      this.onBroken.emit({ position, text: String(error) });
    }
  }

  #keep(position: number, image: ClusterImage, payload: Uint8Array | null): void {
    if (payload !== null) this.#payloads.set(position, payload);
    this.#images.set(position, image);
    for (const list of [this.#images, this.#payloads])
      if (list.size > IMAGES_MAX) list.delete(list.keys().next().value ?? -1);
  }

  /** A topic by name, or by id if the name is empty. */
  topic({ topic, topicId }: { readonly topic: string; readonly topicId: string }): TopicImage | null {
    return topic === "" ? this.image.topicById(topicId as Uuid) : this.image.topic(topic);
  }

  /** The image at a position; undefined if it is no longer kept. */
  at(position: number): ClusterImage | undefined {
    return this.#images.get(position);
  }

  payloadAt(position: number): Uint8Array | undefined {
    return this.#payloads.get(position);
  }

  /** Committed leader of a partition in an epoch; -1 if it had none, undefined if the epoch is unknown. */
  leaderOf(topicId: string, partition: number, epoch: number): number | undefined {
    return this.#leaders.get(`${topicId}/${partition}/${epoch}`);
  }

  #noteLeader(topicId: string, partition: number, epoch: number, leader: number | null): void {
    const key = `${topicId}/${partition}/${epoch}`;
    if (!this.#leaders.has(key)) this.#leaders.set(key, leader ?? -1);
  }

  #rows(
    record: Extract<MetadataRecord, { kind: "partitions-changed" | "partitions-reassigned" }>,
    position: number,
    image: ClusterImage,
    batch: readonly MetadataRecord[],
  ): void {
    const topic = image.topicById(record.topicId);
    for (const row of record.rows) {
      const change = "adding" in row ? { ...row, unclean: false } : row;
      this.#noteLeader(record.topicId, change.index, change.leaderEpoch, change.leader);
      const before = topic?.partition(change.index) ?? null;
      if (topic !== null && before !== null)
        this.onRow.emit({
          position,
          topic: topic.name,
          before,
          change,
          members: "adding" in row ? row : before,
          image,
          batch,
        });
    }
  }
}
