/** Records are written and read through their schemas. */
import { expect, test } from "vitest";
import { decodedParts, type LineOptions, linesFor } from "../../../src/cli/command-runners/consume.js";
import { RegistryClient } from "../../../src/client/schemas/registry-client.js";
import { PROTOBUF } from "../../../src/protocol/schemas/protobuf/schema-format-adapter.js";
import { writeFramed } from "../../../src/protocol/schemas/schema-id-framing.js";
import { decodeLetters } from "../../../src/tools/dead-letters/decode-with-schemas.js";
import { textOrBase64 } from "../../../src/tools/records/consume.js";
import { lineFormat } from "../../../src/tools/records/consume-format-string.js";
import { LineRecords, type RecordOptions } from "../../../src/tools/records/line-records.js";
import { addSchema, wantedSubjects } from "../../../src/tools/schemas/add.js";
import { CACHE_LIMITS, CodecCache } from "../../../src/tools/schemas/codec-cache.js";
import { decoding } from "../../../src/tools/schemas/decode-consumed-records.js";
import { FAILURE_MS, RecordDecoder, UNKNOWN_IDS_MAX } from "../../../src/tools/schemas/record-decoder.js";
import { partEncoder, recordEncoder } from "../../../src/tools/schemas/record-encoder.js";
import { avro, folderWith, memoryRegistry, SHOP } from "./stage.js";

const LONG = "9007199254740993";
const VALUE = `{"id":${LONG},"price":{"cents":5}}`;
const TOPIC = {
  topic: "t",
  partitionCount: 1,
  maxBytes: 1 << 20,
  needsKeys: false,
  isLogAppendTime: false,
  retentionMs: Infinity,
};
const STILL = { nowMs: () => 0 };
const at = { topic: "t", partition: 0, offset: 0, timestamp: 0, key: null, headers: [] };
const framed = (id: number | string, ...body: number[]) => writeFramed(id, Uint8Array.from(body));

async function shop(file = "avro/order.avsc") {
  const { registry } = memoryRegistry();
  const source = { file: folderWith(SHOP)(file) };
  await addSchema(registry, wantedSubjects({ subject: "t-value", level: null, source, type: null, references: [] }));
  await registry.register("t-key", avro('"string"'));
  const encoder = recordEncoder({
    key: await partEncoder(registry, { subject: "t-key", version: null }),
    value: await partEncoder(registry, { subject: "t-value", version: 1 }),
  });
  const write = (line: string | Uint8Array, options: Partial<RecordOptions> = {}) =>
    new LineRecords({ keySeparator: "\t", encoder, ...options }, TOPIC, () => undefined).read(Buffer.from(line), 1, 0)
      .record;
  const print = async (record: object | null, options: LineOptions) => {
    const lines: Uint8Array[] = [];
    const output = {
      note: expect.fail,
      show: (all: readonly never[]) => Promise.resolve(void lines.push(...all.map(linesFor(options, false)))),
    };
    await decoding(registry, STILL, decodedParts(options), output)([{ ...at, value: null, ...record }]);
    return Buffer.concat(lines);
  };
  return { registry, write, print };
}

test.each(["avro/order.avsc", "proto/shop/order.proto", "json/order.json"])(
  "a long keeps its digits through %s, and a mismatching field is reported",
  async (file) => {
    const { write, print } = await shop(file);
    const record = write(`paris\t${VALUE}`);
    expect(String(await print(record, { keySeparator: " " }))).toMatch(
      new RegExp(`^"paris" \\{"id":"?${LONG}\\b.*\\}\n$`),
    );
    const line = await print(record, { json: true });
    expect(write(line, { format: "json" })).toEqual(record);
    expect(write(line, { format: "json", encoder: undefined })).toEqual(record);
    expect(write(`{"key":"paris","value":${VALUE}}`, { format: "json" })).toEqual(record);
    expect(() => write(VALUE.replace("5}", '"x"}'))).toThrow(
      /^has a value that does not match version 1 of t-value: .*cents/,
    );
  },
);

