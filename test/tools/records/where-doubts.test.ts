/** A filter gives the right answer, or says what it could not evaluate or had to guess. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { RegistryClient } from "../../../src/client/schemas/registry-client.js";
import type { Clock } from "../../../src/platform/world/clock.js";
import { filterNotes, mergedReport } from "../../../src/protocol/reports/filter-report.js";
import { FILTER_SYNTAX } from "../../../src/protocol/reports/filter-syntax.js";
import { integerForms } from "../../../src/tools/records/binary-integers.js";
import { keyFilter } from "../../../src/tools/records/key-filter.js";
import { ConsumeFilter } from "../../../src/tools/records/where/consume-filter.js";
import { CALLS } from "../../../src/tools/records/where/operations.js";
import { RecordFilter } from "../../../src/tools/records/where/record-filter.js";
import { RecordDecoder } from "../../../src/tools/schemas/record-decoder.js";

type Data = string | Buffer | null;
const NOW = Date.parse("2026-12-31T12:00:00Z");
const timers: (() => void)[] = [];
const after = (_: number, run: () => void) => ({ id: timers.push(run), cancel: () => undefined });
const clock = { nowMs: () => 0, wallMs: () => NOW, after } as unknown as Clock;
const int = (n: number | bigint) => integerForms(String(n))[0] ?? null;
const long = (n: number | bigint) => integerForms(String(n)).at(-1) ?? null;

/** Each item is the key, the value and the header h of one record. */
const recordsOf = (all: readonly Data[]) =>
  all.map((data, offset) => {
    const value = typeof data === "string" ? Buffer.from(data) : data;
    return { topic: "t", partition: 0, offset, timestamp: NOW, key: value, value, headers: [{ key: "h", value }] };
  });

/** @param schema the Avro schema with id 1 */
function decoderFor(schema: string): RecordDecoder {
  const call = () => Promise.resolve({ status: 200, body: JSON.stringify({ schema }) });
  return new RecordDecoder(new RegistryClient({ name: "registry", call }), clock);
}

async function run(
  text: string,
  all: readonly Data[],
  decoder: RecordDecoder | null = null,
  end: "report" | "finish" = "report",
) {
  const notes: string[] = [];
  const filter = new ConsumeFilter(text, (note) => notes.push(note));
  const selected = await filter.select(clock, decoder)(recordsOf(all));
  filter[end]();
  return { offsets: selected.map(({ offset }) => offset), notes: notes.join("\n") };
}

test.each([
  ['{"b":1}', true],
  ['{"a":null}', true],
  ['{"a":7}', true],
  ['{"a":{"n":null}}', true],
  [null, true],
  ['{"a":{"n":1', false],
  ['{"a":{"n":"many"}}', false],
])("a filter that leaves out %s succeeds: %s", async (data, isComplete) => {
  const filter = new ConsumeFilter("value.a.n > 0", () => undefined);
  expect(await filter.select(clock, null)(recordsOf(['{"a":{"n":1}}', data]))).toHaveLength(1);
  if (isComplete) filter.finish();
  else expect(() => filter.finish()).toThrow("the output may be incomplete");
});

test("--key reports a key that it cannot decode", async () => {
  let skipped = 0;
  const select = keyFilter(
    "k",
    decoderFor('"string"'),
    () => undefined,
    undefined,
    () => skipped++,
  );
  await select(recordsOf(["other", Buffer.from([0, 0, 0, 0, 1, 40, 1])]));
  expect(skipped).toBe(1);
});

function reportOf(text: string, all: readonly Data[], zoneOffsetMs = 0) {
  const filter = new RecordFilter(text, { steps: 1e5, partBytes: 1e5 }, () => zoneOffsetMs);
  const matches = recordsOf(all).map((one) =>
    filter.matches({ ...one, nowMs: NOW, headers: () => [], bytes: (name) => one[name], decoded: () => null }),
  );
  return { matches, report: filter.report };
}

