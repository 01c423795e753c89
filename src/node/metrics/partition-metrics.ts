/**
 * Partition metrics, with Kafka's JMX names and kafka_exporter's names. Only the leader reports them, so sums across
 * nodes are correct. The exception is log size, which every replica reports. With `kontiki.metrics.partitions=false`,
 * values are summed by topic and have no `partition` label.
 */
import type { MetadataImage } from "../../controller/metadata/image-interfaces.js";
import type { Replica } from "../../broker/replication/replica.js";
import {
  labelText,
  SampleList,
  type Meter,
  type Samples,
  type Scrape,
} from "../../platform/world/metrics-interface.js";

/**
 * The metrics that a leader reports, in the order of `valuesOf`. `one` marks metrics that cannot be summed by topic.
 */
const OF_LEADERS: readonly { readonly name: string; readonly help: string; readonly one?: true }[] = [
  {
    name: "kafka_topic_partition_current_offset",
    help: "High watermark of this partition: the offset after its last committed record.",
  },
  { name: "kafka_topic_partition_oldest_offset", help: "Log start offset of this partition." },
  { name: "kafka_topic_partition_in_sync_replica", help: "Replicas that are in sync." },
  { name: "kafka_topic_partition_replicas", help: "Replicas of this partition." },
  { name: "kafka_topic_partition_under_replicated_partition", help: "1 while this partition is under-replicated." },
  { name: "kafka_topic_partition_leader", help: "Broker id of this partition's leader.", one: true },
  {
    name: "kafka_topic_partition_leader_is_preferred",
    help: "1 while the preferred replica (the first in the replica list) is the leader.",
    one: true,
  },
  { name: "kafka_cluster_partition_replicascount", help: "Replicas of this partition." },
  {
    name: "kafka_cluster_partition_atminisr",
    help: "1 while exactly min.insync.replicas replicas are in sync.",
  },
  {
    name: "kafka_cluster_partition_underminisr",
    help: "1 while fewer than min.insync.replicas replicas are in sync: writes with acks=all are rejected.",
  },
];
const PAUSE_AFTER = 16;

export interface ObservedPartitions {
  readonly replicas: () => Iterable<Replica>;
  readonly image: () => MetadataImage;
  /** If false, metrics are summed by topic. */
  readonly byPartition: () => boolean;
}

export function observePartitions(meter: Meter, observed: ObservedPartitions): void {
  const read = (scrape: Scrape) => readReplicas(observed, scrape);
  meter.observe("kafka_topic_partitions", "Partitions of this topic.", (scrape) => countPartitions(observed, scrape));
  meter.observe("kafka_log_log_size", "Size of this log on this node, in bytes.", async (scrape) =>
    (await scrape.share(read)).sizes.column(0),
  );
  OF_LEADERS.forEach(({ name, help, one }, i) =>
    meter.observe(name, help, async (scrape) =>
      one === true && !observed.byPartition() ? null : (await scrape.share(read)).leaders.column(i),
    ),
  );
}

/** Values of several metrics that have the same labels. */
class Table {
  readonly #labels: string[] = [];
  readonly #columns: readonly number[][];
  readonly #rows = new Map<string, number>();

  constructor(columns: number) {
    this.#columns = Array.from({ length: columns }, () => []);
  }

  add(labels: string, values: readonly number[]): void {
    this.#labels.push(labels);
    for (let i = 0; i < values.length; i++) this.#columns[i]?.push(values[i] ?? 0);
  }

  /** Adds the values to the running totals of the topic `key`. */
  sum(key: string, values: readonly number[]): void {
    const row = this.#rows.get(key);
    if (row === undefined) {
      this.#rows.set(key, this.#labels.length);
      return this.add(labelText({ topic: key }), values);
    }
    this.#columns.forEach((column, i) => (column[row] = (column[row] ?? 0) + (values[i] ?? 0)));
  }

  column(i: number): Samples {
    return { labels: this.#labels, values: this.#columns[i] ?? [] };
  }
}

async function readReplicas({ replicas, byPartition }: ObservedPartitions, scrape: Scrape) {
  const each = byPartition();
  const [sizes, leaders] = [new Table(1), new Table(OF_LEADERS.length)];
  let walked = 0;
  for (const replica of replicas()) {
    if (++walked % PAUSE_AFTER === 0) await scrape.pause();
    const { topic, partition, log } = replica;
    const values = valuesOf(replica);
    if (each) {
      const labels = `{topic="${topic}",partition="${partition}"}`; // topic names never need escaping
      sizes.add(labels, [log.bytes]);
      if (values !== null) leaders.add(labels, values);
    } else {
      sizes.sum(topic, [log.bytes]);
      if (values !== null) leaders.sum(topic, values);
    }
  }
  return { sizes, leaders };
}

/** Only one broker reports a topic's partition count: the leader of the topic's first online partition. */
async function countPartitions({ replicas, image }: ObservedPartitions, scrape: Scrape): Promise<Samples> {
  const counts = new SampleList();
  let walked = 0;
  for (const replica of replicas()) {
    if (++walked % PAUSE_AFTER === 0) await scrape.pause();
    if (!leadsFirst(image(), replica)) continue;
    const { topic, topicId } = replica;
    counts.add(labelText({ topic }), image().topicById(topicId)?.partitionCount ?? 0);
  }
  return counts;
}

function valuesOf({ role, highWatermark, log }: Replica): readonly number[] | null {
  if (role.name !== "leader") return null;
  const { isr, minIsr, replicas, replicationFactor, self } = role.view;
  const flag = (is: boolean) => (is ? 1 : 0);
  return [
    highWatermark,
    log.visibleStart,
    isr.length,
    replicas.length,
    flag(isr.length < replicationFactor),
    self,
    flag(replicas[0] === self),
    replicas.length,
    flag(isr.length === minIsr),
    flag(isr.length < minIsr),
  ];
}

function leadsFirst(image: MetadataImage, { role, topicId, partition }: Replica): boolean {
  if (role.name !== "leader") return false;
  const topic = partition === 0 ? null : image.topicById(topicId);
  for (let before = 0; before < partition; before++)
    if ((topic?.partition(before)?.leader ?? null) !== null) return false;
  return true;
}
