import { expect, test } from "vitest";
import type { TestCluster } from "../../../src/testing.js";
import { commitAt } from "../../tools/backup/stage.js";
import { client, cluster, consumerOf, producerOf, until, valuesOf } from "./stage.js";
import { localStart, tiered } from "./tiered-stage.js";

const dataObjects = async (kafka: TestCluster) =>
  (await kafka.bucketObjects()).filter(({ key }) => key.endsWith(".log"));

test("records, lag, history and snapshots cover both tiers, also during an outage", async () => {
  const kafka = await cluster({ nodes: 3, ...tiered() });
  const { producer } = await producerOf(client(kafka), { transactionalId: "t" });
  for (const value of ["commit", "abort"] as const) {
    const transaction = await producer.transaction();
    await transaction.send({ topic: "orders", messages: [{ value }] });
    await transaction[value]();
  }
  await kafka.offload("orders");
  expect(await localStart(kafka)).toBe(4);
  await (await producerOf(client(kafka))).send(["local"]);
  await commitAt(kafka, "billing", 0);
  await kafka.failBucket({ outage: "hang" });
  expect(await valuesOf(kafka)).toEqual(["commit", "local"]);
  expect(await kafka.groups()).toMatchObject([{ lag: 5 }]);
  await kafka.verify();

  const saved = await kafka.snapshot();
  await kafka.reset();
  expect([await dataObjects(kafka), await valuesOf(kafka)]).toEqual([[], []]);
  await kafka.restore(saved);
  const { seen } = await consumerOf(client(kafka), { groupId: "replay" });
  await until(() => expect(seen).toEqual(["commit", "local"]));
  await kafka.verify();
});

test.each(["real", "manual"] as const)(
  "advancing a %s clock applies local and total retention, and cleans up",
  async (clock) => {
    const kafka = await cluster({ clock, ...tiered({ "local.retention.ms": 3_600_000, "retention.ms": 86_400_000 }) });
    await kafka.advance("30d");
    await (await producerOf(client(kafka))).send(["a", "b"]);
    await kafka.advance("59m");
    expect(await localStart(kafka)).toBe(0);
    await kafka.advance("2m");
    expect([await localStart(kafka), await valuesOf(kafka)]).toEqual([2, ["a", "b"]]);
    await kafka.restore(await kafka.snapshot());
    expect(await dataObjects(kafka)).toHaveLength(1);
    await kafka.advance("23h");
    expect([await dataObjects(kafka), await valuesOf(kafka)]).toEqual([[], []]);
    await kafka.verify();
  },
);

test("offload() explains why it cannot upload a topic, and succeeds once the bucket outage has ended", async () => {
  const kafka = await cluster({ topics: { ...tiered().topics, plain: {} } });
  await expect(kafka.offload("plain")).rejects.toThrow("topic plain is not tiered");
  await expect(kafka.failBucket({ delay: "soon" })).rejects.toThrow("failBucket: delay");
  await kafka.offload("orders");
  await (await producerOf(client(kafka))).send(["a"]);
  await kafka.failBucket({ outage: "deny" });
  await expect(kafka.offload("orders")).rejects.toThrow("partition 0 of orders was not uploaded");
  await kafka.heal();
  await kafka.offload("orders");
  expect(await localStart(kafka)).toBe(1);
});
