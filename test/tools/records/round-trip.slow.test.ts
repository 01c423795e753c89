/** `kontiki produce` reads back what `kontiki consume --json` wrote. */
import { Readable } from "node:stream";
import { afterAll, beforeAll, expect, test } from "vitest";
import { writeRecord } from "../../../src/client/producer/write-record.js";
import { TopicLeaders } from "../../../src/client/cluster/topic-leaders.js";
import { newProducerId, type Outcome, Producer } from "../../../src/client/producer/producer.js";
import { CODECS, readBatchHeader } from "../../../src/protocol/records/batch.js";
import { partitionOfKey } from "../../../src/protocol/wire/partitioning-hashes.js";
import { createTopic } from "../../../src/tools/cluster/topics.js";
import { fetchStored } from "../../../src/tools/copy/fetch-and-append-requests.js";
import { consume, type Consumed, jsonOf } from "../../../src/tools/records/consume.js";
import { produce, type ProduceOptions } from "../../../src/tools/records/produce.js";
import { LiveCluster } from "../../node/live-cluster.js";

let cluster: LiveCluster;
beforeAll(async () => {
  cluster = await LiveCluster.start(1);
});
afterAll(() => cluster.end());

let topics = 0;
async function newTopic(partitions: number, ...settings: readonly string[]): Promise<string> {
  const configs = settings.map((one) => one.split("=") as [string, string]);
  const name = `t${++topics}`;
  await cluster.withClient(1, (client) => createTopic(client, name, { partitions, replicas: 1, configs }));
  return name;
}

/** The input arrives in chunks of `step` bytes. @returns the notes */
async function send(topic: string, input: string | Buffer, options: Partial<ProduceOptions> = {}, step = 1 << 20) {
  const [bytes, notes] = [Buffer.from(input), new Array<string>()];
  const chunks = async function* () {
    for (let at = 0; at < bytes.length; at += step) yield await Promise.resolve(bytes.subarray(at, at + step));
  };
  const all = {
    keySeparator: null,
    format: "json",
    note: (text: string) => void notes.push(text),
    ...options,
  } as const;
  await cluster.withClient(1, (client) => produce(client, topic, chunks(), all));
  return notes;
}

async function read(topic: string): Promise<readonly Consumed[]> {
  const records: Consumed[] = [];
  const show = (more: readonly Consumed[]) => Promise.resolve(void records.push(...more));
  await cluster.withClient(1, (client) =>
    consume(client, topic, { from: "beginning", follow: false }, { show, note: () => undefined }),
  );
  return records.sort((a, b) => a.partition - b.partition || a.offset - b.offset);
}

const hex = (bytes: Uint8Array | null) => bytes && Buffer.from(bytes).toString("hex");
const text = (bytes: Uint8Array | null) => bytes && Buffer.from(bytes).toString();
const plain = (record: Pick<Consumed, "partition" | "timestamp" | "key" | "value" | "headers">) => [
  [record.partition, record.timestamp, hex(record.key), hex(record.value)],
  record.headers.map(({ key, value }) => [key, hex(value)]),
];
const lines = (...objects: readonly object[]) => objects.map((one) => `${JSON.stringify(one)}\n`).join("");

const TEXTS = ["", "a", "null", "\ufeffé😀", "a\r\nb\r", "\0\x1b\x7f\u009b\u2028\u202e\ufffd", '{"base64":"AA=="}'];

