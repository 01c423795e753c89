/** Share groups in a test cluster: `groups()`, faults in their requests, and `advance()`. */
import { expect, onTestFinished, test } from "vitest";
import { openQueue, type Job } from "../../../src/queue.js";
import type { TestCluster } from "../../../src/testing.js";
import { client, cluster, producerOf, until } from "./stage.js";

async function worker(kafka: TestCluster, values: readonly string[]) {
  await (await producerOf(client(kafka))).send([...values]);
  const queue = openQueue({ brokers: kafka.bootstrap, group: "workers", from: "earliest", onWarning: () => undefined });
  onTestFinished(() => queue.close());
  const jobs = queue.take("orders", { concurrency: 2 });
  return async () => (await jobs.next()).value as Job;
}

test("a share group is listed with its start offset and lag, and keeps its member when time moves", async () => {
  const kafka = await cluster({ clock: "manual" });
  const next = await worker(kafka, ["a", "b", "c"]);
  const [first, second] = [await next(), await next()];
  expect(await second.done()).toBe(true);
  const [before] = await kafka.groups();
  expect(before).toMatchObject({
    id: "workers",
    members: [{ assignment: { orders: [0] } }],
    offsets: [{ offset: 0 }],
    lag: 2,
  });
  await kafka.advance("1h");
  expect((await kafka.groups())[0]?.members).toEqual(before?.members);
  expect(await first.done()).toBe(false); // the record's lock has expired
});

test("a partition error keeps its acknowledgements from the broker, and the session continues", async () => {
  const kafka = await cluster({ clock: "manual" });
  const next = await worker(kafka, ["a", "b"]);
  const [first, second] = [await next(), await next()];
  kafka.fail({ api: "ShareAcknowledge", topic: "orders", partition: 0, error: "INVALID_RECORD_STATE", times: 1 });
  expect(await first.done()).toBe(false);
  expect(await second.done()).toBe(true);
  await until(async () => (await kafka.groups())[0]?.lag === 1);
});
