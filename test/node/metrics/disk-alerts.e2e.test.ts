/**
 * The chart's alerts on disks and replication, evaluated by Prometheus' promtool. Skipped if promtool is not on the
 * PATH.
 */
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
const [STALLED, CATCH_UP, SKEWED] = ["KontikiPartitionsStalled", "KontikiCatchUpStalled", "KontikiLeadershipSkewed"];
const SLOW_DISK = "KontikiDiskSlow";
const MEMORY = "KontikiMemoryShareFull";
const rules = groups
  .flatMap((group) => group.rules)
  .filter(
    ({ alert }) =>
      [SLOW, FAST, STALLED, CATCH_UP, SKEWED, SLOW_DISK, MEMORY].includes(alert) ||
      /Tier|NearlyFull|Corrupt|Scrub/.test(alert),
  );

/**
 * @param freeGib the free space at each minute, on a disk with a 1 GiB reserve.
 * @param firing the alerts expected at each minute
 */
function evaluate(freeGib: (minute: number) => number, firing: { readonly [minute: number]: readonly string[] }) {
  const series = (name: string, at: (minute: number) => number) => ({
    series: `kontiki_log_dir_${name}{job="kontiki"}`,
    values: Array.from({ length: MINUTES }, (_, minute) => Math.round(at(minute))).join(" "),
  });
  const input = [
    series("free_bytes", (minute) => freeGib(minute) * GIB),
    series("reserve_bytes", () => GIB),
    series("full", (minute) => (freeGib(minute) < 1 ? 1 : 0)),
  ];
  expectFiring(input, firing);
}

function expectFiring(input: readonly object[], firing: { readonly [minute: number]: readonly string[] }) {
  const checks = Object.entries(firing).map(([minute, names]) => ({
    expr: `count by (alertname) (ALERTS{alertstate="firing"})`,
    eval_time: `${minute}m`,
    exp_samples: names.map((name) => ({ labels: `{alertname="${name}"}`, value: 1 })),
  }));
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

test.runIf(hasPromtool)(
  "a disk that fills steadily in a day and a half raises a warning more than a day in advance",
  () => evaluate((minute) => 100 - minute / 22, { 60: [], 180: [SLOW], 599: [SLOW] }),
);

test.runIf(hasPromtool)("a burst that fills a disk in two hours is critical while five sixths are still free", () =>
  evaluate((minute) => Math.max(0.9, 100 - Math.max(0, minute - 400) / 1.2), { 400: [], 421: [FAST], 599: [] }),
);

test.runIf(hasPromtool)("a disk on which retention frees a segment each hour raises no alert", () =>
  evaluate((minute) => 30 - (minute % 60) / 60, { 30: [], 155: [], 179: [], 359: [], 599: [] }),
);

const constant = (name: string, value: number, labels = 'instance="a"') => ({
  series: `kontiki_${name}{job="kontiki",${labels}}`,
  values: `${value}x30`,
});

test.runIf(hasPromtool)("a stalled partition alerts after a minute", () => {
  expectFiring([constant("partitions_stalled", 1)], { 0: [], 1: [STALLED] });
  expectFiring([constant("partitions_stalled", 0)], { 20: [] });
});

test.runIf(hasPromtool)("a slow disk alerts after two minutes", () => {
  const slow = (value: number) => constant("log_dir_slow", value, 'instance="a",logdirectory="/data"');
  expectFiring([slow(1)], { 1: [], 2: [SLOW_DISK] });
  expectFiring([slow(0)], { 20: [] });
});

test.runIf(hasPromtool)(
  "a stalled replica catch-up raises an alert unless the follower is receiving data from that leader",
  () => {
    const idle = constant("catch_up_idle_seconds", 60, 'instance="a",leader="1",follower="2"');
    const receiving = (leader: number) =>
      constant("catch_up_receiving_seconds", 60, `instance="b",leader="${leader}",follower="2"`);
    expectFiring([idle, receiving(3)], { 4: [], 5: [CATCH_UP] });
    expectFiring([idle, receiving(1)], { 20: [] });
  },
);

test.runIf(hasPromtool)("leadership skew alerts starting at a fifth of a broker's partitions", () => {
  const leaders = constant("replicas_leaders", 100);
  expectFiring([leaders, constant("partitions_not_preferred", 20)], { 14: [], 15: [SKEWED] });
  expectFiring([leaders, constant("partitions_not_preferred", 19)], { 20: [] });
});

test.runIf(hasPromtool)("an alert fires while requests are rejected for lack of memory", () => {
  const rejections = { ...constant("memory_rejections_total", 0), values: "0x4 1+1x5 6x20" };
  expectFiring([rejections], { 4: [], 7: [MEMORY], 20: [] });
});

test.runIf(hasPromtool)("a disk that fills with uploaded segments alerts only if the uploads stop", () => {
  const disk = (name: string, gib: number, step: number) => ({
    ...constant(`log_dir_${name}`, 0),
    values: `${gib * GIB}${step < 0 ? "" : "+"}${step * GIB}x200`,
  });
  const filling = [
    disk("free_bytes", 105, -0.5),
    disk("log_bytes", 0, 0.5),
    disk("reserve_bytes", 1, 0),
    disk("full", 0, 0),
  ];
  const all = { 195: [SLOW, FAST, "KontikiDiskNearlyFull"] };
  expectFiring([...filling, disk("uploaded_bytes", 0, 0.5)], { 60: [], 195: [] });
  expectFiring([...filling, disk("uploaded_bytes", 0, 0)], all);
  expectFiring(filling, all);
});

test.runIf(hasPromtool).each([
  ["no-bucket", "KontikiTierFailing"],
  ["upload-failing", "KontikiTierFailing"],
  ["bucket-failing", "KontikiTierFailing"],
  ["object-lost", "KontikiTierObjectLost"],
  ["source-running", "KontikiTierDeletionSuspended"],
  ["foreign-claim", "KontikiTierDeletionSuspended"],
  ["claim-failing", "KontikiTierDeletionSuspended"],
])("%s raises %s", (cause, alert) => {
  const input = [constant("tier_problem", 1, `cause="${cause}"`), constant("tier_upload_lag_seconds", 901)];
  expectFiring(input, { 0: [], 5: [alert], 30: [alert, "KontikiTierUploadsBehind"] });
});

test.runIf(hasPromtool)("a repair warns for an hour, and a replica that stays corrupt alerts after ten minutes", () => {
  const repairs = { ...constant("repairs_total", 0), values: "0x9 1x100" };
  expectFiring([repairs], { 9: [], 10: ["KontikiCorruptionFound"], 75: [] });
  expectFiring([constant("corrupt_replicas", 1)], { 9: [], 10: ["KontikiReplicasCorrupt"] });
});

test.runIf(hasPromtool)("a scrub alerts if its last completion is more than 30 days ago", () => {
  const completed = (daysAgo: number) => ({
    ...constant("scrub_last_completion_timestamp_seconds", 0),
    values: `${-daysAgo * 86_400}x100`,
  });
  expectFiring([completed(29)], { 90: [] });
  expectFiring([completed(31)], { 59: [], 60: ["KontikiScrubOverdue"] });
});
