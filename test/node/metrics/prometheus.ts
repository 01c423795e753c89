/** As much of Prometheus as tests need: a scrape, its text format, and which metrics an expression names. */
import { HostMeter } from "../../../src/platform/host/metrics/host-meter.js";
import { prometheusText } from "../../../src/platform/host/metrics/prometheus.js";
import type { Meter } from "../../../src/platform/world/metrics-interface.js";

/** What a scrape shows of the metrics that `observe` adds. */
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

/** @throws for what Prometheus would refuse: a line that is none, a family told in two places, a series told twice */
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

/** Names of metrics in an expression: what is neither a function, nor a word of the language, nor within braces, brackets or the list of a grouping. */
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
