/** The requests for one view: connections to the brokers that answer in time, and notes of what is missing. */
import { durationText } from "../../../platform/format/durations.js";
import { named } from "../../../platform/format/lists.js";
import type { Clock } from "../../../platform/world/clock.js";
import { whileProgressing } from "../../../platform/world/while-progressing.js";
import { within } from "../../../platform/world/within.js";
import type { Live } from "../../../protocol/reports/live.js";
import { type Activity, type ActivityQuery, describeActivity } from "../../../client/admin/activity.js";
import {
  type ClusterClient,
  type ClusterConnections,
  withClusterClient,
} from "../../../client/cluster/cluster-client.js";
import { answered, Retriable } from "../../../client/cluster/errors.js";
import { KafkaClient } from "../../../client/cluster/kafka-client.js";
import type { ClusterDescription } from "../../../client/cluster/lookups.js";
import type { CostCache, Loaded } from "./cache.js";
import type { ViewMemory } from "./memory.js";

/** How much longer than three times the fastest broker another may take to accept a connection. */
const GRACE_MS = 700;
/** The timeout of the first connection, and of each request. */
const ANSWER_MS = 5_000;
/** A broker that does not know DescribeActivity is not asked again for so long. */
const OLDER_BUILD_MS = 60_000;
/** In a large cluster, the rare large requests need most of what the console may cost. */
const POLL_MIN_MS = { small: 2_000, large: 10_000 } as const;
const LARGE_PARTITIONS = 10_000;
/** The share of a core that polling may use. */
const POLL_SHARE = 0.003;
/** A view warns of a cached result that is older than this. */
const STALE_MS = 10_000;

/** Estimates of CPU time in ms, for code that runs too seldom to be optimised. */
export const COSTS = {
  request: 1,
  /** A broker looks at one replica or offset. */
  visit: 0.001,
  /** One topic or group is sent and read. */
  row: 0.008,
} as const;

export interface BrokerActivities {
  /** By the broker's id. */
  readonly answers: ReadonlyMap<number, Activity>;
  /** These brokers do not know DescribeActivity, and have to be asked by Kafka's APIs. */
  readonly others: ReadonlyMap<number, KafkaClient>;
  /** It does not include the fixed cost of each request. */
  readonly costMs: number;
  /** A broker has failed to answer. */
  readonly isPartial: boolean;
}

/** @returns null if it takes longer, or the broker does not answer */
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
  /** It begins with the browser's request, the first connection and DescribeCluster. */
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

  /** A key for caches, which changes when a broker begins or ceases to answer. */
  async key(): Promise<string> {
    return [...(await this.connections).clients.keys()].sort((a, b) => a - b).join();
  }

  /** @param to the ids of the brokers to ask; all that answer unless given */
  async ask(query: ActivityQuery, to?: readonly number[]): Promise<BrokerActivities> {
    const { clients } = await this.connections;
    const asked = [...clients].filter(([id]) => to?.includes(id) ?? true).sort(([a], [b]) => a - b);
    const found = await Promise.all(
      asked.map(async ([id, client]) => [id, await this.#ask(id, client, query)] as const),
    );
    const [answers, others] = [new Map<number, Activity>(), new Map<number, KafkaClient>()];
    let costMs = 0;
    for (const [id, answer] of found) {
      if (answer instanceof KafkaClient) others.set(id, answer);
      else if (answer !== null) {
        answers.set(id, answer);
        costMs += answer.visited * COSTS.visit + (answer.logs.length + answer.groups.length) * COSTS.row;
      }
    }
    return { answers, others, costMs, isPartial: answers.size + others.size < asked.length };
  }

  /** Awaits requests to one broker. @returns null if it does not answer in time */
  async at<T>(id: number, work: Promise<T>): Promise<T | null> {
    this.#spendRequest(id);
    const progressMs = () => this.#clients.get(id)?.broker.connection.progressMs ?? -Infinity;
    const result = await whileProgressing(this.clock, ANSWER_MS, progressMs, answered(work, Retriable));
    if (result === null) this.#silent.add(id);
    return result;
  }

  /** @param subject of the staleness warning, with its verb: "the lags are". Null for no warning */
  async cached<T>(
    cache: CostCache<T>,
    subject: string | null,
    key: string,
    load: (before: T | null) => Promise<Loaded<T>>,
  ) {
    const { value, ageMs } = await cache.get(this.clock.nowMs(), key, load);
    if (subject !== null && ageMs > STALE_MS)
      this.note(`${subject} ${durationText(ageMs)} old: large clusters are polled less often`);
    return value;
  }

  /** Counts work that is done at each poll. The more there is, the later the next poll comes. */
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
    const silence = `no response from ${named("broker", silent)}: some offsets, traffic and groups are missing`;
    return {
      atMs: this.clock.wallMs(),
      nextMs: Math.max(POLL_MIN_MS[isLarge ? "large" : "small"], Math.round(this.#costMs / POLL_SHARE / 100) * 100),
      gaps: [...(silent.length === 0 ? [] : [silence]), ...this.#gaps],
    };
  }

  /** The console runs in its own broker's process, so that process pays for both halves of a request. */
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
  async #ask(id: number, client: KafkaClient, query: ActivityQuery) {
    const isOlder = (this.memory.olderUntilMs.get(id) ?? -Infinity) > this.clock.nowMs();
    if (isOlder || client.broker.greeting.state === null) return client;
    const asking = describeActivity(client, query).then(async (activity) => activity ?? this.#reconnect(id));
    return this.at<Activity | KafkaClient | null>(id, asking);
  }

  /** An older build has closed the connection, or the broker has just died. */
  #reconnect(id: number): Promise<KafkaClient | null> {
    const again =
      this.#reconnects.get(id) ??
      answered(this.#brokers.connection(id)).then((client) => {
        this.#spendRequest(id);
        if (client === null) return null;
        this.#clients.set(id, client);
        this.memory.olderUntilMs.set(id, this.clock.nowMs() + OLDER_BUILD_MS);
        return client;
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
