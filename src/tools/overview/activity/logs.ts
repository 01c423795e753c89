/** Offsets and sizes of partitions, from their leaders. */
import type { DescribeActivityResponse } from "../../../protocol/wire/internal/describe-activity.js";
import { ListOffsetsRequest, ListOffsetsResponse } from "../../../protocol/wire/messages/02-list-offsets.js";
import type { Flows } from "../../../protocol/reports/live.js";
import type { KafkaClient } from "../../../client/cluster/kafka-client.js";
import { gather } from "../../../client/cluster/gather.js";
import type { Loaded } from "./kept.js";
import { flows } from "./traffic.js";
import { type Answers, COSTS, type Visit } from "./visit.js";

/** For more, all are asked for. */
const NAMED_TOPICS_MAX = 1_000;
const TIMESTAMPS = { start: -2n, end: -1n } as const;

type Sent = DescribeActivityResponse["logs"][number];
/** A broker that is not Kontiki tells only the offsets. */
type Led = Sent | Pick<Sent, "name" | "partitions" | "starts" | "ends">;

export interface TopicTotals {
  readonly records: number | null;
  readonly bytes: number | null;
  readonly rates: Flows<number> | null;
}

export const NO_TOTALS: TopicTotals = { records: null, bytes: null, rates: null };

/** By partition, with holes where no leader has answered. */
export class TopicLogs {
  readonly starts: number[] = [];
  readonly ends: number[] = [];
  readonly bytes: number[] = [];
  /** Wall time since which the same brokers lead, and have counted all traffic. */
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

/** @param names null: all. Topics that this user may not describe are left out */
export async function loadLogs(visit: Visit, names: readonly string[] | null): Promise<Loaded<Logs>> {
  if (names?.length === 0) return { value: new Map(), costMs: 0 };
  const topics = names === null || names.length > NAMED_TOPICS_MAX ? null : names;
  const answers = await visit.ask({ wantsLogs: true, topics });
  const logs = await logsIn(visit, answers, topics);
  return { ...logs, costMs: answers.costMs + logs.costMs };
}

/** From answers to `wantsLogs`; the other brokers are asked here. */
export async function logsIn(visit: Visit, asked: Answers, topics: readonly string[] | null): Promise<Loaded<Logs>> {
  const listed = await gather(asked.others, async ([id, one]) => (await visit.at(id, listLed(one, id, topics))) ?? []);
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
  const topics = (await leader.metadata(names)).topics
    .filter(({ errorCode }) => errorCode === 0)
    .map(({ name, partitions }) => ({ name: name ?? "", led: partitions.filter(({ leaderId }) => leaderId === id) }));
  const offsetsAt = async (timestamp: bigint) => {
    const answer = await leader.ask(ListOffsetsRequest, ListOffsetsResponse, {
      replicaId: -1,
      topics: topics
        .filter(({ led }) => led.length > 0)
        .map(({ name, led }) => ({
          name,
          partitions: led.map(({ partitionIndex }) => ({ partitionIndex, timestamp })),
        })),
      timeoutMs: leader.timeoutMs,
    });
    return new Map(
      answer.topics.map(({ name, partitions }) => {
        const found = partitions.filter(({ errorCode }) => errorCode === 0);
        return [name, new Map(found.map((one) => [one.partitionIndex, Number(one.offset)]))];
      }),
    );
  };
  const [starts, ends] = [await offsetsAt(TIMESTAMPS.start), await offsetsAt(TIMESTAMPS.end)];
  return topics.map(({ name }) => {
    const found = [...(ends.get(name) ?? [])];
    return {
      name,
      partitions: found.map(([partition]) => partition),
      starts: found.map(([partition, end]) => starts.get(name)?.get(partition) ?? end),
      ends: found.map(([, end]) => end),
    };
  });
}
