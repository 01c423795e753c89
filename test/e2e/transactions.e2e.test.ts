/** Transactions and compacted topics with unmodified npm clients. */
import { spawn, type ChildProcess } from "node:child_process";
import { join } from "node:path";
import { Consumer, Producer as Platformatic, stringDeserializers, stringSerializers } from "@platformatic/kafka";
import { Kafka, logLevel, Partitioners, type Producer, KafkaJSProtocolError } from "kafkajs";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { COORDINATORS, ProcessCluster, until } from "./cluster.js";

const END = "the end";
let cluster: ProcessCluster;
let kafka: Kafka;

async function makeTopic(topic: string, settings: { readonly [name: string]: string } = {}): Promise<void> {
  const admin = kafka.admin();
  await admin.connect();
  const configEntries = Object.entries(settings).map(([name, value]) => ({ name, value }));
  await admin.createTopics({ topics: [{ topic, numPartitions: 1, configEntries }], waitForLeaders: true });
  await admin.disconnect();
}

async function connected(transactionalId?: string): Promise<Producer> {
  const producer = kafka.producer({
    idempotent: true,
    maxInFlightRequests: 1,
    createPartitioner: Partitioners.DefaultPartitioner,
    ...(transactionalId !== undefined && { transactionalId }),
  });
  await producer.connect();
  return producer;
}

interface Got {
  readonly key: string;
  readonly value: string;
  readonly offset: number;
}

/** Writes a marker record, and reads the committed records of the only partition up to that marker. */
async function readCommitted(topic: string): Promise<Got[]> {
  const producer = await connected();
  const mark = `${END} ${Date.now()}`;
  await producer.send({ topic, acks: -1, messages: [{ key: END, value: mark }] });
  await producer.disconnect();
  const consumer = kafka.consumer({ groupId: `reader-${mark}`, maxWaitTimeInMs: 100 });
  const got: Got[] = [];
  await consumer.connect();
  await consumer.subscribe({ topic, fromBeginning: true });
  await consumer.run({
    eachMessage: async ({ message: { key, value, offset } }) =>
      void got.push({ key: String(key), value: String(value), offset: Number(offset) }),
  });
  await until(30_000, `${topic} is read`, () => got.at(-1)?.value === mark);
  await consumer.disconnect();
  return got.filter(({ key }) => key !== END);
}

const texts = (round: string) => Array.from({ length: 5 }, (_, i) => `${round} ${i}`);

