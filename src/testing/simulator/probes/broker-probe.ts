/** State of brokers' replicas according to `inspect()`: roles, epochs, high watermarks. Read after events that may have changed it. */
import type { BrokerRole } from "../../../node/broker-role.js";
import type { MetadataImage } from "../../../controller/metadata/image.js";
import type { ReplicasInspection } from "../../../broker/replication/replicas.js";
import type { SimNode } from "../cluster/node.js";
import type { LogProbe } from "./log-probe.js";
import type { LogReplica } from "./log-replica.js";
import { Listeners } from "./listeners.js";

export type Row = ReplicasInspection["partitions"][number];

/** A changed row; `before` is null in a new process. */
export interface Mark {
  readonly node: number;
  readonly replica: LogReplica;
  readonly row: Row;
  readonly before: Row | null;
  /** The broker's metadata. */
  readonly image: MetadataImage;
}

/** The latest rows of a broker, in its own order of partitions, which rarely changes. */
interface Known {
  readonly role: BrokerRole;
  rows: readonly Row[];
}

export class BrokerProbe {
  readonly onMark = new Listeners<Mark>();
  readonly #known = new Map<number, Known>();

  constructor(private readonly logs: LogProbe) {}

  look(node: SimNode): void {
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

  /** The broker has sent a response, and has ended in the same event. */
  missed({ id }: SimNode): void {
    for (const { role, topic, partition } of this.#known.get(id)?.rows ?? []) {
      const replica = role === "leader" ? this.logs.replica(id, topic, partition) : null;
      if (replica !== null) replica.facts.unreadEnd = Math.max(replica.facts.unreadEnd, replica.end);
    }
  }

  /** The latest rows read; empty if that process has ended. */
  rowsOf(node: SimNode): readonly Row[] {
    const known = this.#known.get(node.id);
    return node.isUp && known !== undefined && known.role === node.current?.broker ? known.rows : [];
  }

  /** Whether the broker currently considers itself the leader. */
  leads(node: SimNode, topic: string, partition: number): boolean {
    return this.ledRow(node, topic, partition) !== null;
  }

  /** It is read now, also from a process that has ended in this event, which `look` passes over. */
  ledRow(node: SimNode, topic: string, partition: number): Row | null {
    const rows = node.current?.broker?.inspectReplicas().partitions ?? [];
    return rows.find((row) => row.topic === topic && row.partition === partition && row.role === "leader") ?? null;
  }

  #moved(node: number, row: Row, before: Row | null, image: MetadataImage): void {
    const replica = this.logs.replica(node, row.topic, row.partition);
    if (replica === null) return; // its folder is being created
    // A leader may have committed more since the last look and have been replaced: its high watermark still shows that.
    if (row.role === "leader" || before?.role === "leader") {
      replica.facts.start = Math.max(replica.facts.start, row.start);
      this.logs.marked(replica, row.highWatermark);
    }
    this.onMark.emit({ node, replica, row, before, image });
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
    (a.isr === b.isr || (a.isr.length === b.isr.length && a.isr.every((id, i) => id === b.isr[i])))
  );
}
