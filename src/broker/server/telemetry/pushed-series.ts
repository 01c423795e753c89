/**
 * Exposes the latest values that each client has pushed as metrics of this node. At the limits, new series are dropped
 * and existing series are kept.
 */
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import {
  SampleList,
  type Meter,
  type Samples,
  type Scrape,
  labelText,
} from "../../../platform/world/metrics-interface.js";
import type { Attributes, PushedMetric } from "./otlp.js";

export interface SeriesLimits {
  readonly names: number;
  readonly series: number;
  /** The total length of all series names and labels, which approximates their size on /metrics and in memory. */
  readonly characters: number;
}

export const BROKER_LIMITS: SeriesLimits = { names: 2_000, series: 100_000, characters: 16 * 1024 * 1024 };
export const CLIENT_LIMITS: SeriesLimits = { names: 500, series: 5_000, characters: 1024 * 1024 };

/** At BROKER_LIMITS the series take about a twentieth of this heap. */
const FULL_HEAP_BYTES = 2 ** 30;

export function limitsFor(heapBytes: number) {
  const scaled = (limit: number) => Math.floor(limit * Math.min(1, heapBytes / FULL_HEAP_BYTES));
  const { names, series, characters } = BROKER_LIMITS;
  return { broker: { names, series: scaled(series), characters: scaled(characters) }, client: CLIENT_LIMITS };
}

/** Values by the text of their labels. */
type Values = Map<string, number>;

interface OfClient {
  readonly byName: Map<string, Values>;
  series: number;
  characters: number;
}

export class PushedSeries {
  readonly #clients = new Map<Uuid, OfClient>();
  /** The same values by name. Each name is a metric of the meter. */
  readonly #names = new Map<string, Set<Values>>();
  #series = 0;
  #characters = 0;

  constructor(
    readonly meter: Meter,
    readonly limits = { broker: BROKER_LIMITS, client: CLIENT_LIMITS },
  ) {}

  get count(): number {
    return this.#series;
  }

  /**
   * Replaces all of the client's previous series.
   *
   * @param own the labels that identify the client, added to each series
   * @returns how many series were dropped
   */
  replace(id: Uuid, own: Attributes, metrics: readonly PushedMetric[]): number {
    const before = this.#release(id);
    const client: OfClient = { byName: new Map(), series: 0, characters: 0 };
    this.#clients.set(id, client);
    let dropped = 0;
    let tries = 2 * this.limits.client.series; // building labels is expensive, even for dropped series
    for (const metric of metrics) {
      const name = metricName(metric);
      for (const { attributes, value } of metric.points) {
        if (!Number.isFinite(value)) continue; // such as the average of no samples
        const labels = this.#isFull(client) || tries-- <= 0 ? null : seriesLabels(own, attributes);
        if (name === null || labels === null) dropped++;
        else {
          const base = metric.isDelta ? (before?.byName.get(name)?.get(labels) ?? 0) : 0;
          if (!this.#add(client, name, labels, base + value)) dropped++;
        }
      }
    }
    this.#forgetUnused(before);
    return dropped;
  }

  remove(id: Uuid): void {
    this.#forgetUnused(this.#release(id));
  }

  #isFull(client: OfClient): boolean {
    return client.series >= this.limits.client.series || this.#series >= this.limits.broker.series;
  }

  #add(client: OfClient, name: string, labels: string, value: number): boolean {
    const { limits } = this;
    const characters = name.length + labels.length;
    if (client.characters + characters > limits.client.characters) return false;
    if (this.#characters + characters > limits.broker.characters) return false;
    const values = client.byName.get(name) ?? this.#addName(client, name);
    if (values === null || values.has(labels)) return false;
    values.set(labels, value);
    client.series++;
    client.characters += characters;
    this.#series++;
    this.#characters += characters;
    return true;
  }

  #addName(client: OfClient, name: string): Values | null {
    if (client.byName.size >= this.limits.client.names) return null;
    let all = this.#names.get(name);
    if (all === undefined) {
      if (this.#names.size >= this.limits.broker.names) return null;
      this.#names.set(name, (all = new Set()));
      this.meter.observe(name, "Telemetry metric pushed by clients.", (scrape) => this.#read(name, scrape));
    }
    const values: Values = new Map();
    client.byName.set(name, values);
    all.add(values);
    return values;
  }

  #release(id: Uuid): OfClient | null {
    const client = this.#clients.get(id);
    if (client === undefined) return null;
    this.#clients.delete(id);
    for (const [name, values] of client.byName) this.#names.get(name)?.delete(values);
    this.#series -= client.series;
    this.#characters -= client.characters;
    return client;
  }

  #forgetUnused(released: OfClient | null): void {
    for (const name of released?.byName.keys() ?? []) {
      if (this.#names.get(name)?.size !== 0) continue;
      this.#names.delete(name);
      this.meter.forget?.(name);
    }
  }

  async #read(name: string, scrape: Scrape): Promise<Samples> {
    await scrape.pause();
    const samples = new SampleList();
    for (const values of this.#names.get(name) ?? []) for (const [labels, value] of values) samples.add(labels, value);
    return samples;
  }
}

// The code below converts pushed names and attributes to Prometheus names and labels. For any input, the results are
// valid, short, and distinct from the node's own metrics.

const NAME_MAX_LENGTH = 200;
const VALUE_MAX_LENGTH = 255;
const LABELS_MAX = 16;

/**
 * `org.apache.kafka.producer.record.send.total` is `kafka_client_producer_record_send_total`. Null for a name that is
 * empty or too long.
 */
function metricName({ name, isCounter }: PushedMetric): string | null {
  if (name === "" || name.length > NAME_MAX_LENGTH) return null;
  const plain = `kafka_client_${name.replace(/^org\.apache\.kafka\./, "").replace(/\W/g, "_")}`;
  return isCounter && !plain.endsWith("_total") ? `${plain}_total` : plain;
}

/**
 * Formats labels canonically, because Prometheus rejects duplicate series, and ignores label order and empty values.
 *
 * @param own the broker's labels for the client, which attributes cannot override
 * @returns null if there are too many attributes or a name is too long
 */
function seriesLabels(own: Attributes, attributes: Attributes): string | null {
  if (attributes.length > LABELS_MAX || attributes.some(([name]) => name.length > NAME_MAX_LENGTH)) return null;
  const labels = new Map([...attributes.map(([name, value]) => [labelName(name), value] as const), ...own]);
  const pairs = [...labels].filter(([, value]) => value !== "").sort(([a], [b]) => (a < b ? -1 : 1));
  const text = labelText(Object.fromEntries(pairs.map(([name, value]) => [name, value.slice(0, VALUE_MAX_LENGTH)])));
  // Copy the string, because a slice would keep the whole untruncated value in memory.
  return Buffer.from(text).toString();
}

/** Prometheus reserves the names that begin with two underscores. */
function labelName(name: string): string {
  const plain = name.replace(/\W/g, "_");
  return /^[a-zA-Z]/.test(plain) ? plain : `key_${plain}`;
}
