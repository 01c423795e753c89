import { expect, test } from "vitest";
import { balanceBrokers } from "../../../src/tools/reassign/balance.js";
import { withClient } from "../../broker/server/client.js";
import { client, cluster, producerOf } from "../../testing/kit/stage.js";
import { tiered } from "../../testing/kit/tiered-stage.js";

const MIB = 2 ** 20;

test("a balance copies only what is not uploaded, and the next one moves nothing", async () => {
  const orders = { ...tiered({ "segment.bytes": MIB }).topics.orders, partitions: 6, replicas: 1 };
  const kafka = await cluster({ nodes: 3, topics: { orders } });
  const { producer } = await producerOf(client(kafka));
  for (let partition = 0; partition < 6; partition++) await kafka.moveLeader("orders", partition, 1);
  for (let i = 0; i < 24; i++)
    await producer.send({ topic: "orders", messages: [{ partition: i % 6, value: "x".repeat(MIB / 2) }] });
  await kafka.advance("1s");
  const { data } = await withClient(kafka, (admin) => balanceBrokers(admin, { throttle: 10 * MIB }));
  expect(data).toMatchObject({ replicas: 4, bytes: expect.closeTo(2 * MIB, -4) as number });
  expect((await withClient(kafka, (admin) => balanceBrokers(admin))).data).toMatchObject({ moves: [] });
  expect(await kafka.records("orders")).toHaveLength(24);
});
