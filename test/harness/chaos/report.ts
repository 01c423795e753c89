/** The human-readable output of a run: a live status line, and a table at the end. */
import { table } from "../../../src/platform/base/terminal-table.js";
import type { InjectedFault } from "./fault-runner.js";
import type { Result } from "./run.js";

export function clock(ms: number): string {
  const seconds = Math.floor(ms / 1_000);
  return `${String(Math.floor(seconds / 60)).padStart(2, "0")}:${String(seconds % 60).padStart(2, "0")}`;
}

export function injectedText({ fault, beganMs, endedMs, seen, why }: InjectedFault): string {
  return `${clock(beganMs)}  ${fault.kind}${fault.nodes.length === 0 ? "" : ` node ${fault.nodes.join(",")}`}, ${((endedMs - beganMs) / 1_000).toFixed(1)} s: ${seen ?? `NO EFFECT: ${why}`}`;
}

/** On a terminal, each line overwrites the previous one. Otherwise a new line is printed periodically. */
export class LiveLine {
  #toldMs = -Infinity;

  constructor(
    readonly out: NodeJS.WriteStream,
    readonly everyMs = out.isTTY ? 0 : 15_000,
  ) {}

  show(text: string): void {
    if (performance.now() - this.#toldMs < this.everyMs) return;
    this.#toldMs = performance.now();
    this.out.write(this.out.isTTY ? `\r\x1b[K${text}` : `${text}\n`);
  }

  say(text: string): void {
    this.out.write(this.out.isTTY ? `\r\x1b[K${text}\n` : `${text}\n`);
  }
}

export function resultText(result: Result): string {
  const { faults, requests, acknowledged, longestSilenceMs, violations, invalid } = result;
  const kinds = [...new Set(faults.map(({ kind }) => kind))].sort();
  const rows = kinds.map((kind) => {
    const ours = faults.filter((one) => one.kind === kind);
    return [kind, ours.length, ours.filter(({ seen }) => seen !== null).length];
  });
  const lines = [
    table(["FAULT", "PLANNED", "TOOK EFFECT"], rows),
    "",
    `${faults.filter(({ seen }) => seen !== null).length} faults of ${rows.filter(([, , took]) => Number(took) > 0).length} kinds took effect, of ${faults.length} planned`,
    `${acknowledged.toLocaleString("en")} records acknowledged (acks=all), ${result.read.toLocaleString("en")} found in the end; longest time without an acknowledgement ${(longestSilenceMs / 1_000).toFixed(1)} s`,
    `requests: ${requests.ok} ok, ${requests.failed} failed, ${requests.unknown} unknown (${Math.round(result.okShare * 100)} % ok)`,
    ...(result.bucket === undefined
      ? []
      : [
          `data objects in the bucket: ${result.bucket.writes} writes, ${result.bucket.reads} reads, ${result.bucket.removals} removals`,
        ]),
    `well again ${typeof result.recoveredMs === "number" ? `${(result.recoveredMs / 1_000).toFixed(1)} s after the last fault` : `NOT: ${result.recoveredMs}`}`,
    ...Object.entries(result.errors).map(([message, count]) => `nodes said ${count} times: ${message}`),
    ...result.skipped.map(({ kind, why }) => `SKIPPED ${kind}: ${why}`),
    ...violations.map(({ rule, atMs, text }) => `VIOLATION ${rule} at ${clock(atMs)}: ${text}`),
    ...invalid.map((why) => `INVALID: ${why}`),
    `seed ${result.seed}: ${verdict(result)}`,
  ];
  return lines.join("\n");
}

export function verdict({
  violations,
  invalid,
}: Pick<Result, "violations" | "invalid">): "green" | "FAILED" | "INVALID" {
  return violations.length > 0 ? "FAILED" : invalid.length > 0 ? "INVALID" : "green";
}
