/** Pull-based metrics. The meter stores no values: a scrape reads each one from the component that owns it. */
export interface Meter {
  /**
   * Adds a metric, or replaces the metric with the same name and labels.
   *
   * @param name includes the unit, as in `kontiki_disk_free_bytes`
   * @param read called only during a scrape
   * @param labels the labels of a plain-number reading, in addition to the World's common labels
   * @param type defaults to a counter if the name ends in `_total`, and otherwise to a gauge
   */
  observe(name: string, help: string, read: Read, labels?: Labels, type?: MetricType): void;
  /** Removes a metric. Absent if metrics are never scraped. */
  forget?(name: string): void;
}

export type Labels = { readonly [name: string]: string | number };
export type MetricType = "counter" | "gauge";
export type Read = (scrape: Scrape) => Reading | Promise<Reading>;

/** A single number, labeled samples (such as one per topic), or null if there is nothing to report. */
export type Reading = number | null | Samples;

/** Values and their labels in `labelText` format. Parallel lists, because there may be 100,000 samples. */
export interface Samples {
  /** Only an array can be sent to another thread. */
  readonly labels: { at(index: number): string | undefined };
  readonly values: readonly number[];
}

export interface Scrape {
  /** Runs `read` once per scrape and caches its result, for metrics that are computed in one scan. */
  share<Value>(read: (scrape: Scrape) => Value): Value;
  /** Await this in long loops, so that clients are still served. Returns null while the time slice lasts. */
  pause(): Promise<void> | null;
}

export class SampleList implements Samples {
  readonly labels: string[] = [];
  readonly values: number[] = [];

  add(labels: string, value: number): void {
    this.labels.push(labels);
    this.values.push(value);
  }
}

/** Formats labels only while they are written: their text would take more memory than the state that they describe. */
export class SampleTable implements Samples {
  readonly values: number[] = [];
  readonly #cells: (string | number)[] = [];
  readonly labels = {
    at: (row: number): string =>
      `{${this.names.map((name, i) => pairText(name, this.#cells[row * this.names.length + i] ?? "")).join(",")}}`,
  };

  constructor(private readonly names: readonly string[]) {}

  /** @param labels a value for each of `names` */
  add(labels: readonly (string | number)[], value: number): void {
    this.#cells.push(...labels);
    this.values.push(value);
  }
}

export function labelsOf({ labels, values }: Samples): readonly string[] {
  return values.map((_, i) => labels.at(i) ?? "");
}

export function samples(rows: Iterable<readonly [labels: Labels, value: number]>): Samples {
  const list = new SampleList();
  for (const [labels, value] of rows) list.add(labelText(labels), value);
  return list;
}

/** Labels as Prometheus reads them: `{topic="orders",partition="3"}`, or nothing. */
export function labelText(labels: Labels): string {
  const pairs = Object.entries(labels).map(([name, value]) => pairText(name, value));
  return pairs.length === 0 ? "" : `{${pairs.join(",")}}`;
}

function pairText(name: string, value: string | number): string {
  return `${name}="${typeof value === "number" ? value : escaped(value)}"`;
}

function escaped(value: string): string {
  return value.replaceAll("\\", "\\\\").replaceAll('"', '\\"').replaceAll("\n", "\\n");
}
