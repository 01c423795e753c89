/**
 * `kontiki compare` as users run it: what it reports about fairness and safety, and that it leaves no processes or
 * files behind, even if it is interrupted.
 */
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, expect, test } from "vitest";
import { procFile } from "../../src/platform/host/process/signals.js";
import type { Results } from "../../src/testing/lab/compare/benchmark-result-types.js";
import { launchKontiki } from "../launch.mjs";
import { until } from "./cluster.js";

const folder = mkdtempSync(join(tmpdir(), "kontiki-compared-"));
afterEach(() => {
  for (const name of readdirSync(folder)) rmSync(join(folder, name), { recursive: true });
});

afterAll(() => rmSync(folder, { recursive: true }));

/** The command writes its temporary files under `folder`. */
const compare = (...words: readonly string[]) =>
  launchKontiki(["compare", ...words], { env: { TMPDIR: folder, NODE_DISABLE_COMPILE_CACHE: "1" } });

test("Raft and ZooKeeper are compared with equal leases, and a deposed controller's commands do nothing", async () => {
  const file = join(folder, "results.json");
  const { printed, ended } = compare("--rounds", "1", "--metrics", "stale-commands", "--json", "--out", file);
  expect(await ended, printed.stderr).toBe(0);
  const { conditions, measurements } = JSON.parse(printed.stdout) as Results;
  expect(conditions.notes).toEqual([]);
  expect(conditions.leases).toEqual([
    { arm: "raft", askedMs: 2_000, negotiatedMs: 2_000 },
    { arm: "zookeeper-design", askedMs: 2_000, negotiatedMs: 2_000 },
  ]);
  const stale = measurements.filter((one) => one.metric === "stale-commands");
  expect(stale.map(({ arm, value }) => [arm, value])).toEqual([
    ["raft", 0],
    ["zookeeper-design", 0],
  ]);
  expect(readdirSync(folder)).toEqual(["results.json"]);

  const replayed = compare("--replay", file);
  expect(await replayed.ended).toBe(0);
  expect(replayed.printed.stdout).toContain("No command of an old controller was accepted");
});

test("--quick times failover, shutdown and restart on Raft and ZooKeeper; failover phases sum to the total", async () => {
  const { printed, ended } = compare("--quick", "--partitions", "100", "--json");
  expect(await ended, printed.stderr).toBe(0);
  const { measurements } = JSON.parse(printed.stdout) as Results;
  const cases = ["controller-failover frozen", "controlled-shutdown ", "broker-restart ", "controller-failover killed"];
  expect(measurements.map((one) => `${one.arm} ${one.metric} ${one.case}`)).toEqual(
    ["raft", "zookeeper-design"].flatMap((arm) => cases.map((one) => `${arm} ${one}`)),
  );
  for (const { phases, value } of measurements.filter((one) => one.metric === "controller-failover"))
    expect(Object.values(phases ?? {}).reduce((sum, ms) => sum + ms, 0)).toBeCloseTo(value, 1);
});

test("a failed benchmark prints the other results, and exits with 1", async () => {
  const { child, printed, ended } = compare("--arms", "raft,raft", "--rounds", "1", "--metrics", "stale-commands");
  const pids = () => childrenOf(child.pid ?? 0);
  await until(60_000, "its nodes run", () => pids().length >= 3);
  for (const pid of pids()) process.kill(pid, "SIGKILL");
  expect(await ended).toBe(1);
  expect(printed.stderr).toContain("the results are incomplete");
  expect(printed.stdout).toContain("No command of an old controller was accepted");
});

test.each([
  [["--quick", "--out", "."], 1, "cannot write .: it is a directory"],
  [["--quick", "--report", "package.json/a.html"], 1, "its directory is a file"],
  [["--replay", "."], 1, "is a directory, not a file"],
  [["--replay", "a.json", "--report", "./a.json"], 2, "would overwrite the results"],
])("%j fails before it measures", async (words, code, message) => {
  const { printed, ended } = compare(...words);
  expect(await ended).toBe(code);
  expect(printed.stderr.trimEnd().split("\n")).toEqual([expect.stringContaining(message)]);
});

test("an interrupted run leaves no process or file behind, and does not save empty results", async () => {
  const words = ["--arms", "raft,raft", "--metrics", "split-brain", "--out", join(folder, "results.json")];
  const { child, printed, ended } = compare(...words);
  const pids = () => childrenOf(child.pid ?? 0);
  await until(60_000, "its nodes run", () => pids().length >= 3);
  const started = pids();
  child.kill("SIGINT");
  expect(await ended, printed.stderr).toBe(130);
  expect(printed.stderr).toContain("interrupted");
  expect(printed.stderr).not.toContain("failed");
  expect(started.filter(isAlive)).toEqual([]);
  expect(readdirSync(folder)).toEqual([]);
});

function childrenOf(pid: number): readonly number[] {
  return readdirSync("/proc")
    .filter((name) => /^\d+$/.test(name))
    .map(Number)
    .filter((one) => parentOf(one) === pid);
}

function parentOf(pid: number): number | null {
  const text = procFile(`${pid}/stat`);
  return text === "" ? null : Number(text.slice(text.lastIndexOf(")") + 2).split(" ")[1]);
}

/** A zombie process does not count as alive. */
function isAlive(pid: number): boolean {
  const text = procFile(`${pid}/stat`);
  return text !== "" && text.slice(text.lastIndexOf(")") + 2)[0] !== "Z";
}
