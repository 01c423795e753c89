/** Formats the `kontiki perf` report: the measurements, and caveats about their validity. */
import { counted, thousands } from "../../platform/base/plurals.js";
import { table } from "../../platform/base/terminal-table.js";
import type { CommandResult } from "../common/command-result.js";
import { sizeText } from "../../platform/format/sizes.js";
import type { PerfOptions, TestName } from "./options.js";
import type { TestResult } from "./json-test-result.js";
import type { Topic } from "./topic.js";

/** The conventional exit code after Ctrl-C. */
export const STOPPED = 130;
/** If the write limit ends a test sooner than this, the result says little about disk performance. */
const SHORT_SECONDS = 3;
/**
 * A fixed-rate test that overruns its planned duration by more than this has missed its rate. A smaller overrun is just
 * the latency of the last records.
 */
const OVERRUN = { share: 0.05, seconds: 0.5 };
/**
 * The network counts as the bottleneck if the round trip takes at least `ms`, and at least `share` of the median
 * latency.
 */
const DISTANT = { share: 0.6, ms: 2 };

export interface Findings {
  readonly topic: Topic & { readonly isRemoved: boolean };
  readonly options: PerfOptions;
  /** 0 if nothing was written. */
  readonly limitBytes: number;
  readonly roundTripMs: number;
  readonly results: readonly TestResult[];
  readonly isStopped: boolean;
  readonly failures: readonly string[];
}

const LATENCY_OF: { readonly [test in TestName]: string } = {
  produce: "a record until it is acknowledged",
  consume: "a fetch",
  "end-to-end": "a record until it is fetched",
};

export function perfReport(findings: Findings): CommandResult {
  const { topic, options, limitBytes, roundTripMs, results, isStopped, failures } = findings;
  const { size, acks, batchSize, compression, connections, inFlight, warmUp } = options;
  const notes = [
    ...results.flatMap((one) => notesOn(one, findings).map((note) => `${one.test}: ${note}`)),
    ...(isStopped ? [`stopped${results.length === 0 ? " before anything was measured" : " early"}`] : []),
  ];
  const fate = topic.isRemoved ? " (temporary, removed)" : topic.isOwn && options.keep === true ? " (kept)" : "";
  const how = [
    ...(limitBytes === 0 ? [] : [`records of ${sizeText(size)}`, `batches up to ${sizeText(batchSize)}`]),
    ...(limitBytes === 0 ? [] : [`acks=${acks}`, ...(compression === "none" ? [] : [compression])]),
    `${counted(connections, "connection")} to each broker`,
  ];
  const text = [
    `${topic.name}${fate}: ${counted(topic.partitions, "partition")}, ${counted(topic.replicas, "replica")} each`,
    `${how.join(", ")}; round trip ${msText(roundTripMs)} ms`,
    ...(results.length === 0 ? [] : ["", figures(results), "", ...legend(results, options)]),
    ...(notes.length + failures.length === 0 ? [] : [""]),
    ...notes.map((note) => `note: ${note}`),
    ...failures.map((failure) => `failed: ${failure}`),
  ].join("\n");
  const { name, partitions, replicas, isOwn: created, isRemoved: removed } = topic;
  const data = {
    topic: { name, partitions, replicas, created, removed },
    settings: { size, acks, batchSize, compression, connections, inFlight, warmUpMs: warmUp, maxBytes: limitBytes },
    roundTripMs: Number(roundTripMs.toFixed(3)),
    tests: results,
    stopped: isStopped,
    notes,
    failures,
  };
  return { text, data, exitCode: failures.length > 0 ? 1 : isStopped ? STOPPED : 0 };
}

