/** One poll of a console view: holds connections to the responsive brokers, and collects notes about missing data. */
import { durationText } from "../../../platform/format/durations.js";
import { named } from "../../../platform/format/lists.js";
import type { Clock } from "../../../platform/world/clock.js";
import { whileProgressing } from "../../../platform/world/progress-timeout.js";
import { within } from "../../../platform/world/promise-timeout.js";
import type { Live } from "../../../protocol/reports/common-view-types.js";
import { type Activity, type ActivityQuery, describeActivity } from "../../../client/admin/describe-broker-activity.js";
import {
  type ClusterClient,
  type ClusterConnections,
  withClusterClient,
} from "../../../client/cluster/cluster-client.js";
import { nullOnError, Retriable } from "../../../client/cluster/errors.js";
import { KafkaClient } from "../../../client/cluster/kafka-client.js";
import type { ClusterDescription } from "../../../client/cluster/cluster-and-coordinator-discovery.js";
import type { CostCache, Loaded } from "./cost-cache.js";
import type { ViewCache } from "./view-cache.js";

/**
 * Each broker must accept a connection within three times the fastest broker's connect time, plus this grace period.
 */
const GRACE_MS = 700;
/** The timeout of the first connection, and of each request. */
const REQUEST_TIMEOUT_MS = 5_000;
/** How long to wait before retrying DescribeActivity on a broker that does not support it. */
const OLDER_BUILD_MS = 60_000;
/**
 * Large clusters are polled less often, because their occasional large requests use most of the console's CPU budget.
 */
const POLL_MIN_MS = { small: 2_000, large: 10_000 } as const;
const LARGE_PARTITIONS = 10_000;
/** The fraction of a CPU core that polling may use. */
const POLL_SHARE = 0.003;
/** A view warns of a cached result that is older than this. */
const STALE_MS = 10_000;

/** Estimated CPU times in ms, for code that runs too rarely to be JIT-optimized. */
export const COSTS = {
  request: 1,
  /** The cost for a broker to examine one replica or committed offset. */
  visit: 0.001,
  /** The cost of sending and decoding one topic or group. */
  row: 0.008,
} as const;

export interface BrokerActivities {
  /** Keyed by broker id. */
  readonly answers: ReadonlyMap<number, Activity>;
  /** The brokers that do not support DescribeActivity, and must be queried with standard Kafka APIs. */
  readonly others: ReadonlyMap<number, KafkaClient>;
  /** The estimated CPU time, excluding the fixed cost per request. */
  readonly costMs: number;
  /** Whether any broker failed to respond. */
  readonly isPartial: boolean;
}

/** @returns null if `work` exceeds `limitMs` or the broker does not respond */
export function responseWithin<T>(clock: Clock, limitMs: number, work: Promise<T>): Promise<T | null> {
  return within(clock, limitMs, nullOnError(work, Retriable), null);
}

export class ViewPoll {
  readonly clock: Clock;
  readonly beganMs: number;
  readonly cluster: ClusterDescription["cluster"];
  /** Resolves within about a second, even if some brokers hang. */
  readonly connections: Promise<ClusterConnections>;
  readonly #clients = new Map<number, KafkaClient>();
  readonly #reconnects = new Map<number, Promise<KafkaClient | null>>();
  readonly #gaps = new Set<string>();
  readonly #silent = new Set<number>();
  /**
   * This poll's estimated CPU time. The initial value covers the HTTP request, the first connection and
   * DescribeCluster.
   */
  #costMs = 4 * COSTS.request;
  readonly #brokers: ClusterClient;

  constructor(
    readonly client: KafkaClient,
    readonly memory: ViewCache,
    brokers: ClusterClient,
    description: ClusterDescription,
  ) {
    this.clock = client.connectOptions.clock;
    this.beganMs = this.clock.nowMs();
    this.cluster = description.cluster;
    this.#brokers = brokers;
    this.connections = this.#connectAll(description);
  }

  get hasUnresponsiveBroker(): boolean {
    return this.#silent.size > 0;
  }

  /** A cache key that changes whenever the set of responsive brokers changes. */
  async key(): Promise<string> {
    return [...(await this.connections).clients.keys()].sort((a, b) => a - b).join();
  }

  /** Sends DescribeActivity. @param to the broker ids to query; by default all responsive brokers */
  async ask(query: ActivityQuery, to?: readonly number[]): Promise<BrokerActivities> {
    const { clients } = await this.connections;
    const asked = [...clients].filter(([id]) => to?.includes(id) ?? true).sort(([a], [b]) => a - b);
    const found = await Promise.all(
      asked.map(async ([id, client]) => [id, await this.#ask(id, client, query)] as const),
    );
    const [responses, others] = [new Map<number, Activity>(), new Map<number, KafkaClient>()];
    let costMs = 0;
    for (const [id, response] of found) {
      if (response instanceof KafkaClient) others.set(id, response);
      else if (response !== null) {
        responses.set(id, response);
        costMs += response.visited * COSTS.visit + (response.logs.length + response.groups.length) * COSTS.row;
      }
    }
    return { answers: responses, others, costMs, isPartial: responses.size + others.size < asked.length };
  }

  /** Awaits requests to one broker. @returns null if the broker does not respond in time */
  async at<T>(id: number, work: Promise<T>): Promise<T | null> {
    this.#spendRequest(id);
    const progressMs = () => this.#clients.get(id)?.broker.connection.progressMs ?? -Infinity;
    const result = await whileProgressing(this.clock, REQUEST_TIMEOUT_MS, progressMs, nullOnError(work, Retriable));
    if (result === null) this.#silent.add(id);
    return result;
  }

  /** @param subject the start of the staleness warning, such as "the lags are", or null for no warning */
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

  /** Adds to the cost of this poll. A higher cost delays the next poll. */
  spend(costMs: number): void {
    this.#costMs += costMs;
  }

  note(gap: string): void {
    this.#gaps.add(gap);
  }

  /** Returns the next poll delay and the notes about missing data. Call it after all other work. */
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

  /**
   * A request to the local broker costs twice as much, because this process runs both the client and the server side.
   */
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

  /** @returns the response, or a connection for fallback requests if the broker does not support DescribeActivity */
  async #ask(id: number, client: KafkaClient, query: ActivityQuery) {
    const isOlder = (this.memory.olderUntilMs.get(id) ?? -Infinity) > this.clock.nowMs();
    if (isOlder || client.broker.greeting.state === null) return client;
    const asking = describeActivity(client, query).then(async (activity) => activity ?? this.#reconnect(id));
    return this.at<Activity | KafkaClient | null>(id, asking);
  }

  /**
   * Reconnects after DescribeActivity closed the connection. Success indicates an older build rather than a dead
   * broker.
   */
  #reconnect(id: number): Promise<KafkaClient | null> {
    const again =
      this.#reconnects.get(id) ??
      nullOnError(this.#brokers.connection(id)).then((client) => {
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

/** Builds a view. @throws Retriable if the client's own broker does not respond */
export function withViewPoll<View extends object>(
  client: KafkaClient,
  memory: ViewCache,
  make: (visit: ViewPoll) => Promise<View>,
): Promise<View & Live> {
  const poll = async (brokers: ClusterClient) => {
    const visit = new ViewPoll(client, memory, brokers, await brokers.describe(0));
    return { ...(await make(visit)), ...visit.live() };
  };
  return withClusterClient(client, poll, { requestMs: REQUEST_TIMEOUT_MS });
}