test("binary integers match as keys, values and headers, even if they are valid text or JSON", async () => {
  const tricky = ["rome", '"ab"', "[12]", "{  }", "abcdefgh"].map((text) =>
    BigInt(`0x${Buffer.from(text).toString("hex")}`),
  );
  const samples = [32n, 64n].map((bits) =>
    fc.sample(fc.bigInt(-(2n ** (bits - 1n)), 2n ** (bits - 1n) - 1n), { seed: 1, numRuns: 150 }),
  );
  for (const n of [20_000_001n, ...tricky, ...(await Promise.all(samples)).flat()]) {
    const text = `key == ${n} && value >= ${n} && headers.h in [${n}] && int(key) == ${n}`;
    expect((await run(text, [int(n), long(n)])).offsets, text).toEqual([0, 1]);
  }
});

test.each([42, 20_000_001, 20_000_200, 1_919_905_125])("the binary integer %d equals its numeric text", async (n) => {
  for (const text of [`key == "${n}"`, `"${n}" <= key && key < "${n + 1}"`, `key in ["${n}"]`, `!(key != "${n}")`])
    expect((await run(text, [int(n), long(n), int(1)])).offsets, text).toEqual([0, 1]);
});

test.each(['"long"', '"string"', '{"type":"record","name":"A","fields":[{"name":"a","type":"double"}]}'])(
  "64-bit integers match although they begin like the id of the schema %s",
  async (schema) => {
    const keys = Array.from({ length: 300 }, (_, i) => long(20_000_000 + i));
    expect((await run("key >= 20000000", keys, decoderFor(schema))).offsets).toHaveLength(300);
  },
);

test("--key finds text and binary integers, and notes a match that may be text", async () => {
  const notes: string[] = [];
  const select = keyFilter(["20000001", "1919905125"], decoderFor('"string"'), (note) => notes.push(note));
  const all = [int(20_000_001), long(20_000_001), "20000001", "rome", long(20_000_002), int(1)];
  expect((await select(recordsOf(all))).map(({ offset }) => offset)).toEqual([0, 1, 2, 3]);
  expect(notes).toEqual(['--key matches "rome" as a binary integer']);
});

test("eight bytes that do not match their schema are corrupt unless the filter compares them with a number", async () => {
  const decoder = decoderFor('"double"');
  expect((await run("key != null && key > 5", [long(20_000_001)], decoder)).offsets).toEqual([0]);
  await expect(run("value.a > 5", [long(20_000_001)], decoder, "finish")).rejects.toThrow("has skipped records");
});

test("eight bytes that match their schema keep its meaning", async () => {
  const found = await run('key == "FR"', [Buffer.from("\0\0\0\0\x01\x04FR")], decoderFor('"string"'));
  expect(found).toEqual({ offsets: [0], notes: "" });
});

