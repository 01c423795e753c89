/** Metrics. Nothing is counted for them: a scrape reads each value from the part that knows it. */
export interface Meter {
  /**
   * Adds a metric, or replaces the one with the same name and labels.
   *
   * @param name    with its unit: `kontiki_disk_free_bytes`
   * @param read    called at each scrape, and never otherwise
   * @param labels  of a single number, beside those that this World gives to all of them
   * @param type    left out, a name that ends in `_total` is a counter's and any other a gauge's
   */
  observe(name: string, help: string, read: Read, labels?: Labels, type?: MetricType): void;
  /** Removes a metric. Left out where nothing is scraped. */
  forget?(name: string): void;
}

export type Labels = { readonly [name: string]: string | number };
export type MetricType = "counter" | "gauge";
export type Read = (scrape: Scrape) => Reading | Promise<Reading>;

/** A number; samples where each topic, partition or group has one; null where there is nothing to report. */
export type Reading = number | null | Samples;

/** Values, each with all its labels as `labelText` writes them. Two lists, since there may be a hundred thousand. */
export interface Samples {
  /** Only an array can be sent to another thread. */
  readonly labels: { at(index: number): string | undefined };
  readonly values: readonly number[];
}

export interface Scrape {
  /** What `read` returns, which runs once a scrape: for metrics that come out of one walk. */
  share<Value>(read: (scrape: Scrape) => Value): Value;
  /** To be awaited between thousands of steps, so that clients are served meanwhile. Null while this turn is short. */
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
