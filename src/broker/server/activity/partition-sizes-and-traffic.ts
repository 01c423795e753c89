/** Offsets, sizes and traffic of the partitions that this broker leads. */
import { latelyMs, noSums, type CounterHistory, type Span } from "../../../platform/base/counter-history.js";
import type { TopicImage } from "../../../controller/metadata/image-interfaces.js";
import type { Replica } from "../../replication/replica.js";
import { TRAFFIC_COLUMNS, TRAFFIC_WIDTH } from "../../replication/topic-client-traffic-counters.js";
import type { ActivityScan } from "./activity-scan.js";

/** Above this number of partitions, a scan of all replicas replaces individual lookups. */
const LOOKUPS_MAX = 5_000;

export async function describeLogs(walk: ActivityScan) {
  const { clock } = walk.services.world;
  const topics = walk.topics();
  const wallOffsetMs = walk.nowMs - clock.nowMs();
  const logs = new Map(topics.map(({ id, name }) => [id, noLogs(name)]));
  for (const replica of replicasOf(walk, topics)) {
    const { role, log } = replica;
    const found = role.name === "leader" ? logs.get(log.topicId) : undefined;
    if (role.name === "leader" && found !== undefined) {
      found.ledSinceMs = Math.max(found.ledSinceMs, role.sinceMs + wallOffsetMs);
      found.partitions.push(log.partition);
      found.starts.push(log.visibleStart);
      found.ends.push(role.view.highWatermark);
      found.bytes.push(log.bytes);
    }
    if (walk.visit()) await walk.pause();
  }
  return [...logs.values()]
    .filter(({ partitions }) => partitions.length > 0 || walk.names !== null)
    .map((one) => Object.assign(one, ratesOf(walk, historiesOf(walk, [one]))));
}

function noLogs(name: string) {
  const none = (): number[] => [];
  return { name, ledSinceMs: 0, partitions: none(), starts: none(), ends: none(), bytes: none() };
}

function replicasOf({ services: { replicas } }: ActivityScan, topics: readonly TopicImage[]): Iterable<Replica> {
  if (topics.reduce((sum, { partitionCount }) => sum + partitionCount, 0) > LOOKUPS_MAX) return replicas.held;
  return topics.flatMap(({ id, partitionCount }) =>
    Array.from({ length: partitionCount }, (_, i) => replicas.replica(id, i) ?? []).flat(),
  );
}

export async function describeTraffic(walk: ActivityScan, span: Span) {
  const { traffic } = walk.services.replicas;
  const isTotal = walk.names === null && walk.context.could("describe", "cluster");
  const histories = isTotal
    ? [traffic.history.amounts].filter((one) => one !== null)
    : historiesOf(walk, walk.topics());
  if (walk.names === null && !isTotal) walk.visit(walk.image.topicCount);
  const sums = noSums(TRAFFIC_WIDTH, span);
  for (const history of histories) {
    history.sumInto(sums, span, walk.nowMs);
    if (walk.visit(10)) await walk.pause();
  }
  const markers = sums[TRAFFIC_COLUMNS.markers];
  return { sinceMs: traffic.sinceMs, rates: [ratesOf(walk, histories)], markers, ...flows((column) => sums[column]) };
}

function historiesOf(
  { services }: ActivityScan,
  topics: readonly { readonly name: string }[],
): readonly CounterHistory[] {
  return topics.flatMap(({ name }) => services.replicas.traffic.topics.get(name)?.history.amounts ?? []);
}

function ratesOf({ nowMs }: ActivityScan, histories: readonly CounterHistory[]) {
  const amounts = histories.map((one) => one.lately(nowMs));
  return flows((column) => (amounts.reduce((sum, one) => sum + (one[column] ?? 0), 0) * 1000) / latelyMs(nowMs));
}

function flows<T>(of: (column: number) => T) {
  const { bytesIn, bytesOut, recordsIn, recordsOut } = TRAFFIC_COLUMNS;
  return { bytesIn: of(bytesIn), bytesOut: of(bytesOut), recordsIn: of(recordsIn), recordsOut: of(recordsOut) };
}
