/**
 * Broker metrics: Kontiki's own (`kontiki_`), and Kafka-compatible metrics with the names used by Strimzi's JMX
 * exporter rules and kafka_exporter. Each value is reported by exactly one node, so sums across nodes are correct.
 */
import { producerMemory } from "../../broker/log/producers/producer-memory.js";
import { RateSamples } from "../../platform/base/rate-samples.js";
import type { BrokerListener } from "../../broker/server/broker-listener.js";
import { quantileMs, type Times } from "../../broker/server/request-latency-histograms.js";
import type { BrokerServices } from "../../broker/server/api-handler-dependencies.js";
import { API_NAMES } from "../../protocol/wire/supported-apis.js";
import type { PeerTls } from "../../broker/replication/follower/replica-client.js";
import { countReplicas, type ReplicaCounts } from "../../broker/replication/replica-counts.js";
import type { ReplicaManager } from "../../broker/replication/replica-manager.js";
import type { TrafficCounts } from "../../broker/replication/topic-client-traffic-counters.js";
import { labelText, samples, type Labels, type MetricType, type Read } from "../../platform/world/metrics-interface.js";
import { observeAuthentication } from "./authentication-metrics.js";
import { observeCompaction } from "./compaction-metrics.js";
import { observeDisks } from "./disk-metrics.js";
import { EndOffsetCache } from "./end-offset-cache.js";
import { observeGroups } from "./group-metrics.js";
import { observeMemory } from "./memory-budget-metrics.js";
import { observePartitions } from "./partition-metrics.js";
import { observeProgress } from "./replication-progress-metrics.js";
import { observeScrub } from "./scrub-metrics.js";
import { observeQuotas } from "./quota-metrics.js";
import { observeShareLag } from "./share-lag.js";
import { observeShare } from "./share-metrics.js";
import { observeTier } from "./tier-metrics.js";

const TRAFFIC: readonly { readonly name: string; readonly help: string; readonly of: keyof TrafficCounts }[] = [
  { name: "messagesin", help: "Records written by clients.", of: "messagesIn" },
  { name: "bytesin", help: "Bytes written by clients.", of: "bytesIn" },
  { name: "bytesout", help: "Bytes read by clients.", of: "bytesOut" },
  { name: "totalproducerequests", help: "Produce requests, counted once per partition.", of: "produceRequests" },
  {
    name: "failedproducerequests",
    help: "Produce requests that failed with a non-retriable error, counted once per partition.",
    of: "failedProduceRequests",
  },
  { name: "totalfetchrequests", help: "Consumer Fetch requests, counted once per partition.", of: "fetchRequests" },
  {
    name: "failedfetchrequests",
    help: "Consumer Fetch requests that failed with a non-retriable error, counted once per partition.",
    of: "failedFetchRequests",
  },
];
/** The quantiles that Kafka reports. */
const QUANTILES = ["0.50", "0.75", "0.95", "0.98", "0.99", "0.999"] as const;

export interface ObservedBroker {
  readonly services: BrokerServices;
  readonly replicas: ReplicaManager;
  readonly listeners: readonly BrokerListener[];
  readonly address: string;
  readonly interBrokerListener: string;
  readonly tls: PeerTls;
}

