/** The chart's alerts on disks that fill up, evaluated by Prometheus' own promtool. Skipped where that is not on the PATH. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { expect, test } from "vitest";
import { parse } from "yaml";

const RULES = resolve(__dirname, "../../../deploy/chart/alerts/cluster.yaml");
const hasPromtool = spawnSync("promtool", ["--version"]).status === 0;
const GIB = 2 ** 30;
const MINUTES = 600;
const [SLOW, FAST] = ["KontikiDiskFillsUp", "KontikiDiskFillsUpFast"];
const { groups } = parse(readFileSync(RULES, "utf8")) as { groups: { rules: { alert: string }[] }[] };
const rules = groups.flatMap((group) => group.rules).filter(({ alert }) => alert === SLOW || alert === FAST);

/** @param freeGib by the minute, of a disk with a reserve of 1 GiB. @param firing by the minute, the alerts that fire */
function evaluate(freeGib: (minute: number) => number, firing: { readonly [minute: number]: readonly string[] }) {
  const series = (name: string, at: (minute: number) => number) => ({
    series: `kontiki_log_dir_${name}{job="JOB"}`,
    values: Array.from({ length: MINUTES }, (_, minute) => Math.round(at(minute))).join(" "),
  });
  const checks = Object.entries(firing).map(([minute, names]) => ({
    expr: `count by (alertname) (ALERTS{alertstate="firing"})`,
    eval_time: `${minute}m`,
    exp_samples: names.map((name) => ({ labels: `{alertname="${name}"}`, value: 1 })),
  }));
  const input = [
    series("free_bytes", (minute) => freeGib(minute) * GIB),
    series("reserve_bytes", () => GIB),
    series("full", (minute) => (freeGib(minute) < 1 ? 1 : 0)),
  ];
  const tests = [{ interval: "1m", input_series: input, promql_expr_test: checks }];
  const folder = mkdtempSync(join(tmpdir(), "kontiki-alerts-"));
  try {
    writeFileSync(join(folder, "test.json"), JSON.stringify({ rule_files: ["rules.json"], tests }));
    writeFileSync(join(folder, "rules.json"), JSON.stringify({ groups: [{ name: "disks", rules }] }));
    const { status, stdout, stderr } = spawnSync("promtool", ["test", "rules", join(folder, "test.json")]);
    expect(status, `${String(stdout)}${String(stderr)}`).toBe(0);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

test.runIf(hasPromtool)("a disk that a steady rate fills in a day and a half warns more than a day before", () =>
  evaluate((minute) => 100 - minute / 22, { 60: [], 180: [SLOW], 599: [SLOW] }),
);

test.runIf(hasPromtool)("a burst that fills a disk in two hours is critical while five sixths are still free", () =>
  evaluate((minute) => Math.max(0.9, 100 - Math.max(0, minute - 400) / 1.2), { 400: [], 421: [FAST], 599: [] }),
);

test.runIf(hasPromtool)("a disk on which retention frees a segment each hour is no alarm", () =>
  evaluate((minute) => 30 - (minute % 60) / 60, { 30: [], 155: [], 179: [], 359: [], 599: [] }),
);
