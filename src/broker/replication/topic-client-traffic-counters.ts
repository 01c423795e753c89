/**
 * Counts client traffic by topic for the partitions that this broker leads, and keeps a one-hour history. The counters
 * are plain numbers, so a batch costs one addition per counter and a metrics scrape only reads them.
 */
import { CounterHistory } from "../../platform/base/counter-history.js";
import type { ErrorName } from "../../protocol/wire/errors.js";

export type TrafficCounts = ReturnType<typeof noCounts>;
export type TopicTraffic = TrafficCounts & { readonly history: TrafficHistory };

/** @param total the history of all topics */
export function noTraffic(total: TrafficHistory | null = null): TopicTraffic {
  return Object.assign(noCounts(), { history: new TrafficHistory(total) });
}

function noCounts() {
  return {
    messagesIn: 0,
    bytesIn: 0,
    bytesOut: 0,
    /** Requests are counted per partition, as in Kafka: a request for three partitions counts three times. */
    produceRequests: 0,
    failedProduceRequests: 0,
    fetchRequests: 0,
    failedFetchRequests: 0,
    isrShrinks: 0,
    isrExpands: 0,
  };
}

export class Traffic {
  /** The combined history of all topics, including deleted ones. */
  readonly history = new TrafficHistory();
  readonly #topics = new Map<string, TopicTraffic>();
  /** Totals of deleted topics, so that the broker's totals never fall. */
  readonly #gone = noCounts();

  /** @param sinceMs the wall-clock time at which counting started */
  constructor(readonly sinceMs = 0) {}

  /** Returns the same object until the topic is deleted: replicas hold on to it. */
  of(topic: string): TopicTraffic {
    let found = this.#topics.get(topic);
    if (found === undefined) this.#topics.set(topic, (found = noTraffic(this.history)));
    return found;
  }

  forget(topic: string): void {
    const found = this.#topics.get(topic);
    if (found !== undefined) add(this.#gone, found);
    this.#topics.delete(topic);
  }

  get topics(): ReadonlyMap<string, Readonly<TopicTraffic>> {
    return this.#topics;
  }

  total(): Readonly<TrafficCounts> {
    const total = { ...this.#gone };
    for (const counts of this.#topics.values()) add(total, counts);
    return total;
  }
}

function add(sum: TrafficCounts, more: Readonly<TrafficCounts>): void {
  for (const name of Object.keys(sum) as (keyof TrafficCounts)[]) sum[name] += more[name];
}

/** Errors that clients recover from by themselves. Kafka does not count these as failures either. */
const USUAL: ReadonlySet<ErrorName> = new Set([
  "NONE",
  "NOT_LEADER_OR_FOLLOWER",
  "UNKNOWN_TOPIC_OR_PARTITION",
  "UNKNOWN_TOPIC_ID",
  "FENCED_LEADER_EPOCH",
  "UNKNOWN_LEADER_EPOCH",
  "OFFSET_OUT_OF_RANGE",
  "MESSAGE_TOO_LARGE",
  "RECORD_LIST_TOO_LARGE",
]);

export function isFailure(error: ErrorName): boolean {
  return error !== "NONE" && !USUAL.has(error);
}

export function countIsrChange(traffic: TopicTraffic, before: number, after: number): void {
  if (after < before) traffic.isrShrinks++;
  if (after > before) traffic.isrExpands++;
}

/** The column indexes of a traffic history. `markers` counts the offsets used by transaction markers. */
export const TRAFFIC_COLUMNS = { bytesIn: 0, bytesOut: 1, recordsIn: 2, recordsOut: 3, markers: 4 } as const;
export const TRAFFIC_WIDTH = Object.keys(TRAFFIC_COLUMNS).length;

/** The last hour of client traffic to this broker's leaders, for one topic or for all topics. */
export class TrafficHistory {
  /** Null until there is traffic. */
  amounts: CounterHistory | null = null;

  /** @param total a combined history that also receives every count */
  constructor(readonly total: TrafficHistory | null = null) {}

  countIn(wallMs: number, records: number, bytes: number): void {
    this.#add(wallMs, TRAFFIC_COLUMNS.recordsIn, records);
    this.#add(wallMs, TRAFFIC_COLUMNS.bytesIn, bytes);
  }

  countOut(wallMs: number, records: number, bytes: number): void {
    this.#add(wallMs, TRAFFIC_COLUMNS.recordsOut, records);
    this.#add(wallMs, TRAFFIC_COLUMNS.bytesOut, bytes);
  }

  countMarker(wallMs: number): void {
    this.#add(wallMs, TRAFFIC_COLUMNS.markers, 1);
  }

  #add(wallMs: number, column: number, amount: number): void {
    (this.amounts ??= new CounterHistory(TRAFFIC_WIDTH)).add(wallMs, column, amount);
    if (this.total !== null) this.total.#add(wallMs, column, amount);
  }
}
