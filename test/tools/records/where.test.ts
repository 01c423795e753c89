/** The filter expressions of `kontiki consume --where` and the console. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { RegistryClient } from "../../../src/client/schemas/registry-client.js";
import type { Clock } from "../../../src/platform/world/clock.js";
import { readBatchHeader } from "../../../src/protocol/records/batch.js";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";
import { RecordCursor, recordsSection } from "../../../src/protocol/records/record-reader.js";
import { filterNotes } from "../../../src/protocol/reports/filter-report.js";
import { PROTOBUF } from "../../../src/protocol/schemas/protobuf/schema-format-adapter.js";
import { IN_LIST, shownRecords } from "../../../src/tools/console-views/records/display-records.js";
import { fieldsOf } from "../../../src/tools/console-views/records/record-fields.js";
import { BoundedSchemaDecoder } from "../../../src/tools/console-views/records/schema-decoder.js";
import { stepFilter } from "../../../src/tools/console-views/records/step-filter.js";
import { ConsumeFilter } from "../../../src/tools/records/where/consume-filter.js";
import { EXPRESSION_MAX_LENGTH } from "../../../src/tools/records/where/expression.js";
import { type FilterInput, RecordFilter } from "../../../src/tools/records/where/record-filter.js";
import { CodecCache } from "../../../src/tools/schemas/codec-cache.js";
import { RecordDecoder } from "../../../src/tools/schemas/record-decoder.js";

const timestamp = Date.parse("2026-12-31T12:00:00Z");
const ORDER = `{"status":"FAILED","total":100.5,"count":7,"long":"10","short":"9","none":null,
  "at":"2026-12-31T13:00:00+02:00","items":[{"n":1},{"n":2.0},{}]}`;
const HEADERS = [
  { key: "trace-id", value: Buffer.from("a") },
  { key: "trace-id", value: Buffer.from("b") },
  { key: "tries", value: Buffer.from([0, 0, 0, 3]) },
  { key: "raw", value: Buffer.from([255]) },
  { key: "empty", value: null },
];
const filterOf = (text: string) => new RecordFilter(text, { steps: 100_000, partBytes: 100_000 });
const record = (value: string | null): FilterInput => ({
  ...{ topic: "t", partition: 2, offset: 5, timestamp, nowMs: timestamp + 60_000 },
  headers: () => HEADERS,
  decoded: () => null,
  bytes: (name) => (name === "key" ? Buffer.from("123") : value === null ? null : Buffer.from(value)),
});
const matches = (text: string, value: string | null = ORDER) => filterOf(text).matches(record(value));

function cursorAt(value: string): RecordCursor {
  const batch = buildBatch([{ key: null, value: Buffer.from(value), timestamp }]);
  const cursor = new RecordCursor(recordsSection(batch, readBatchHeader(batch), 1 << 20), 1);
  cursor.next();
  return cursor;
}

test.each([
  'value.status == "FAILED" && value.total > 100',
  "value.total * 2 == 201 && value.count / 2 == 3.5 && value.count == 7.0 && value.count % 2 == 1u",
  'value.long > value.short && value.long + value.short == 19 && value.long == "10" && value.long != "10.0"',
  'key == 123 && key.startsWith("12") && topic == "t" && partition == 2 && offset in [4, 5]',
  'headers["trace-id"] == "b" && allHeaders["trace-id"] == ["a", "b"] && "raw" in headers',
  'headers.tries > 2 && headers.raw == b"\\xff" && headers.empty == null',
  `timestamp > "2026-12-31" && timestamp == ${timestamp} && timestamp > now - duration("2m")`,
  'timestamp - timestamp(value.at) == duration("1h") && value.at < timestamp',
  'value.at < "2026-12-31T12:00:00Z" && value.at >= "2026-12-31 11:00" && value.at <= "2026-12-31T11:00:00.000Z"',
  '"2026-12-31T11:00:00.0000005Z" > "2026-12-31T11:00:00Z" && value.at - "2026-12-31" == duration("11h")',
  'value.status.matches("(?i)^fail") && key.matches(r"\\d{2}$") && !value.status.matches("^AIL")',
  'duration("7d") == duration("168h") && duration("-1w1.5s") == duration("-168h1500ms")',
  'value.at < "2027" && value.at > "2026" && "1798718400000" > value.at && 1798718400000 == "2026-12-31T12:00Z"',
  '"007" != "7" && "007" == 7 && "007" > 5 && !("007" in ["7"])',
  "value.items.exists(i, i.n == 2) && !value.items.all(i, i.n == 1) && value.items[0].n == 1",
  "value.items.filter(i, has(i.n)).map(i, -i.n) == [-1, -2] && size(value.items) == 3",
  "has(value.none) && value.none == null && value != null && !has(value.a.b) && !has(value.constructor)",
  'value.missing > 1 || (value.count > 1 ? value.status.lowerAscii().contains("fail") : false)',
])("%s is true, and its negation is false", (text) => {
  expect([matches(text), matches(`!(${text})`)]).toEqual([true, false]);
});

test("64-bit numbers compare exactly, even if they are strings", async () => {
  const property = fc.property(fc.bigInt(-(2n ** 63n), 2n ** 64n - 1n), fc.constantFrom("", '"'), (n, quote) =>
    matches(`value.n in [${n}] && value.n != ${n - 1n} && value.n < ${n + 1n}`, `{"n":${quote}${n}${quote}}`),
  );
  await expect(fc.assert(property, { seed: 1 })).resolves.toBeUndefined();
});

test("text, tombstones and JSON with a byte order mark can be matched", () => {
  expect(matches('value.contains("oops")', "{oops")).toBe(true);
  expect(matches("value == null", null)).toBe(true);
  expect(matches("value.a == 1", '\ufeff{"a":1}\r\n')).toBe(true);
  for (const value of [null, "text", "{}"]) expect(matches("value.a != 1", value)).toBe(false);
});

test("a filter warns about an unknown field only until some record contains that field", () => {
  const filter = filterOf('value.staus == "FAILED" && value.total > 200');
  filter.matches(record(ORDER));
  expect(filterNotes(filter.report).get("value.staus")).toBe(
    "value.staus could not be evaluated for any record: no such field",
  );
  filter.matches(record('{"staus":"PAID"}'));
  expect(filterNotes(filter.report).has("value.staus")).toBe(false);
});

test.each([
  ["value.a = 1", "9: unexpected '=': use =="],
  ["value.a and value.b", "9: unexpected 'and': use &&"],
  ["(value.a OR value.b)", "10: unexpected 'OR': use \\|\\|"],
  ['status == "FAILED"', "1: unknown name status: write value.status for a field, or use one of key"],
  ["value.a >", "10: unexpected end"],
  ["value.a == FAILED", '12: unknown name FAILED: .* or "FAILED" for text'],
  ['headers.trace-id == "a"', "15: a name with a dash"],
  ['key.matches("(?=a)")', "13: invalid regular expression: lookahead"],
  ["key.matches(value)", "13: expected a regular expression in quotes"],
  ['timestamp > "yesterday"', "13: expected a time"],
  ['timestamp > "2026-02-30"', "13: expected a time"],
  ['"2026" < timestamp', "1: expected a time"],
  ["timestamp > 1798718400", "13: .* milliseconds"],
  ['timestamp > now - duration("1y")', "28: expected a duration"],
  [`${"(".repeat(40)}true${")".repeat(40)}`, "\\d+: exceeded"],
])("%s is rejected with a position and an example", (text, reason) => {
  expect(() => filterOf(text)).toThrow(new RegExp(`position ${reason}[^]*\\^\\nExample`));
});

test("an error shows a short expression in full, and marks where a long one is truncated", () => {
  expect(() => filterOf('status == "FAILED"')).toThrow('\n  status == "FAILED"\n  ^\n');
  expect(() => filterOf('value.status == "FAILED" and value.total > 100')).toThrow(
    `\n  …atus == "FAILED" and value.total >…\n${" ".repeat(20)}^\n`,
  );
});

test("the size of an expression is limited", () => {
  expect(matches("true".padEnd(EXPRESSION_MAX_LENGTH))).toBe(true);
  for (const text of ["true".padEnd(EXPRESSION_MAX_LENGTH + 1), `${"!".repeat(3_900)}true`, `1${"+1".repeat(1_900)}`])
    expect(() => filterOf(text)).toThrow("invalid filter");
});

test.each([
  ["nested loops", "value.exists(a, value.exists(b, a.x > b)) || true", `[${"1,".repeat(999)}1]`],
  ["growing strings", `size([value]${".map(s, s + s + s + s)".repeat(10)}) > 0`, "text"],
  ["growing lists", `[1]${".map(a, [a, a, a, a])".repeat(10)}.all(a, a == a)`, ""],
  ["long search strings", "value.contains(value)", "a".repeat(50_000)],
  ["regular expressions", 'value.matches("(a{50})+b")', "a".repeat(50_000)],
  ["large values", "value != null", "a".repeat(100_001)],
])("%s exceed a limit, and the skipped record is reported", (_, text, value) => {
  const filter = filterOf(text);
  expect(filter.matches(record(value))).toBe(false);
  expect(filter.skipped).toMatch(/^t-2 at offset 5 is skipped.*more than/);
});

test("a slow filter first makes the console return a partial page, and then fails the search", () => {
  let ms = 0;
  const query = { topic: "t", partition: "", from: "", key: "", text: "", uncommitted: false, where: "true" };
  const filter = stepFilter(query, null, { nowMs: () => (ms += 1_500), wallMs: () => 0 }).matches;
  const next = () => filter?.(cursorAt(""), 0, 0, 0);
  expect([filter?.isSpent?.(), next(), filter?.isSpent?.(), next()]).toEqual([false, true, true, true]);
  expect(next).toThrow("too slow");
});

test("the path of every column is valid in a filter, and the number of fields is limited", async () => {
  const value = '{"a,b":{"é \\"":1},"in":1,"null":1,"package":1,"__proto__":1}';
  const paths = Object.keys((await fieldsOf(cursorAt(value), null)).texts);
  expect(paths.filter((path) => !path.includes(",") && matches(`has(${path})`, value))).toHaveLength(6);
  const wide = (count: number) => cursorAt(JSON.stringify(Object.fromEntries(Array(count).fill(0).entries())));
  expect([(await fieldsOf(wide(300), null)).isCut, (await fieldsOf(wide(301), null)).isCut]).toEqual([false, true]);
});

test("Protobuf's implicit defaults count in the command, the console and columns, but not in the output", async () => {
  const schema = `syntax = "proto3"; enum Status { NEW = 0; }
    message Order { Order inner = 1; int64 total = 2; bool paid = 3; Status status = 4; string note = 5;
      repeated Order items = 6; map<string, int32> tags = 7; optional int32 tip = 8; oneof by { int32 card = 9; } }`;
  const where = `value.total < 5 && !value.inner.paid && value.status == "NEW" && value.note == "" && value.items == []
    && size(value.tags) == 0 && !has(value.tip) && !has(value.card) && !has(value.inner.inner)`;
  const found = { status: 200, body: JSON.stringify({ schema, schemaType: "PROTOBUF" }) };
  const missing = { status: 404, body: '{"error_code":40403,"message":"none"}' };
  const call = ({ target }: { target: string }) => Promise.resolve(target.includes("ids/1") ? found : missing);
  const clock = { nowMs: () => 0, wallMs: () => 0, after: () => ({ cancel: () => undefined }) } as unknown as Clock;
  const [registry, value, notes] = [{ name: "registry", call }, "\0\0\0\0\x01\0\x0a\0", [] as string[]];

  const decoder = new RecordDecoder(new RegistryClient(registry), clock);
  const select = new ConsumeFilter(where, (text) => notes.push(text)).select(clock, decoder);
  const known = { topic: "t", partition: 0, offset: 0, timestamp, key: null, value: Buffer.from(value), headers: [] };
  expect(await select([known, { ...known, value: Buffer.from("\0\0\0\0\x02\0") }])).toEqual([known]);
  expect(notes).toEqual([expect.stringContaining("unknown schema id")]);

  const schemas = new BoundedSchemaDecoder(registry, clock, new CodecCache());
  expect((await fieldsOf(cursorAt(value), schemas)).texts["value.total"]).toBe("0");
  const query = { topic: "t", partition: "", from: "", key: "", text: "", uncommitted: false, where };
  expect(stepFilter(query, schemas, clock).matches?.(cursorAt(value), 0, 0, 0)).toBe(true);
  expect(schemas.jsonOf("value", cursorAt(value))).toBe('{"inner":{}}');

  const codec = PROTOBUF.codec(PROTOBUF.parse({ text: schema, imports: [] }, "strict"));
  const emptyItems = Buffer.from(`\0${"\x32\0".repeat(60_000)}`);
  expect(() => codec.decode(emptyItems, { withDefaults: true })).toThrow("too large");
});

test("listing the fields of a page yields before each large record", async () => {
  const batch = readBatchHeader(buildBatch([{ key: null, value: null, timestamp }]));
  const place = { batch, partition: 0, offset: 0, timestamp, rank: 0 };
  const hits = [20_000, 10, 20_000].map((size) => ({ ...place, bytes: cursorAt("{}".padEnd(size)).section }));
  let yields = 0;
  await shownRecords(hits, IN_LIST, null, true, { yield: () => Promise.resolve(void yields++) });
  expect(yields).toBe(2);
});
