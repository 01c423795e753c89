/** Confluent's client for JavaScript: librdkafka behind the interface of kafkajs. One line a check. */
import { createRequire } from "node:module";
import { checksOf, equal, numbers } from "./client-checks.mjs";

const { KafkaJS } = createRequire(`${process.env.CONFLUENT_JS}/`)("@confluentinc/kafka-javascript");
const check = checksOf("confluent-js");
const kafka = new KafkaJS.Kafka({
  "bootstrap.servers": process.env.KONTIKI_BOOTSTRAP,
  kafkaJS: { logLevel: KafkaJS.logLevel.NOTHING },
});
const admin = kafka.admin();
const topic = (name) => `confluent-js-${name}`;

async function producing(settings, body) {
  const producer = kafka.producer(settings);
  await producer.connect();
  return body(producer).finally(() => producer.disconnect());
}

/** Until so many have come. @returns their values, sorted */
async function read(from, group, count, settings = {}) {
  const consumer = kafka.consumer({ "group.id": group, "auto.offset.reset": "earliest", ...settings });
  await consumer.connect();
  await consumer.subscribe({ topics: [from] });
  const values = [];
  await new Promise((done) => {
    void consumer.run({
      eachMessage: async ({ message }) => {
        values.push(message.value.toString());
        if (values.length === count) done();
      },
    });
  });
  await consumer.disconnect(); // which commits
  return values.sort();
}

const records = (values) => values.map((value) => ({ key: value, value, headers: { of: "js" } }));

await admin.connect();
await check("creates and lists a topic", async () => {
  await admin.createTopics({ topics: [{ topic: topic("orders"), numPartitions: 3 }] });
  equal((await admin.listTopics()).includes(topic("orders")), true);
});
for (const [protocol, settings] of [
  ["classic", { "session.timeout.ms": 6000 }],
  ["consumer", { "group.protocol": "consumer" }],
])
  await check(`a ${protocol} group reads what was written, and goes on where it was`, async () => {
    const [from, group] = [topic(protocol), topic(`group-${protocol}`)];
    await admin.createTopics({ topics: [{ topic: from, numPartitions: 3 }] });
    await producing({}, (producer) => producer.send({ topic: from, messages: records(numbers(0, 100)) }));
    equal(await read(from, group, 100, settings), numbers(0, 100));
    await producing({}, (producer) => producer.send({ topic: from, messages: records(numbers(100, 150)) }));
    equal(await read(from, group, 50, settings), numbers(100, 150));
    const [{ partitions }] = await admin.fetchOffsets({ groupId: group, topics: [from] });
    equal(
      partitions.reduce((sum, one) => sum + Number(one.offset), 0),
      150,
    );
  });
await check("a transaction is seen when it is committed, and never when it is aborted", async () => {
  const to = topic("ledger");
  await admin.createTopics({ topics: [{ topic: to, numPartitions: 1 }] });
  await producing({ "transactional.id": topic("till") }, async (producer) => {
    for (const end of ["abort", "commit", "abort", "commit"]) {
      const transaction = await producer.transaction();
      await transaction.send({ topic: to, messages: records([end]) });
      await transaction[end]();
    }
  });
  equal(await read(to, topic("group-ledger"), 2, { "isolation.level": "read_committed" }), ["commit", "commit"]);
});
await check("lists and deletes its groups, and deletes its topics", async () => {
  const groups = ["classic", "consumer", "ledger"].map((name) => topic(`group-${name}`));
  const { groups: listed } = await admin.listGroups();
  equal(
    groups.filter((name) => !listed.some((one) => one.groupId === name)),
    [],
  );
  await admin.deleteGroups(groups);
  await admin.deleteTopics({ topics: ["orders", "classic", "consumer", "ledger"].map(topic) });
});
await admin.disconnect();
process.exit(0);
