/** Invalid options are rejected with one line that lists the valid ones, and a run can be repeated from its output. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { UserError } from "../../src/client/cluster/errors.js";
import { drawOptions, replayCommand, simulate, type SimulateOptions } from "../../src/cli/simulate/simulate.js";
import { LiveLine } from "../../src/cli/output/live-line.js";

const good = { coordination: "raft", faults: "swarm" } as const;
const options: SimulateOptions = { ...good, seed: "1", seeds: 1 };

let printed = "";
let told = ""; // the output on stderr
beforeEach(() => {
  printed = told = "";
  vi.spyOn(process.stdout, "write").mockImplementation((text) => ((printed += String(text)), true));
  vi.spyOn(process.stderr, "write").mockImplementation((text) => ((told += String(text)), true));
});
afterEach(() => vi.restoreAllMocks());

test.each([
  [{ ...good, faults: "kill,earthquake" }, "earthquake"],
  [{ ...good, faults: "kill,zookeeper-killed" }, "zookeeper-killed requires --coordination zookeeper"],
  [{ ...good, nodes: 0 }, "--nodes"],
  [{ ...good, nodes: 12 }, "--nodes"],
  [{ ...good, minutes: NaN }, "--minutes"],
  [{ ...good, minutes: 0 }, "--minutes"],
])("rejects %o", (options, told) => {
  expect(() => drawOptions(options)).toThrow(UserError);
  expect(() => drawOptions(options)).toThrow(told);
});

test("a list of fault kinds may contain spaces, and omitted options are derived from the seed", () => {
  expect(drawOptions({ ...good, faults: "kill, freeze" })).toEqual({ faults: ["kill", "freeze"] });
  expect(drawOptions({ ...good, faults: "none", nodes: 9, minutes: 2 })).toEqual({
    faults: "none",
    nodes: 9,
    faultsMs: 120_000,
  });
});

test("options that would have no effect are rejected", async () => {
  await expect(simulate({ ...options, shrink: true })).rejects.toThrow("--keep");
  await expect(simulate({ ...options, seeds: 2, history: "never-written" })).rejects.toThrow("--history");
  await expect(simulate({ ...options, seeds: 2, watch: true })).rejects.toThrow("--watch: works with a single seed");
  await expect(simulate({ ...options, port: 8080 })).rejects.toThrow("--port: requires --watch");
  await expect(simulate({ ...options, seeds: 2, faults: "earthquake" })).rejects.toThrow("earthquake");
});

test("a run of many seeds fails if its processes die", async () => {
  // The sources contain no main.js, so each process exits immediately.
  await expect(simulate({ ...options, seeds: 2 })).rejects.toThrow(
    "0 of 2 seeds ran; a simulation process exited with code 1",
  );
});

test("the command that repeats a run has all options that determined its plan, quoted for a shell", () => {
  expect(replayCommand(good, "7")).toBe("kontiki simulate --seed 7");
  expect(replayCommand({ ...good, faults: "kill, freeze", nodes: 3, minutes: 0.5 }, "it's 1")).toBe(
    "kontiki simulate --seed 'it'\\''s 1' --nodes 3 --faults 'kill, freeze' --minutes 0.5",
  );
  expect(replayCommand({ ...good, coordination: "zookeeper" }, "7")).toBe(
    "kontiki simulate --seed 7 --coordination zookeeper",
  );
  expect(replayCommand({ ...good, nodes: 3, plan: "kept plans/a.json" }, "7")).toBe(
    "kontiki simulate --plan 'kept plans/a.json'",
  );
});

test("the history of a run is written as lines of JSON", async () => {
  const folder = mkdtempSync(join(tmpdir(), "kontiki-history-"));
  try {
    const history = join(folder, "history.ndjson");
    await simulate({ ...options, nodes: 1, faults: "none", minutes: 0.02, history });
    expect(printed).toContain("no violation");
    const entries = readFileSync(history, "utf8")
      .trimEnd()
      .split("\n")
      .map((line) => JSON.parse(line) as { readonly f: string; readonly type?: string });
    expect(entries.some(({ f, type }) => f === "write" && type === "ok")).toBe(true);
    // members that use the consumer protocol keep running after the end
    expect(entries.findLast(({ f }) => f !== "held")?.f).toBe("over");
  } finally {
    rmSync(folder, { recursive: true });
  }
}, 60_000);

test("a run is repeated from its JSON output, however that was saved", async () => {
  const folder = mkdtempSync(join(tmpdir(), "kontiki-plans-"));
  const file = join(folder, "plan.json");
  const play = async (from: Pick<SimulateOptions, "plan">) => {
    printed = "";
    await simulate({ ...options, nodes: 1, faults: "none", minutes: 0.02, json: true, ...from });
    return printed;
  };
  const traceOf = (text: string) =>
    (JSON.parse(text) as { readonly result: { readonly traceHash: string } }).result.traceHash;
  const refused = async (content: string | Buffer) => {
    writeFileSync(file, content);
    return simulate({ ...options, plan: file }).then(
      () => "played",
      (error: unknown) => `${(error as Error).name}: ${(error as Error).message.replace(file, "F")}`,
    );
  };
  try {
    const output = await play({});
    for (const saved of [
      output,
      `\ufeff${output.replaceAll("\n", "\r\n")}`,
      Buffer.from(`\ufeff${output}`, "utf16le"),
    ]) {
      writeFileSync(file, saved);
      expect(traceOf(await play({ plan: file }))).toBe(traceOf(output));
    }
    expect(await refused("null")).toBe("UsageError: --plan: F: a plan must be an object { … }, not null");
    const cut = output.indexOf(",", 400) + 1;
    expect(await refused(output.slice(0, cut))).toBe(`UsageError: --plan: F: truncated at line 1, column ${cut + 1}`);
    expect(
      await refused(output.replace('"offsets.topic.num.partitions":"', '"offsets.topic.num.partitions":"x')),
    ).toMatch(/^UsageError: --plan: F: settings: .*offsets\.topic\.num\.partitions/);
    await expect(simulate({ ...options, plan: folder })).rejects.toThrow(/^--plan: .* is a directory, not a file$/);
    await expect(simulate({ ...options, plan: join(folder, "none") })).rejects.toThrow(
      /^--plan: file \S+ does not exist/,
    );
  } finally {
    rmSync(folder, { recursive: true });
  }
}, 60_000);

test("without a terminal, a long run periodically prints its progress as whole lines", () => {
  const uptime = vi.spyOn(process, "uptime").mockReturnValue(5);
  const line = new LiveLine(null);
  line.show(() => "at once");
  for (const [seconds, text] of [
    [14.9, "early"],
    [15, "first"],
    [20, "between"],
    [25, "second"],
  ] as const) {
    uptime.mockReturnValue(seconds);
    line.show(() => text);
  }
  line.end();
  expect(told).toBe("first\nsecond\n");
  expect(printed).toBe("");
});
