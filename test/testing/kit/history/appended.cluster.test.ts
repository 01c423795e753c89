/** How `verify()` treats records that were not written by a Produce request. */
import { expect, test } from "vitest";
import { openQueue } from "../../../../src/queue.js";
import { splitBatches } from "../../../../src/protocol/records/batch.js";
import { buildBatch } from "../../../../src/protocol/records/build-batch.js";
import {
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
} from "../../../../src/protocol/wire/messages/44-incremental-alter-configs.js";
import { withClient } from "../../../broker/server/client.js";
import { copied } from "../../../tools/copy/stage.js";
import { client, cluster, producerOf, until, valuesOf } from "../stage.js";
import { consumerOf, evidenceOf, kafkaJs } from "./clients.js";
import { logOf, violationsOf, withLog } from "./tamper.js";

const FORGED = buildBatch([{ key: null, value: Buffer.from("forged"), timestamp: 1 }]);

test("history verification accepts dead letters, unless they vanish or appear in another topic", async () => {
  const kafka = await cluster({
    topics: { orders: {}, "dlq.orders": { config: { "errors.deadletterqueue.group.enable": "true" } } },
  });
  await withClient(kafka, (admin) =>
    admin.ask(IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse, {
      resources: [
        {
          resourceType: 32,
          resourceName: "workers",
          configs: [{ name: "errors.deadletterqueue.topic.name", configOperation: 0, value: "dlq.orders" }],
        },
      ],
    }),
  );
  await (await producerOf(client(kafka))).send(["a"]);
  const queue = openQueue({ brokers: kafka.bootstrap, group: "workers", from: "earliest" });
  for await (const job of queue.take("orders")) {
    await job.reject("no address");
    break;
  }
  await queue.close();
  const { consumer, values } = await consumerOf(kafkaJs(kafka, "reader"), { groupId: "reader" }, ["dlq.orders"]);
  await until(() => expect(values).toHaveLength(1));
  await consumer.disconnect();

  const good = await evidenceOf(kafka);
  const letters = good.after.filter(({ topic }) => topic === "dlq.orders").flatMap(({ batches }) => batches);
  expect(violationsOf(good)).toEqual({});
  expect(violationsOf(withLog(good, "dlq.orders", () => logOf([])))).toHaveProperty("visible-then-gone");
  expect(violationsOf(withLog(good, "dlq.orders", () => logOf([...letters, FORGED])))).toHaveProperty("bad-bytes");
  expect(violationsOf(withLog(good, "orders", ({ batches }) => logOf([...batches, ...letters])))).toHaveProperty(
    "bad-bytes",
  );
});

test("history verification accepts records copied from another cluster, with gaps, unless they change", async () => {
  const [source, target] = [await cluster({ nodes: 1 }), await cluster({ nodes: 1, topics: {} })];
  const { producer } = await producerOf(client(source), { transactionalId: "shop" });
  for (const end of ["commit", "abort", "commit"] as const) {
    const transaction = await producer.transaction();
    await transaction.send({ topic: "orders", messages: [{ value: end }] });
    await transaction[end]();
  }
  await until(async () => expect(await valuesOf(source)).toEqual(["commit", "commit"]));
  await copied({ source, target });
  const good = await evidenceOf(target);
  expect(violationsOf(good)).toEqual({});
  const withoutFirst = withLog(good, "orders", ({ batches }) => {
    const bytes = Buffer.concat(batches);
    return { batches: [bytes.subarray(splitBatches(bytes).spans[0]?.bytes)] };
  });
  expect(violationsOf(withoutFirst)).toHaveProperty("poll-skip");
  expect(violationsOf(withLog(good, "orders", () => logOf([FORGED])))).toHaveProperty("bad-bytes");
});
