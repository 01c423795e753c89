import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { startTestCluster } from "kontiki/testing";
import { cleanUp, until } from "./processes.js";
import { checkPrerequisites, downloadConnect, startConnect, startPostgres } from "./servers.js";

const TOPIC = "shop.public.orders"; // Debezium names a topic PREFIX.SCHEMA.TABLE.
const OPERATIONS = { r: "snapshot", c: "insert", u: "update", d: "delete" };

function describe({ key, value }) {
  const { id } = JSON.parse(key);
  if (value === null) return `tombstone ${id}`;
  const { op, after } = JSON.parse(value);
  return after === null ? `${OPERATIONS[op]} ${id}` : `${OPERATIONS[op]} ${id}: ${after.item}`;
}

let kafka;
try {
  checkPrerequisites();
  console.log("fetching Kafka Connect and Debezium with Maven; the first run can take a few minutes");
  await downloadConnect();

  console.log("starting three brokers, PostgreSQL and Kafka Connect");
  kafka = await startTestCluster({ nodes: 3, topics: { [TOPIC]: { partitions: 1 } } });
  const postgres = await startPostgres();
  const connect = await startConnect(kafka.bootstrap);

  async function sql(statement) {
    console.log(statement);
    await postgres.sql(statement);
  }

  // Waits for the next events, and checks that the topic has exactly the events expected so far.
  const expected = [];
  async function expectEvents(...events) {
    expected.push(...events);
    await until(events.join(", "), async () => {
      const { orders } = await connect("GET", "/connectors?expand=status");
      const failed = orders?.status?.tasks.find(({ state }) => state === "FAILED");
      if (failed) throw new Error(`the connector failed: ${failed.trace}`);
      return (await kafka.records(TOPIC)).length >= expected.length;
    });
    assert.deepEqual((await kafka.records(TOPIC)).map(describe), expected);
    for (const event of events) console.log(`  -> ${event}`);
  }

  await sql("CREATE TABLE orders (id integer PRIMARY KEY, item text NOT NULL)");
  await sql("INSERT INTO orders VALUES (1, 'map')");
  console.log("creating the connector");
  await connect("PUT", "/connectors/orders/config", {
    ...JSON.parse(readFileSync(new URL("connector.json", import.meta.url), "utf8")),
    "database.port": postgres.port,
    "database.password": postgres.password,
  });
  await expectEvents("snapshot 1: map");

  await sql("INSERT INTO orders VALUES (2, 'rope')");
  await expectEvents("insert 2: rope");

  const [{ leader }] = await kafka.partitions(TOPIC);
  console.log(`killing broker ${leader}, the leader of ${TOPIC}`);
  await kafka.broker(leader).kill();

  await sql("UPDATE orders SET item = 'sail' WHERE id = 2");
  await expectEvents("update 2: sail");
  await sql("DELETE FROM orders WHERE id = 1");
  await expectEvents("delete 1", "tombstone 1");
  console.log("verified: the topic has each change once, in order");
} catch (error) {
  console.error(error.message);
  process.exitCode = 1;
} finally {
  await cleanUp();
  await kafka?.close();
}
