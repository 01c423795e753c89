/** @platformatic/kafka, from the directory in PLATFORMATIC. One line a check. */
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { checksOf, equal, numbers } from "./client-checks.mjs";

const kafka = createRequire(`${process.env.PLATFORMATIC}/`)("@platformatic/kafka");
const { version } = JSON.parse(
  readFileSync(`${process.env.PLATFORMATIC}/node_modules/@platformatic/kafka/package.json`),
);
const check = checksOf(`platformatic ${version}`);
const client = { clientId: "platformatic", bootstrapBrokers: process.env.KONTIKI_BOOTSTRAP.split(",") };
const admin = new kafka.Admin(client);
const named = (name) => `platformatic-${version}-${name}`;
const records = (topic, values) => values.map((value) => ({ topic, key: value, value, headers: { of: value } }));

async function created(name, partitions) {
  await admin.createTopics({ topics: [named(name)], partitions, replicas: 3 });
  return named(name);
}

async function producing(settings, body) {
  const producer = new kafka.Producer({ ...client, serializers: kafka.stringSerializers, ...settings });
  return body(producer).finally(() => producer.close());
}

/** Reads and commits until so many have come, in a group that is named as the topic. @returns their values, sorted */
async function read(topic, count, settings = {}) {
  const { stringDeserializers: deserializers } = kafka;
  const consumer = new kafka.Consumer({ ...client, groupId: topic, deserializers, maxWaitTime: 100, ...settings });
  const where = { mode: "committed", fallbackMode: "earliest", autocommit: false };
  const values = [];
  for await (const message of await consumer.consume({ topics: [topic], ...where })) {
    equal([message.key, message.headers.get("of")], [message.value, message.value]);
    await message.commit();
    if (values.push(message.value) === count) break;
  }
  await consumer.close(true);
  return values.sort();
}

await check("an idempotent producer writes in each codec", async () => {
  const topic = await created("codecs", 3);
  for (const [i, compression] of ["none", "gzip", "snappy", "lz4", "zstd"].entries()) {
    const messages = records(topic, numbers(i * 10, i * 10 + 10));
    await producing({ idempotent: true, compression }, (producer) => producer.send({ messages }));
  }
  equal(await read(topic, 50), numbers(0, 50));
});
for (const groupProtocol of ["classic", "consumer"])
  await check(`a ${groupProtocol} group reads what was written, and goes on where it was`, async () => {
    const topic = await created(groupProtocol, 3);
    for (const values of [numbers(0, 30), numbers(30, 50)]) {
      await producing({}, (producer) => producer.send({ messages: records(topic, values) }));
      equal(await read(topic, values.length, { groupProtocol }), values);
    }
    const [{ topics }] = await admin.listConsumerGroupOffsets({ groups: [topic] });
    const committed = topics[0].partitions.reduce((sum, { committedOffset }) => sum + Number(committedOffset), 0);
    equal(committed, 50);
  });
await check("a transaction is seen when it is committed, and never when it is aborted", async () => {
  const topic = await created("ledger", 1);
  // 1.x tracks only one aborted transaction of a producer in each Fetch response: see docs/reference/protocol.md.
  const ends = version.startsWith("1.") ? ["commit", "abort", "commit"] : ["abort", "commit", "abort", "commit"];
  await producing({ idempotent: true, transactionalId: named("till") }, async (producer) => {
    for (const end of ends) {
      const transaction = await producer.beginTransaction();
      await transaction.send({ messages: records(topic, [end]) });
      await transaction[end]();
    }
  });
  equal(await read(topic, 2, { isolationLevel: kafka.FetchIsolationLevels.READ_COMMITTED }), ["commit", "commit"]);
});
await check("lists and deletes its groups and its topics", async () => {
  const names = ["classic", "codecs", "consumer", "ledger"].map(named);
  const ours = (listed) => [...listed].filter((name) => names.includes(name)).sort();
  equal(ours(await admin.listTopics()), names);
  equal(ours((await admin.listGroups({ types: ["classic", "consumer"] })).keys()), names);
  await admin.deleteGroups({ groups: names });
  await admin.deleteTopics({ topics: names });
});
await admin.close();
process.exit(0);
