/**
 * Reads a broker's or controller's metrics on each scrape. Controller metrics come from another thread. prometheus.ts
 * formats the results.
 */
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
} from "../../world/metrics-interface.js";
import { TimeSlices } from "../../world/time-slices.js";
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
  /** The readers, keyed by the labels that apply if the reader returns a plain number. */
  readonly reads: Map<string, Read>;
}

const NAME = /^[a-zA-Z_:][a-zA-Z0-9_:]*$/;

/** Keeps working after its World has halted, so that the final values can still be read. */
export class HostMeter implements Meter {
  readonly #metrics = new Map<string, Metric>();

  /** @param always labels added to every plain-number reading, such as the role */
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
    return { labels: [labels], values: [NaN] }; // a failing metric must not hide the others
  }
}

function joined(found: readonly Samples[]): Samples {
  return { labels: found.flatMap(labelsOf), values: found.flatMap(({ values }) => values) };
}

/** A scrape has its own time slicer, because it spans several Worlds and also runs before and after their lifetimes. */
export const scrapeSlice = new TimeSlices(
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
    return this.#shared.get(read) as Value; // the value was returned by this same function
  }
}
