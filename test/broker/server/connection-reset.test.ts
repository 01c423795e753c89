/** Requests that have arrived but have not started when the client resets its connection. */
import { expect, test } from "vitest";
import type { SimConnection } from "../../../src/testing/sim-host/connection.js";
import { produceFrame, smallBroker } from "./memory/small-broker.js";

/** The requests queue behind a delayed fetch. */
async function resetWith(acks: readonly number[], maxWaitMs: number) {
  const broker = await smallBroker();
  const client = await broker.connect();
  void client.fetch("b", { maxWaitMs, minBytes: 2 });
  client.connection.write(acks.map((one) => produceFrame("a", 10, { acks: one })));
  await broker.sim.sleep(100);
  (client.connection as SimConnection)["socket"].close("reset");
  await broker.sim.sleep(1_000);
  const stored = [...broker.cluster.broker(1).manager.held].find(({ topic }) => topic === "a")?.log.end;
  const open = broker.listener.connectionCount;
  await broker.end();
  return { stored, open, openAfterShutdown: broker.listener.connectionCount };
}

test("acks=0 requests are appended, and those that the client will retry are not", async () => {
  expect(await resetWith([0, 1, 0, -1, 0], 500)).toMatchObject({ stored: 3, open: 0 });
});

test("without acks=0 requests, the connection ends immediately", async () => {
  expect(await resetWith([1, -1], 60_000)).toMatchObject({ stored: 0, open: 0 });
});

test("a shutdown ends a reset connection whose requests still wait", async () => {
  expect(await resetWith([0], 60_000)).toEqual({ stored: 0, open: 1, openAfterShutdown: 0 });
});
