/** Topics that require registered schemas, on a simulated broker with a fake schema registry. */
import { expect, onTestFinished, test } from "vitest";
import { REMEMBERED_MS } from "../../../src/broker/replication/leader/rejected-sequences.js";
import { REGISTERED_LIMITS } from "../../../src/broker/schemas/produced-schema-check.js";
import { buildBatch, type BatchOptions, type NewRecord } from "../../../src/protocol/records/build-batch.js";
import { SCHEMA_USES_MAX } from "../../../src/protocol/records/batch-schema-ids.js";
import { isExpensive } from "../../../src/protocol/records/validate-produced-batch.js";
import { registryError } from "../../../src/protocol/schemas/registry-request-types.js";
import { writeFramed } from "../../../src/protocol/schemas/schema-id-framing.js";
import { withAdvice } from "../../../src/tools/records/chunk-sender.js";
import { drawsFrom } from "../../draws.js";
import { HandCluster } from "./brokers.js";

const { waitMs, refreshMs, expiryMs, cachedResults: answers } = REGISTERED_LIMITS;
const OPTIONS = { acks: -1, timeoutMs: 10_000, zstd: true, transactionalId: null, internalTopics: false } as const;
const PLAIN = Buffer.from("plain text");

const framed = (id: number, body: Uint8Array = PLAIN) => writeFramed(id, body);
const batch = (records: readonly Partial<NewRecord>[], options: BatchOptions = {}) =>
  buildBatch(
    records.map((record) => ({ key: null, value: null, timestamp: 1, ...record })),
    options,
  );
const ofIds = (...ids: number[]) => batch(ids.map((id) => ({ value: framed(id) })));
const sequenced = (sequence: number, id: number) =>
  batch([{ value: framed(id) }], { producer: { id: 7n, epoch: 0, sequence } });

/**
 * The topic `t` requires schemas, and the topic `free` does not. Schema 1 is registered for the values of `t`, and
 * schema 2 for its keys.
 */
async function stage(parts = ["value"]) {
  const cluster = await HandCluster.make([1]);
  onTestFinished(() => cluster.end());
  const settings = Object.fromEntries(parts.map((part) => [`confluent.${part}.schema.validation`, "true"]));
  cluster.topic("t", { replicas: [1], settings });
  cluster.topic("free", { replicas: [1] });
  const { manager } = cluster.broker(1);
  await cluster.until(() => manager.inspect().leaders === 2, "leads");
  const subjects = new Map(Object.entries({ 1: ["other-value", "t-value"], 2: ["t-key"] }));
  const registry = { subjects, calls: 0, delayMs: 0, isDown: false };
  cluster.registry = {
    async call({ target }) {
      registry.calls++;
      const found = subjects.get(target.split("/")[3] ?? "");
      const { isDown, delayMs } = registry;
      if (delayMs > 0) await cluster.sim.sleep(delayMs);
      if (isDown) return registryError(50004, "The topic _schemas has no leader.");
      return found === undefined ? registryError(40403, "not found") : { status: 200, body: JSON.stringify(found) };
    },
  };
  const begin = (records: Uint8Array, topic = "t") =>
    manager.produce([{ ref: { topic, partition: 0 }, records }], OPTIONS);
  const send = async (records: Uint8Array, topic = "t") => (await begin(records, topic).done)[0];
  const errorOf = async (records: Uint8Array) => (await send(records))?.error;
  return { cluster, sim: cluster.sim, registry, begin, send, errorOf };
}

const invalid = (index: number, words: string) => ({
  error: "INVALID_RECORD",
  message: expect.stringContaining(words) as unknown,
  recordErrors: [{ index, message: expect.stringContaining(words) as unknown }],
});

