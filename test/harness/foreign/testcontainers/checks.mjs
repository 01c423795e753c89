/** Runs in a user's project that testcontainers.sh has laid out. */
import assert from "node:assert/strict";
import { join } from "node:path";
import kafkajs from "kafkajs";
import { SERVER_VERSION, startEngine } from "./engine.mjs";

const here = import.meta.dirname;
const socket = join(here, "engine.sock");
const engine = await startEngine(socket, join(here, "app"));
// Nothing of this machine's own setup may lead to a real engine.
for (const name of Object.keys(process.env)) if (/^(DOCKER|TESTCONTAINERS)_/.test(name)) delete process.env[name];
Object.assign(process.env, {
  HOME: here,
  DOCKER_HOST: `unix://${socket}`,
  TESTCONTAINERS_RYUK_DISABLED: "true",
  TESTCONTAINERS_HOST_OVERRIDE: "127.0.0.1",
  KAFKAJS_NO_PARTITIONER_WARNING: "1",
});
const { getContainerRuntimeClient } = await import("testcontainers");
assert.equal((await getContainerRuntimeClient()).info.containerRuntime.serverVersion, SERVER_VERSION);
const { KontikiContainer } = await import("kontiki/testcontainers");

async function check(what, body) {
  const name = `testcontainers ${process.argv[2]}: ${what}`;
  const began = performance.now();
  await body().then(
    () => console.log(`ok: ${name} (${Math.round(performance.now() - began)} ms)`),
    (error) => console.log(`FAILED: ${name}: ${String(error).replaceAll("\n", " ")}`),
  );
}

let kafka;
const client = () => new kafkajs.Kafka({ brokers: [...kafka.bootstrap], logLevel: 0, retry: { initialRetryTime: 20 } });
const values = async () => (await kafka.records("orders")).map(({ value }) => value);
async function produce(value) {
  const producer = client().producer();
  await producer.connect();
  await producer.send({ topic: "orders", messages: [{ value }] }).finally(() => producer.disconnect());
}

await check("three brokers advertise their mapped ports", async () => {
  kafka = await new KontikiContainer("kontiki", { nodes: 3, topics: { orders: {} } })
    .withEnvironment({ KAFKA_NUM_PARTITIONS: "2" })
    .start();
  assert.deepEqual(
    kafka.bootstrap,
    [9092, 9093, 9094].map((port) => `127.0.0.1:${kafka.getMappedPort(port)}`),
  );
  const admin = client().admin();
  const { brokers } = await admin.describeCluster().finally(() => admin.disconnect());
  assert.deepEqual(brokers.map(({ host, port }) => `${host}:${port}`).sort(), [...kafka.bootstrap].sort());
  assert.equal((await kafka.partitions("orders")).length, 2);
});

await check("faults, a long text that is not ASCII, and time", async () => {
  const fault = await kafka.fail({ api: "Produce", error: "NOT_LEADER_OR_FOLLOWER", times: 2 });
  await kafka.broker(2).kill();
  await Promise.all([fault.whenStruck(2), produce("é🚣".repeat(20_000))]);
  assert.ok((await values())[0] === "é🚣".repeat(20_000));
  await kafka.advance("8d");
  assert.deepEqual(await values(), []);
  await assert.rejects(kafka.records("order"), {
    message: /^records: unknown topic order; did you mean orders\?$/,
  });
});

await check("a restart brings a new cluster on the new ports", async () => {
  await kafka.restart();
  await produce("again");
  assert.deepEqual(await values(), ["again"]);
});

await check("stop removes the container, and names a fault that never struck", async () => {
  await kafka.fail({ api: "Fetch", drop: true });
  await assert.rejects(kafka.stop(), /a fault never triggered/);
  assert.equal(engine.containers.size, 0);
  await kafka.close();
});

await check("a cluster that does not start leaves no container", async () => {
  assert.throws(() => new KontikiContainer("kontiki", { node: 3 }), /did you mean nodes/);
  await assert.rejects(
    new KontikiContainer("kontiki", { settings: { "num.partition": 1 } }).start(),
    /did you mean num\.partitions/,
  );
  assert.equal(engine.containers.size, 0);
});
process.exit();
