/**
 * Sends a real data set through the cluster: 100,000 flights, keyed by origin airport. There are about 200 heavily
 * skewed keys, and each must stay in order end to end.
 */
import { spawn, type ChildProcess } from "node:child_process";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { Kafka, logLevel, Partitioners } from "kafkajs";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { COORDINATORS, ProcessCluster, until } from "./cluster.js";
import { readFlights } from "./flights.js";

const TOPIC = "flights";
const FLIGHTS = 100_000;
const PARTITIONS = 12;
const BATCH = 4_000;

type Row = readonly [offset: number, key: string, value: string];

/** A consumer that runs in its own process and reports the records that it receives. */
class Consumer {
  readonly process: ChildProcess;
  assigned = 0;
  received = 0;
  exited = false;

  constructor(brokers: readonly string[], group: string, take: (partition: number, rows: readonly Row[]) => void) {
    this.process = spawn(process.execPath, [join(__dirname, "consumer-process.mjs"), brokers.join(","), TOPIC, group], {
      stdio: ["ignore", "pipe", "inherit"],
    });
    const output = this.process.stdout;
    if (output === null) throw new Error("the consumer has no output");
    createInterface({ input: output }).on("line", (line) => {
      let told: { readonly joined: number } | readonly [number, readonly Row[]];
      try {
        told = JSON.parse(line) as typeof told;
      } catch {
        return; // The truncated last line of a killed process does not count as received.
      }
      if ("joined" in told) this.assigned = told.joined;
      else {
        this.received += told[1].length;
        take(told[0], told[1]);
      }
    });
    this.process.on("exit", () => (this.exited = true));
  }
}

describe.each(COORDINATORS)("coordinated by %s", (coordination) => {
  let cluster: ProcessCluster;
  const consumers: Consumer[] = [];
  beforeAll(async () => {
    cluster = await ProcessCluster.start(3, {}, coordination);
  });
  afterAll(async () => {
    for (const one of consumers) one.process.kill("SIGKILL");
    await cluster.close();
  });

  test("100,000 flights are consumed unchanged, with one of three consumers killed halfway", async () => {
    const flights = await readFlights(FLIGHTS);
    expect(flights.length).toBe(FLIGHTS);
    const source = new Map<string, string[]>();
    // The values are numbered to make them unique.
    const messages = flights.map(({ origin, text }, i) => ({ key: origin, value: `${i} ${text}` }));
    for (const { key, value } of messages) {
      const values = source.get(key);
      if (values === undefined) source.set(key, [value]);
      else values.push(value);
    }

    const kafka = new Kafka({ brokers: cluster.brokers, logLevel: logLevel.NOTHING });
    const admin = kafka.admin();
    await admin.connect();
    await admin.createTopics({
      topics: [{ topic: TOPIC, numPartitions: PARTITIONS, replicationFactor: 3 }],
      waitForLeaders: true,
    });
    const producer = kafka.producer({ idempotent: true, createPartitioner: Partitioners.DefaultPartitioner });
    await producer.connect();
    const began = Date.now();
    for (let at = 0; at < messages.length; at += BATCH)
      await producer.send({ topic: TOPIC, acks: -1, messages: messages.slice(at, at + BATCH) });
    await producer.disconnect();
    const produced = Date.now();
    const offsets = await admin.fetchTopicOffsets(TOPIC);
    expect(offsets.reduce((sum, one) => sum + Number(one.high), 0)).toBe(flights.length);

    // Received records, by partition and offset. After the kill, a record may be delivered twice (at least once), and
    // both copies must then be identical.
    const log = new Map<number, (Row | undefined)[]>(
      Array.from({ length: PARTITIONS }, (_, partition) => [partition, []]),
    );
    let distinct = 0;
    let again = 0;
    const different: Row[] = [];
    const take = (partition: number, rows: readonly Row[]) => {
      const known = log.get(partition) ?? [];
      for (const row of rows) {
        const before = known[row[0]];
        if (before === undefined) {
          known[row[0]] = row;
          distinct += 1;
        } else {
          again += 1;
          if (before[1] !== row[1] || before[2] !== row[2]) different.push(row);
        }
      }
    };
    for (let i = 0; i < 3; i++) consumers.push(new Consumer(cluster.brokers, "flights-group", take));
    let victim: Consumer | undefined;
    await until(40_000, "half of the flights are read, by all three", () => {
      victim = consumers.find((one) => one.assigned === PARTITIONS / 3 && one.received > 0);
      return distinct > flights.length / 2 && victim !== undefined;
    });
    victim?.process.kill("SIGKILL");
    await until(40_000, "every flight is read", () => distinct >= flights.length);
    const others = consumers.filter((one) => one !== victim);
    await until(20_000, "the two that are left share all partitions", () =>
      others.every((one) => one.assigned === PARTITIONS / 2),
    );
    const consumed = Date.now();
    for (const one of others) one.process.kill("SIGTERM");
    await until(20_000, "they have left", () => others.every((one) => one.exited));

    expect(different).toEqual([]);
    const result = new Map<string, string[]>();
    for (const rows of log.values()) {
      for (const row of rows) {
        if (row === undefined) throw new Error("an offset is missing");
        const values = result.get(row[1]);
        if (values === undefined) result.set(row[1], [row[2]]);
        else values.push(row[2]);
      }
    }
    expect(result.size).toBe(source.size);
    expect(
      [...source].filter(([key, values]) => values.join() !== result.get(key)?.join()).map(([key]) => key),
    ).toEqual([]);
    const committed = await admin.fetchOffsets({ groupId: "flights-group", topics: [TOPIC] });
    expect(committed[0]?.partitions.map((one) => `${one.partition} ${one.offset}`).sort()).toEqual(
      offsets.map((one) => `${one.partition} ${one.high}`).sort(),
    );
    await admin.disconnect();
    console.log(
      `${flights.length} flights of ${source.size} keys: produced in ${produced - began} ms, consumed in ${consumed - produced} ms, ${again} came again after the kill`,
    );
  });
});
