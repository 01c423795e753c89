/** Compares the console's record browser with what `kontiki consume` reads. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { type Consumed, jsonOf } from "../../../src/tools/records/consume.js";
import { newRecords, recordsStep, StepTurns, wholeRecord } from "../../../src/tools/console-views/records-step.js";
import { deleteTopic } from "../../../src/tools/cluster/topics.js";
import { jsonLine } from "../../../src/console/page/records/byte-format-detection.js";
import { CODECS } from "../../../src/protocol/records/batch.js";
import type { RecordsQuery, RecordsStep } from "../../../src/protocol/reports/record-view-types.js";
import { type Draw, drawsFrom } from "../../draws.js";
import { DamagedCluster } from "../../broker/replication/damaged-cluster.js";
import { merged, placeOf, queryOf, RecordsStage } from "./records-stage.js";

const SEEDS = Array.from({ length: Number(process.env["RECORDS_SEEDS"] ?? 2) }, (_, i) => i + 1);
const KEYS = ["paris", "Paris", "parisian", "rome", "", null] as const;

let cluster: DamagedCluster;
let stage: RecordsStage;
beforeAll(async () => {
  const settings = { "transaction.state.log.num.partitions": "1", "log.cleaner.backoff.ms": "100" };
  cluster = await DamagedCluster.make(3, settings);
  stage = new RecordsStage(cluster, await cluster.connect(1));
});
afterAll(() => cluster.end());

const pick = <T>(draw: Draw, ones: readonly T[]) => ones[draw(ones.length)] as T;
const placesOf = (steps: readonly RecordsStep[]) => steps.flatMap(({ records }) => records.map(placeOf));
const notesOf = (steps: readonly RecordsStep[]) => [...new Set(steps.flatMap(({ notes }) => notes))];
const step = (query: RecordsQuery, most = 50, cursor: string | null = null) =>
  recordsStep(stage.client, query, { cursor, maxRecords: most });
const textOf = (bytes: Uint8Array | null) => (bytes === null ? null : Buffer.from(bytes).toString());

/**
 * Writes random keys to random partitions, with skewed clocks, overlapping transactions, and batches from a few bytes
 * to more than one fetch.
 */
async function fill(topic: string, partitions: number, draw: Draw): Promise<void> {
  await stage.create(topic, partitions);
  const open: ((commits: boolean) => Promise<void>)[] = [];
  let timeMs = cluster.wallMs + 1_000_000; // later than the transaction markers, which a search by timestamp also finds
  for (let i = 0; i < 40; i++) {
    const padding = pick(draw, [0, 0, 0, 300, 30_000]);
    const records = Array.from({ length: 1 + draw(pick(draw, [3, 25])) }, () => {
      const value = draw(8) === 0 ? null : `${pick(draw, ["Ünï", "a.c", "abc"])}${"x".repeat(padding)}`;
      const headers = draw(5) === 0 ? [{ key: "trace", value: pick(draw, [null, Buffer.from("a.c")]) }] : [];
      return stage.record(pick(draw, KEYS), value, {
        timestamp: (timeMs += draw(3)) - pick(draw, [0, 0, 0, 40]),
        headers,
      });
    });
    if (draw(5) === 0) open.push(await stage.begin(topic, draw(partitions), records));
    else await stage.append(topic, draw(partitions), records, { codec: pick(draw, ["none", "none", ...CODECS]) });
    if (draw(3) === 0) await open.shift()?.(draw(2) === 0);
  }
  for (const end of open) await end(draw(2) === 0);
  await stage.settle();
}

function matches({ key, text }: RecordsQuery, record: Consumed): boolean {
  const parts = [record.key, record.value, ...record.headers.flatMap((one) => [Buffer.from(one.key), one.value])];
  const hasText = parts.some((part) => textOf(part)?.toLowerCase().includes(text.toLowerCase()));
  return (key === "" || textOf(record.key) === key) && (text === "" || hasText);
}

test.each(SEEDS)("pages of any size, search and start position equal the merged partitions: seed %i", async (seed) => {
  const draw = drawsFrom(seed);
  const [topic, partitions] = [`mixed-${seed}`, 1 + draw(6)];
  await fill(topic, partitions, draw);
  const logs = { committed: await stage.consumed(topic), all: await stage.consumed(topic, false) };
  for (let i = 0; i < 8; i++) {
    const { offset, timestamp } = pick(draw, logs.all);
    const query = queryOf(topic, {
      partition: pick(draw, ["", "", `${draw(partitions)}`]),
      from: pick(draw, ["", "", "beginning", `${offset}`, `@${timestamp}`]),
      key: pick(draw, ["", "", "paris"]),
      text: pick(draw, ["", "", "üNÏ", "a.c", "TRACE"]),
      uncommitted: draw(4) === 0,
    });
    const beginOf = (partition: number) => {
      if (!query.from.startsWith("@")) return Number(query.from) || 0;
      return logs.all.find((one) => one.partition === partition && one.timestamp >= timestamp)?.offset ?? Infinity;
    };
    const log = logs[query.uncommitted ? "all" : "committed"].filter((one) =>
      ["", `${one.partition}`].includes(query.partition),
    );
    const ahead = log.filter((one) => one.offset >= beginOf(one.partition));
    const wanted = merged(ahead, query.from === "" ? "older" : "newer").filter((one) => matches(query, one));

    const options = { maxRecords: pick(draw, [7, 30, 100]), stepBytes: pick(draw, [1, 200_000, 1 << 25]) };
    const steps = await stage.steps(query, options);
    const what = JSON.stringify({ query, options });
    expect(placesOf(steps), what).toEqual(wanted.map(placeOf));
    expect(notesOf(steps), what).toEqual([]);
    const total = (steps[0]?.searched ?? 0) + (steps[0]?.left ?? 0);
    expect(
      steps.reduce((sum, one) => sum + one.searched, 0),
      what,
    ).toBe(total);

    const at = draw(steps.length);
    const back = await stage.steps(query, { cursor: steps[at]?.back ?? null, maxRecords: 100 });
    const all = log.filter((one) => matches(query, one)).map(placeOf);
    expect([...placesOf(back), ...placesOf(steps.slice(at))].sort(), `back from step ${at} of ${what}`).toEqual(
      all.sort(),
    );
  }
});