test.each([1, 2, 3, 4, 5, 6, 7, 8, 9, 10])(
  "every part of a record round-trips byte for byte, seed %i",
  async (seed) => {
    let state = seed * 7919;
    const below = (bound: number) => (state = (state * 48271) % 0x7fffffff) % bound;
    const someText = () => TEXTS[below(TEXTS.length)] ?? "";
    const someBytes = () =>
      [null, Buffer.from(someText()), Buffer.from(Array.from({ length: below(40) }, () => below(256)))][below(3)] ??
      null;
    const records = Array.from({ length: 80 }, () => ({
      partition: below(3),
      timestamp: [-1, 0, cluster.wallMs - below(1e6)][below(3)] ?? 0,
      key: someBytes(),
      value: someBytes(),
      headers: Array.from({ length: below(4) }, () => ({ key: someText(), value: someBytes() })),
    })).sort((a, b) => a.partition - b.partition);
    const [source, target] = [await newTopic(3, "retention.ms=-1"), await newTopic(3, "retention.ms=-1")];
    const codec = CODECS[seed % CODECS.length];
    await cluster.withClient(1, async (client) => {
      const leaders = new TopicLeaders(client, source, "Produce");
      await leaders.refresh();
      const producer = new Producer(leaders, await newProducerId(leaders), { giveUpMs: 60_000 });
      await Promise.all(
        records.map((record) => new Promise<Outcome>((settle) => producer.send({ record, settle }, record.partition))),
      );
      leaders.close();
    });
    const saved = Buffer.concat((await read(source)).map((record) => jsonOf(source, record)));
    expect(await send(target, saved, { codec }, 1 + below(500))).toEqual([]);
    expect((await read(target)).map(plain)).toEqual(records.map(plain));
    const stored = await cluster.withClient(1, async (client) => {
      const [{ topicId } = expect.unreachable()] = (await client.metadata([target])).topics;
      return fetchStored(client, { topic: target, topicId, partition: 0 }, { offset: 0, maxBytes: 1 });
    });
    expect(CODECS[readBatchHeader(stored.records ?? new Uint8Array()).attributes & 7]).toBe(codec);
  },
);

test("a record whose partition the target lacks is placed by key, as are all with --partition auto", async () => {
  const input = lines(
    { partition: 1, key: "a", value: "" },
    { partition: 5, key: "a", value: "" },
    { partition: 5, value: "" },
  );
  const [fewer, auto] = [await newTopic(2), await newTopic(2)];
  expect(partitionOfKey(Buffer.from("a"), 2)).toBe(0);
  const places = async (topic: string) => (await read(topic)).map(({ partition, key }) => `${partition} ${text(key)}`);
  expect(await send(fewer, input)).toEqual([expect.stringContaining(`${fewer} has only 2 partitions`)]);
  expect(await places(fewer)).toEqual(["0 a", "1 a", "1 null"]);
  expect(await send(auto, input, { partition: "auto" })).toEqual([]);
  expect(await places(auto)).toEqual(["0 a", "0 a", "0 null"]);
  await expect(send(auto, input, { partition: 2 })).rejects.toThrow(`${auto} has no partition 2: it has 2`);
});

test("options override the fields of a line, and add headers", async () => {
  const [topic, timestamp] = [await newTopic(2), cluster.wallMs - 5];
  const options = { key: Buffer.from("K"), partition: 1, timestamp, headers: [{ key: "h", value: null }] };
  await send(
    topic,
    `\ufeff\r\n${lines({ key: "k", value: "v", partition: 0, timestamp: 1, headers: [{ key: "h", value: "1" }] })}`,
    options,
  );
  await send(topic, "v\n", { ...options, format: "lines" });
  expect((await read(topic)).map(plain)).toEqual([
    [
      [1, timestamp, "4b", "76"],
      [
        ["h", "31"],
        ["h", null],
      ],
    ],
    [[1, timestamp, "4b", "76"], [["h", null]]],
  ]);
});

test("without --input-format json, JSON lines are plain values, and a note suggests the option", async () => {
  const topic = await newTopic(1);
  const own = lines({ key: "k", value: "v" });
  expect(await send(topic, own, { format: undefined })).toEqual([]);
  const saved = Buffer.from(jsonOf(topic, (await read(topic))[0] ?? expect.unreachable()));
  expect(await send(topic, saved, { format: undefined })).toEqual([expect.stringContaining("--input-format json")]);
  expect((await read(topic)).map(({ value }) => `${text(value)}\n`)).toEqual([own, saved.toString()]);
});

test("timestamps that would soon expire need consent, and timestamps that the topic replaces get a note", async () => {
  const old = lines({ value: "", timestamp: cluster.wallMs - 7_200_000 });
  const short = await newTopic(1, "retention.ms=3600000");
  await expect(send(short, old + old)).rejects.toThrow(/^2 records .*--timestamp now.*\n {2}no line was written$/);
  expect(await send(short, old, { timestamp: "keep" })).toEqual([]);
  expect(await send(short, old, { timestamp: 1 })).toEqual([expect.stringContaining("--timestamp now")]);
  expect(await send(short, old, { timestamp: "now" })).toEqual([]);
  const own = await newTopic(1, "message.timestamp.type=LogAppendTime");
  expect(await send(own, old)).toEqual([expect.stringContaining("LogAppendTime")]);
});