test("the whole batch is rejected, with the reason and index of the first record whose schema is not in the subject", async () => {
  const { send } = await stage(["key", "value"]);
  const good = { key: framed(2), value: framed(1) };
  const inHeader = (value: Uint8Array) => [{ key: "__value_schema_id", value }];
  for (const [record, words] of [
    [{ value: PLAIN }, "the value does not start with a schema id"],
    [{ key: Buffer.alloc(4) }, "the key does not start with a schema id, which confluent.key.schema.validation"],
    [{ value: Buffer.alloc(0) }, "the value does not start"],
    [{ value: framed(2) }, "schema 2, which is not registered under the subject t-value"],
    [{ key: framed(1) }, "schema 1, which is not registered under the subject t-key"],
    [{ value: framed(-1) }, "schema -1"],
    [{ ...good, headers: inHeader(framed(3)) }, "schema 3"],
    [{ ...good, headers: inHeader(PLAIN) }, "the header __value_schema_id does not start"],
  ] as const)
    expect(await send(batch([good, {}, record, record]))).toMatchObject(invalid(2, words));
  const passing = batch([good, {}, { value: PLAIN, headers: inHeader(framed(1)) }, { headers: inHeader(PLAIN) }]);
  expect(await send(passing)).toMatchObject({ error: "NONE", baseOffset: 0 });
});

test.each(["gzip", "snappy", "lz4", "zstd"] as const)(
  "%s does not bypass validation, on the main thread or in a worker thread",
  async (codec) => {
    const { send } = await stage();
    const draw = drawsFrom(1);
    for (const body of [PLAIN, Uint8Array.from({ length: 100_000 }, () => draw(256))]) {
      const ending = (id: number) => batch([{ key: PLAIN, value: framed(1, body) }, { value: framed(id) }], { codec });
      expect(isExpensive(ending(1))).toBe(body !== PLAIN);
      expect(await send(ending(3))).toMatchObject(invalid(1, "schema 3"));
      expect(await send(ending(1))).toMatchObject({ error: "NONE" });
    }
  },
);

test("a schema rejection says if the registry is disabled, and kontiki produce suggests its schema option", async () => {
  const { send } = await stage(["key", "value"]);
  const advised = async (record: Partial<NewRecord>) => withAdvice((await send(batch([record])))?.message ?? "");
  expect(await advised({ value: PLAIN })).toContain("; use --schema to encode JSON");
  expect(await advised({ key: PLAIN })).toContain("; use --key-schema to encode JSON");
  expect(await advised({ value: framed(3) })).toMatch(/registry is disabled .* are not queried$/);
});

test("a topic without schema validation is appended to immediately, without a registry lookup", async () => {
  const { begin, registry } = await stage();
  const { admitted, done } = begin(ofIds(3), "free");
  expect([admitted, (await done)[0]?.error, registry.calls]).toEqual([null, "NONE", 0]);
});

test("a connection's next request waits until a batch under schema validation has its offset", async () => {
  const { begin, registry } = await stage();
  registry.subjects.set("3", ["t-value"]);
  await begin(ofIds(1)).done;
  registry.delayMs = 500;
  const first = begin(sequenced(0, 3));
  await first.admitted;
  const second = begin(sequenced(1, 1));
  expect([await first.done, await second.done]).toMatchObject([[{ baseOffset: 1 }], [{ baseOffset: 2 }]]);
});

test("a schema passes as soon as it is registered, even while an older lookup is in flight", async () => {
  const { errorOf, registry, sim } = await stage();
  expect(await errorOf(ofIds(3))).toBe("INVALID_RECORD");
  registry.delayMs = 100;
  const before = errorOf(ofIds(3));
  await sim.sleep(50);
  registry.subjects.set("3", ["t-value"]);
  const after = Promise.all([errorOf(ofIds(3)), errorOf(ofIds(3))]);
  expect([await before, ...(await after), registry.calls]).toEqual(["INVALID_RECORD", "NONE", "NONE", 3]);
});

