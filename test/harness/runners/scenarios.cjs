// What every sample does with the package, whatever its runner. It imports the package by itself, and passes it in.
const assert = require("node:assert/strict");
const { appendFileSync } = require("node:fs");
const http = require("node:http");
const { Kafka, logLevel, Partitioners } = require("kafkajs");
const { openQueue } = require("kontiki/queue");

const TRIES = 2_000;

/** Without retries: kafkajs waits for those by timers, which may be fake. */
const clientOf = (cluster, retries = 0) =>
  new Kafka({ brokers: [...cluster.bootstrap], logLevel: logLevel.NOTHING, retry: { retries, initialRetryTime: 10 } });

async function using(client, work) {
  await client.connect();
  try {
    return await work(client);
  } finally {
    await client.disconnect();
  }
}

const producerOf = (kafka) => kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });

/** Tries again at once while there is no leader. */
async function send(cluster, topic, value) {
  for (let tries = 1; ; tries++) {
    try {
      return await using(producerOf(clientOf(cluster)), (one) => one.send({ topic, messages: [{ value }] }));
    } catch (error) {
      if (tries === TRIES) throw error;
    }
  }
}

async function firstValue(cluster, topic) {
  return using(clientOf(cluster, 10).consumer({ groupId: "till", maxWaitTimeInMs: 50 }), async (consumer) => {
    await consumer.subscribe({ topic, fromBeginning: true });
    return new Promise((resolve, reject) => {
      consumer.run({ eachMessage: async ({ message }) => resolve(String(message.value)) }).catch(reject);
    });
  });
}

async function firstJob({ bootstrap }, topic) {
  for await (const job of openQueue({ brokers: bootstrap, group: "packers", from: "earliest" }).take(topic)) {
    assert.equal(await job.done(), true);
    return job.text();
  }
}

/** By Node's own client, since fetch waits by timers that may be fake. @returns the id */
async function register({ registry }, type) {
  const response = await new Promise((resolve, reject) => {
    const request = http.request(`${registry}/subjects/${type}-value/versions`, { method: "POST" }, resolve);
    request.on("error", reject).end(JSON.stringify({ schema: JSON.stringify(type) }));
  });
  let text = "";
  for await (const part of response) text += part;
  return JSON.parse(text).id ?? text;
}

const values = async (kafka, topic) => (await kafka.records(topic)).map(({ value }) => value).join();

async function closing(cluster, work) {
  try {
    await work(cluster);
  } finally {
    await cluster.close();
    await cluster.close();
  }
}

const LOG_FILE = process.env.TEST_KONTIKI_LOG_FILE;
const log = (line) => LOG_FILE && appendFileSync(LOG_FILE, `${line}\n`);
const IN_MEMORY = { nodes: 3, log, schemas: true, topics: { orders: { config: { "retention.ms": 3_600_000 } } } };

exports.withRealTimers = ({ startCluster, startTestCluster }) => ({
  "startCluster: two clusters share nothing, and what was written is read": async () => {
    const [one, other] = await Promise.all([startCluster(), startCluster()]);
    await closing(one, () =>
      closing(other, async () => {
        await send(one, "sales", "3 books");
        await send(other, "sales", "1 map");
        assert.equal(await firstValue(one, "sales"), "3 books");
        assert.equal(await firstValue(other, "sales"), "1 map");
      }),
    );
  },

  "startCluster: on ZooKeeper, whose code is loaded on demand": async () =>
    closing(await startCluster({ coordination: "zookeeper" }), (cluster) => send(cluster, "sales", "3 books")),

  "startTestCluster: a fault, a dead broker, a snapshot and a week": async () =>
    closing(await startTestCluster(IN_MEMORY), async (kafka) => {
      const fault = kafka.fail({ api: "Produce", topic: "orders", error: "NOT_LEADER_OR_FOLLOWER", times: 2 });
      await send(kafka, "orders", "a");
      assert.equal(fault.struck, 2);
      assert.equal(await firstValue(kafka, "orders"), "a");
      assert.equal(await firstJob(kafka, "orders"), "a");
      const before = await kafka.snapshot();
      await kafka.broker(2).kill();
      await send(kafka, "orders", "b");
      assert.equal(await values(kafka, "orders"), "a,b");
      await kafka.restore(before);
      assert.equal(await values(kafka, "orders"), "a");
      await kafka.advance("7d");
      assert.equal(await values(kafka, "orders"), "");
    }),
});

/** The timers are fake from beginning to end, and stand still. */
exports.withFakeTimers = ({ startCluster, startTestCluster }) => ({
  "startCluster: three nodes under fake timers": async () =>
    closing(await startCluster({ nodes: 3, schemas: true }), async (cluster) => {
      await send(cluster, "sales", "3 books");
      assert.equal(await register(cluster, "int"), 1);
    }),

  "startTestCluster: three nodes under fake timers": async () =>
    closing(await startTestCluster(IN_MEMORY), async (kafka) => {
      kafka.fail({ api: "Produce", delay: 20, times: 1 });
      const empty = await kafka.snapshot();
      await send(kafka, "orders", "a");
      assert.equal(await firstJob(kafka, "orders"), "a");
      await kafka.advance("1m");
      assert.equal(await values(kafka, "orders"), "a");
      assert.equal(await register(kafka, "int"), 1);
      await kafka.restore(empty);
      assert.equal(await register(kafka, "long"), 1);
      assert.equal(await values(kafka, "orders"), "");
    }),
});

/** Fails with its clusters open. run.mjs looks for the text, and for what is left. */
exports.failsWith = async (...starts) => {
  for (const start of starts) await send(await start(), "sales", "3 books");
  throw new Error("failed on purpose");
};