function figures(results: readonly TestResult[]): string {
  const rows = results.map(({ test, records, recordsPerSecond: rate, bytesPerSecond, latencyMs }) => [
    test,
    { figure: thousands(records) },
    { figure: rate < 10 ? rate.toFixed(1) : thousands(Math.round(rate)) },
    { figure: (bytesPerSecond / 2 ** 20).toFixed(bytesPerSecond < 10 * 2 ** 20 ? 2 : 1) },
    ...(["p50", "p95", "p99", "p999", "max"] as const).map((one) => ({
      figure: latencyMs === null ? "-" : msText(latencyMs[one]),
    })),
  ]);
  return table(["TEST", "RECORDS", "RECORDS/S", "MIB/S", "P50", "P95", "P99", "P99.9", "MAX"], rows);
}

function legend(results: readonly TestResult[], { acks, compression }: PerfOptions): readonly string[] {
  const isClean = results.every((one) => Object.keys(one.errors).length + one.retries + one.throttled === 0);
  const lines = results.map(({ test, askedRate, seconds }) => {
    const what = test === "produce" && acks === "0" ? "a record until the leader has read it" : LATENCY_OF[test];
    const pace = askedRate === null ? "at full speed" : `at ${rateText(askedRate)}`;
    return `${test}: ${seconds.toFixed(seconds < 1 ? 2 : 1)} s ${pace}; latency in ms of ${what}`;
  });
  const [first] = results.filter((one) => compression !== "none" && one.bytes !== one.wireBytes);
  if (first !== undefined)
    lines.push(
      `MIB/S is before compression; the compressed size was ${Math.round((100 * first.wireBytes) / first.bytes)} % of the original`,
    );
  return isClean ? [...lines, "no errors, retries or throttling"] : lines;
}

/** Lists reasons why the results may not reflect the capacity of a healthy cluster. */
export function notesOn(result: TestResult, { roundTripMs, limitBytes }: Pick<Findings, "roundTripMs" | "limitBytes">) {
  const { askedRate, endedBy, latencyMs, retries, throttled, leaderChanges, unsent, missing } = result;
  const errors = Object.entries(result.errors).map(([name, count]) => `${name} ${thousands(count)} ×`);
  const overrun = result.seconds - result.records / (askedRate ?? Infinity);
  const isBehind = askedRate !== null && overrun > Math.max(OVERRUN.seconds, OVERRUN.share * result.seconds);
  const isDistant = roundTripMs >= DISTANT.ms && roundTripMs >= DISTANT.share * (latencyMs?.p50 ?? Infinity);
  const isCut = endedBy === "bytes";
  return [
    errors.length > 0 && `errors: ${errors.join(", ")}; ${thousands(retries)} ${retries === 1 ? "retry" : "retries"}`,
    leaderChanges > 0 && `${counted(leaderChanges, "partition")} changed leader during the test`,
    throttled > 0 &&
      `a quota throttled ${counted(throttled, "request")}, for ${(result.throttledMs / 1_000).toFixed(1)} s in total`,
    isBehind &&
      `the target of ${rateText(askedRate)} was not reached: latency includes the time that records waited to be sent`,
    unsent > 0 && `${thousands(unsent)} scheduled records were never sent, and are excluded from the percentiles`,
    missing > 0 && `${thousands(missing)} records were sent and never arrived`,
    result.limitedByClient &&
      `this client was the bottleneck, busy ${Math.round(100 * result.clientBusy)} % of the time; run several clients concurrently`,
    askedRate === null &&
      isDistant &&
      !result.limitedByClient &&
      "the network round trip was the bottleneck, not the cluster; raise --connections",
    isCut &&
      `ended at the limit of ${sizeText(limitBytes)} for all tests${result.seconds < SHORT_SECONDS ? ", too soon for stable results" : ""}; --max-bytes raises the limit`,
  ].filter((note) => note !== false);
}

const rateText = (rate: number): string =>
  `${rate < 10 ? Number(rate.toFixed(2)) : thousands(Math.round(rate))} records/s`;

/** Formats milliseconds with three digits, or as a whole number from 100 upward. */
export function msText(ms: number): string {
  return ms < 10 ? ms.toFixed(2) : ms < 100 ? ms.toFixed(1) : thousands(Math.round(ms));
}
