/** Reads a role's metrics when the node is scraped. The controller's come from another thread; prometheus.ts writes it as text. */
import { assert } from "../../base/assert.js";
import {
  labelsOf,
  labelText,
  type Labels,
  type Meter,
  type MetricType,
  type Read,
  type Samples,
  type Scrape,
} from "../../world/meter.js";
import { Slices } from "../../world/slices.js";
import { realNowMs, setImmediate } from "../real-timers.js";

export interface MetricSnapshot extends Samples {
  readonly name: string;
  readonly help: string;
  readonly type: MetricType;
}

interface Metric {
  readonly name: string;
  readonly help: string;
  readonly type: MetricType;
  /** By the labels that a single number has. */
  readonly reads: Map<string, Read>;
}

const NAME = /^[a-zA-Z_:][a-zA-Z0-9_:]*$/;

/** Works after its World has halted: the last numbers are worth reading. */
export class HostMeter implements Meter {
  readonly #metrics = new Map<string, Metric>();

  /** @param always labels of every single number, for instance the role */
  constructor(private readonly always: Labels = {}) {}

  observe(
    name: string,
    help: string,
    read: Read,
    labels: Labels = {},
    type: MetricType = name.endsWith("_total") ? "counter" : "gauge",
  ): void {
    let metric = this.#metrics.get(name);
    if (metric === undefined) {
      assert(NAME.test(name), `a metric's name is letters, digits and underscores, not ${name}`);
      this.#metrics.set(name, (metric = { name, help, type, reads: new Map() }));
    }
    assert(metric.type === type, `${name} is a ${metric.type} already`);
    metric.reads.set(labelText({ ...this.always, ...labels }), read);
  }

  forget(name: string): void {
    this.#metrics.delete(name);
  }

  async scrape(): Promise<readonly MetricSnapshot[]> {
    const scrape = new HostScrape();
    const snapshots: MetricSnapshot[] = [];
    for (const { name, help, type, reads } of [...this.#metrics.values()]) {
      const found: Samples[] = [];
      for (const [labels, read] of reads) found.push(await samplesOf(labels, read, scrape));
      const [first, ...more] = found;
      if (first === undefined || found.every(({ values }) => values.length === 0)) continue;
      const all = more.length === 0 ? first : joined(found);
      snapshots.push({ name, help, type, labels: all.labels, values: all.values });
    }
    return snapshots;
  }
}

const NONE: Samples = { labels: [], values: [] };

async function samplesOf(labels: string, read: Read, scrape: Scrape): Promise<Samples> {
  try {
    const reading = await read(scrape);
    return typeof reading === "number" ? { labels: [labels], values: [reading] } : (reading ?? NONE);
  } catch {
    return { labels: [labels], values: [NaN] }; // one that fails must not hide the others
  }
}

function joined(found: readonly Samples[]): Samples {
  return { labels: found.flatMap(labelsOf), values: found.flatMap(({ values }) => values) };
}

/** A scrape cannot use the slices of a World: it spans several, and works before they start and after they halt. */
export const scrapeSlice = new Slices(
  { nowMs: () => realNowMs(), yield: () => new Promise((resolve) => setImmediate(resolve)) },
  () => undefined,
).task("a metrics scrape");

class HostScrape implements Scrape {
  readonly #shared = new Map<unknown, unknown>();

  pause(): Promise<void> | null {
    return scrapeSlice.isOver() ? scrapeSlice.next() : null;
  }

  share<Value>(read: (scrape: Scrape) => Value): Value {
    if (!this.#shared.has(read)) this.#shared.set(read, read(this));
    return this.#shared.get(read) as Value; // what this very function returned
  }
}
