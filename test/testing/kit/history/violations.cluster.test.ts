/**
 * Real clients run against a correct cluster. Their evidence is then altered to resemble a faulty cluster's, and
 * `verify` must report the violation.
 */
import { Admin, Consumer } from "@platformatic/kafka";
import { beforeAll, expect, test } from "vitest";
import { ERROR_CODES } from "../../../../src/protocol/wire/errors.js";
import { splitBatches } from "../../../../src/protocol/records/batch.js";
import { RULES } from "../../../../src/testing/simulator/oracle/oracle.js";
import { startTestCluster, type TestCluster } from "../../../../src/testing.js";
import type { Evidence } from "../../../../src/testing/kit/recorded-traffic-types.js";
import { LEFT_OUT, verifyHistory } from "../../../../src/testing/kit/history/build-and-verify.js";
import { consumerOf, evidenceOf, kafkaJs, producerOf, until } from "./clients.js";
import { logOf, violationsOf, withLog, withResponses } from "./tamper.js";

let good: Evidence;
const messages = (...values: string[]) => values.map((value) => ({ key: value.slice(0, 1), value, partition: 0 }));

async function produce(kafka: TestCluster): Promise<void> {
  const shop = await producerOf(kafkaJs(kafka, "shop"), { idempotent: true });
  for (const values of [["a1", "b1"], ["a2"], ["c1"]])
    for (const topic of ["orders", "unread", "table", "again"])
      await shop.send({ topic, messages: messages(...values) });
  const bank = await producerOf(kafkaJs(kafka, "bank"), { transactionalId: "bank" });
  for (const end of ["abort", "commit"] as const) {
    const transaction = await bank.transaction();
    for (const topic of ["debits", "credits"]) await transaction.send({ topic, messages: messages(end) });
    await transaction[end]();
  }
  const successor = await producerOf(kafkaJs(kafka, "successor"), { transactionalId: "bank" });
  await (await successor.transaction()).abort();
  await expect((await bank.transaction()).send({ topic: "debits", messages: messages("late") })).rejects.toThrow();
  await Promise.all([shop, bank, successor].map((one) => one.disconnect()));
}

async function consume(kafka: TestCluster): Promise<void> {
  const topics = ["orders", "debits", "credits", "pair"];
  const first = await consumerOf(kafkaJs(kafka, "first"), { groupId: "billing" }, topics);
  await until(() => first.values.length === 6);
  const second = await consumerOf(kafkaJs(kafka, "second"), { groupId: "billing" }, topics);
  await first.consumer.commitOffsets([{ topic: "pair", partition: 0, offset: "0" }]);
  await Promise.all([first, second].map(({ consumer }) => consumer.disconnect()));
}

async function administer(kafka: TestCluster): Promise<void> {
  const admin = kafkaJs(kafka, "admin").admin();
  await admin.connect();
  await admin.fetchOffsets({ groupId: "billing", topics: ["orders"] });
  await admin.fetchTopicOffsetsByTimestamp("orders", 0);
  await admin.deleteTopics({ topics: ["again"] });
  await admin.disconnect();
  await kafka.createTopics({ again: {} });
  const other = new Admin({ clientId: "other", bootstrapBrokers: [...kafka.bootstrap] });
  for (let i = 0; i < 2; i++) await other.metadata({ topics: ["orders", "pair"], forceUpdate: true });
  await other.close();
}

/** Two members of KIP-848 share a topic. */
async function share(kafka: TestCluster): Promise<void> {
  const members = ["one", "two"].map(
    (clientId) =>
      new Consumer({
        clientId,
        groupId: "new",
        groupProtocol: "consumer",
        bootstrapBrokers: [...kafka.bootstrap],
        maxWaitTime: 20,
      }),
  );
  const streams = [];
  for (const member of members) streams.push((await member.consume({ topics: ["pair"] })).resume());
  await until(() => members.every(({ assignments }) => assignments?.[0]?.partitions.length === 1));
  await new Promise((resolve) => setTimeout(resolve, 150));
  for (const stream of streams) await stream.close();
  for (const member of members) await member.close();
}

beforeAll(async () => {
  const kafka = await startTestCluster({
    settings: { "group.consumer.min.heartbeat.interval.ms": 30, "group.consumer.heartbeat.interval.ms": 30 },
    topics: {
      ...{ orders: {}, unread: {}, debits: {}, credits: {}, again: {}, pair: { partitions: 2 } },
      table: { config: { "cleanup.policy": "compact" } },
    },
  });
  for (const work of [produce, consume, share, administer]) await work(kafka);
  good = await evidenceOf(kafka);
  await kafka.close();
});

