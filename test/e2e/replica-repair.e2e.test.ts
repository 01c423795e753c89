/**
 * Three real nodes repair each other's segments while clients write. TEST_KONTIKI_SEED selects a different corruption
 * pattern, although the timing of the writes also affects which batches are hit.
 */
import { join } from "node:path";
import { type Admin, Kafka, logLevel, Partitioners, type Producer } from "kafkajs";
import { afterAll, beforeAll, expect, test } from "vitest";
import { SeededRandom } from "../../src/testing/sim-host/seeded-random.js";
import { loggedRecords, newestOf } from "../../src/testing/simulator/probes/transaction-outcomes.js";
import { retryUntil, until } from "../wait.mjs";
import { ProcessCluster } from "./cluster.js";
import { DAMAGE_KINDS, drawDamage, readSegments, type Segment } from "./segment-damage.js";

const seeded = SeededRandom.from(process.env["TEST_KONTIKI_SEED"] ?? "1");
const NODES = [1, 2, 3];
/** Each node leads one partition, so consumers depend on the repaired transaction index of each. */
const PARTITIONS = [0, 1, 2];
const ORDERS = PARTITIONS.map((partition) => `orders-${partition}`);
const COMPACTED = ["prices-0", "__consumer_offsets-0"];
const SEGMENT_BYTES = "2048";
const STEPS = { first: 40, perRound: 20 } as const;
const WAIT_MS = 60_000;

let cluster: ProcessCluster;
let kafka: Kafka;
let admin: Admin;
const inflicted: string[] = [];

/** Writes plain records, transactions with group offsets, and keys of which some are never written again. */
class Writer {
  steps = 0;
  readonly visible: readonly string[][] = PARTITIONS.map(() => []);
  readonly prices = new Map<string, string>();
  readonly offsets = new Map<string, string>();
  #isStopped = false;
  #failure: Error | null = null;
  readonly #running: Promise<void>;

  constructor(
    readonly plain: Producer,
    private transactional: Producer,
  ) {
    this.#running = this.#run().catch(
      (cause: unknown) => void (this.#failure = new Error("a write failed", { cause })),
    );
  }

