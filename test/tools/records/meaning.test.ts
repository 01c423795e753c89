/** The checks and warnings of `produce` and `consume` that need no cluster, and the sticky assignor. */
import { afterAll, expect, test } from "vitest";
import { partitionKey, type TopicPartition } from "../../../src/client/cluster/topic-partition.js";
import type { RegistryClient } from "../../../src/client/schemas/registry-client.js";
import { type RecordPart, writeFramed } from "../../../src/protocol/schemas/schema-id-framing.js";
import { assign } from "../../../src/tools/records/assignors.js";
import { jsonOf } from "../../../src/tools/records/consume.js";
import { subscriptionOf } from "../../../src/tools/records/group-member.js";
import { keyFilter } from "../../../src/tools/records/key-filter.js";
import { PartitionerCheck } from "../../../src/tools/records/partitioner-check.js";
import type { Printed } from "../../../src/tools/records/consume-format-string.js";
import { LineRecords } from "../../../src/tools/records/line-records.js";
import { InputValidator } from "../../../src/tools/records/input-validator.js";
import { OutputWarnings } from "../../../src/tools/records/output-warnings.js";
import { isSameJson, jsonIn } from "../../../src/tools/records/same-json.js";
import { schemaCheck } from "../../../src/tools/records/schema-check.js";
import { PLAIN, RecordDecoder } from "../../../src/tools/schemas/record-decoder.js";
import { partEncoder, recordEncoder } from "../../../src/tools/schemas/record-encoder.js";
import { drawsFrom } from "../../draws.js";
import { LiveSimulation } from "../../testing/sim-host/live-simulation.js";
import { avro, memoryRegistry } from "../schemas/stage.js";

const sim = new LiveSimulation();
const { clock } = sim.world("n1");
afterAll(() => sim.close());

const TARGET = {
  topic: "t",
  partitionCount: 1,
  maxBytes: 999,
  needsKeys: false,
  isLogAppendTime: false,
  retentionMs: 1,
};
const RECORD: Printed = {
  ...{ topic: "t", partition: 0, offset: 0, timestamp: 0, key: null, headers: [] },
  value: writeFramed(1, Uint8Array.of(2)),
  decoded: { key: PLAIN, value: { kind: "decoded", id: 1, type: "AVRO", json: '{"cents":1}' } },
};
const SAVED = Buffer.from(jsonOf("t", RECORD)).toString();

const savedAs = (body: Iterable<number>, cents: string, id = 1) =>
  `{"value":{"base64":"${Buffer.from(writeFramed(id, Uint8Array.from(body))).toString("base64")}"},"decoded":{"value":{"cents":${cents}}}}`;

async function registryWith(name: string, type: unknown = "long") {
  const { registry } = memoryRegistry();
  await registry.register("t-value", avro(JSON.stringify({ type: "record", name: "R", fields: [{ name, type }] })));
  return registry;
}

const read = (line: string, options = {}) =>
  new LineRecords({ keySeparator: null, format: "json", ...options }, TARGET, expect.fail).read(
    Buffer.from(line),
    1,
    0,
  );

const findings = (registry: RegistryClient | null, ...lines: readonly string[]) =>
  findingsIn(["key", "value"], registry, lines);

/** @param parts the record parts that are written as raw bytes */
async function findingsIn(parts: readonly RecordPart[], registry: RegistryClient | null, lines: readonly string[]) {
  const found: string[] = [];
  const check = schemaCheck(registry, clock, {
    topic: "t",
    parts,
    note: (text) => found.push(`note: ${text}`),
  });
  await check(
    lines.map((line) => read(line)),
    (_, text) => found.push(`error: ${text}`),
  );
  return found.join("\n");
}