test.each<[string, readonly Data[], number[], RegExp]>([
  ["key == 1234", ["1234", "abcd", "paris"], [0], /^key == 1234 found different types for 2 records/],
  ["key > 5", ["abcd", "1234", "paris"], [1], /^key > 5 could not be evaluated for 2 records/],
  ['key == "1234"', ["1234", "abcd"], [0], /^$/],
  ["key > 5", ["abcd"], [0], /^key was read as a binary integer, not as text, for 1 record/],
  ["key > 2000", ["1234", int(20_000_001)], [1], /^key was read as text, not as a binary integer, for 1 record/],
  ['key == "abcd" || key.startsWith("12")', ["abcd", "1234", "rome"], [0, 1], /^$/],
  ["value.a == 1 || value.totl > 1", ['{"a":1}', '{"a":2}'], [0], /^value.totl .* for any record: no such field$/],
  ["!has(value.custmer.email)", ['{"customer":{}}'], [0], /^value.custmer .* for any record: no such field$/],
  ["has(value.a) && value.a > 0", ['{"a":1}', "{}", null], [0], /^$/],
  ["value.a > 0", ['{"a":1}', null], [0], /^$/],
  ["value.a != 2", ['{"a":1}', "{}", "{}"], [0], /^value.a .* for 2 records, such as t-0 at offset 1: no such field$/],
  ["value.a > 0", ['{"a":1}', '{"a":null}'], [0], /for 1 record, t-0 at offset 1: an operand is null/],
  ["value.a == 1", ['{"a":1}', '{"a":true}', '{"a":null}'], [0], /for 1 record.*compares a boolean with a number$/],
  ["value.a > 0", ['{"a":1,"b":NaN}', '{"a":Infinity}', '{"a":1,"b":"\t\\n"}', '{"a":NaN}'], [0, 1, 2], /^$/],
  ['value.a == "Zürich"', [Buffer.from('{"a":"Zürich"}', "latin1")], [0], /^value was read as Latin-1 for 1 record/],
  ['key == "Zürich" && value.contains("ü")', [Buffer.from("Zürich", "latin1")], [0], /^$/],
  ["value.a == 1", ['{"a":1}', '{"a":1', "{'a':1}"], [0], /for 2 records.*not a valid JSON object$/],
  ["!has(value.a)", ['{"a":1}', '{"a":1'], [1], /for 1 record.*not a valid JSON object$/],
  ["value < now", ["20261231"], [0], /near 1970/],
])("%s on %j selects %j", async (text, all, offsets, notes) => {
  const found = await run(text, all);
  expect(found.offsets).toEqual(offsets);
  expect(found.notes).toMatch(notes);
});

test.each([
  [1e-3, /as seconds/],
  [1, /^$/],
  [1e3, /as microseconds/],
  [1e6, /as nanoseconds/],
])("a numeric time with %d units per millisecond is read in its unit", async (perMs, notes) => {
  const all = [NOW - 60_000, NOW - 5 * 86_400_000].map((ms) => `{"at":${Math.round(ms * perMs)}}`);
  for (const limit of ['now - duration("1d")', '"2026-12-30T12:00Z"']) {
    const found = await run(`value.at < ${limit}`, all);
    expect(found.offsets).toEqual([1]);
    expect(found.notes).toMatch(notes);
  }
});

test("a time without a zone is in the user's zone, unless the field has no zone either", () => {
  const text = `timestamp == "2026-12-31 13:00" && timestamp("2026-12-31 13:00") == now
    && value.zoned <= "2026-12-31 13:00" && value.zoned > "2026-12-31 12:59" && value.bare > "2026-12-31 11:59"
    && value.bare < "2026-12-31 12:01" && value.bare == now`;
  const value = '{"zoned":"2026-12-31T12:00:00Z","bare":"2026-12-31T12:00:00"}';
  expect(reportOf(text, [value], 3_600_000).matches).toEqual([true]);
});

test("a command that follows a topic notes each finding once, and counts a record once", async () => {
  const notes: string[] = [];
  const filter = new ConsumeFilter("value.a > 0", (note) => notes.push(note));
  const select = filter.select(clock, null);
  for (const all of [['{"a":1}'], ['{"a":1}', "{}"], ['{"a":1}', "{}", "{}"]]) {
    await select(recordsOf(all));
    timers.pop()?.();
  }
  filter.report();
  expect(notes).toEqual([expect.stringMatching(/^so far, .* 1 record,/), expect.stringContaining("for 2 records")]);
});

test("a field is not reported as misspelled if another page of the same search contains it", () => {
  const [without, withField] = ["{}", '{"a":1}'].map((value) => reportOf("value.a > 0", [value]).report);
  const merged = mergedReport(mergedReport(without, withField), without);
  expect(merged && [...filterNotes(merged).values()]).toEqual([expect.stringContaining("for about 2 records")]);
});

test("the syntax reminder names every function, and its examples are valid", () => {
  for (const call of CALLS) expect(FILTER_SYNTAX.join()).toContain(call.replace(/^a\.|\(.*/g, ""));
  for (const [, example] of FILTER_SYNTAX) if (/[(["]/.test(example)) reportOf(example, []);
});