test("a cached schema is refreshed in the background, and rejected once it is deleted", async () => {
  const { errorOf, registry, sim } = await stage();
  await errorOf(ofIds(1));
  registry.subjects.delete("1");
  expect([await errorOf(ofIds(1, 1)), registry.calls]).toEqual(["NONE", 1]);
  await sim.sleep(refreshMs);
  expect([await errorOf(ofIds(1)), await errorOf(ofIds(1))]).toEqual(["NONE", "INVALID_RECORD"]);
});

test("without a registry, known schemas pass for a while, and others get an error that is retried", async () => {
  const { errorOf, send, registry, sim } = await stage();
  await errorOf(ofIds(1));
  registry.isDown = true;
  await sim.sleep(refreshMs);
  expect([await errorOf(ofIds(1)), await errorOf(ofIds(1))]).toEqual(["NONE", "NONE"]);
  expect(await send(ofIds(1, 3))).toMatchObject({
    error: "NOT_ENOUGH_REPLICAS",
    message: "the schema registry is unavailable: The topic _schemas has no leader.",
  });
  await sim.sleep(expiryMs);
  expect(await errorOf(ofIds(1))).toBe("NOT_ENOUGH_REPLICAS");
});

test("a registry that hangs blocks one request, and a later batch does not overtake the rejected one", async () => {
  const { errorOf, registry, sim } = await stage();
  await errorOf(ofIds(1));
  for (const id of ["3", "4", "5"]) registry.subjects.set(id, ["t-value"]);
  registry.delayMs = 20_000;
  const beganMs = sim.nowMs;
  const ids = [3, 4, 5, 1];
  const sendAll = async () => {
    const errors = [];
    for (const [sequence, id] of ids.entries()) errors.push(await errorOf(sequenced(sequence, id)));
    return errors;
  };
  expect(await sendAll()).toEqual([...ids.slice(1).map(() => "NOT_ENOUGH_REPLICAS"), "OUT_OF_ORDER_SEQUENCE_NUMBER"]);
  expect(sim.nowMs - beganMs).toBeLessThan(waitMs + 100);
  expect(2 * waitMs).toBeLessThan(REMEMBERED_MS);
  await sim.sleep(20_000);
  expect(await sendAll(), "the late answers count").toEqual(ids.map(() => "NONE"));
});

test("a batch that waited for another batch is validated if its topic has begun to require schemas", async () => {
  const { cluster, registry, sim } = await stage();
  registry.delayMs = 1_000;
  const items = ["t", "free"].map((topic) => ({ ref: { topic, partition: 0 }, records: ofIds(1) }));
  const { done } = cluster.broker(1).manager.produce(items, OPTIONS);
  await sim.sleep(100);
  const changes = [{ name: "confluent.value.schema.validation", value: "true" }];
  cluster.write([{ kind: "config-changed", type: "topic", name: "free", changes }]);
  expect(await done).toMatchObject([{ error: "NONE" }, { error: "NOT_ENOUGH_REPLICAS" }]);
});

test("the number of schemas per batch and in the cache is limited", async () => {
  const { errorOf, send, registry } = await stage();
  const range = (first: number, count: number) => Array.from({ length: count }, (_, i) => first + i);
  expect(await send(ofIds(...range(3, SCHEMA_USES_MAX + 1)))).toMatchObject(invalid(SCHEMA_USES_MAX, "at most 1000"));
  expect([await errorOf(ofIds(...range(3, SCHEMA_USES_MAX))), registry.calls]).toEqual(["INVALID_RECORD", 1]);
  await errorOf(ofIds(1));
  for (const id of range(3, answers)) registry.subjects.set(`${id}`, ["t-value"]);
  for (let first = 3; first < answers; first += SCHEMA_USES_MAX)
    expect(await errorOf(ofIds(...range(first, SCHEMA_USES_MAX)))).toBe("NONE");
  registry.calls = 0;
  expect([await errorOf(ofIds(4, 1)), registry.calls]).toEqual(["NONE", 1]);
});
