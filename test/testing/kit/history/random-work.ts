/**
 * Real clients run a random workload and ignore all errors while random faults hit the cluster. The seed determines the
 * operations, but their timing is real.
 */
import { createRequire } from "node:module";
import { setTimeout as sleep } from "node:timers/promises";
import { Producer, stringSerializers } from "@platformatic/kafka";
import { CompressionTypes, type Kafka, Partitioners } from "kafkajs";
import { SeededRandom } from "../../../../src/testing/sim-host/seeded-random.js";
import type { Fault, TestCluster, TestClusterOptions } from "../../../../src/testing.js";
import { consumerOf, kafkaJs, producerOf } from "./clients.js";

export const OPTIONS: TestClusterOptions = {
  nodes: 3,
  topics: {
    plain: { partitions: 2 },
    stamped: {
      config: { "message.timestamp.type": "LogAppendTime", "compression.type": "lz4", "retention.ms": 3_600_000 },
    },
    table: {
      config: {
        "cleanup.policy": "compact",
        "segment.ms": 60_000,
        "delete.retention.ms": 60_000,
        "min.cleanable.dirty.ratio": 0,
      },
    },
  },
};

const RETRY = { retries: 3, initialRetryTime: 5, maxRetryTime: 50 };
const TOPICS = ["plain", "stamped", "table"];
const ERRORS = {
  Produce: ["NOT_LEADER_OR_FOLLOWER", "NOT_ENOUGH_REPLICAS", "REQUEST_TIMED_OUT", "OUT_OF_ORDER_SEQUENCE_NUMBER"],
  Fetch: ["NOT_LEADER_OR_FOLLOWER", "OFFSET_OUT_OF_RANGE"],
  OffsetCommit: ["REBALANCE_IN_PROGRESS", "NOT_COORDINATOR"],
  OffsetFetch: ["NOT_COORDINATOR"],
  SyncGroup: ["REBALANCE_IN_PROGRESS"],
  EndTxn: ["CONCURRENT_TRANSACTIONS", "INVALID_TXN_STATE"],
  TxnOffsetCommit: ["NOT_COORDINATOR"],
};

// KafkaJS 2.2.4 spins forever without yielding if a consumer stops while replacing its fetchers, because each new
// fetcher immediately returns no records.
const { prototype: runner } = createRequire(__filename)("kafkajs/src/consumer/runner") as {
  prototype: { running: boolean; fetch: (nodeId: string) => Promise<unknown> };
};
const { fetch: fetchFrom } = runner;
runner.fetch = function (this: typeof runner, nodeId) {
  return this.running ? fetchFrom.call(this, nodeId) : new Promise(() => undefined);
};

export class Run {
  readonly #random: SeededRandom;
  isOver = false;

  constructor(
    readonly kafka: TestCluster,
    seed: number,
    /**
     * Platformatic's client throws from its callbacks when a partition has no leader, so it runs only if no broker
     * fails.
     */
    readonly kind: "brokers fail" | "brokers stay",
  ) {
    this.#random = SeededRandom.from(String(seed));
  }