  async advance(steps: number): Promise<void> {
    const goal = this.steps + steps;
    await until(WAIT_MS, `${goal} steps are written`, () => this.#failure !== null || this.steps >= goal);
    if (this.#failure !== null) throw this.#failure;
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
    await Promise.all([this.plain.disconnect(), this.transactional.disconnect()]);
    if (this.#failure !== null) throw this.#failure;
  }

  async #run(): Promise<void> {
    for (; !this.#isStopped; this.steps++) {
      const step = this.steps;
      const name = step % 4 === 0 ? `once-${step}` : `often-${step % 4}`;
      await sendToAll(this.plain, `plain ${step}`);
      for (const values of this.visible) values.push(`plain ${step}`);
      await this.plain.send({ topic: "prices", acks: -1, messages: [{ key: name, value: padded(`${step}`) }] });
      this.prices.set(name, `${step}`);
      if (await this.#transact(step, name).catch(() => this.#recover(step, name))) {
        for (const values of this.visible) values.push(`transaction ${step}`);
        this.offsets.set(name, `${step}`);
      }
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
  }

  /** @returns whether the transaction committed */
  async #transact(step: number, group: string): Promise<boolean> {
    const transaction = await this.transactional.transaction();
    await sendToAll(transaction, `transaction ${step}`);
    const topics = [{ topic: "orders", partitions: [{ partition: 0, offset: `${step}` }] }];
    await transaction.sendOffsets({ consumerGroupId: group, topics });
    const commits = step % 3 !== 0;
    await (commits ? transaction.commit() : transaction.abort());
    return commits;
  }

  /** KafkaJS does not retry requests to a coordinator that has moved. A new producer ends the open transaction. */
  async #recover(step: number, group: string): Promise<boolean> {
    await retryUntil(WAIT_MS, "a new producer begins", async () => {
      await this.transactional.disconnect();
      this.transactional = await connected("writer");
      await (await this.transactional.transaction()).abort();
      return true;
    });
    return (await retryUntil(WAIT_MS, "the offset is known", () => committedOffset(group))) === `${step}`;
  }
}

const padded = (text: string) => text.padEnd(100);
const segmentsOf = (node: number, name: string) => readSegments(join(cluster.folder, `node-${node}`, name));
const bytesOf = (segments: readonly Segment[]) => Buffer.concat(segments.map(({ bytes }) => bytes));
/** The newest segments may have writes in progress. */
const closed = (segments: readonly Segment[]) => segments.slice(0, -2).filter(({ batches }) => batches.length > 0);

/** One request at a time, because KafkaJS drops or repeats messages if it retries a send to several leaders. */
async function sendToAll(sender: Pick<Producer, "send">, text: string): Promise<void> {
  for (const partition of PARTITIONS)
    await sender.send({ topic: "orders", acks: -1, messages: [{ partition, value: padded(text) }] });
}

/** Applies each kind of corruption to each replica, but leaves one copy of each batch intact. */
function damageAllReplicas(name: string): void {
  const replicas = NODES.map((node) => {
    const segments = closed(segmentsOf(node, name));
    return { segments, intact: new Set(segments.flatMap(({ batches }) => batches.map(({ base }) => base))) };
  });
  for (const kind of DAMAGE_KINDS)
    for (const replica of replicas) {
      const hasOtherCopy = (base: number) => replicas.some((other) => other !== replica && other.intact.has(base));
      const untouched = replica.segments.filter(({ batches }) => batches.every(({ base }) => replica.intact.has(base)));
      const damage = seeded
        .shuffled(untouched)
        .map((segment) => drawDamage(seeded, kind, segment, false))
        .find(({ destroys }) => destroys.every(hasOtherCopy));
      if (damage?.inflict() !== true) throw new Error(`${name} has no segment left to ${kind}`);
      for (const base of damage.destroys) replica.intact.delete(base);
      inflicted.push(damage.description);
    }
}

async function damageCompacted(node: number, name: string): Promise<void> {
  const kind = seeded.pick(DAMAGE_KINDS);
  await until(WAIT_MS, `node ${node} has a closed segment of ${name}`, () => {
    const segments = segmentsOf(node, name)
      .slice(0, -1)
      .filter(({ batches }) => batches.length > 0);
    const damage = segments.length === 0 ? null : drawDamage(seeded, kind, seeded.pick(segments), true);
    return damage?.inflict() === true && inflicted.push(damage.description);
  });
}

/** Checks that each replica has every offset, and that the replicas are byte-identical up to their common end. */
function expectComplete(name: string, { isAtRest }: { readonly isAtRest: boolean }): void {
  const replicas = NODES.map((node) => segmentsOf(node, name));
  for (const [i, segments] of replicas.entries()) {
    const batches = segments.flatMap((segment) => segment.batches);
    const gap = batches.find(({ base }, at) => base !== (batches[at - 1]?.last ?? -1) + 1);
    expect(gap, `the first batch after a gap in ${name} of node ${i + 1}`).toBeUndefined();
  }
  const logs = replicas.map(bytesOf);
  const length = isAtRest ? Infinity : Math.min(...logs.map((log) => log.length));
  expect(
    new Set(logs.map((log) => log.toString("hex", 0, Math.min(length, log.length)))).size,
    `versions of ${name}`,
  ).toBe(1);
}

function latestValues(node: number, name: string): ReadonlyMap<string, number> {
  const segments = segmentsOf(node, name);
  for (const { path, bytes, batches } of segments)
    expect(
      batches.reduce((sum, { at, end }) => sum + end - at, 0),
      `intact bytes of ${path}`,
    ).toBe(bytes.length);
  const newest = newestOf([...loggedRecords(bytesOf(segments))]);
  return new Map([...newest].flatMap(([key, { deletes, checksum }]) => (deletes ? [] : [[key, checksum] as const])));
}

function eventually(what: string, check: () => void | Promise<void>): Promise<unknown> {
  const passes = async () => (await check(), true);
  return retryUntil(WAIT_MS, what, passes, 250).catch((cause: unknown) => {
    throw new Error(`${String(cause)}\n${inflicted.join("\n")}\n${cluster.tail()}`, { cause });
  });
}

async function expectInSync(): Promise<void> {
  const { topics } = await admin.fetchTopicMetadata({ topics: ["orders", "prices", "__consumer_offsets"] });
  expect(topics.flatMap(({ partitions }) => partitions.filter(({ isr }) => isr.length < NODES.length))).toEqual([]);
}

async function expectConsumed({ visible, prices }: Writer): Promise<void> {
  const consumer = kafka.consumer({ groupId: "reader", maxWaitTimeInMs: 100 });
  const orders: string[][] = PARTITIONS.map(() => []);
  const table = new Map<string, string>();
  await consumer.connect();
  try {
    await consumer.subscribe({ topics: ["orders", "prices"], fromBeginning: true });
    await consumer.run({
      autoCommit: false,
      eachMessage: ({ topic, partition, message: { key, value } }) => {
        if (topic === "orders") orders[partition]?.push(String(value).trimEnd());
        else table.set(String(key), String(value).trimEnd());
        return Promise.resolve();
      },
    });
    await eventually("a consumer reads exactly the committed records", () => {
      expect(orders).toEqual(visible);
      expect(table).toEqual(prices);
    });
  } finally {
    await consumer.disconnect();
  }
}

async function committedOffset(groupId: string): Promise<string | undefined> {
  const [found] = await admin.fetchOffsets({ groupId, topics: ["orders"] });
  return found?.partitions.find(({ partition }) => partition === 0)?.offset;
}

async function connected(transactionalId?: string): Promise<Producer> {
  const options = { idempotent: true, maxInFlightRequests: 1, createPartitioner: Partitioners.DefaultPartitioner };
  const producer = kafka.producer({ ...options, ...(transactionalId !== undefined && { transactionalId }) });
  await producer.connect();
  return producer;
}

beforeAll(async () => {
  cluster = await ProcessCluster.start(NODES.length, {
    "kontiki.log.scrub.interval.ms": "1000",
    "log.cleaner.backoff.ms": "500",
    "offsets.topic.num.partitions": "1",
    "offsets.topic.segment.bytes": SEGMENT_BYTES,
    "transaction.state.log.num.partitions": "1",
    "group.initial.rebalance.delay.ms": "0",
  });
  const retry = { retries: 100, initialRetryTime: 20, maxRetryTime: 300 };
  kafka = new Kafka({ brokers: cluster.brokers, logLevel: logLevel.NOTHING, retry });
  admin = kafka.admin();
  const small = { name: "internal.segment.bytes", value: SEGMENT_BYTES };
  await admin.createTopics({
    topics: [
      { topic: "orders", numPartitions: PARTITIONS.length, configEntries: [small] },
      { topic: "prices", numPartitions: 1, configEntries: [small, { name: "cleanup.policy", value: "compact" }] },
    ],
  });
});
afterAll(async () => {
  await admin.disconnect();
  await cluster.close();
});

test("random corruption of all replicas under writes ends with identical, complete logs", async () => {
  const [spared = 0, ...others] = seeded.shuffled(NODES);
  const writer = new Writer(await connected(), await connected("writer"));
  try {
    await writer.advance(STEPS.first);
    for (const restart of [null, "stop", "kill"] as const) {
      await writer.advance(STEPS.perRound);
      for (const node of others) for (const name of COMPACTED) await damageCompacted(node, name);
      const restarted = seeded.pick(NODES);
      if (restart !== null) await cluster[restart](restarted);
      for (const name of ORDERS) damageAllReplicas(name);
      if (restart !== null) cluster.launch(restarted);
      await cluster.ready();
      await eventually("the replicas repair each other", async () => {
        for (const name of ORDERS) expectComplete(name, { isAtRest: false });
        await expectInSync();
      });
    }
    await writer.advance(1);
  } finally {
    await writer.stop();
  }
  await eventually("all replicas have the same records", () => {
    for (const name of ORDERS) expectComplete(name, { isAtRest: true });
    for (const name of COMPACTED)
      for (const node of others)
        expect(latestValues(node, name), `${name} of node ${node}`).toEqual(latestValues(spared, name));
  });
  await expectConsumed(writer);
  expect(writer.offsets.size).toBeGreaterThan(STEPS.first / 4);
  for (const [groupId, offset] of writer.offsets) expect(await committedOffset(groupId), groupId).toBe(offset);
  expect(
    NODES.filter((node) => cluster.nodes.get(node)?.process === null),
    "nodes that have exited",
  ).toEqual([]);
}, 300_000);