test("an invalid line ends the input, after the preceding lines are written", async () => {
  const topic = await newTopic(1);
  const wrong = {
    '{"value": "a"': "is not a JSON object",
    '{"to": "ada"}': 'has the unknown field "to"',
    '{"tstype": "create", "payload": null, "payload_error": "x"}': "is from kcat -J",
    '{"key": "a"}': 'has no "value"',
    '{"value": {"a": 1}}': "has a value that is not a string",
    '{"value": {"base64": "a!b"}}': "has a value that is not valid base64",
    '{"value": "\\ud800"}': "has a value with half of a surrogate pair",
    '{"value": "", "headers": {"a": "b"}}': 'has "headers" that are not a list',
    '{"value": "", "partition": -1}': 'has a "partition" that is not a whole number',
    '{"value": "", "timestamp": 1e30}': 'has a "timestamp" that is not a whole number',
  };
  for (const [line, fault] of Object.entries(wrong))
    await expect(send(topic, `{"value": "ok"}\n\n${line}\n{"value": "late"}\n`)).rejects.toThrow(
      new RegExp(`^line 3 ${fault}.*\n  lines 1-2 were written, nothing from line 3 on$`),
    );
  expect((await read(topic)).map(({ value }) => text(value))).toEqual(Object.keys(wrong).map(() => "ok"));
});

test("the topic's limit holds for a record with its headers, after compression", async () => {
  const topic = await newTopic(1, "max.message.bytes=1000");
  const large = lines({ value: "", headers: [{ key: "h", value: "x".repeat(5_000) }] });
  await expect(send(topic, large)).rejects.toThrow("line 1 is too large");
  await send(topic, large, { codec: "gzip" });
  await send(topic, `${"x".repeat(5_000)}\n`, { codec: "lz4", format: "lines" }, 100);
  expect(await read(topic)).toHaveLength(2);
});

test("writeRecord reports where its record was written, or why it was not", async () => {
  const topic = await newTopic(2, "cleanup.policy=compact");
  const write = (key: Buffer | null, partition: number) =>
    cluster.withClient(1, (client) => writeRecord(client, topic, { key, value: null, partition }));
  await write(Buffer.from("a"), 1);
  const written = await write(Buffer.from("b"), 1);
  expect(written).toMatchObject({ partition: 1, offset: 1 });
  expect((await read(topic))[1]).toMatchObject(written);
  await expect(write(null, 1)).rejects.toThrow(`the record has no key, but ${topic} is compacted`);
  await expect(write(Buffer.from("a"), 2)).rejects.toThrow("has no partition 2");
});

const values = async (topic: string) => (await read(topic)).map(({ value }) => text(value));

test("a file with uncommitted records is counted to its end, and nothing is written without consent", async () => {
  const topic = await newTopic(1);
  const aborted = { value: "b", transaction: "aborted" };
  const input = `${lines({ value: "a" })}${" ".repeat(3 << 20)}\n${lines(aborted, aborted, { value: "c", transaction: "pending" })}`;
  const reread = () => Readable.from([Buffer.from(input)]) as AsyncIterable<Uint8Array>;
  await expect(send(topic, input, { reread })).rejects.toThrow(
    /^2 records \(first: line 3\).*aborted.*\n {2}1 record \(line 5\).*pending.*\n {2}no line was written$/,
  );
  expect(await send(topic, input, { reread, uncommitted: "skip" })).toEqual([expect.stringContaining("skipped 3")]);
  await send(topic, input, { uncommitted: "write" });
  expect(await values(topic)).toEqual(["a", "a", "b", "b", "c"]);
});

