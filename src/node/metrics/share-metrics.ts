/** Share partition and share session metrics, reported by partition leaders under Strimzi's JMX exporter names. */
import type { RequestCounts } from "../../broker/share/share-counts.js";
import { countOf, isDone, type InFlight } from "../../broker/share/in-flight/ranges.js";
import type { SharePartition } from "../../broker/share/share-partition.js";
import type { SharePartitions } from "../../broker/share/share-partitions.js";
import {
  labelText,
  samples,
  type Meter,
  type MetricType,
  type Samples,
  type Scrape,
} from "../../platform/world/metrics-interface.js";

interface PartitionMetric {
  readonly name: string;
  readonly help: string;
  readonly of: (state: InFlight, partition: SharePartition) => number;
}

const OF_PARTITIONS: readonly PartitionMetric[] = [
  {
    name: "kafka_server_sharepartitionmetrics_inflightmessagecount",
    help: "Number of offsets from the share group's start offset to the last delivered offset.",
    of: ({ start, end }) => end - start,
  },
  {
    name: "kafka_server_sharepartitionmetrics_inflightbatchcount",
    help: "Acquired batches that are still in flight.",
    of: ({ ranges }) => new Set(ranges.filter((range) => !isDone(range)).map(({ batch }) => batch)).size,
  },
  {
    name: "kafka_server_sharepartitionmetrics_acquisitionlocktimeout_total",
    help: "Records whose acquisition lock has expired since the share partition was loaded.",
    of: (_, partition) => partition.expiredLocks,
  },
  {
    name: "kontiki_share_records_held",
    help: "Records currently acquired by members of the share group.",
    of: ({ ranges }) => countOf(ranges, ({ lock }) => lock !== null),
  },
];

const REQUESTS: readonly (readonly [name: string, help: string, of: keyof RequestCounts])[] = [
  ["totalsharefetchrequests", "ShareFetch requests, counted once per partition.", "fetches"],
  ["failedsharefetchrequests", "Failed ShareFetch requests, counted once per partition.", "failedFetches"],
  [
    "totalshareacknowledgementrequests",
    "Requests with share acknowledgements, counted once per partition.",
    "acknowledges",
  ],
  [
    "failedshareacknowledgementrequests",
    "Failed share acknowledgement requests, counted once per partition.",
    "failedAcknowledges",
  ],
];

const ACK_TYPES = { Accept: "accept", Release: "release", Reject: "reject", Renew: "renew" } as const;

export interface ObservedShare {
  readonly share: Pick<SharePartitions, "partitions" | "sessions" | "counts" | "waitingFetches">;
  /** If false, metrics are summed by topic. */
  readonly byPartition: () => boolean;
}

export function observeShare(meter: Meter, observed: ObservedShare): void {
  const { share } = observed;
  const { counts, sessions } = share;
  const single = (name: string, help: string, read: () => number, type?: MetricType) =>
    meter.observe(`kafka_server_${name}`, help, () => samples([[{}, read()]]), {}, type);
  single("sharesessioncache_sharesessionscount", "Open share sessions on this broker.", () => sessions.count);
  single("sharesessioncache_sharepartitionscount", "Partitions in share sessions.", () => sessions.partitionCount);
  single("sharegroupmetrics_partitionloadtimems_count", "Share partitions loaded.", () => counts.loads, "counter");
  single(
    "sharegroupmetrics_partitionloadtimems_sum",
    "Milliseconds spent loading share partitions.",
    () => counts.loadMs,
    "counter",
  );
  for (const [name, help, of] of REQUESTS) single(`brokertopicmetrics_${name}_total`, help, () => counts.requests[of]);
  meter.observe("kafka_server_sharegroupmetrics_recordacknowledgements_total", "Records acknowledged.", () =>
    samples(Object.entries(ACK_TYPES).map(([acktype, type]) => [{ acktype }, counts.acknowledged[type]])),
  );
  meter.observe(
    "kontiki_share_fetches_waiting",
    "ShareFetch requests waiting for records.",
    () => share.waitingFetches,
  );
  meter.observe(
    "kontiki_share_state_write_failures_total",
    "Share state writes that timed out waiting for the share coordinator. These writes are retried.",
    () => counts.failedWrites,
  );
  const read = (scrape: Scrape) => readPartitions(observed, scrape);
  for (const [i, { name, help }] of OF_PARTITIONS.entries())
    meter.observe(name, help, async (scrape) => (await scrape.share(read))[i] ?? null);
}

async function readPartitions({ share, byPartition }: ObservedShare, scrape: Scrape): Promise<readonly Samples[]> {
  const each = byPartition();
  const rows = new Map<string, readonly number[]>();
  for (const one of share.partitions()) {
    const { state, key, replica } = one;
    if (state === null) continue;
    const labels = labelText({
      group: key.groupId,
      topic: replica.topic,
      ...(each ? { partition: key.partition } : {}),
    });
    const before = rows.get(labels);
    rows.set(
      labels,
      OF_PARTITIONS.map(({ of }, i) => of(state, one) + (before?.[i] ?? 0)),
    );
    await scrape.pause();
  }
  const labels = [...rows.keys()];
  return OF_PARTITIONS.map((_, i) => ({ labels, values: Array.from(rows.values(), (row) => row[i] ?? 0) }));
}
