/** `kontiki transactions` with a client's open transaction, and with one that no coordinator knows. */
import { Kafka, logLevel } from "kafkajs";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { startCluster, type Cluster } from "../../../src/node/in-process-cluster.js";
import { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { withAllBrokers } from "../../../src/client/cluster/cluster-client.js";
import { alterPartitionReassignments } from "../../../src/client/admin/reassignments.js";
import { findTransaction } from "../../../src/tools/transactions/query-coordinators.js";
import { createTopic } from "../../../src/tools/cluster/topics.js";
import { abortById, abortHanging } from "../../../src/tools/transactions/abort.js";
import type { TransactionFilters } from "../../../src/client/admin/transactions.js";
import { durationText } from "../../../src/platform/format/durations.js";
import { describeOne, listAll } from "../../../src/tools/transactions/list.js";
import { NO_UUID } from "../../../src/platform/base/branded-id-types.js";
import { ProduceRequest, ProduceResponse } from "../../../src/protocol/wire/messages/00-produce.js";
import {
  InitProducerIdRequest,
  InitProducerIdResponse,
} from "../../../src/protocol/wire/messages/22-init-producer-id.js";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";
import { withClient } from "../../broker/server/client.js";
import { errorCode } from "../../../src/protocol/wire/errors.js";
import { expectFailure } from "../common/failures.js";

let cluster: Cluster;
beforeAll(async () => {
  cluster = await startCluster({
    nodes: 1,
    settings: { "transaction.state.log.num.partitions": "2", "transaction.partition.verification.enable": "false" },
  });
  await run((client) => createTopic(client, "orders", { partitions: 2, replicas: 1, configs: [] }));
});
afterAll(() => cluster.close());
const run = <T>(command: (client: KafkaClient) => Promise<T>) => withClient(cluster, command);

/** Gives this answer to every confirmation prompt, and records the prompts. */
function person(says: boolean) {
  const asked: string[] = [];
  return { asked, ask: (text: string) => Promise.resolve((asked.push(text), says)) };
}

test("an open transaction is listed, described, and aborted after a confirmation", async () => {
  const kafka = new Kafka({ brokers: [...cluster.bootstrap], logLevel: logLevel.NOTHING, retry: { retries: 20 } });
  const producer = kafka.producer({ transactionalId: "copy-1", maxInFlightRequests: 1, idempotent: true });
  await producer.connect();
  const transaction = await producer.transaction();
  await transaction.send({ topic: "orders", messages: [{ partition: 1, value: "a" }] });

  const listed = await run((client) => listAll(client, {}));
  expect(listed.data).toEqual({
    transactions: [
      {
        transactionalId: "copy-1",
        state: "Ongoing",
        producerId: expect.any(Number) as number,
        coordinator: 1,
        startedMs: expect.any(Number) as number,
        partitions: 1,
      },
    ],
    hanging: [],
  });
  expect(listed.text).toMatch(
    /^TRANSACTIONAL ID +STATE +PRODUCER +COORDINATOR +OPEN FOR +PARTITIONS\ncopy-1 +Ongoing +\d+ +1 +[\d.]+ m?s +1$/,
  );
  const described = await run((client) => describeOne(client, "copy-1"));
  expect(described.text).toMatch(/^copy-1 {2}Ongoing\n/);
  expect(described.text).toMatch(/TOPIC +PARTITION +START OFFSET\norders +1 +0$/);

  const byOffset = run((client) => abortHanging(client, { topic: "orders", partition: 1 }, 0, person(true).ask));
  await expectFailure(byOffset, "is not hanging");
  expect((await run((client) => describeOne(client, "copy-1"))).text).toMatch(/orders +1 +0$/);

  const no = person(false);
  await expect(run((client) => abortById(client, "copy-1", no.ask))).rejects.toThrow("nothing was aborted");
  expect(no.asked).toEqual([expect.stringContaining("1 partition: orders-1")]);
  const yes = person(true);
  expect((await run((client) => abortById(client, "copy-1", yes.ask))).text).toBe(
    "aborted the transaction of copy-1 in 1 partition",
  );
  await expect(transaction.commit()).rejects.toThrow(); // the transaction's producer is fenced
  await producer.disconnect();
  await expect(run((client) => abortById(client, "copy-1", yes.ask))).rejects.toThrow("has no open transaction");
  await expect(run((client) => abortById(client, "copy-2", yes.ask))).rejects.toThrow(
    'transactional id copy-2 does not exist; "kontiki transactions list" shows all transactional ids',
  );
});

test("the broker applies the filters, and an unknown state is rejected", async () => {
  const ids = async (filters: TransactionFilters) => {
    const { data } = await run((client) => listAll(client, filters));
    return (data as { transactions: readonly { transactionalId: string }[] }).transactions.map(
      (one) => one.transactionalId,
    );
  };
  expect(await ids({})).toEqual(["copy-1"]);
  expect(await ids({ state: ["Ongoing"] })).toEqual([]);
  expect(await ids({ openFor: 0 })).toEqual([]);
  expect(await ids({ producerId: [999_999] })).toEqual([]);
  await expect(ids({ state: ["Running"] })).rejects.toThrow("unknown state Running; the states are Empty, Ongoing");
});

/** @returns a function that writes a transactional record to orders-0 without a coordinator, and returns its offset */
async function ghostProducer() {
  const { producerId, producerEpoch } = await run((client) =>
    client.ask(InitProducerIdRequest, InitProducerIdResponse, { transactionalId: null, transactionTimeoutMs: 60_000 }),
  );
  let sequence = 0;
  return () =>
    run(async (client) => {
      const records = buildBatch([{ key: null, value: Buffer.from("b"), timestamp: Date.now() }], {
        producer: { id: producerId, epoch: producerEpoch, sequence: sequence++ },
        transactional: true,
      });
      const answer = await client.ask(
        ProduceRequest,
        ProduceResponse,
        {
          transactionalId: "ghost",
          acks: -1,
          timeoutMs: 10_000,
          topicData: [{ name: "orders", topicId: NO_UUID, partitionData: [{ index: 0, records }] }],
        },
        11, // the last version in which the leader does not add the partition to the transaction itself
      );
      const [partition] = answer.responses[0]?.partitionResponses ?? [];
      expect(partition?.errorCode).toBe(0);
      return Number(partition?.baseOffset);
    });
}

test("a transaction that no coordinator knows is shown as hanging, with the command that ends it", async () => {
  const startOffset = await (await ghostProducer())();
  const { text, data } = await run((client) => listAll(client, {}));
  expect(data).toMatchObject({ hanging: [{ topic: "orders", partition: 0, startOffset, leader: 1 }] });
  expect(text).toContain(`kontiki transactions abort --topic orders --partition 0 --start-offset ${startOffset}`);

  const place = { topic: "orders", partition: 0 };
  const yes = person(true);
  await expect(run((client) => abortHanging(client, place, startOffset + 7, yes.ask))).rejects.toThrow(
    `the open transactions start at ${startOffset}`,
  );
  expect((await run((client) => abortHanging(client, place, startOffset, yes.ask))).text).toBe(
    `aborted the transaction in orders-0 from offset ${startOffset}`,
  );
  expect((await run((client) => listAll(client, {}))).data).toMatchObject({ hanging: [] });
});

test("an abort by offset needs consent, and spares the transaction that follows the confirmed one", async () => {
  const write = await ghostProducer();
  let startOffset = await write();
  const abort = (ask = person(true).ask, partition = 0) =>
    run((client) => abortHanging(client, { topic: "orders", partition }, startOffset, ask));
  const expectOpen = async () =>
    expect((await run((client) => listAll(client, {}))).data).toMatchObject({ hanging: [{ startOffset }] });
  await expectFailure(abort(person(false).ask), "nothing was aborted");
  await expectFailure(abort(person(true).ask, 7), "partition orders-7 does not exist");
  await expectOpen();
  const openNext = async () => {
    await abort();
    startOffset = await write();
    return true;
  };
  await expectFailure(abort(openNext), "no transaction is open");
  await expectOpen();
  await abort();
});

test("an abort that the coordinator rejects is not retried, since it could fence a later producer", async () => {
  const kafka = new Kafka({ brokers: [...cluster.bootstrap], logLevel: logLevel.NOTHING, retry: { retries: 20 } });
  const producer = kafka.producer({ transactionalId: "copy-3", maxInFlightRequests: 1, idempotent: true });
  await producer.connect();
  onTestFinished(() => producer.disconnect());
  await (await producer.transaction()).send({ topic: "orders", messages: [{ partition: 1, value: "c" }] });

  const ask = Reflect.get(KafkaClient.prototype, "ask") as (...words: unknown[]) => Promise<unknown>;
  let attempts = 0;
  const spy = vi.spyOn(KafkaClient.prototype, "ask").mockImplementation(function (this: KafkaClient, ...words) {
    if (words[0].key !== InitProducerIdRequest.key) return ask.apply(this, words);
    attempts++;
    return Promise.resolve({ errorCode: errorCode("NOT_COORDINATOR") });
  });
  onTestFinished(() => spy.mockRestore());
  await expect(run((client) => abortById(client, "copy-3", person(true).ask))).rejects.toThrow("NOT_COORDINATOR");
  expect(attempts).toBe(1);
});

test("an abort follows a coordinator that moves before the request arrives", async () => {
  const three = await startCluster({ nodes: 3, settings: { "transaction.state.log.num.partitions": "1" } });
  onTestFinished(() => three.close());
  await withClient(three, (client) => createTopic(client, "orders", { partitions: 1, replicas: 3, configs: [] }));
  const kafka = new Kafka({ brokers: [...three.bootstrap], logLevel: logLevel.NOTHING, retry: { retries: 20 } });
  const producer = kafka.producer({ transactionalId: "copy-4", maxInFlightRequests: 1, idempotent: true });
  await producer.connect();
  onTestFinished(() => producer.disconnect());
  const transaction = await producer.transaction();
  await transaction.send({ topic: "orders", messages: [{ partition: 0, value: "d" }] });
  const coordinator = () =>
    withClient(three, (client) =>
      withAllBrokers(client, async (brokers) => (await findTransaction(brokers, "copy-4")).coordinator),
    );
  const before = await coordinator();

  const ask = Reflect.get(KafkaClient.prototype, "ask") as (...words: unknown[]) => Promise<unknown>;
  const spy = vi.spyOn(KafkaClient.prototype, "ask").mockImplementation(async function (this: KafkaClient, ...words) {
    if (words[0].key !== InitProducerIdRequest.key) return ask.apply(this, words);
    spy.mockRestore();
    const replicas = [1, 2, 3].filter((id) => id !== before);
    await withClient(three, (client) =>
      alterPartitionReassignments(client, [{ topic: "__transaction_state", partition: 0, replicas }]),
    );
    await vi.waitFor(async () => expect(await coordinator()).not.toBe(before), 10_000);
    return { errorCode: errorCode("NOT_COORDINATOR") };
  });
  onTestFinished(() => spy.mockRestore());
  const { text } = await withClient(three, (client) => abortById(client, "copy-4", person(true).ask));
  expect(text).toBe("aborted the transaction of copy-4 in 1 partition");
  await expect(transaction.commit()).rejects.toThrow();
});

test("durations are shown in the largest unit that fits twice", () => {
  expect([-5, 900, 119_999, 120_000, 7_199_999, 7_200_000, 172_800_000].map(durationText)).toEqual([
    "0 s",
    "900 ms",
    "119 s",
    "2 min",
    "119 min",
    "2 h",
    "2 d",
  ]);
});

test.each([false, true])(
  "nothing is aborted if the transaction commits during the confirmation; next one open: %s",
  async (opensNext) => {
    const kafka = new Kafka({ brokers: [...cluster.bootstrap], logLevel: logLevel.NOTHING, retry: { retries: 20 } });
    const transactionalId = `late-${opensNext}`;
    const producer = kafka.producer({ transactionalId, maxInFlightRequests: 1, idempotent: true });
    await producer.connect();
    onTestFinished(() => producer.disconnect());
    const open = async () => {
      const transaction = await producer.transaction();
      await transaction.send({ topic: "orders", messages: [{ partition: 1, value: "a" }] });
      return transaction;
    };
    let transaction = await open();
    const ask = async () => {
      await transaction.commit();
      if (opensNext) transaction = await open();
      return true;
    };
    await expect(run((client) => abortById(client, transactionalId, ask))).rejects.toThrow("may have been committed");
    // the producer is not fenced
    await expect((opensNext ? transaction : await open()).commit()).resolves.toBeUndefined();
  },
);