test.each([2, 6])(
  "loading 3 partitions into %i compacted ones needs consent, because keys would be misplaced",
  async (count) => {
    const keys = Array.from({ length: 50 }, (_, i) => `key${i}`);
    const input = lines(
      ...keys.map((key) => ({ topic: "s", key, value: "", partition: partitionOfKey(Buffer.from(key), 3) })),
    );
    const topic = await newTopic(count, "cleanup.policy=compact");
    await expect(send(topic, input)).rejects.toThrow(/--partition auto.*\n {2}no line was written$/);
    for (const partition of ["auto", "keep"] as const) await send(topic, input, { partition });
    expect(await read(topic)).toHaveLength(100);
    expect(await send(await newTopic(count), input)).toEqual([expect.stringContaining("--partition auto")]);
    const same = await newTopic(3, "cleanup.policy=compact");
    expect(await send(same, input)).toEqual([]);
    await expect(send(same, input, { key: Buffer.from("new") })).rejects.toThrow("--partition auto");
  },
);

test("several topics are merged into a compacted one only with consent", async () => {
  const input = lines(...["a", "b"].map((topic) => ({ topic, key: "k", value: topic })));
  const topic = await newTopic(1, "cleanup.policy=compact");
  await expect(send(topic, input)).rejects.toThrow("--merge-topics");
  await expect(send(topic, input, { onlyTopic: "c" })).rejects.toThrow("no record of the input was saved from c");
  await send(topic, input, { onlyTopic: "b" });
  expect(await send(topic, input, { mergeTopics: true })).toEqual([]);
  expect(await values(topic)).toEqual(["b", "a", "b"]);
  expect(await send(await newTopic(1), input)).toEqual([expect.stringContaining("several topics")]);
});

test.each([1, 1_000])("arrays and indented JSON are read in chunks of %i bytes, unless truncated", async (step) => {
  const topic = await newTopic(1);
  const wanted = ['}]"\\', "é\n{"];
  const records = wanted.map((value) => ({ value, headers: [{ key: "h", value }] }));
  const indented = (one: object) => JSON.stringify(one, null, 2);
  const inputs = [
    JSON.stringify(records),
    `\n${indented(records)}`.replaceAll("\n", "\r\n"),
    records.map(indented).join("\n"),
  ];
  for (const input of [...inputs, "[]"]) await send(topic, input, {}, step);
  expect(await values(topic)).toEqual(inputs.flatMap(() => wanted));
  await expect(send(topic, '[{"value":"a"},', {}, step)).rejects.toThrow(/truncated.*\n {2}object 1 was written/);
  await expect(send(topic, '[\n"a"]', {}, step)).rejects.toThrow("line 2 has an unexpected");
  await expect(send(topic, '[{"value":"a\nb"}]', {}, step)).rejects.toThrow("line 1 has an unexpected");
});

test("the output of kcat -J keeps binary data, nulls and repeated headers", async () => {
  const topic = await newTopic(1, "retention.ms=-1");
  const line = '{"tstype":"create","ts":7,"broker":1,"headers":["h","1","h",null],"key":"\\u0000\xff","payload":null}';
  await send(topic, Buffer.from(line, "latin1"));
  expect(JSON.stringify((await read(topic)).flatMap(plain))).toBe('[[0,7,"00ff",null],[["h","31"],["h",null]]]');
});

test("a line without the key separator among others is counted, or rejected on request", async () => {
  const [topic, options] = [await newTopic(1), { format: "lines", keySeparator: ":" } as const];
  expect(await send(topic, "a:1\nb\n", options)).toEqual([expect.stringContaining("1 line did not contain")]);
  await expect(send(topic, "a:1\nb\n", { ...options, requireKey: true })).rejects.toThrow(
    "line 2 has no key separator",
  );
});

test("a pipe that stops partway says how to resume, and warns about what it wrote", async () => {
  const topic = await newTopic(1);
  const saved = (source: string, offset: number) => ({ topic: source, partition: 0, offset, value: "" });
  const input = `${lines(saved("a", 4), saved("b", 7))}${" ".repeat(3 << 20)}\n${lines({ ...saved("a", 5), transaction: "aborted" })}`;
  const notes: string[] = [];
  await expect(send(topic, input, { note: (note) => void notes.push(note) })).rejects.toThrow(
    /"tail -n \+4".*a-0 from offset 5, b-0 from offset 8.*\n {2}lines 1-3 were written/,
  );
  expect(notes).toEqual([expect.stringContaining("several topics")]);
});
