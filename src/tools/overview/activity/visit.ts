/** The requests for one view: connections to the brokers that answer in time, and what is missing because of the others. */
import {
  DescribeActivityRequest,
  DescribeActivityResponse,
} from "../../../protocol/wire/internal/describe-activity.js";
import type { Input } from "../../../protocol/wire/schema.js";
import type { Live } from "../../../protocol/reports/live.js";
import type { Clock } from "../../../platform/world/clock.js";
import { within } from "../../../platform/world/within.js";
import { KafkaClient } from "../../../client/cluster/kafka-client.js";
import {
  type ClusterClient,
  type ClusterConnections,
  withClusterClient,
} from "../../../client/cluster/cluster-client.js";
import { answered, Retriable } from "../../../client/cluster/errors.js";
import { durationText } from "../../../platform/format/durations.js";
import { named } from "../../../platform/format/lists.js";
import type { ClusterDescription } from "../../../client/cluster/lookups.js";
import type { Kept, Loaded } from "./kept.js";
import type { ViewMemory } from "./memory.js";

/** How much longer than the fastest broker another may take to accept a connection; twice the time of the fastest is added. */
const GRACE_MS = 700;
/** For the first connection, and for each request. */
const ANSWER_MS = 5_000;
const OLDER_MS = 60_000;
/** In a large cluster, the rare large requests need most of what the console may cost. */
const POLL_MIN_MS = { small: 2_000, large: 10_000 } as const;
const LARGE_PARTITIONS = 10_000;
/** Of a core, for what is asked at each poll. */
const POLL_SHARE = 0.003;
/** A kept result that is older is a gap. */
const OLD_MS = 10_000;

/** Estimates of CPU time in ms, for code that runs too seldom to be optimised. `visit`: of a replica or offset on a broker. `row`: a topic or group, sent and read. */
export const COSTS = { request: 1, visit: 0.001, row: 0.008 } as const;

export type Question = Input<typeof DescribeActivityRequest>;

export interface Answers {
  /** By broker. */
  readonly answers: ReadonlyMap<number, DescribeActivityResponse>;
  /** Brokers that do not know the API: Kafka's have to do. */
  readonly others: ReadonlyMap<number, KafkaClient>;
  /** Without that of the requests themselves. */
  readonly costMs: number;
  readonly isPartial: boolean;
}

/** Null if it takes longer, or the broker does not answer. */
export function answeredWithin<T>(clock: Clock, limitMs: number, work: Promise<T>): Promise<T | null> {
  return within(clock, limitMs, answered(work, Retriable), null);
}

export class Visit {
  readonly clock: Clock;
  readonly beganMs: number;
  readonly cluster: ClusterDescription["cluster"];
  /** Resolves within about a second, whatever the brokers do. */
  readonly connections: Promise<ClusterConnections>;
  readonly #clients = new Map<number, KafkaClient>();
  readonly #reconnects = new Map<number, Promise<KafkaClient | null>>();
  readonly #gaps = new Set<string>();
  readonly #silent = new Set<number>();
  /** Begins with the browser's request, the first connection and DescribeCluster. */
  #costMs = 4 * COSTS.request;
  readonly #brokers: ClusterClient;

  constructor(
    readonly client: KafkaClient,
    readonly memory: ViewMemory,
    brokers: ClusterClient,
    description: ClusterDescription,
  ) {
    this.clock = client.reach.clock;
    this.beganMs = this.clock.nowMs();
    this.cluster = description.cluster;
    this.#brokers = brokers;
    this.connections = this.#connectAll(description);
  }

  /** Changes when a broker begins or ceases to answer. */
  async key(): Promise<string> {
    return [...(await this.connections).clients.keys()].sort((a, b) => a - b).join();
  }