describe.each(COORDINATORS)("coordinated by %s", (coordination) => {
  beforeAll(async () => {
    cluster = await ProcessCluster.start(3, { "log.cleaner.backoff.ms": "200" }, coordination);
    kafka = new Kafka({
      brokers: cluster.brokers,
      logLevel: logLevel.NOTHING,
      retry: { retries: 30, initialRetryTime: 50, maxRetryTime: 500 },
    });
  });
  afterAll(() => cluster.close());

  test("kafkajs: in transactions over two topics, committed records are visible and aborted ones are not", async () => {
    await makeTopic("one");
    await makeTopic("two");
    const producer = await connected("kafkajs");
    for (const round of ["aborted", "committed", "aborted again", "committed again"]) {
      const transaction = await producer.transaction();
      for (const topic of ["one", "two"])
        await transaction.send({ topic, acks: -1, messages: texts(round).map((value) => ({ value })) });
      await (round.startsWith("aborted") ? transaction.abort() : transaction.commit());
    }
    await producer.disconnect();
    for (const topic of ["one", "two"])
      expect((await readCommitted(topic)).map(({ value }) => value)).toEqual([
        ...texts("committed"),
        ...texts("committed again"),
      ]);
  });

  test("@platformatic/kafka: only committed records are visible, and an open transaction holds back reads", async () => {
    await makeTopic("platformatic");
    const producer = new Platformatic({
      clientId: "p",
      bootstrapBrokers: cluster.brokers,
      serializers: stringSerializers,
      idempotent: true,
      transactionalId: "platformatic",
    });
    const consumer = new Consumer({
      clientId: "c",
      groupId: "platformatic",
      bootstrapBrokers: cluster.brokers,
      deserializers: stringDeserializers,
      maxWaitTime: 100,
    });
    const stream = await consumer.consume({ topics: ["platformatic"], mode: "earliest", autocommit: true });
    const got: string[] = [];
    stream.on("data", ({ value }) => void got.push(value));
    for (const round of ["aborted", "committed", "last"]) {
      const transaction = await producer.beginTransaction();
      await transaction.send({ messages: texts(round).map((value) => ({ topic: "platformatic", value })) });
      if (round === "last") expect(got).toEqual(texts("committed"));
      await (round === "aborted" ? transaction.abort() : transaction.commit());
      if (round === "committed") await until(20_000, "what is committed is read", () => got.length >= 5);
    }
    await until(20_000, "all is read", () => got.length >= 10);
    expect(got).toEqual([...texts("committed"), ...texts("last")]);
    await stream.close();
    consumer.close(true, () => undefined);
    producer.close(true, () => undefined);
  });

  // This involves only the brokers, so one coordination mode is enough.
  test.runIf(coordination === "raft")(
    "a copy job copies each record exactly once despite a kill -9 of a leader",
    async () => {
      await makeTopic("copy-from");
      await makeTopic("copy-to");
      const producer = await connected();
      const values = Array.from({ length: 2000 }, (_, i) => `record ${i}`);
      const feed = (some: readonly string[]) =>
        producer.send({ topic: "copy-from", acks: -1, messages: some.map((value) => ({ value })) });
      await feed(values.slice(0, 1000));
      const place = { COPY_BOOTSTRAP: cluster.brokers.join(","), COPY_FROM: "copy-from", COPY_TO: "copy-to" };
      const env = { ...process.env, ...place, COPY_GROUP: "copy", COPY_ID: "copy" };
      let copied = 0;
      let stopped = false;
      let job: ChildProcess | null = null;
      const start = () => {
        if (stopped) return;
        job = spawn(process.execPath, [join(__dirname, "../harness/foreign/copy/kafkajs.mjs")], {
          env,
          stdio: ["ignore", "pipe", "ignore"],
        });
        job.stdout?.on("data", (chunk: Buffer) => {
          for (const [, count] of String(chunk).matchAll(/^copied (\d+)$/gm)) copied += Number(count);
        });
        job.on("exit", start); // The job exits when the outcome of a commit is unknown, so restart it.
      };
      const admin = kafka.admin();
      await admin.connect();
      try {
        start();
        await until(30_000, "a part is copied", () => copied > 100);
        const leader = (await admin.fetchTopicMetadata({ topics: ["copy-to"] })).topics[0]?.partitions[0]?.leader ?? 0;
        await cluster.kill(leader);
        await feed(values.slice(1000));
        await until(60_000, "all is copied", async () => {
          const answer = admin.fetchOffsets({ groupId: "copy", topics: ["copy-from"] });
          const [group] = await answer.catch((error: unknown) => {
            // The group's new coordinator is still loading.
            if (error instanceof KafkaJSProtocolError && error.retriable) return [];
            throw error;
          });
          return group?.partitions[0]?.offset === "2000";
        });
        expect((await readCommitted("copy-to")).map(({ value }) => value)).toEqual(
          values.map((value) => `copy of ${value}`),
        );
        cluster.launch(leader);
        await cluster.ready();
      } catch (error) {
        throw new Error(`${String(error)}\n${cluster.tail()}`, { cause: error });
      } finally {
        stopped = true;
        (job as ChildProcess | null)?.kill("SIGKILL");
        await admin.disconnect();
        await producer.disconnect();
      }
    },
  );

  test("a compacted topic keeps only each key's last value, at its offset, even if all nodes are killed", async () => {
    const topic = "compacted";
    await makeTopic(topic, { "cleanup.policy": "compact", "segment.ms": "200", "min.cleanable.dirty.ratio": "0.01" });
    const producer = await connected();
    const last = new Map<string, Got>();
    let written = 0;
    let got: Got[] = [];
    await until(60_000, "old values are gone", async () => {
      const messages = texts("key").map((key) => ({ key, value: `value ${written++}` }));
      const [told] = await producer.send({ topic, acks: -1, messages });
      messages.forEach(({ key, value }, i) => last.set(key, { key, value, offset: Number(told?.baseOffset) + i }));
      got = written < 50 ? [] : await readCommitted(topic);
      return written >= 50 && got.length < written / 2;
    });
    await producer.disconnect();
    for (const [key, one] of last) expect(got.findLast((other) => other.key === key)).toEqual(one);
    expect(got.map(({ offset }) => offset)).toEqual(got.map(({ offset }) => offset).sort((a, b) => a - b));
    await Promise.all([1, 2, 3].map((id) => cluster.kill(id)));
    for (const id of [1, 2, 3]) cluster.launch(id);
    await cluster.ready();
    const after = await readCommitted(topic);
    for (const [key, one] of last) expect(after.findLast((other) => other.key === key)).toEqual(one);
  });
});
