/**
 * State of brokers' replicas according to `inspect()`: roles, epochs, high watermarks. Read after events that may have
 * changed it.
 */
import type { BrokerRole } from "../../../node/broker-role.js";
import type { MetadataImage } from "../../../controller/metadata/image-interfaces.js";
import type { ReplicasInspection } from "../../../broker/replication/request-types.js";
import type { SimNode } from "../cluster/node.js";
import type { LogProbe } from "./log-probe.js";
import type { PartitionBatches } from "./partition-batches.js";
import type { LogReplica } from "./replica-segments-probe.js";
import { EventListeners } from "./event-listeners.js";

export type Row = ReplicasInspection["partitions"][number];

/** A change in a replica's state. `before` is null the first time that a process reports the replica. */
export interface Mark {
  readonly node: number;
  readonly replica: LogReplica;
  readonly row: Row;
  readonly before: Row | null;
  /** The broker's metadata. */
  readonly image: MetadataImage;
}

/** A broker's latest replica states, in the broker's own partition order, which rarely changes. */
interface Known {
  readonly role: BrokerRole;
  rows: readonly Row[];
}

export class BrokerProbe {
  readonly onMark = new EventListeners<Mark>();
  /** A leader from before an unclean election has, or may have, committed the records below `end`. */
  readonly onDeposedCommit = new EventListeners<{
    readonly facts: PartitionBatches;
    readonly epoch: number;
    readonly end: number;
  }>();
  readonly #known = new Map<number, Known>();

  constructor(private readonly logs: LogProbe) {}

  observe(node: SimNode): void {
    const role = node.isUp ? (node.current?.broker ?? null) : null;
    if (role === null) return;
    let known = this.#known.get(node.id);
    if (known?.role !== role) this.#known.set(node.id, (known = { role, rows: [] }));
    const before = known.rows;
    const { partitions, image } = role.inspectReplicas();
    known.rows = partitions;
    for (const [i, row] of known.rows.entries()) {
      const there = before[i];
      const old = there !== undefined && isOf(there, row) ? there : (before.find((one) => isOf(one, row)) ?? null);
      if (old !== null && isSame(old, row)) continue;
      this.#moved(node.id, row, old, image);
    }
  }

  /**
   * Handles a broker that sent a response and exited in the same event, so that its high watermarks could not be read.
   */
  missed({ id }: SimNode): void {
    for (const { role, topic, partition, epoch } of this.#known.get(id)?.rows ?? []) {
      const replica = role === "leader" ? this.logs.replica(id, topic, partition) : null;
      if (replica === null) continue;
      const { facts, end } = replica;
      facts.unreadEnd = Math.max(facts.unreadEnd, end);
      if (epoch < facts.rolledBackEpoch) this.onDeposedCommit.emit({ facts, epoch, end });
    }
  }

  /** Returns the node's most recently read replica states, or nothing if that process has exited. */
  rowsOf(node: SimNode): readonly Row[] {
    const known = this.#known.get(node.id);
    return node.isUp && known !== undefined && known.role === node.current?.broker ? known.rows : [];
  }

  /** Whether the broker currently considers itself the leader. */
  leads(node: SimNode, topic: string, partition: number): boolean {
    return this.ledRow(node, topic, partition) !== null;
  }

  /**
   * Reads the current state of a partition that the node leads. Unlike `look`, this also reads a process that exited
   * during this event.
   */
  ledRow(node: SimNode, topic: string, partition: number): Row | null {
    const rows = node.current?.broker?.inspectReplicas().partitions ?? [];
    return rows.find((row) => row.topic === topic && row.partition === partition && row.role === "leader") ?? null;
  }

  #moved(node: number, row: Row, before: Row | null, image: MetadataImage): void {
    const replica = this.logs.replica(node, row.topic, row.partition);
    if (replica === null) return; // the partition directory is still being created
    // A leader may have committed more records and been deposed since the last check. Its high watermark still reflects
    // them.
    const led = row.role === "leader" ? row : before?.role === "leader" ? before : null;
    const { facts } = replica;
    if (led !== null) {
      facts.start = Math.max(facts.start, row.start);
      if (led.epoch >= facts.rolledBackEpoch) this.logs.marked(replica, row.highWatermark);
      else this.onDeposedCommit.emit({ facts, epoch: led.epoch, end: row.highWatermark });
    }
    this.onMark.emit({ node, replica, row, before, image });
    if (led === row && row.epoch >= facts.rolledBackEpoch && row.highWatermark >= facts.committedEnd)
      for (const id of row.isr) facts.diverged.delete(id);
  }
}

function isOf(a: Row, b: Row): boolean {
  return a.partition === b.partition && a.topic === b.topic;
}

function isSame(a: Row, b: Row): boolean {
  return (
    a.highWatermark === b.highWatermark &&
    a.role === b.role &&
    a.epoch === b.epoch &&
    a.partitionEpoch === b.partitionEpoch &&
    a.start === b.start &&
    a.localStart === b.localStart &&
    (a.isr === b.isr || (a.isr.length === b.isr.length && a.isr.every((id, i) => id === b.isr[i])))
  );
}