  /** @param to brokers; all that answer unless given */
  async ask(question: Question, to?: readonly number[]): Promise<Answers> {
    const { clients } = await this.connections;
    const asked = [...clients].filter(([id]) => to?.includes(id) ?? true).sort(([a], [b]) => a - b);
    const found = await Promise.all(asked.map(async ([id, one]) => [id, await this.#ask(id, one, question)] as const));
    const [answers, others] = [new Map<number, DescribeActivityResponse>(), new Map<number, KafkaClient>()];
    let costMs = 0;
    for (const [id, one] of found) {
      if (one instanceof KafkaClient) others.set(id, one);
      else if (one !== null) {
        answers.set(id, one);
        costMs += one.visited * COSTS.visit + (one.logs.length + one.groups.length) * COSTS.row;
      }
    }
    return { answers, others, costMs, isPartial: answers.size + others.size < asked.length };
  }

  /** Requests to one broker. Null if it does not answer in time. */
  async at<T>(id: number, work: Promise<T>): Promise<T | null> {
    this.#spendRequest(id);
    const result = await answeredWithin(this.clock, ANSWER_MS, work);
    if (result === null) this.#silent.add(id);
    return result;
  }

  /** @param what is old if the result is, with its verb; null: not worth a word */
  async kept<T>(kept: Kept<T>, what: string | null, key: string, load: (before: T | null) => Promise<Loaded<T>>) {
    const { value, ageMs } = await kept.get(this.clock.nowMs(), key, load);
    if (what !== null && ageMs > OLD_MS)
      this.note(`${what} ${durationText(ageMs)} old: a cluster of this size is asked less often`);
    return value;
  }

  /** For work that is done at each poll. */
  spend(costMs: number): void {
    this.#costMs += costMs;
  }

  note(gap: string): void {
    this.#gaps.add(gap);
  }

  /** Call it last. */
  live(): Live {
    const silent = [...this.#silent].sort((a, b) => a - b);
    const isLarge = (this.memory.census?.value.assessment.partitions ?? 0) >= LARGE_PARTITIONS;
    const silence = `no answer from ${named("broker", silent)}: the offsets, traffic and groups there are missing`;
    return {
      atMs: this.clock.wallMs(),
      nextMs: Math.max(POLL_MIN_MS[isLarge ? "large" : "small"], Math.round(this.#costMs / POLL_SHARE / 100) * 100),
      gaps: [...(silent.length === 0 ? [] : [silence]), ...this.#gaps],
    };
  }

  /** The console runs in its own broker's process, which so does both halves of a request. */
  #spendRequest(id: number): void {
    this.spend(id === this.client.broker.greeting.state?.nodeId ? COSTS.request : COSTS.request / 2);
  }

  async #connectAll(description: ClusterDescription): Promise<ClusterConnections> {
    const { clients } = await this.#brokers.everyBroker(description, GRACE_MS);
    for (const { brokerId: id, isFenced } of this.cluster.brokers) {
      if (isFenced) continue;
      this.#spendRequest(id);
      const client = clients.get(id);
      if (client === undefined) this.#silent.add(id);
      else this.#clients.set(id, client);
    }
    return { ...description, clients: this.#clients };
  }

  /** @returns a connection where the broker does not know the API */
  async #ask(id: number, client: KafkaClient, question: Question) {
    const isOlder = (this.memory.olderUntilMs.get(id) ?? -Infinity) > this.clock.nowMs();
    if (isOlder || client.broker.greeting.state === null) return client;
    const asking = client.askOwn(DescribeActivityRequest, DescribeActivityResponse, question);
    const result = await this.at(
      id,
      asking.then(async (answer) => answer ?? (await this.#reconnect(id))),
    );
    return result instanceof KafkaClient || result?.errorCode === 0 ? result : null;
  }

  /** An older build has closed the connection, or the broker has just died. */
  #reconnect(id: number): Promise<KafkaClient | null> {
    const again =
      this.#reconnects.get(id) ??
      answered(this.#brokers.connection(id)).then((one) => {
        this.#spendRequest(id);
        if (one === null) return null;
        this.#clients.set(id, one);
        this.memory.olderUntilMs.set(id, this.clock.nowMs() + OLDER_MS);
        return one;
      });
    this.#reconnects.set(id, again);
    return again;
  }
}

/** Makes a view. @throws Retriable if the client's own broker does not answer */
export function visiting<View extends object>(
  client: KafkaClient,
  memory: ViewMemory,
  make: (visit: Visit) => Promise<View>,
): Promise<View & Live> {
  const look = async (brokers: ClusterClient) => {
    const visit = new Visit(client, memory, brokers, await brokers.describe(0));
    return { ...(await make(visit)), ...visit.live() };
  };
  return withClusterClient(client, look, { requestMs: ANSWER_MS });
}