test("saved bytes are loaded only if the registry decodes them to the saved decoded form", async () => {
  const own = await registryWith("cents");
  expect(await findings(own, SAVED)).toBe("");
  expect(await findings(own, SAVED.replace('"cents":1', '"cents":2'))).toMatch(/^error: "decoded" differs.*--schema/);
  expect(await findings(await registryWith("born"), SAVED)).toMatch(/^error: .*different schema/);
  expect(await findings(own, savedAs([2], "1", 9))).toMatch(/^error: .*unknown/);
  expect(await findings(null, SAVED, SAVED)).toMatch(/^note: edits in "decoded" are ignored.*$/);
});

test("unknown schema ids only warn if the registry has no subject for the topic", async () => {
  expect(await findings(memoryRegistry().registry, SAVED, SAVED)).toMatch(/^note: .*not verified.*--registry.*$/);
});

test("with a schema, an edit of the bytes is not silently overridden by the decoded form", async () => {
  const own = await registryWith("cents");
  const encoding = (line: string) => findingsIn([], own, [line]);
  const edited = SAVED.replace("\\u0002", "\\u0004");
  expect(await encoding(edited)).toMatch(/^note: "decoded" differs.*edits of the bytes are ignored/);
  for (const line of [SAVED, edited.replace('"cents":1', '"cents":2')]) expect(await encoding(line)).toBe("");
  expect(await encoding(savedAs([4], "1", 9))).toMatch(/^note: "decoded" cannot be compared/);
});

test("a long that a JSON tool has rounded is not encoded, and does not stop a load of the bytes", async () => {
  const own = await registryWith("cents");
  const line = (cents: string) => savedAs([0x82, ...Buffer.alloc(6, 0x80), 0x20], cents);
  expect(await findings(own, line("9007199254740993"))).toBe("");
  expect(await findings(own, line("9007199254740992"))).toMatch(/^note: .*rounded/);
  expect(await findings(own, line("9007199254740994"))).toMatch(/^error: "decoded" differs/);
  expect(await findingsIn([], own, [line("9007199254740992")])).toMatch(/^error: .*rounded/);
});

test.each([
  [{ type: "fixed", name: "D", size: 12, logicalType: "duration" }, [], "\x07".padEnd(12, "\0")],
  [{ type: "bytes", logicalType: "big-decimal" }, [6], "\x02\x07\x04"],
  [{ type: "bytes", logicalType: "decimal", precision: 2, scale: 1 }, [4], "\x07\xff"],
])("%j, saved as bytes by an earlier version, is not treated as edited", async (type, length, bytes) => {
  const own = await registryWith("cents", type);
  const line = (text: string) => savedAs([...length, ...Buffer.from(bytes, "latin1")], JSON.stringify(text));
  expect(await findings(own, line(bytes))).toBe("");
  expect(await findings(own, line(bytes.replace("\x07", "\x06")))).toMatch(/^error/);
});

test("a load says once which checks it skips if the topic's settings cannot be read", async () => {
  const notes: string[] = [];
  const options = { keySeparator: null, note: (text: string) => void notes.push(text) };
  const check = new InputValidator(options, { ...TARGET, retentionMs: Infinity, isUnknown: true });
  await check.add([read('{"value":"a"}')], 0);
  expect(notes).toEqual([]);
  await check.add([read(SAVED), read(SAVED)], 0);
  expect(notes).toEqual([expect.stringMatching(/DescribeConfigs.*retention.*compacted/)]);
});

test("plain text for a topic with a subject gets one warning, and a tombstone gets none", async () => {
  const own = await registryWith("cents");
  expect(await findings(own, '{"value":"a"}', '{"value":"b"}')).toMatch(/^note: t has the subject t-value.*$/);
  expect(await findings(own, '{"key":"k","value":null}')).toBe("");
  expect(await findings(memoryRegistry().registry, '{"value":"a"}')).toBe("");
});

test("with a schema, a value that was edited to null is not restored from its decoded form", async () => {
  const value = await partEncoder(await registryWith("cents"), { subject: "t-value", version: null });
  const edited = JSON.stringify({ ...(JSON.parse(SAVED) as object), value: null });
  expect(() => read(edited, { encoder: recordEncoder({ key: null, value }) })).toThrow('an edited "value"');
  expect(read(edited).record?.value).toBeNull();
});

