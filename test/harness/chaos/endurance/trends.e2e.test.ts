import { expect, test } from "vitest";
import { plot } from "./plot.js";
import { isRising, QUANTITIES, type Sample, trendsOf, WARM_UP_MS } from "./trends.js";

const NAMES = QUANTITIES.flatMap(({ name, series }) => series.map((one) => `${name} ${one}`));

/** Two hours in which every series is 100, except the named one. */
function run(name: string, valueAt: (minute: number) => number, isDisturbed = (_minute: number) => false): Sample[] {
  return Array.from({ length: 240 }, (_, i) => ({
    atMs: i * 30_000,
    isDisturbed: isDisturbed(i / 2),
    values: { ...Object.fromEntries(NAMES.map((one) => [one, 100])), [name]: valueAt(i / 2) },
  }));
}

const rising = (samples: Sample[]) => trendsOf(samples).flatMap((trend) => (isRising(trend) ? trend.name : []));
const sawtooth = (minute: number) => 80 + (minute % 5) * 8;

test.each([
  "malloc other",
  "resident trimmed",
  "disk bucket",
  "retained objects",
  "descriptors node 1",
  "disk node 3",
  "latency p50",
  "count groups",
])("%s is rising if it grows by 10 in an hour, even under a larger cycle", (name) => {
  expect(rising(run(name, sawtooth))).toEqual([]);
  expect(rising(run(name, (minute) => sawtooth(minute) + minute / 6))).toEqual([name]);
});

test("CPU time counts as rising if the long-lived node's grows by a quarter relative to the other nodes", () => {
  expect(rising(run("relative cpu", (minute) => 100 + minute / 6))).toEqual([]);
  expect(rising(run("relative cpu", (minute) => 100 + minute / 4))).toEqual(["relative cpu"]);
});

test("the p99 latency is rising if it gains more than a quarter", () => {
  expect(rising(run("latency p99", (minute) => 100 + minute / 6))).toEqual([]);
  expect(rising(run("latency p99", (minute) => 100 + minute / 3))).toEqual(["latency p99"]);
});

test("memory that fills in the first half of a run is not a leak, unless it also keeps growing", () => {
  const filling = (minute: number) => 40 + Math.min(minute, 60);
  expect(rising(run("resident trimmed", filling))).toEqual([]);
  expect(rising(run("resident trimmed", (minute) => filling(minute) + minute / 6))).toEqual(["resident trimmed"]);
});

test("latency that rises only while the machine is slow is not a trend", () => {
  const onSlowMachine = (latency: (minute: number) => number) =>
    run("latency p50", latency).map((sample) =>
      sample.atMs > 85 * 60_000 ? { ...sample, values: { ...sample.values, "machine cpu": 130 } } : sample,
    );
  const doubling = (minute: number) => (minute > 85 ? 200 : 100);
  expect(rising(run("latency p50", doubling))).toEqual(["latency p50"]);
  expect(rising(onSlowMachine(doubling))).toEqual([]);
  expect(rising(onSlowMachine((minute) => doubling(minute) + minute / 6))).toEqual(["latency p50"]);
});

test("growth that begins in the last twenty minutes is a trend", () => {
  expect(rising(run("retained objects", (minute) => 100 + Math.max(0, minute - 100) * 2))).toEqual([
    "retained objects",
  ]);
});

test("growth during the warm-up is not a trend", () => {
  expect(rising(run("retained objects", (minute) => Math.min(minute, WARM_UP_MS / 60_000) * 5))).toEqual([]);
});

test("samples taken during faults are excluded from the trend", () => {
  const isFaulty = (minute: number) => minute > 70;
  const latency = (minute: number) => (isFaulty(minute) ? minute * 100 : 100);
  expect(rising(run("latency p99", latency))).toEqual(["latency p99"]);
  expect(rising(run("latency p99", latency, isFaulty))).toEqual([]);
});

test("a series that was not measured does not pass", () => {
  const samples = run("", () => 0).map(({ values: { "retained objects": _, ...values }, ...rest }) => ({
    ...rest,
    values,
  }));
  expect(rising(samples)).toEqual(["retained objects"]);
});

test("the plot has a line for each series, even if the run ended before its first sample", () => {
  for (const samples of [run("retained objects", sawtooth), []])
    expect(plot("a run", samples, [{ beganMs: 0, endedMs: 1 }]).match(/<polyline/g)).toHaveLength(NAMES.length);
});