const batchesOf = (topic: string) => good.after.find((log) => log.topic === topic)?.batches ?? [];
const unread = (...order: number[]) => withLog(good, "unread", ({ batches }) => logOf(order.map((i) => batches[i])));

type Fetched = Parameters<Parameters<typeof withResponses<"Fetch">>[2]>[0]["responses"][number]["partitions"][number];

/** Changes the responses that have records of a topic. */
function fetched(topic: string, change: (partition: Fetched, records: Uint8Array) => void): Evidence {
  return withResponses(good, "Fetch", ({ responses }) => {
    for (const one of responses.find((response) => response.topic === topic)?.partitions ?? [])
      if (one.records !== null && one.records.length > 0) change(one, one.records);
  });
}

function produced(topic: string, baseOffset: bigint, change: object): Evidence {
  return withResponses(good, "Produce", ({ responses }) => {
    for (const one of responses.find(({ name }) => name === topic)?.partitionResponses ?? [])
      if (one.baseOffset === baseOffset) Object.assign(one, change);
  });
}

/** Changes the last of the two Metadata responses of a client that knows topic ids. */
function described(
  change: (topics: { topicId: string; errorCode: number; partitions: { leaderEpoch: number }[] }[]) => void,
) {
  let count = 0;
  return withResponses(good, "Metadata", ({ topics }, _, client) => {
    if (client === "other" && topics.length === 2 && ++count === 2) change(topics);
  });
}

/** The members of the classic group get generation 2 before generation 1. */
function generationsSwapped(): Evidence {
  const exchanges = good.exchanges.map((one) => ({ ...one }));
  const syncs = exchanges.filter(({ request }) => request[1] === 14);
  const joins = exchanges.filter(({ request, endedMs }) => request[1] === 11 && endedMs <= (syncs[0]?.sentMs ?? 0));
  const commit = exchanges.find(({ request }) => request[1] === 8);
  const lateMs = good.nowMs - (joins[0]?.sentMs ?? 0) - 0.5 * (good.nowMs - (exchanges.at(-1)?.sentMs ?? 0));
  for (const one of [...joins, syncs[0], commit])
    if (one) Object.assign(one, { sentMs: one.sentMs + lateMs, endedMs: one.endedMs + lateMs });
  return { ...good, exchanges: exchanges.sort((a, b) => a.sentMs - b.sentMs), nowMs: good.nowMs + lateMs };
}

const BROKEN: { readonly [rule: string]: () => Evidence } = {
  "lost-write": () => unread(0, 1),
  duplicate: () => unread(0, 1, 2, 2),
  reordered: () => unread(0, 2, 1),
  "refused-write-present": () => produced("unread", 3n, { errorCode: ERROR_CODES.NOT_ENOUGH_REPLICAS }),
  "sequence-forgotten": () => produced("unread", 3n, { errorCode: ERROR_CODES.OUT_OF_ORDER_SEQUENCE_NUMBER }),
  "log-start": () => withLog(good, "unread", ({ batches }) => ({ start: 2, batches: batches.slice(1) })),
  "bad-bytes": () => withLog(good, "unread", ({ batches }) => logOf([...batches, batchesOf("debits")[0]])),
  "deleted-data": () => withLog(good, "again", () => logOf(batchesOf("orders"))),
  "last-value": () => withLog(good, "table", ({ batches }) => ({ batches: batches.toSpliced(1, 1) })),
  "visible-then-gone": () => withLog(good, "orders", ({ batches }) => logOf(batches.slice(0, 2))),
  "inconsistent-offsets": () => withLog(good, "orders", ({ batches: [a, b, c] }) => logOf([a, c, b])),
  "poll-skip": () =>
    fetched("orders", (one, records) => (one.records = records.subarray(splitBatches(records).spans[0]?.bytes))),
  "nonmonotonic-poll": () => fetched("orders", (one, records) => (one.records = Buffer.concat([records, records]))),
  "end-goes-back": () => fetched("orders", (one) => (one.highWatermark = 9n)),
  "last-stable": () => fetched("debits", (one) => (one.lastStableOffset = 1n)),
  "aborted-read": () => fetched("debits", (one) => (one.abortedTransactions = [])),
  "torn-transaction": () =>
    withLog(good, "credits", ({ aborted }) => ({
      aborted: aborted.flatMap((one) => [one, { ...one, firstOffset: 2 }]),
    })),
  "fenced-producer": () => {
    // The successor obtains its epoch before the first transaction begins.
    const inits = good.exchanges.filter(({ request }) => request[1] === 22);
    const early = { sentMs: inits[1]?.endedMs ?? 0, endedMs: inits[1]?.endedMs ?? 0 };
    return { ...good, exchanges: good.exchanges.map((one) => (inits.indexOf(one) > 1 ? { ...one, ...early } : one)) };
  },
  "found-by-time": () =>
    withResponses(good, "ListOffsets", ({ topics }, request) => {
      if (request.topics[0]?.partitions[0]?.timestamp === 0n)
        for (const one of topics[0]?.partitions ?? []) one.offset = 2n;
    }),
  "committed-offset": () =>
    withResponses(good, "OffsetFetch", ({ topics }, _, client) => {
      if (client === "admin") for (const one of topics[0]?.partitions ?? []) one.committedOffset = 2n;
    }),
  "group-owner": () => {
    let all: Uint8Array | undefined;
    return withResponses(good, "SyncGroup", (response) => void (response.assignment = all ??= response.assignment));
  },
  "generation-back": generationsSwapped,
  "old-generation-commit": () => {
    const commit = good.exchanges.find(({ request }) => request[1] === 8);
    const late = commit === undefined ? [] : [{ ...commit, sentMs: good.nowMs, endedMs: good.nowMs }];
    return { ...good, exchanges: [...good.exchanges, ...late] };
  },
  "one-holder": () =>
    withResponses(good, "ConsumerGroupHeartbeat", ({ assignment }) => {
      for (const topic of assignment?.topicPartitions ?? []) topic.partitions = [0, 1];
    }),
  "topic-gone": () => described(([topic]) => topic && (topic.errorCode = ERROR_CODES.UNKNOWN_TOPIC_OR_PARTITION)),
  "topic-id-reused": () => described(([one, other]) => one && other && (one.topicId = other.topicId)),
  "metadata-back": () => described(([topic]) => topic?.partitions.forEach((one) => (one.leaderEpoch = -1))),
};