test("output formats for scripts keep the raw bytes", async () => {
  const { write, print } = await shop();
  const record = write(VALUE) ?? expect.fail();
  const bytes = Buffer.from(record.value ?? []);
  expect(await print(record, { raw: true })).toEqual(bytes);
  expect(await print(record, { format: lineFormat("%s") })).toEqual(bytes);
  expect(await print(record, { decode: false })).toEqual(Buffer.concat([bytes, Buffer.from("\n")]));
  expect(String(await print(record, { format: lineFormat("%S %j") }))).toBe(`${bytes.length} ${VALUE}`);
  const before = String(await print(record, { json: true, decode: false })).slice(0, -2);
  const added = `,"schemas":{"value":{"id":2,"type":"AVRO"}},"decoded":{"value":${VALUE}}}\n`;
  expect(String(await print(record, { json: true }))).toBe(before + added);
  const number = { key: Buffer.alloc(8), value: Buffer.from("text") };
  expect(await print(number, { json: true })).toEqual(await print(number, { json: true, decode: false }));
});

test("a tombstone is preserved, a blank line is skipped, and an old schema id header is dropped", async () => {
  const { write } = await shop();
  expect(write("paris\t", { nulls: { emptyValue: true, marker: null } })).toMatchObject({ value: null });
  expect(write(" ")).toBeNull();
  const line = `{"value":{"base64":"AA=="},"headers":[{"key":"__value_schema_id","value":"x"}],"decoded":{"value":${VALUE}}}`;
  expect(write(line, { format: "json" })).toEqual(write(VALUE));
});

test("dead letters get the fields of consume --json", async () => {
  const { registry, write } = await shop();
  const letter = (value: Uint8Array | null) => ({ offset: 1, key: null, value: textOrBase64(value) });
  const list = { total: 2, letters: [letter(write(VALUE)?.value ?? null), letter(framed(99))] };
  const read = await decodeLetters(registry, STILL, list);
  expect(read?.values).toEqual([VALUE, "not decoded: the registry has no schema 99"]);
  expect(JSON.parse(read?.json ?? "")).toMatchObject(list);
  expect(read?.json).toContain(`"id": ${LONG}`);
  expect(await decodeLetters(registry, STILL, { letters: [letter(Buffer.from("text"))] })).toBeNull();
});

test("the decoder fetches an id once, and retries an unknown id after a while", async () => {
  const { registry, calls } = memoryRegistry();
  let nowMs = 0;
  const decoder = new RecordDecoder(registry, { nowMs: () => nowMs });
  const decode = (bytes: Uint8Array) => decoder.decode("value", bytes, []);
  expect(decode(Buffer.from("plain text"))).toEqual({ kind: "plain" });
  expect(await Promise.all([decode(framed(1, 2)), decode(framed(1, 2))])).toMatchObject([{ cause: "unknown" }, {}]);
  expect(calls).toHaveLength(1);
  await registry.register("s", avro('"int"'));
  expect(decode(framed(1, 2))).toMatchObject({ cause: "unknown" });
  nowMs += FAILURE_MS;
  expect(await decode(framed(1, 2))).toEqual({ kind: "decoded", id: 1, type: "AVRO", json: "1" });
  expect(decode(framed(1, 2, 2))).toMatchObject({ cause: "invalid-record" });
  expect(decoder.decode("key", Uint8Array.of(4), [{ key: "__key_schema_id", value: framed(1) }])).toMatchObject({
    json: "2",
  });

  calls.length = 0;
  for (let id = 10; id < 5_000; id++) await decoder.decode("key", framed(id), []);
  expect(calls).toHaveLength(UNKNOWN_IDS_MAX);
  expect(await decode(framed(await registry.register("r", avro('"long"')), 2))).toMatchObject({ json: "1" });
});

test.each([
  [() => Promise.resolve(null), { kind: "plain" }],
  [() => Promise.reject(new Error("it is down")), { cause: "unavailable" }],
  [() => Promise.resolve({ status: 404, body: "<html>" }), { cause: "unavailable" }],
  [() => Promise.resolve({ status: 200, body: "[]" }), { cause: "unavailable" }],
])("a missing or broken registry is queried once, and no record throws: %#", async (answer, result) => {
  let calls = 0;
  const decoder = new RecordDecoder(new RegistryClient({ name: "it", call: () => (calls++, answer()) }), STILL);
  for (const id of [1, 2, 3]) expect(await decoder.decode("value", framed(id), [])).toMatchObject(result);
  expect(calls).toBe(1);
});

