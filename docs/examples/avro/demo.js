import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { SchemaRegistry, SchemaType } from "@kafkajs/confluent-schema-registry";
import { Kafka, logLevel, Partitioners } from "kafkajs";
import { startTestCluster } from "kontiki/testing";

setTimeout(() => assert.fail("the example did not finish within 60 s"), 60_000).unref();

const cluster = await startTestCluster({ schemas: true, topics: { orders: { partitions: 1 } } });
const brokers = [...cluster.bootstrap];
const host = cluster.registry;

const kafka = new Kafka({ brokers, logLevel: logLevel.ERROR });
const registry = new SchemaRegistry({ host });
const readSchema = (file) => readFileSync(new URL(file, import.meta.url), "utf8");

async function register(file) {
  const schema = { type: SchemaType.AVRO, schema: readSchema(file) };
  const { id } = await registry.register(schema, { subject: "orders-value" });
  console.log(`registered ${file} with id ${id}`);
  return id;
}

const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
async function produce(schemaId, order) {
  const value = await registry.encode(schemaId, order);
  await producer.send({ topic: "orders", messages: [{ key: order.id, value }] });
  console.log(`produced ${JSON.stringify(order)} in ${value.length} bytes`);
}

// Version 2 adds a field with a default, which is backward compatible.
await producer.connect();
await produce(await register("order-v1.avsc"), { id: "a", cents: 1200 });
await produce(await register("order-v2.avsc"), { id: "b", cents: 700, currency: "NOK" });
await producer.disconnect();

// A schema that changes a long to a string could not read the existing records.
await assert.rejects(register("order-incompatible.avsc"), { status: 409 });
console.log("the registry rejected order-incompatible.avsc with status 409");

// The consumer has its own registry client. It fetches each record's schema by id, and converts the record to version 2.
const decoder = new SchemaRegistry({ host });
const asVersion2 = { [SchemaType.AVRO]: { readerSchema: JSON.parse(readSchema("order-v2.avsc")) } };
const orders = [];
const consumer = kafka.consumer({ groupId: "billing" });
await consumer.connect();
await consumer.subscribe({ topic: "orders", fromBeginning: true });
await new Promise((resolve, reject) => {
  async function eachMessage({ message }) {
    const order = await decoder.decode(message.value, asVersion2);
    console.log(`consumed ${JSON.stringify(order)}`);
    orders.push({ ...order });
    if (orders.length === 2) resolve();
  }
  consumer.run({ eachMessage }).catch(reject);
});
await consumer.disconnect();
await cluster.close();

assert.deepEqual(orders, [
  { id: "a", cents: 1200, currency: "EUR" },
  { id: "b", cents: 700, currency: "NOK" },
]);
console.log("verified: the consumer read both versions, and the old record has the default currency");