test("an unaltered history has no violation, and this file tests a violation of every checked rule", () => {
  const { rules } = verifyHistory(good);
  expect(rules.toSorted()).toEqual(Object.keys(BROKEN).sort());
  expect([...rules, ...Object.keys(LEFT_OUT)].sort()).toEqual(RULES.map(({ name }) => name).sort());
});

test.each(Object.entries(BROKEN))("a violation of %s is reported", (rule, broken) => {
  expect(Object.keys(violationsOf(broken()))).toContain(rule);
});

test("the error names the rule, its description, the partition, the offset and the client", () => {
  expect(() => verifyHistory(unread(0, 1))).toThrow(
    expect.objectContaining({
      name: "HistoryViolation",
      violations: [expect.objectContaining({ rule: "lost-write" })],
      message: expect.stringMatching(
        /lost-write: At the end of the run, every acknowledged record is in the log.*\n {2}partition 0 of topic "unread": offset 3 holds nothing.*1 record of client "shop", acks=all, acknowledged at offset 3/,
      ),
    }),
  );
});

test("a flipped bit in a response is reported", () => {
  const flipped = fetched("orders", (_, records) => void (records[70] = (records[70] ?? 0) ^ 1));
  expect(violationsOf(flipped)["bad-bytes"]).toMatch(/first: the batch at offset 0 has an invalid checksum/);
});

test("an injected error is not attributed to the broker", () => {
  const refused = produced("unread", 3n, { errorCode: ERROR_CODES.NOT_ENOUGH_REPLICAS });
  const exchanges = refused.exchanges.map((one) => ({ ...one, isInjected: one.request[1] === 0 }));
  expect(violationsOf({ ...refused, exchanges })).toEqual({});
});

test("an idempotent batch may be written again once its producer has expired", () => {
  const { nowMs, producerExpirationMs: byMs } = good;
  expect(violationsOf({ ...unread(0, 1, 2, 2), advances: [{ atMs: nowMs, untilMs: nowMs, byMs }] })).toEqual({});
  expect(violationsOf({ ...unread(0, 1, 2, 2), advances: [{ atMs: 0, untilMs: 0, byMs }] })).toHaveProperty(
    "duplicate",
  );
});

test("records above the high watermark of a new leader are not lost", () => {
  const lagging = withLog(good, "orders", ({ batches, leaderEpoch }) => ({
    ...{ batches: batches.slice(0, 1), uncommitted: batches.slice(1), end: 2, lastStable: 2 },
    leaderEpoch: leaderEpoch + 1,
  }));
  expect(violationsOf(lagging)).toEqual({});
});