  pick<T>(...choices: readonly T[]): T {
    return choices[(this.#random.bytes(1)[0] ?? 0) % choices.length] as T;
  }

  /** Uses few distinct records, so that batches are often identical. */
  records() {
    return Array.from({ length: this.pick(1, 1, 2, 5) }, () => ({
      key: this.pick("a", "b", "c"),
      value: this.pick("x", "y", null),
    }));
  }

  async repeat(step: () => Promise<unknown>, pauseMs = 5): Promise<void> {
    while (!this.isOver) await Promise.all([step().catch(() => undefined), sleep(pauseMs)]);
  }
}

/** @returns when all clients have ended, after `run.isOver` was set */
export async function work(run: Run): Promise<void> {
  const client = (name: string) => kafkaJs(run.kafka, name, 2);
  await Promise.all([
    produce(run, client("plain"), { idempotent: false }),
    produce(run, client("idempotent"), { idempotent: true }),
    transact(run, client("transactional")),
    run.kind === "brokers stay" && platformatic(run),
    consume(run, client("first")),
    consume(run, client("second")),
    administer(run, client("admin")),
  ]);
}

async function produce(run: Run, kafka: Kafka, { idempotent }: { idempotent: boolean }): Promise<void> {
  const producer = kafka.producer({ idempotent, createPartitioner: Partitioners.DefaultPartitioner, retry: RETRY });
  const send = () => {
    const compression = run.pick(CompressionTypes.None, CompressionTypes.GZIP);
    return producer.send({
      topic: run.pick(...TOPICS),
      messages: run.records(),
      acks: idempotent ? -1 : run.pick(-1, 1, 0),
      compression,
    });
  };
  await run.repeat(() => producer.connect().then(() => Promise.allSettled([send(), send()])));
  await producer.disconnect();
}

async function transact(run: Run, kafka: Kafka): Promise<void> {
  await run.repeat(async () => {
    const producer = await producerOf(kafka, { transactionalId: "job" });
    try {
      for (let offset = 0; offset < 5 && !run.isOver; offset++) {
        const transaction = await producer.transaction();
        const topics = [{ topic: "plain", partitions: [{ partition: 0, offset: String(offset) }] }];
        const steps = TOPICS.map((topic) => transaction.send({ topic, messages: run.records() }));
        await Promise.all([...steps, transaction.sendOffsets({ consumerGroupId: "job", topics })]).then(
          () => transaction[run.pick("commit", "commit", "abort")](),
          () => transaction.abort(),
        );
      }
    } finally {
      await producer.disconnect();
    }
  });
}

async function platformatic(run: Run): Promise<void> {
  await run.repeat(async () => {
    const isTransactional = run.pick(true, false);
    const producer = new Producer({
      ...{ clientId: "platformatic", bootstrapBrokers: [...run.kafka.bootstrap], serializers: stringSerializers },
      ...{ idempotent: true, compression: run.pick("none", "snappy"), retries: 2, retryDelay: 10, requestTimeout: 500 },
      ...(isTransactional && { transactionalId: "platformatic" }),
    });
    try {
      for (let i = 0; i < 10 && !run.isOver; i++) {
        const messages = run.records().map(({ key }) => ({ topic: run.pick(...TOPICS), key, value: "x" }));
        const transaction = isTransactional ? await producer.beginTransaction() : null;
        await (transaction ?? producer).send({ messages });
        await transaction?.[run.pick("commit", "abort")]();
      }
    } finally {
      await producer.close();
    }
  });
}

async function consume(run: Run, kafka: Kafka): Promise<void> {
  await run.repeat(async () => {
    const retry = { retries: 3, initialRetryTime: 5, restartOnFailure: async () => false };
    const config = {
      groupId: "readers",
      readUncommitted: run.pick(true, false),
      rebalanceTimeout: 300,
      maxBytesPerPartition: 2_000,
      retry,
    };
    const { consumer } = await consumerOf(kafka, config, TOPICS);
    await sleep(run.pick(50, 500));
    consumer.seek({ topic: run.pick(...TOPICS), partition: 0, offset: run.pick("0", "7", "99999") });
    for (let i = run.pick(2, 20); i > 0 && !run.isOver; i--) await sleep(50);
    await consumer.disconnect();
  });
}

async function administer(run: Run, kafka: Kafka): Promise<void> {
  const admin = kafka.admin();
  const steps: (() => Promise<unknown>)[] = [
    () => admin.fetchOffsets({ groupId: run.pick("readers", "job"), topics: TOPICS }),
    () => admin.fetchTopicOffsets(run.pick(...TOPICS)),
    () => admin.fetchTopicOffsetsByTimestamp(run.pick(...TOPICS), Date.now() - 100),
    () => admin.deleteTopicRecords({ topic: "plain", partitions: [{ partition: 1, offset: run.pick("3", "-1") }] }),
  ];
  await run.repeat(() => run.pick(...steps)(), 30);
  await admin.disconnect();
}

/** Injects one fault. Request faults expire by themselves, and broker faults end before this resolves. */
export async function disturb(run: Run): Promise<void> {
  const { kafka } = run;
  const broker = kafka.broker(run.pick(1, 2, 3));
  const pause = () => sleep(run.pick(20, 150));
  const ofRequests = async () => {
    const [api, errors] = run.pick(...Object.entries(ERRORS), ["Produce", ERRORS.Produce] as const);
    const handled = run.pick(true, false);
    const what = run.pick<Fault>(
      { error: run.pick(...errors), handled },
      { close: true, handled },
      { drop: true, handled },
      { delay: 100 },
    );
    kafka.fail({
      api,
      times: run.pick(1, 3),
      ...(api === "Produce" && run.pick({}, { topic: "plain", partition: 0 })),
      ...what,
    });
  };
  const unnoticed = async (begin: () => Promise<void>, end: () => Promise<void>) => {
    for (const step of [begin, pause, () => kafka.advance("20s"), pause, end]) await step();
  };
  const ofBrokers = [
    () => broker.kill().then(pause).then(broker.start),
    () => unnoticed(broker.freeze, broker.resume),
    () => unnoticed(broker.cutOffFrom, broker.reconnect),
  ];
  await run.pick<() => Promise<unknown>>(
    ...[ofRequests, ofRequests, ofRequests, ofRequests],
    ...(run.kind === "brokers fail" ? ofBrokers : []),
    () => kafka.moveLeader(run.pick(...TOPICS), 0),
    () =>
      kafka.moveCoordinator(
        run.pick<Parameters<TestCluster["moveCoordinator"]>[0]>("readers", { transactionalId: "job" }),
      ),
    () => kafka.advance(run.pick("2m", "2m", "2h", "8d")),
  )();
  await pause();
}

/** Closes the cluster, ignoring faults that never triggered. */
export async function close(kafka: TestCluster): Promise<void> {
  await kafka.close().catch((error: unknown) => {
    if (!String(error).includes("never triggered")) throw error;
  });
}
