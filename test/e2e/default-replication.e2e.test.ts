/** Real nodes without replication settings: how many replicas topics get, and how many must be in sync. */
import { Kafka, logLevel } from "kafkajs";
import { describe, expect, onTestFinished, test } from "vitest";
import { freePorts } from "../../src/platform/host/network/free-ports.js";
import { COORDINATORS, ProcessCluster } from "./cluster.js";

const MIN_ISR = "min.insync.replicas";
const POLL = { timeout: 60_000, interval: 250 };
const TOPIC = 2;
const DEFAULT_CONFIG = 5;

async function start(...given: Parameters<typeof ProcessCluster.start>) {
  const cluster = await ProcessCluster.start(...given);
  const kafka = new Kafka({
    brokers: cluster.brokers,
    logLevel: logLevel.NOTHING,
    retry: { retries: 30, maxRetryTime: 500 },
  });
  onTestFinished(() => cluster.close());
  const run = async (...words: readonly string[]) => expect(await cluster.command(...words)).toMatchObject({ code: 0 });
  /** Connects again each time, because brokers come and go. */
  const shape = async (name: string) => {
    const admin = kafka.admin();
    try {
      const resources = [{ type: TOPIC, name, configNames: [MIN_ISR] }];
      const [entry] =
        (await admin.describeConfigs({ resources, includeSynonyms: false })).resources[0]?.configEntries ?? [];
      const { topics } = await admin.fetchTopicMetadata({ topics: [name] });
      const replicas = topics[0]?.partitions[0]?.replicas.length;
      return {
        replicas,
        minIsr: Number(entry?.configValue),
        isDefault: Number(entry?.configSource) === DEFAULT_CONFIG,
      };
    } finally {
      await admin.disconnect();
    }
  };
  /** Has the broker create an ordinary topic and the topics of groups and transactions. */
  const useAll = async () => {
    const producer = kafka.producer({ transactionalId: "payments", maxInFlightRequests: 1 });
    await producer.connect();
    const transaction = await producer.transaction();
    await transaction.send({ topic: "automatic", messages: [{ value: "1" }] });
    await transaction.commit();
    await producer.disconnect();
    await run("consume", "automatic", "--group", "readers", "--no-follow");
    return Promise.all(["automatic", "__consumer_offsets", "__transaction_state"].map(shape));
  };
  return { cluster, run, shape, useAll };
}

/** Few partitions keep the test fast, and 0 removes the hint that `kontiki dev` gives in ZooKeeper mode. */
const SETTINGS = {
  "offsets.topic.num.partitions": "2",
  "transaction.state.log.num.partitions": "2",
  "kontiki.brokers.expected": "0",
};

test("a single node serves topics, groups and transactions", { timeout: 120_000 }, async () => {
  const { useAll } = await start(1, SETTINGS);
  expect(await useAll()).toEqual(Array(3).fill({ replicas: 1, minIsr: 1, isDefault: true }));
});

test(
  "a dedicated controller does not start with a value that the cluster would ignore",
  { timeout: 120_000 },
  async () => {
    const [clients = 0, quorum = 0] = await freePorts(2);
    const settings: Record<string, string> = { "controller.quorum.voters": `1@127.0.0.1:${quorum}` };
    const cluster = await ProcessCluster.start(0, settings, "raft", (id) => {
      const listeners = id === 1 ? `CONTROLLER://127.0.0.1:${quorum}` : `PLAINTEXT://127.0.0.1:${clients}`;
      return { "process.roles": id === 1 ? "controller" : "broker", listeners, "advertised.listeners": listeners };
    });
    onTestFinished(() => cluster.close());
    for (const id of [1, 2]) cluster.launch(id);
    await expect.poll(() => cluster.nodes.get(2)?.ready, POLL).toBe(true);
    const alter = ["brokers", "alter", "--config", `${MIN_ISR}=1`, "--bootstrap", `127.0.0.1:${clients}`];
    expect(await cluster.command(...alter)).toMatchObject({ code: 0 });
    await cluster.stop(1);
    settings[MIN_ISR] = "2";
    cluster.launch(1);
    await expect.poll(() => cluster.nodes.get(1)?.process, POLL).toBeFalsy();
    expect(cluster.tail()).toContain(`kontiki brokers alter --config ${MIN_ISR}=2`);
  },
);

describe.each(COORDINATORS)("three nodes in %s mode", { timeout: 240_000 }, (mode) => {
  test("topics that are created while a broker is down have three replicas, and are writable", async () => {
    const { cluster, useAll } = await start(3, SETTINGS, mode);
    await cluster.stop(3);
    expect(await useAll()).toMatchObject(Array(3).fill({ replicas: 3, minIsr: 2 }));
  });

  test("min.insync.replicas follows reassignments and the files, and a dynamic value overrides them", async () => {
    const settings: Record<string, string> = { ...SETTINGS };
    const { cluster, run, shape } = await start(3, settings, mode);
    const orders = () => expect.poll(() => shape("orders"), POLL);
    await run("topics", "create", "orders", "--replicas", "2");
    await orders().toEqual({ replicas: 2, minIsr: 1, isDefault: true });
    await run("topics", "move", "orders", "--to", "1,2,3", "--replicas", "3");
    await orders().toMatchObject({ replicas: 3, minIsr: 2 });
    await run("topics", "move", "orders", "--to", "1,2", "--replicas", "2");
    await orders().toEqual({ replicas: 2, minIsr: 1, isDefault: true });

    const restart = async (minIsr: string) => {
      await cluster.stop(3);
      settings[MIN_ISR] = minIsr;
      cluster.launch(3);
      await cluster.ready();
    };
    await restart("2");
    await orders().toMatchObject({ minIsr: 2 });
    await run("brokers", "alter", "--config", `${MIN_ISR}=1`);
    await restart("2");
    await orders().toMatchObject({ minIsr: 1 });

    await expect(restart("3")).rejects.toThrow(`kontiki brokers alter --config ${MIN_ISR}=3`);
    await run("brokers", "alter", "--config", `${MIN_ISR}=3`);
    await restart("3");
    await orders().toMatchObject({ minIsr: 3 });
  });
});
