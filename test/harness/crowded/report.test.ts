/** Tests the pure functions of the overloaded-machine run. The run itself is started by hand. */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { describe, expect, test } from "vitest";

type Script = { readonly [name: string]: (...values: unknown[]) => unknown };

/** The scripts have no types. */
async function call<T>(file: string, name: string, ...values: unknown[]): Promise<T> {
  const script = (await import(pathToFileURL(join(__dirname, file)).href)) as Script;
  return script[name]?.(...values) as T;
}

describe("a schedule", () => {
  const kinds = ["throttle", "stalled-syncs", "memory", "deletion"];
  const draw = (seed: number, forMs: number) =>
    call<{ kind: string; nodes: number[] }[]>("schedule.mjs", "drawSchedule", { seed, forMs, kinds });

  test("is determined by its seed, and a shorter schedule is a prefix of a longer one", async () => {
    const short = await draw(1, 300_000);
    expect((await draw(1, 3_600_000)).slice(0, short.length)).toEqual(short);
    expect(await draw(2, 300_000)).not.toEqual(short);
  });

  test("has every kind of disturbance within two minutes, both on one node and on all nodes", async () => {
    for (let seed = 0; seed < 20; seed++)
      expect(new Set((await draw(seed, 120_000)).map(({ kind, nodes }) => `${kind} ${nodes.length}`)).size).toBe(6);
  });
});

describe("records", () => {
  const SENT = ["0:0", "0:1", "1:0", "1:1"];
  const count = (stored: string[], consumed = SENT) =>
    call<object>("report.mjs", "countRecords", {
      acknowledged: new Map([["a-0", SENT]]),
      stored: new Map([["a-0", stored]]),
      consumed: new Map([["a-0", new Set(consumed)]]),
    });
  const NONE = { acknowledged: 4, duplicated: 0, reordered: 0, lost: 0, unconsumed: 0 };

  test.each([
    ["stored as they were sent", SENT, {}, 0],
    ["stored without an acknowledgement", [...SENT, "2:0"], {}, 0],
    ["of a batch that was retried", ["0:0", "0:1", ...SENT], { duplicated: 2 }, 0],
    ["whose copy came late", [...SENT, "0:0", "0:1"], { duplicated: 2, reordered: 2 }, 0],
    ["missing in the log", SENT.slice(1), { lost: 1 }, 1],
  ])("%s are classified correctly", async (_name, stored, counts, code) => {
    const records = await count(stored);
    expect(records).toEqual({ ...NONE, ...counts });
    expect(await call("report.mjs", "exitCode", { records, faults: [] })).toBe(code);
  });

  test("that the group has skipped fail the run", async () => {
    const records = await count(SENT, SENT.slice(1));
    expect(await call("report.mjs", "exitCode", { records, faults: [] })).toBe(1);
  });

  test("that were not read, or a node that has exited, make the run incomplete", async () => {
    expect(await call("report.mjs", "exitCode", { records: null, faults: [] })).toBe(2);
    expect(await call("report.mjs", "exitCode", { records: NONE, faults: ["node 1 has ended"] })).toBe(2);
  });
});

describe("the report", () => {
  const report = (observed: object) =>
    call<object>("report.mjs", "makeReport", {
      about: { longestSendMs: {} },
      records: null,
      startMs: 1_000,
      disturbances: [{ kind: "throttle", nodes: [1], percent: 5, fromMs: 20_000, toMs: 30_000 }],
      ...{ events: [], sightings: [], lines: [], errors: [], faults: [] },
      ...observed,
    });
  const topics = [{ topic: "a", partitions: [0, 1] }];
  const moved = { kind: "leader-elected", atMs: 25_000, previous: 1, leader: 2, cause: "silence", topics };
  const seen = (partition: string, atMs = 25_300) => ({
    kind: "leader",
    atMs,
    node: 1,
    to: 2,
    partitions: [partition],
  });
  const elections = [
    { kind: "controller-elected", atMs: 500, node: 1, term: 1 },
    { kind: "node-paused", atMs: 24_900, node: 1, forMs: 900 },
    { kind: "controller-elected", atMs: 25_000, node: 2, term: 2 },
  ];

  test("counts a change only once if it was both logged and observed, with its cause and the disturbance", async () => {
    expect(await report({ events: [moved], sightings: [seen("a-0"), seen("a-1")] })).toMatchObject({
      counts: { leader: 2 },
      withoutCause: 0,
      changes: [{ cause: "silence", during: [{ kind: "throttle" }] }],
    });
  });

  test("reports a change that was observed but not logged as having no cause", async () => {
    const made = await report({ events: [moved], sightings: [seen("a-0"), seen("a-2"), seen("a-1", 90_000)] });
    expect(made).toMatchObject({ counts: { leader: 4 }, withoutCause: 2 });
    expect(await call("report.mjs", "reportText", made)).toMatch(
      /a-1\n +cause: +NONE LOGGED\n +during: no disturbance/,
    );
  });

  test("accepts neither a symptom nor the word unknown as a cause", async () => {
    expect(await report({ events: [...elections, { ...moved, cause: "unknown" }] })).toMatchObject({
      counts: { controller: 1 },
      withoutCause: 3,
      changes: [{ node: 1, to: 2, symptoms: [{ kind: "node-paused" }] }, {}],
    });
  });

  test("finds the cause of a controller change in another node's event", async () => {
    const lost = { kind: "quorum-leader-lost", atMs: 24_950, by: 3, term: 1, cause: "silence" };
    expect(await report({ events: [...elections, lost] })).toMatchObject({ changes: [{ cause: "silence (node 3)" }] });
  });

  test("counts client errors by name, from the start of the run", async () => {
    const errors = [500, 21_000, 60_000].map((atMs) => ({ atMs, client: "admin", name: "NOT_COORDINATOR" }));
    expect(await report({ errors })).toMatchObject({
      clientErrors: { NOT_COORDINATOR: { count: 2, during: { throttle: 1, "no disturbance": 1 } } },
    });
  });
});
