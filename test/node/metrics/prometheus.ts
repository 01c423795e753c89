/**
 * The minimal subset of Prometheus that tests need: scraping, parsing the text format, and finding the metrics in an
 * expression.
 */
import { HostMeter } from "../../../src/platform/host/metrics/host-meter.js";
import { prometheusText } from "../../../src/platform/host/metrics/prometheus.js";
import type { Meter } from "../../../src/platform/world/metrics-interface.js";

/** Scrapes the metrics that `observe` registers. */
export async function scrapeOf(observe: (meter: Meter) => void): Promise<readonly Sample[]> {
  const meter = new HostMeter();
  observe(meter);
  return parseScrape(Buffer.concat(await prometheusText([await meter.scrape()])).toString()).samples;
}

export interface Sample {
  readonly name: string;
  readonly labels: { readonly [name: string]: string };
  readonly value: number;
}

export interface Scrape {
  readonly types: ReadonlyMap<string, string>;
  readonly samples: readonly Sample[];
}

/**
 * @throws for input that Prometheus would reject: a malformed line, a metric family split across two places, or a
 * duplicate series
 */
export function parseScrape(text: string): Scrape {
  const types = new Map<string, string>();
  const samples: Sample[] = [];
  const series = new Set<string>();
  for (const line of text.split("\n")) {
    if (line === "" || line.startsWith("# HELP ")) continue;
    const type = /^# TYPE (\S+) (\S+)$/.exec(line);
    if (type !== null) {
      if (types.has(type[1] ?? "")) throw new Error(`${type[1]} is told in two places`);
      types.set(type[1] ?? "", type[2] ?? "");
      continue;
    }
    const found = /^([a-zA-Z_:][\w:]*)(?:\{(.*)\})? (\S+)$/.exec(line);
    if (found === null) throw new Error(`no line of Prometheus: ${line}`);
    const [, name = "", inner = "", value = ""] = found;
    const labels = Object.fromEntries(
      [...inner.matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g)].map(([, label = "", text = ""]) => [label, text]),
    );
    const key = `${name} ${JSON.stringify(Object.entries(labels).sort())}`;
    if (series.has(key)) throw new Error(`told twice: ${line}`);
    series.add(key);
    samples.push({ name, labels, value: Number(value) });
  }
  return { types, samples };
}

const WORDS = new Set([
  "by",
  "without",
  "on",
  "ignoring",
  "group_left",
  "group_right",
  "and",
  "or",
  "unless",
  "bool",
  "offset",
]);

/**
 * Returns the metric names in an expression: identifiers that are not functions or keywords, and are not inside braces,
 * brackets or a grouping's label list.
 */
export function metricsIn(expression: string): readonly string[] {
  const bare = expression
    .replaceAll(/"(?:[^"\\]|\\.)*"/g, "")
    .replaceAll(/\{[^}]*\}/g, " ")
    .replaceAll(/\[[^\]]*\]/g, " ")
    .replaceAll(/\b(by|without|on|ignoring|group_left|group_right)\s*\([^)]*\)/g, " ");
  return [
    ...new Set(
      [...bare.matchAll(/(?<![\w.])([a-zA-Z_:][\w:]*)(?!\w)\s*(\(?)/g)].flatMap(([, name = "", call]) =>
        call === "(" || WORDS.has(name) ? [] : [name],
      ),
    ),
  ];
}