test("a change of notation is no edit, but a change of the last digit is", () => {
  expect(isSameJson(jsonIn('{"a":1.50,"b":[100]}'), jsonIn('{"b":[1e2],"a":1.5}'))).toBe(true);
  expect(isSameJson(jsonIn("9007199254740993"), jsonIn("9007199254740992"))).toBe(false);
});

test("the key filter matches the JSON of a key with a schema", async () => {
  const select = keyFilter('{ "cents": 1 }', new RecordDecoder(await registryWith("cents"), clock), expect.fail);
  const records = [2, 4].map((byte) => ({ ...RECORD, key: writeFramed(1, Uint8Array.of(byte)) }));
  expect(await select([RECORD, ...records])).toEqual(records.slice(0, 1));
});

test.each([
  ["CRC-32", 0xe8b7be43 % 1000, 0],
  ["FNV-1a", -(0xe40c292c | 0) % 1000, 0],
  ["no known hash", 5, 1],
])("a key that is placed by %s in partition %i counts as %i misplaced", (_, partition, misplaced) => {
  const placement = new PartitionerCheck(1000);
  placement.add(Buffer.from("a"), partition, false);
  expect(placement.misplaced).toBe(misplaced);
});

test.each<[string, Partial<Printed>]>([
  ["aborted transactions", { transaction: "aborted" }],
  ["has no schema", { decoded: { key: PLAIN, value: PLAIN } }],
  ["tombstone", { key: Buffer.from("k"), value: null, decoded: { key: PLAIN, value: PLAIN } }],
  ["several lines", { value: Buffer.from("a\nb"), decoded: undefined }],
  ["in its key", { key: Buffer.from("a:b") }],
])("printing records gives the warning that contains '%s' only once, however many records cause it", (text, change) => {
  const found: string[] = [];
  const notes = new OutputWarnings({ isLevelNamed: false, decoded: ["value"], lines: { keySeparator: ":" } }, (one) =>
    found.push(one),
  );
  for (const one of [{}, change, change]) notes.add({ ...RECORD, ...one });
  expect(found).toEqual([expect.stringContaining(text)]);
});

test("a cooperative subscription has version 1 and an empty list of owned partitions", () => {
  expect(Buffer.from(subscriptionOf("cooperative-sticky", [])).toString("hex")).toBe("000100000000ffffffff00000000");
});

test("cooperative rebalancing never gives a partition two owners, and settles with all assigned", () => {
  for (let seed = 1; seed <= 200; seed++) {
    const draw = drawsFrom(seed);
    const counts = new Map(["a", "b", "c"].map((topic) => [topic, 1 + draw(9)]));
    const members = Array.from({ length: 2 + draw(4) }, (_, i) => {
      const topics = [...counts.keys()].filter(() => i === 0 || seed % 2 === 0 || draw(2) === 0);
      return { memberId: `m${i}`, instanceId: null, topics, owned: new Array<TopicPartition>() };
    });
    const all = [...counts].flatMap(([topic, length]) =>
      Array.from({ length }, (_, partition) => ({ topic, partition })),
    );
    // The first member is the command, which joins without partitions.
    const others = members.slice(1);
    for (const one of all) others[draw(others.length)]?.owned.push(one);
    let shares: (readonly TopicPartition[])[] = [];
    for (let round = 0; round < 5 && shares.flat().length < all.length; round++) {
      shares = [...assign("cooperative-sticky", members, counts).values()];
      const held = members.flatMap(({ owned }, i) => [...new Set([...owned, ...(shares[i] ?? [])].map(partitionKey))]);
      expect(new Set(held).size).toBe(held.length);
      for (const [i, member] of others.entries()) member.owned = [...(shares[i + 1] ?? [])];
    }
    expect(shares.flat()).toHaveLength(all.length);
    const loads = shares.map(({ length }) => length);
    if (seed % 2 === 0) expect(Math.max(...loads) - Math.min(...loads)).toBeLessThan(2);
  }
});