test("the cache drops its oldest entries", () => {
  const cache = new CodecCache();
  const schema = { type: "AVRO", codec: { decode: () => "", encode: () => Buffer.of() }, textBytes: 1 } as const;
  for (let id = 0; id <= CACHE_LIMITS.schemas; id++) cache.add(id, schema);
  for (let id = 0; id <= CACHE_LIMITS.failures; id++)
    cache.addFailure(`${id}`, { cause: "unknown", reason: "", untilMs: 1 });
  expect([0, 1, "0", "1"].map((id) => cache.get(id, 0) !== null)).toEqual([false, true, false, true]);
  cache.add(-1, { ...schema, textBytes: CACHE_LIMITS.textBytes });
  expect(cache.get(CACHE_LIMITS.schemas, 0)).toBeNull();
});

test("records that wait for their schema are not overtaken", async () => {
  const { registry, write } = await shop();
  const offsets: number[] = [];
  const show = (all: readonly { offset: number }[]) => Promise.resolve(void offsets.push(all[0]?.offset ?? -1));
  const shown = decoding(registry, STILL, { key: true, value: true }, { show, note: expect.fail });
  await Promise.all([
    shown([{ ...at, value: write(VALUE)?.value ?? null }]),
    shown([{ ...at, offset: 1, value: null }]),
  ]);
  expect(offsets).toEqual([0, 1]);
});

/** A registry whose only schema has these fields. */
function registryWith(fields: object) {
  const body = (target: string) =>
    target.endsWith("/versions") ? [1] : { subject: "s", version: 1, id: 1, ...fields };
  const call = ({ target }: { target: string }) => Promise.resolve({ status: 200, body: JSON.stringify(body(target)) });
  return new RegistryClient({ name: "it", call });
}

test.each([
  ["domainRules", { kind: "decoded", warnings: [expect.stringContaining("pii (ENCRYPT)")] }],
  ["encodingRules", { kind: "unread" }],
])("a rule among the %s stops writing until it is skipped by name", async (list, read) => {
  const rules = [
    { name: "pii", kind: "TRANSFORM", type: "ENCRYPT", mode: "WRITEREAD" },
    { name: "off", kind: "CONDITION", type: "CEL", mode: "WRITE", disabled: true },
    { name: "reading", kind: "CONDITION", type: "CEL", mode: "READ" },
  ];
  const registry = registryWith({ schema: '"int"', ruleSet: { [list]: rules } });
  const encoder = (...skipRules: string[]) => partEncoder(registry, { subject: "s", version: null, skipRules });
  await expect(encoder("other")).rejects.toThrow("with --skip-rule pii to write the records unencrypted");
  const bytes = (await encoder("pii")).encode("1");
  expect(await new RecordDecoder(registry, STILL).decode("value", bytes, [])).toMatchObject(read);
});

test("a saved record is not encoded again with less data, as another message or without its edit", async () => {
  const registry = registryWith({ schemaType: "PROTOBUF", schema: "message A {} message B {}" });
  const [notes, lines] = [new Array<string>(), new Array<Uint8Array>()];
  const show = (all: readonly never[]) => Promise.resolve(void lines.push(...all.map(linesFor({ json: true }, false))));
  const record = { ...at, value: framed(1, 2, 2, 8, 1) };
  await decoding(
    registry,
    STILL,
    { key: true, value: true },
    { show, note: (text) => notes.push(text) },
  )([record, record]);
  expect(notes).toEqual([expect.stringContaining("B: field 1 is omitted")]);
  const load = async (choice: object, line: string | Uint8Array = lines[0] ?? "") => {
    const value = await partEncoder(registry, { subject: "s", version: null, ...choice });
    return String(recordEncoder({ key: null, value }).withJsonTexts(Buffer.from(line)));
  };
  await expect(load({ message: "B" })).rejects.toThrow("--allow-incomplete");
  await expect(load({ allowIncomplete: true })).rejects.toThrow("is a B, but would be written as a A");
  expect(await load({ message: "B", allowIncomplete: true })).toContain('"value":"{}"');
  await expect(load({}, '{"value":null,"decoded":{"value":{}}}')).rejects.toThrow('an edited "value"');
  await expect(load({}, '{"value":{"a":1,"a":2}}')).rejects.toThrow('duplicate key "a"');
});

