/** Offsets and sizes of partitions, from their leaders. */
import { groupBy } from "../../../platform/base/group-by.js";
import type { Flows } from "../../../protocol/reports/common-view-types.js";
import type { LedLogs } from "../../../client/admin/describe-broker-activity.js";
import { listKnownOffsets, listOffsets } from "../../../client/admin/list-offsets.js";
import { describeTopics } from "../../../client/admin/topics.js";
import { concurrentFlatMap } from "../../../client/cluster/concurrent-flat-map.js";
import type { KafkaClient } from "../../../client/cluster/kafka-client.js";
import { partitionKey } from "../../../client/cluster/topic-partition.js";
import type { Loaded } from "./cost-cache.js";
import type { TopicTotals } from "./view-cache.js";
import { flows } from "./traffic.js";
import { type BrokerActivities, COSTS, type ViewPoll } from "./view-poll.js";

/** Above this count, the request asks for all topics instead of listing their names. */
const NAMED_TOPICS_MAX = 1_000;

/** Non-Kontiki brokers report only the offsets. */
type Led = LedLogs | Pick<LedLogs, "name" | "partitions" | "starts" | "ends">;

export const NO_TOTALS: TopicTotals = { records: null, bytes: null, rates: null };

/** Arrays indexed by partition, with holes for partitions whose leader did not respond. */
export class TopicLogs {
  readonly starts: number[] = [];
  readonly ends: number[] = [];
  readonly bytes: number[] = [];
  /** The wall-clock time since which the leaders are unchanged, and have therefore counted all traffic. */
  ledSinceMs = 0;
  #rates: Flows<number> | null = null;

  add(led: Led): void {
    const sent = "bytes" in led ? led : null;
    led.partitions.forEach((partition, i) => {
      this.starts[partition] = led.starts[i] ?? 0;
      this.ends[partition] = led.ends[i] ?? 0;
      if (sent !== null) this.bytes[partition] = sent.bytes[i] ?? 0;
    });
    if (led.partitions.length > 0) this.ledSinceMs = Math.max(this.ledSinceMs, sent?.ledSinceMs ?? Infinity);
    const before = this.#rates;
    if (sent !== null) this.#rates = flows((flow) => (before?.[flow] ?? 0) + sent[flow]);
  }

  bounds(partition: number): { readonly start: number; readonly end: number } | null {
    const [start, end] = [this.starts[partition], this.ends[partition]];
    return start === undefined || end === undefined ? null : { start, end };
  }

  totals(): TopicTotals {
    const sum = (values: readonly number[]) => values.reduce((total, value) => total + value, 0);
    return {
      records: this.ends.length === 0 ? null : sum(this.ends) - sum(this.starts),
      bytes: this.bytes.length === 0 ? null : sum(this.bytes),
      rates: this.#rates,
    };
  }
}

export type Logs = ReadonlyMap<string, TopicLogs>;

/** Omits topics that this user may not describe. @param names null for all topics */
export async function loadLogs(visit: ViewPoll, names: readonly string[] | null): Promise<Loaded<Logs>> {
  if (names?.length === 0) return { value: new Map(), costMs: 0 };
  const topics = names === null || names.length > NAMED_TOPICS_MAX ? null : names;
  const responses = await visit.ask({ wantsLogs: true, topics });
  const logs = await logsIn(visit, responses, topics);
  return { ...logs, costMs: responses.costMs + logs.costMs };
}

/** Combines the responses to a `wantsLogs` query. Brokers without DescribeActivity are queried with ListOffsets. */
export async function logsIn(
  visit: ViewPoll,
  asked: BrokerActivities,
  topics: readonly string[] | null,
): Promise<Loaded<Logs>> {
  const listed = await concurrentFlatMap(
    asked.others,
    async ([id, one]) => (await visit.at(id, listLed(one, id, topics))) ?? [],
  );
  const logs = new Map<string, TopicLogs>();
  for (const some of [listed, ...Array.from(asked.answers.values(), (one) => one.logs)])
    for (const led of some) {
      const known = logs.get(led.name) ?? new TopicLogs();
      logs.set(led.name, known);
      known.add(led);
    }
  const partitions = listed.reduce((sum, one) => sum + one.partitions.length, 0);
  return { value: logs, costMs: partitions * COSTS.row * asked.others.size, isPartial: asked.isPartial };
}

async function listLed(leader: KafkaClient, id: number, names: readonly string[] | null): Promise<readonly Led[]> {
  const topics = (await describeTopics(leader, names)).filter(({ error }) => error === "NONE");
  const led = topics.flatMap(({ partitions }) => partitions.filter((partition) => partition.leader === id));
  const starts = await listKnownOffsets(leader, led, "earliest");
  const known = (await listOffsets(leader, led, "latest")).filter(({ error }) => error === "NONE");
  const endsByTopic = groupBy(known, ({ topic }) => topic);
  return topics.map(({ name }) => {
    const ends = endsByTopic.get(name) ?? [];
    return {
      name,
      partitions: ends.map(({ partition }) => partition),
      starts: ends.map((end) => starts.get(partitionKey(end)) ?? end.offset),
      ends: ends.map(({ offset }) => offset),
    };
  });
}