test("no record is missed if a page needs more than one fetch", async () => {
  await stage.create("large", 1);
  for (let i = 0; i < 12; i++)
    await stage.append("large", 0, [stage.record(null, Buffer.alloc(i % 3 === 0 ? 10 : 400_000))]);
  expect(placesOf(await stage.steps(queryOf("large")))).toEqual(Array.from({ length: 12 }, (_, i) => `0:${11 - i}`));
});

test("paging crosses compaction gaps in both directions", async () => {
  const configs = {
    "cleanup.policy": "compact",
    "internal.segment.bytes": "4000",
    "min.cleanable.dirty.ratio": "0.01",
  };
  await stage.create("prices", 1, Object.entries(configs));
  for (let i = 0; i < 20; i++) {
    const records = Array.from({ length: 200 }, (_, n) =>
      stage.record(i % 6 === 0 && n === 70 ? `rare ${i}` : "k", "v"),
    );
    await stage.append("prices", 0, records);
  }
  let kept = await stage.consumed("prices");
  for (let tries = 0; kept.length > 500 && tries < 100; tries++, await stage.settle())
    kept = await stage.consumed("prices");
  kept = await stage.consumed("prices");
  expect(kept.length).toBeLessThan(500);
  expect(placesOf(await stage.steps(queryOf("prices"), { maxRecords: 20 }))).toEqual(kept.map(placeOf).reverse());
  expect(placesOf(await stage.steps(queryOf("prices", { from: "71" })))).toEqual(kept.slice(1).map(placeOf));
  await expect(wholeRecord(stage.client, "prices", 0, 71)).rejects.toThrow("has no record at offset 71");
});

test("among many partitions, a page fetches only those that may hold its next records", async () => {
  await stage.create("wide", 200);
  for (let i = 0; i < 200; i++) await stage.append("wide", (i * 7) % 200, [stage.record("k", "x".repeat(1_000))]);
  const all = await stage.consumed("wide");
  for (const [from, direction] of [
    ["", "older"],
    ["beginning", "newer"],
  ] as const) {
    const steps = await stage.steps(queryOf("wide", { from }), { stepBytes: 100_000 });
    expect(placesOf(steps)).toEqual(merged(all, direction).map(placeOf));
    expect(steps[0]?.records).toHaveLength(50);
  }
});

test("a download has the lines of consume --json, even for records that the list has truncated", async () => {
  await stage.create("odd", 1);
  const headers = [null, "", "a", "b".repeat(600)].map((one) => ({
    key: "h",
    value: one === null ? null : Buffer.from(one),
  }));
  const many = Array.from({ length: 40 }, (_, i) => ({ key: `${i}`, value: null }));
  await stage.append("odd", 0, [
    stage.record(null, null),
    stage.record("", ""),
    stage.record("\ufeffmarked", Buffer.from([0xff, 0, 1]), { key: Buffer.from([0, 42]) }),
    stage.record("k", "v", { headers }),
    stage.record("k", "v", { headers: many }),
    stage.record("k", "€".repeat(100_000)),
  ]);
  const { records } = await step(queryOf("odd", { from: "beginning" }));
  expect(records.map(({ isCut }) => isCut)).toEqual([false, false, false, true, true, true]);
  expect(records[5]?.value).toEqual({ data: "€".repeat(5_461), bytes: 300_000, isCut: true });
  const lines: string[] = [];
  for (const one of records)
    lines.push(jsonLine("odd", one.isCut ? await wholeRecord(stage.client, "odd", 0, one.offset) : one));
  expect(lines).toEqual((await stage.consumed("odd")).map((one) => textOf(jsonOf("odd", one))));
  expect(placesOf([await step(queryOf("odd", { key: "0x002a" }))])).toEqual(["0:2"]);
});