test("an id is resolved for each topic, since it may belong to a context", async () => {
  const errors: Record<string, string> = {
    "stock-value": "It is in the context .eu",
    "copy-value": "Schema not found",
  };
  const call = ({ target }: { target: string }) => {
    const message = errors[target.split("subject=")[1] ?? ""];
    const body = JSON.stringify(message ? { error_code: 40403, message } : { schema: '"int"' });
    return Promise.resolve({ status: message ? 404 : 200, body });
  };
  const records = ["payments", "stock", "copy"].map((topic) => ({ ...at, topic, value: framed(1, 2) }));
  const all = await new RecordDecoder(new RegistryClient({ name: "it", call }), STILL).decodeAll(records);
  expect(all.map(({ value }) => value)).toMatchObject([{ json: "1" }, { cause: "invalid-schema" }, { json: "1" }]);
});

test("a float that loses digits is written with one warning", async () => {
  const warnings: string[] = [];
  const choice = { subject: "s", version: null, warn: (text: string) => warnings.push(text) };
  const encoder = await partEncoder(registryWith({ schema: '"float"' }), choice);
  for (const json of ["0.1", "3.141592653589793", "-2.718281828459045"]) encoder.encode(json);
  expect(warnings).toEqual([expect.stringContaining("a float cannot hold 3.141592653589793")]);
});

const protobuf = (text: string) => ({ type: "PROTOBUF", text, references: [] }) as const;

test("a registration keeps the message indexes of its text, and a lookup finds either form of a map", async () => {
  const { registry, stage } = memoryRegistry();
  const event = (map: string) =>
    protobuf(`syntax = "proto3"; message E { ${map} message Paid { bool p = 1; } message Refunded { bool r = 1; } }`);
  const folded = event("map<bool, bool> t = 1;");
  const declared = event(
    "repeated TEntry t = 1; message TEntry { option map_entry = true; bool key = 1; bool value = 2; }",
  );
  expect(await registry.register("s", folded)).toBe(1);
  expect(await registry.lookUp("s", declared)).toMatchObject({ id: 1 });
  await stage.ask("PUT /mode/s", { mode: "READONLY" });
  expect(await registry.register("s", declared)).toBe(1);
  await stage.ask("DELETE /mode/s");
  for (const [id, schema] of [
    [2, declared],
    [1, folded],
    [2, declared],
  ] as const) {
    expect(await registry.register("s", schema)).toBe(id);
    expect(await registry.lookUp("s", schema)).toMatchObject({ id });
  }
  expect((await registry.schemaById(2)).text.match(/(?<=message )\w+/g)).toEqual(["E", "TEntry", "Paid", "Refunded"]);
  const read = await new RecordDecoder(registry, STILL).decode("value", framed(2, 4, 0, 2, 8, 1), []);
  expect(read).toMatchObject({ json: '{"p":true}', message: "E.Paid" });

  const descriptor = protobuf(PROTOBUF.print(PROTOBUF.parse({ ...folded, imports: [] }, "strict"), "serialized"));
  expect([await registry.register("r", declared), await registry.register("r", descriptor)]).toEqual([2, 2]);

  // A producer of an older version is not rejected, and does not make its schema the latest.
  for (const [subject, added] of Object.entries({ field: "bool more = 2;", message: "message More {}" })) {
    await registry.register(subject, folded);
    await registry.register(subject, event(`map<bool, bool> t = 1; ${added}`));
    expect(await registry.register(subject, declared)).toBe(1);
    expect(await registry.versions(subject)).toEqual([1, 2]);
  }
});

test("a schema that was stored with a list of messages in an option keeps its id", async () => {
  const { registry, stage } = memoryRegistry();
  const text = (option: string) => `import "confluent/meta.proto"; option (confluent.file_meta)${option};`;
  const [key, schema] = [{ subject: "s", version: 1 }, text(' = { rules: [{ name: "a" }] }')];
  stage.append({ keytype: "SCHEMA", magic: 1, ...key }, { ...key, id: 7, schemaType: "PROTOBUF", schema });
  expect(await registry.register("s", protobuf(text('.rules = { name: "a" }')))).toBe(7);
});