export function observeBroker(broker: ObservedBroker): void {
  const { services, replicas, interBrokerListener, tls } = broker;
  const { world, coordination, nodeId, settings } = services;
  const { meter } = world;
  const byPartition = () => settings.flag("kontiki.metrics.partitions");
  observeOwn(broker);
  observeMemory(world);
  observeAsKafka(broker);
  observeAuthentication(meter, services.authenticator.counts);
  observeReplicas(broker);
  observeProgress(meter, nodeId, replicas);
  observeRequests(broker);
  observeQuotas(meter, services.quotas, world.clock);
  observeDisks(world, replicas);
  observeScrub(meter, replicas);
  observeTier(services);
  observeTraffic(broker);
  observePartitions(meter, { replicas: () => replicas.held, image: () => coordination.image, byPartition });
  observeCompaction(meter, replicas.compaction, {
    clock: world.clock,
    directories: replicas.directories.slots.map(({ path }) => path),
    directoryOf: ({ topic, partition }) => {
      const topicId = coordination.image.topic(topic)?.id;
      const replica = topicId === undefined ? undefined : replicas.replica(topicId, partition);
      return replica === undefined ? null : replicas.directories.of(replica.log).path;
    },
    byPartition,
  });
  const ends = new EndOffsetCache(world, services.replicas, coordination, nodeId, interBrokerListener, tls);
  observeShare(meter, { share: services.share, byPartition });
  observeShareLag(meter, {
    states: () => (coordination.leased ? services.shareState.states() : []),
    topicName: (topicId) => coordination.image.topicById(topicId)?.name ?? null,
    ends,
    byPartition,
  });
  observeGroups(meter, {
    // If this broker has lost its lease, another broker may already coordinate the groups.
    groups: () => (coordination.leased ? services.groups.summaries() : []),
    ends,
    byPartition,
  });
}

function observeOwn({ services, replicas }: ObservedBroker): void {
  const { world, coordination, settings } = services;
  const gauge = (name: string, help: string, read: Read) => world.meter.observe(`kontiki_${name}`, help, read);
  const counts = () => countReplicas(replicas.held);
  gauge(
    "broker_leased",
    "1 while this broker is unfenced and the controller has responded to a recent heartbeat.",
    () => (coordination.leased ? 1 : 0),
  );
  gauge(
    "disk_silent_seconds",
    "Time for which the disk has not completed any pending I/O request.",
    () => world.disk.silentMs / 1000,
  );
  gauge("metadata_position", "Metadata log position of the latest change that this broker has applied.", () =>
    Number(coordination.image.position),
  );
  gauge("replicas_leaders", "Partitions that this broker leads.", (scrape) => scrape.share(counts).leaders);
  gauge(
    "replicas_followers",
    "Partitions for which this broker is a follower.",
    (scrape) => scrape.share(counts).followers,
  );
  gauge(
    "replicas_tailing",
    "In-sync follower replicas on this broker that receive new records through tail replication instead of Fetch requests.",
    () => replicas.tailingCount,
  );
  gauge(
    "partitions_under_replicated",
    "Partitions led by this broker that have an out-of-sync replica, including replicas being added by a reassignment.",
    (scrape) => scrape.share(counts).incomplete,
  );
  gauge(
    "requests_waiting",
    "Produce requests waiting for replication, and Fetch requests waiting for records.",
    () => replicas.purgatory.count,
  );
  gauge("acks_durable", "1 if kontiki.acks.durable is true on this broker, so that acks=all waits for fsync.", () =>
    settings.flag("kontiki.acks.durable") ? 1 : 0,
  );
}

function observeAsKafka({ services, listeners, address }: ObservedBroker): void {
  const { coordination, nodeId, world } = services;
  const { meter } = world;
  meter.observe("kafka_brokers", "Live brokers in the cluster. Reported by the broker with the lowest id.", () => {
    const unfenced = coordination.image.brokers().filter((one) => !one.fenced && one.unregistered !== true);
    return unfenced[0]?.id === nodeId ? samples([[{}, unfenced.length]]) : null;
  });
  meter.observe(
    "kafka_exporter_build_info",
    "Always 1. Dashboards for kafka_exporter use this metric to discover clusters.",
    () => samples([[{}, 1]]),
  );
  meter.observe("kafka_broker_info", "Always 1. The labels contain this broker's id and address.", () =>
    samples([[{ id: nodeId, address }, 1]]),
  );
  meter.observe("kafka_server_socket_server_metrics_connection_count", "Open client and follower connections.", () =>
    samples(listeners.map(({ name, connectionCount }) => [{ listener: name }, connectionCount])),
  );
}