test("a batch that is too large when decompressed is reported, and its neighbors are shown", async () => {
  await stage.create("bomb", 1);
  for (const value of ["a", Buffer.alloc(33 << 20), "c"])
    await stage.append("bomb", 0, [stage.record(null, value)], { codec: "gzip" });
  const steps = await stage.steps(queryOf("bomb"));
  expect(placesOf(steps)).toEqual(["0:2", "0:0"]);
  expect(steps[0]?.records[0]?.codec).toBe("gzip");
  expect(notesOf(steps)).toEqual([expect.stringMatching(/^Offset 1 of partition 0 is omitted: .* more than 32 MiB/)]);
});

test("an open transaction is reported, and its records are shown on request", async () => {
  await stage.create("pay", 1);
  await stage.append("pay", 0, [stage.record(null, "before")]);
  const end = await stage.begin("pay", 0, [stage.record(null, "open")]);
  await stage.append("pay", 0, [stage.record(null, "after")]);
  const held = await step(queryOf("pay"));
  expect(placesOf([held])).toEqual(["0:0"]);
  expect(held.notes).toEqual([expect.stringContaining("An open transaction hides 2 offsets of partition 0")]);
  expect(placesOf([await step(queryOf("pay", { uncommitted: true }))])).toEqual(["0:2", "0:1", "0:0"]);
  await end(false);
});

test("following waits for records, returns each once, and counts the skipped records", async () => {
  await stage.create("live", 2);
  await stage.append("live", 0, [stage.record(null, "old")]);
  let cursor = (await step(queryOf("live"))).back;
  const poll = async () => {
    const found = await newRecords(stage.client, queryOf("live"), { cursor, maxRecords: 3, waitMs: 2_000 });
    cursor = found.next;
    return [found.records.map(placeOf), found.skipped];
  };
  expect(await poll()).toEqual([[], 0]);
  const waiting = poll();
  await stage.settle();
  await stage.append("live", 1, [stage.record(null, "new")]);
  expect(await waiting).toEqual([["1:0"], 0]);
  await stage.append(
    "live",
    0,
    Array.from({ length: 10 }, () => stage.record(null, "flood")),
  );
  expect(await poll()).toEqual([["0:10", "0:9", "0:8"], 7]);
  expect(await poll()).toEqual([[], 0]);
});

test("invalid input is reported", async () => {
  await stage.create("typed", 2);
  await expect(step(queryOf("typed", { partition: "2" }))).rejects.toThrow("typed has no partition 2: it has 2");
  await expect(step(queryOf("typed", { from: "noon" }))).rejects.toThrow(/^from: must be earliest/);
  await expect(step(queryOf("typed"), 1, "older")).rejects.toThrow(/^cursor: /);
  const { back } = await step(queryOf("typed"));
  await deleteTopic(stage.client, "typed");
  await stage.create("typed", 2);
  await expect(step(queryOf("typed"), 1, back)).rejects.toThrow("deleted and created again");
});

// This test runs last because it restarts a broker.
test("a leaderless partition and a corrupt batch are reported, and the rest is shown", async () => {
  await stage.create("t", 3);
  for (let i = 0; i < 5; i++)
    for (const partition of [0, 1, 2])
      await stage.append(
        "t",
        partition,
        Array.from({ length: 10 }, () => stage.record(null, "v")),
      );
  const all = await stage.consumed("t");
  const node = cluster.leaderOf("t", 0) ?? 0;
  stage = new RecordsStage(cluster, await cluster.connect((node % 3) + 1));

  await cluster.stopNode(node, "clean");
  await stage.settle();
  const first = await step(queryOf("t"));
  expect(first.notes).toEqual(["Partition 0 is omitted: no leader."]);
  expect(placesOf([first])).toEqual(
    merged(
      all.filter((one) => one.partition > 0),
      "older",
    )
      .slice(0, 50)
      .map(placeOf),
  );

  cluster.flip(node, { batch: 2, byte: 70, bit: 0 });
  await cluster.startNode(node);
  await cluster.inSync(1);
  await stage.settle();
  const intact = all
    .filter(({ partition, offset }) => partition > 0 || offset < 20 || offset >= 30)
    .map(placeOf)
    .sort();
  const rest = await stage.steps(queryOf("t"), { cursor: first.next });
  const forward = await stage.steps(queryOf("t", { from: "beginning" }));
  for (const steps of [[first, ...rest], forward]) expect(placesOf(steps).sort()).toEqual(intact);
  for (const steps of [rest, forward])
    expect(notesOf(steps)).toEqual(["Offsets 20 to 29 (10) of partition 0 are omitted: corrupt on disk."]);
});

test("reading a page of records waits while the limit on concurrent reads is reached", async () => {
  await stage.create("turns", 1);
  await stage.append("turns", 0, [stage.record("paris", "1")]);
  const turns = new StepTurns(1);
  const order: string[] = [];
  await Promise.all([
    turns.run(() => cluster.world.clock.sleep(2_000).then(() => order.push("the step before"))),
    recordsStep(stage.client, queryOf("turns"), { cursor: null, maxRecords: 1, turns }).then(() => order.push("list")),
    wholeRecord(stage.client, "turns", 0, 0, turns).then(() => order.push("record")),
  ]);
  expect([order[0], order.length]).toEqual(["the step before", 3]);
});
