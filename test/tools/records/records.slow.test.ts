/** `kontiki produce` and `kontiki consume`: lines in, lines out, against a cluster in simulated time. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { consume, jsonOf, textOf, type Consumed, type ConsumeOptions } from "../../../src/tools/records/consume.js";
import { keyAndValue, produce, type NullText } from "../../../src/tools/records/produce.js";
import { alterTopic, createTopic } from "../../../src/tools/cluster/topics.js";
import { partitionOfKey } from "../../../src/protocol/wire/partitioning-hashes.js";
import { LiveCluster } from "../../node/live-cluster.js";

let cluster: LiveCluster;
beforeAll(async () => {
  cluster = await LiveCluster.start(1);
  await cluster.withClient(1, (client) => createTopic(client, "letters", { partitions: 3, replicas: 1, configs: [] }));
});
afterAll(() => cluster.end());

async function* chunks(...texts: readonly string[]): AsyncGenerator<Uint8Array, void, void> {
  for (const text of texts) yield await Promise.resolve(Buffer.from(text));
}

const send = (topic: string, text: string, keySeparator: string | null = null) =>
  cluster.withClient(1, (client) => produce(client, topic, chunks(text), { keySeparator }));

async function read(
  topic: string,
  options: Partial<ConsumeOptions> = {},
  onRecords: (count: number) => void = () => undefined,
): Promise<{ readonly records: readonly Consumed[]; readonly notes: readonly string[] }> {
  const records: Consumed[] = [];
  const notes: string[] = [];
  const show = (more: readonly Consumed[]) => {
    records.push(...more);
    onRecords(records.length);
    return Promise.resolve();
  };
  await cluster.withClient(1, (client) =>
    consume(
      client,
      topic,
      { from: "beginning", follow: false, ...options },
      { show, note: (text) => notes.push(text) },
    ),
  );
  return { records, notes };
}
const lines = (records: readonly Consumed[], separator: string | null = null) =>
  records.map((one) => Buffer.from(textOf(one, separator)).toString());

test("keyed lines round-trip, and each key goes to the partition that other clients would choose", async () => {
  const shown = await send("letters", "a:1\nb:2\na:3\nno key\n:empty\nlast:without an end", ":");
  expect(shown).toEqual({ text: "6 records acknowledged", data: { topic: "letters", records: 6 } });
  const { records } = await read("letters");
  expect(lines(records, ":").sort()).toEqual([
    ":empty\n",
    "a:1\n",
    "a:3\n",
    "b:2\n",
    "last:without an end\n",
    "no key\n",
  ]);
  for (const { key, partition } of records) if (key !== null) expect(partition).toBe(partitionOfKey(key, 3));
});

test("consume can start at an offset or the end, read one partition, and limit the count", async () => {
  await cluster.withClient(1, (client) => createTopic(client, "row", { partitions: 1, replicas: 1, configs: [] }));
  await send("row", "0\n1\n2\n3\n4\n");
  expect(lines((await read("row", { from: 3 })).records)).toEqual(["3\n", "4\n"]);
  expect(lines((await read("row", { from: 1, max: 2 })).records)).toEqual(["1\n", "2\n"]);
  expect(lines((await read("row", { from: "latest" })).records)).toEqual([]);
  // starts at the nearest existing offset, which is the end
  expect(lines((await read("row", { from: 99 })).records)).toEqual([]);
  await expect(read("row", { partition: 1 })).rejects.toThrow("row has no partition 1: it has 1, numbered from 0");
});

test("a following reader gets records that are written later", async () => {
  await cluster.withClient(1, (client) => createTopic(client, "news", { partitions: 2, replicas: 1, configs: [] }));
  await send("news", "old\n");
  const sent: Promise<unknown>[] = [];
  const { records } = await read(
    "news",
    { follow: true, max: 2 },
    (count) => void (count === 1 && sent.push(send("news", "new\n"))),
  );
  await Promise.all(sent);
  expect(lines(records)).toEqual(["old\n", "new\n"]);
});

test("the error for a missing topic names a similar one, or how to create it", async () => {
  await expect(send("lettres", "x\n")).rejects.toThrow("topic lettres does not exist; did you mean letters?");
  await expect(read("Letters")).rejects.toThrow("topic Letters does not exist; did you mean letters?");
  await expect(read("parcels")).rejects.toThrow(
    'topic parcels does not exist; create it with "kontiki topics create parcels"',
  );
});

const topicOf = (name: string, partitions: number, ...configs: (readonly [string, string])[]) =>
  cluster.withClient(1, (client) => createTopic(client, name, { partitions, replicas: 1, configs }));

test("the error for an existing topic mentions automatic creation", async () => {
  await expect(topicOf("letters", 1)).rejects.toThrow(/it already exists .*--if-not-exists/);
});

test("an oversized line is reported, with what was written, before any later line is sent", async () => {
  await topicOf("small", 2, ["max.message.bytes", "200"]);
  await expect(send("small", `fits\nso does this\n${"x".repeat(500)}\nnever sent\n`)).rejects.toThrow(
    /^line 3 is too large: its batch has 570 bytes, and small accepts at most 200 .*max\.message\.bytes=570" raises the limit\n {2}lines 1-2 were written, nothing from line 3 on$/,
  );
  expect(lines((await read("small")).records)).toEqual(["fits\n", "so does this\n"]);
  await cluster.withClient(1, (client) => alterTopic(client, "small", { config: [["max.message.bytes", "570"]] }));
  await send("small", `${"x".repeat(500)}\n`); // as the error advised
  const endless = chunks("a\n", "y".repeat(400), "y".repeat(400), "y".repeat(400));
  await expect(
    cluster.withClient(1, (client) => produce(client, "small", endless, { keySeparator: null })),
  ).rejects.toThrow(
    /^line 2 is too large: small accepts at most 570 bytes .*\n {2}line 1 was written, nothing from line 2 on$/,
  );
});

test("many small lines are split, in order, into batches that the topic accepts", async () => {
  await topicOf("cut", 1, ["max.message.bytes", "1000"]);
  const sent = Array.from({ length: 200 }, (_, i) => `${i}`.padEnd(100, "."));
  expect((await send("cut", `${sent.join("\n")}\n`)).text).toBe("200 records acknowledged");
  expect(lines((await read("cut")).records)).toEqual(sent.map((line) => `${line}\n`));
});

test("after a keyless line fails on a compacted topic, a second run resumes without duplicates", async () => {
  await topicOf("last", 4, ["cleanup.policy", "compact"]);
  const sent = [
    ...Array.from({ length: 10 }, (_, i) => `k${i}:v${i}`),
    "oops",
    ...Array.from({ length: 10 }, (_, i) => `k1${i}:v1${i}`),
  ];
  await expect(send("last", sent.join("\n"), ":")).rejects.toThrow(
    /^line 11 has no key, but last is compacted.*\n {2}lines 1-10 were written, nothing from line 11 on$/,
  );
  await send("last", sent.slice(11).join("\n"), ":");
  expect(lines((await read("last")).records, ":").sort()).toEqual(
    sent
      .filter((line) => line !== "oops")
      .map((line) => `${line}\n`)
      .sort(),
  );
});

test("a stopped command reports which lines were written", async () => {
  await topicOf("stopped", 1);
  let stop = () => undefined as void;
  const stopping = new Promise<void>((resolve) => (stop = resolve));
  const typing = async function* () {
    yield await Promise.resolve(Buffer.from("one\ntwo\nnot who"));
    await new Promise<never>(() => undefined);
  };
  const onProgress = () => stop();
  await expect(
    cluster.withClient(1, (client) =>
      produce(client, "stopped", typing(), { keySeparator: null, stop: stopping, onProgress }),
    ),
  ).rejects.toThrow("stopped\n  lines 1-2 were written, nothing from line 3 on");
  expect(lines((await read("stopped")).records)).toEqual(["one\n", "two\n"]);
});

test("consume can start at a time, and prints a note if it finds nothing", async () => {
  await topicOf("times", 1);
  await send("times", "old\n");
  const between = cluster.wallMs + 5;
  await cluster.sim.sleep(10);
  await send("times", "new\n");
  const found = async (from: ConsumeOptions["from"]) => {
    const { records, notes } = await read("times", { from });
    return [lines(records), notes];
  };
  expect(await found({ sinceMs: between, isLocal: false })).toEqual([["new\n"], []]);
  expect(await found({ agoMs: 3_600_000 })).toEqual([["old\n", "new\n"], []]);
  expect(await found(between)).toEqual([
    ["new\n"],
    [
      expect.stringContaining(
        `no partition has offset ${between}, so the number is interpreted as a timestamp: starting at `,
      ),
    ],
  ]);
  expect(await found({ sinceMs: cluster.wallMs + 60_000, isLocal: false })).toEqual([
    [],
    [expect.stringMatching(/^times has no record at or after .*$/)],
  ]);
  expect(await found(7)).toEqual([[], ["offset 7 does not exist in times, whose end offset is 2"]]);
  await topicOf("empty", 3);
  expect((await read("empty")).notes).toEqual(["empty has no records"]);
  expect((await read("empty", { from: "latest" })).notes).toEqual([]);
});

test("a record as data uses text if possible, base64 for binary data, and null for missing parts", () => {
  const record = {
    partition: 2,
    offset: 7,
    timestamp: 1_000,
    key: null,
    value: Buffer.from("é"),
    headers: [{ key: "h", value: Buffer.from([0xff]) }],
  };
  expect(JSON.parse(Buffer.from(jsonOf("t", record)).toString())).toEqual({
    topic: "t",
    partition: 2,
    offset: 7,
    timestamp: 1_000,
    key: null,
    value: "é",
    headers: [{ key: "h", value: { base64: "/w==" } }],
  });
});

test("a key separator that no line contains is noted, since a shell strips the backslash of \\\\t", async () => {
  const notes: string[] = [];
  await cluster.withClient(1, (client) =>
    produce(client, "letters", chunks("a\t1\n"), { keySeparator: "@", note: (text) => notes.push(text) }),
  );
  expect(notes).toEqual(['no line contains the key separator "@": the records have no keys']);
});

test("an empty value becomes a tombstone on request, and a null marker round-trips each null", async () => {
  await topicOf("prices", 1, ["cleanup.policy", "compact"]);
  const put = (text: string, nulls?: NullText) =>
    cluster.withClient(1, (client) => produce(client, "prices", chunks(text), { keySeparator: ":", nulls }));
  await put("book:12\npen:\n");
  await put("book:\n", { emptyValue: true, marker: null });
  await put("ink:NULL\ncap:\n", { emptyValue: false, marker: "NULL" });
  const { records } = await read("prices");
  expect(records.map(({ key, value }) => [String(key), value === null ? null : String(value)])).toEqual([
    ["book", "12"],
    ["pen", ""],
    ["book", null],
    ["ink", null],
    ["cap", ""],
  ]);
  expect(records.map((one) => String(textOf(one, ":", "NULL")))).toEqual([
    "book:12\n",
    "pen:\n",
    "book:NULL\n",
    "ink:NULL\n",
    "cap:\n",
  ]);
});

test("a whole file is one record, whatever its bytes are", async () => {
  await topicOf("pictures", 1);
  const files = [
    Buffer.from([0xff, 0xfe, 10, 13, 10, 0, 13]),
    Buffer.alloc(0),
    Buffer.from(Array.from({ length: 70_000 }, (_, i) => (i * 31) % 256)),
  ];
  const each = async function* () {
    for (const file of files) yield await Promise.resolve(file);
  };
  const notes: string[] = [];
  const sent = await cluster.withClient(1, (client) =>
    produce(client, "pictures", each(), {
      keySeparator: null,
      key: Buffer.from("k"),
      whole: true,
      note: (text) => notes.push(text),
    }),
  );
  expect(sent.text).toBe("3 records acknowledged");
  const { records } = await read("pictures");
  expect(
    records.map(({ value }) => Buffer.compare(value ?? Buffer.from("null"), files.shift() ?? Buffer.alloc(9))),
  ).toEqual([0, 0, 0]);
  expect(records.map(({ key }) => String(key))).toEqual(["k", "k", "k"]);
  expect(notes).toEqual([]);
});

test("the first separator ends the key", () => {
  expect(keyAndValue(Buffer.from("a::b::c"), "::")).toEqual({ key: Buffer.from("a"), value: Buffer.from("b::c") });
});