function observeReplicas({ services, replicas }: ObservedBroker): void {
  const counts = () => countReplicas(replicas.held);
  const observe = (name: string, help: string, of: (counts: ReplicaCounts) => number) =>
    services.world.meter.observe(`kafka_server_replicamanager_${name}`, help, (scrape) =>
      samples([[{}, of(scrape.share(counts))]]),
    );
  observe("leadercount", "Partitions that this broker leads.", (count) => count.leaders);
  observe("partitioncount", "Replicas on this broker.", (count) => count.leaders + count.followers + count.offline);
  observe(
    "underreplicatedpartitions",
    "Under-replicated partitions led by this broker.",
    (count) => count.underReplicated,
  );
  observe(
    "atminisrpartitioncount",
    "Partitions led by this broker with exactly min.insync.replicas in-sync replicas.",
    (count) => count.atMinIsr,
  );
  observe(
    "underminisrpartitioncount",
    "Partitions led by this broker with fewer than min.insync.replicas in-sync replicas. They reject writes with acks=all.",
    (count) => count.underMinIsr,
  );
  observe(
    "produceridcount",
    "Idempotent and transactional producers, summed over the replicas on this broker.",
    () => producerMemory(services.world).entries,
  );
  observe(
    "isrshrinks_total",
    "ISR shrinks of partitions led by this broker.",
    () => replicas.traffic.total().isrShrinks,
  );
  observe(
    "isrexpands_total",
    "ISR expansions of partitions led by this broker.",
    () => replicas.traffic.total().isrExpands,
  );
}

function observeTraffic({ services, replicas }: ObservedBroker): void {
  const { traffic } = replicas;
  const topics = () => {
    const known = [...traffic.topics];
    return {
      labels: ["", ...known.map(([topic]) => labelText({ topic }))],
      counts: [traffic.total(), ...known.map(([, counts]) => counts)],
    };
  };
  for (const { name, help, of } of TRAFFIC)
    services.world.meter.observe(
      `kafka_server_brokertopicmetrics_${name}_total`,
      `${help} The series without a topic label is the total.`,
      (scrape) => {
        const { labels, counts } = scrape.share(topics);
        return { labels, values: counts.map((count) => count[of]) };
      },
    );
}

function observeRequests({ services }: ObservedBroker): void {
  const { times, world } = services;
  const recent = new Map<string, RateSamples<Float64Array>>();
  const lately = (request: string, { buckets }: Times): Float64Array => {
    const nowMs = world.clock.nowMs();
    let known = recent.get(request);
    if (known === undefined) recent.set(request, (known = new RateSamples(nowMs, new Float64Array(buckets.length))));
    const before = known.before(nowMs, () => buckets.slice()).totals;
    return buckets.map((count, i) => count - (before[i] ?? 0));
  };
  const nameOf = (key: number) => {
    const name = API_NAMES.get(key) ?? String(key);
    return name === "Fetch" ? "FetchConsumer" : name;
  };
  const known = (): readonly (readonly [request: string, times: Times])[] => [
    ...Array.from(times.byApi, ([key, of]) => [nameOf(key), of] as const),
    ...(times.followers.count > 0 ? [["FetchFollower", times.followers] as const] : []),
  ];
  const observe = (name: string, help: string, read: Read, type: MetricType) =>
    world.meter.observe(`kafka_network_requestmetrics_${name}`, help, read, {}, type);
  const count = () => samples(known().map(([request, of]) => [{ request }, of.count]));
  observe("requests_total", "Requests completed.", count, "counter");
  observe("totaltimems_count", "Requests completed; the same as requests_total.", count, "counter");
  observe(
    "totaltimems",
    "Milliseconds until the response was ready, over the last minute. Includes the time that a Fetch waits for records.",
    () =>
      samples(
        known().flatMap(([request, of]) => {
          const buckets = lately(request, of);
          return QUANTILES.map((quantile): [Labels, number] => [
            { request, quantile },
            quantileMs(buckets, Number(quantile)) ?? 0,
          ]);
        }),
      ),
    "gauge",
  );
}
