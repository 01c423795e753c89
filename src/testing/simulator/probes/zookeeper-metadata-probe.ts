/**
 * Tracks the committed metadata in ZooKeeper mode, from each controller's writes and confirmed commits. A write whose
 * response was lost may also be committed, which shows in the metadata that the next controller loads.
 */
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import { changesBetween } from "../../../controller/metadata/change-log.js";
import type { ClusterImage } from "../../../controller/metadata/image-implementation.js";
import type { FeedBatch } from "../../../controller/metadata/stream-to-brokers.js";
import { decodeBatch, encodeBatch, type MetadataRecord } from "../../../controller/metadata/records.js";
import type { WrittenBatch, ZnodeLog } from "../../../controller/zookeeper/coordination/znode-log.js";
import type { SimProcess } from "../../sim-host/machine.js";
import type { SimNode } from "../cluster/node.js";
import { EventListeners } from "./event-listeners.js";
import type { MetadataProbe } from "./metadata-probe.js";
import type { Uncommitted } from "./uncommitted-metadata.js";

/** A controller event: the controller has loaded the metadata, or a batch was committed. */
type Said = { readonly read: ClusterImage } | FeedBatch;

/** One controller's tenure, from its election until the next controller has loaded all metadata. */
interface Turn {
  readonly node: number;
  readonly process: SimProcess;
  readonly log: ZnodeLog;
  readonly said: Said[];
  /** The batches that were written but are not known to be committed. */
  open: WrittenBatch[];
  newest: WrittenBatch | null;
  phase: "loading" | "controls" | "replaced";
}

export class ZooKeeperMetadataProbe implements Uncommitted {
  /** A new controller has read metadata that differs from what was committed. */
  readonly onMisread = new EventListeners<{ readonly node: number; readonly text: string }>();
  /** A replaced controller has committed a write that its successor has not read. */
  readonly onStaleCommit = new EventListeners<{ readonly node: number; readonly text: string }>();
  #turns: Turn[] = [];

  constructor(readonly metadata: MetadataProbe) {}

  get mayBeBehind(): boolean {
    return this.#turns.some((turn) => turn.phase === "controls" && turn.open.length > 0);
  }

  get waitsAt(): number | null {
    return this.mayBeBehind ? Number(this.metadata.image.position) : null;
  }

  observe(nodes: readonly SimNode[]): void {
    for (const { id, current } of nodes) {
      const log = current?.zookeeper?.membership.decisions ?? null;
      if (current === null || log === null || this.#turns.some((turn) => turn.log === log)) continue;
      const said: Said[] = [];
      // The callback runs during an event, so its messages are queued and processed after the event.
      log.publisher.follow(log.image.position, (message) => {
        if (message.kind === "snapshot" && message.last) said.push({ read: log.image });
        if (message.kind === "batches") said.push(...message.batches);
        return true;
      });
      this.#turns.push({ node: id, process: current.process, log, said, open: [], newest: null, phase: "loading" });
    }
    for (const turn of this.#turns) this.#follow(turn);
  }

  #follow(turn: Turn): void {
    const { log, said } = turn;
    const newest = log.open.at(-1) ?? null;
    if (newest !== null && newest !== turn.newest) {
      const since = turn.newest?.position ?? -1n;
      turn.open.push(...log.open.filter((batch) => batch.position > since));
      turn.newest = newest;
    }
    if (said.length === 0) return;
    for (const one of said.splice(0)) {
      // In any other phase, the controller was replaced while it was loading.
      if (!("read" in one)) this.#commit(turn, one);
      else if (turn.phase === "loading") this.#begin(turn, one.read);
    }
  }

  #commit(turn: Turn, { position, bytes }: FeedBatch): void {
    // A batch that was never pending wrote nothing, because broker liveness changes are not stored in a znode.
    const wasOpen = turn.open.some((batch) => batch.position === position);
    turn.open = turn.open.filter((batch) => batch.position !== position);
    if (turn.phase === "controls") this.metadata.applied(Number(position), bytes, decodeBatch(bytes));
    else if (wasOpen) this.onStaleCommit.emit({ node: turn.node, text: `its decision at ${position}` });
  }

  /** The controller has read everything: from now on, no write of a predecessor can take effect. */
  #begin(turn: Turn, image: ClusterImage): void {
    const { epoch } = turn.log.fence;
    const earlier = this.#turns.filter((one) => one.log.fence.epoch < epoch);
    const open = earlier.flatMap((one) => (one.phase === "controls" ? one.open : []));
    const found = open.filter(({ records }) => isIn(image, records, deletedBy(open)));
    for (const { position, records } of found) this.metadata.applied(Number(position), encodeBatch(records), records);
    for (const one of earlier) {
      one.phase = "replaced";
      one.open = one.open.filter((batch) => !found.includes(batch));
    }
    turn.phase = "controls";
    const text = difference(this.metadata.image, image);
    if (text !== null) this.onMisread.emit({ node: turn.node, text });
    this.metadata.restored(image);
    this.#turns = this.#turns.filter(
      (one) => one.phase !== "replaced" || (one.log.newest !== null && !one.process.ended),
    );
  }
}

function deletedBy(open: readonly WrittenBatch[]): ReadonlySet<Uuid> {
  return new Set(
    open.flatMap(({ records }) => records.flatMap((one) => (one.kind === "topic-deleted" ? [one.topicId] : []))),
  );
}

/** Whether the metadata contains the effects of these records. */
function isIn(image: ClusterImage, records: readonly MetadataRecord[], deleted: ReadonlySet<Uuid>): boolean {
  return records.every((record) => {
    if ("topicId" in record && deleted.has(record.topicId)) return image.topicById(record.topicId) === null;
    switch (record.kind) {
      case "partitions-changed":
      case "partitions-reassigned": {
        const topic = image.topicById(record.topicId);
        return (
          topic === null ||
          record.rows.every((row) => (topic.partition(row.index)?.partitionEpoch ?? -1) >= row.partitionEpoch)
        );
      }
      case "topic-made":
        return image.topicById(record.topicId) !== null;
      case "topic-deleted":
        return image.topicById(record.topicId) === null;
      case "partitions-made":
        return (image.topicById(record.topicId)?.partitionCount ?? 0) >= record.first + record.rows.length;
      case "broker-registered":
        return (image.broker(record.id)?.epoch ?? -1n) >= (record.epoch ?? 0n);
      case "cluster":
      case "feature-level":
        return image.clusterId !== "";
      default:
        return true;
    }
  });
}

/**
 * Compares topics and partitions; liveness of brokers is not committed.
 * @returns the first difference; null if there is none
 */
function difference(known: ClusterImage, read: ClusterImage): string | null {
  const { topicsCreated, topicsDeleted, partitions } = changesBetween(known, read);
  const [created] = topicsCreated;
  if (created !== undefined) return `topic ${read.topicById(created)?.name ?? created}, which was never created`;
  const [deleted] = topicsDeleted.values();
  if (deleted !== undefined) return `no topic ${deleted}`;
  for (const [id, indexes] of partitions) {
    for (const index of indexes) {
      const [before, now] = [known, read].map((image) => JSON.stringify(image.topicById(id)?.partition(index)));
      if (before !== now)
        return `${read.topicById(id)?.name ?? id}-${index} as ${now ?? "nothing"}; committed is ${before ?? "nothing"}`;
    }
  }
  return null;
}
