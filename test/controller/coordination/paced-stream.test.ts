import { expect, onTestFinished, test } from "vitest";
import { decodeCall, encodeCall, kindOf } from "../../../src/controller/coordination/calls/envelope.js";
import { PacedStream } from "../../../src/controller/coordination/calls/paced-stream.js";
import type { RpcStream } from "../../../src/platform/world/rpc.js";
import { LiveSimulation } from "../../testing/sim-host/live-simulation.js";

const call = (id: number, bytes: number) => encodeCall(id, { kind: "data", bytes: Buffer.alloc(bytes, id) });

async function connect(link = { roundTripMs: 20, bytesPerSecond: 250_000 }) {
  const sim = new LiveSimulation();
  onTestFinished(() => sim.close());
  const near = sim.world("a");
  const far = sim.machine("b").start({ rpcPort: 1 }).world({ role: "test" });
  sim.network.windowBytes = 8 << 20;
  sim.network.shape(["a"], ["b"], link);
  const accepted = new Promise<RpcStream>((resolve) => far.rpc.serve("test", resolve));
  const sender = new PacedStream(near.clock, near.rpc.open({ host: "b", port: 1 }, "test"));
  sender.isPaced = true;
  sender.onMessage(() => undefined);
  const transport = await accepted;
  const received: Uint8Array[] = [];
  new PacedStream(far.clock, transport).onMessage((message) => received.push(message));
  return { sim, sender, transport, received };
}

test("messages arrive whole and in order, and an urgent one overtakes them within a heartbeat interval", async () => {
  const { sim, sender, received } = await connect();
  const messages = [2 << 20, 0, 16 << 10, 100].map((bytes, id) => call(id, bytes));
  let drains = 0;
  sender.onDrain(() => drains++);
  expect(messages.map((message) => sender.send(message))).not.toContain(true);
  await sim.sleep(4_000);
  sender.sendUrgent(call(9, 0));
  expect(decodeCall(await sim.until("it arrives", () => received.shift(), 500)).id).toBe(9);
  await sim.until("all arrive", () => received.length === messages.length, 5_000);
  expect(Buffer.concat(received).equals(Buffer.concat(messages))).toBe(true);
  expect([drains, sender.queuedBytes()]).toEqual([1, 0]);
});

test("the window grows on a fast link with a long round trip", async () => {
  const { sim, sender, received } = await connect({ roundTripMs: 200, bytesPerSecond: 1e8 });
  const sinceMs = sim.nowMs;
  sender.send(call(1, 8 << 20));
  await sim.until("it arrives", () => received[0]);
  expect(sim.nowMs - sinceMs).toBeLessThan(10 * 200);
});

test("a peer that has not announced support for fragments gets whole messages", async () => {
  const { sim, sender, transport, received } = await connect();
  transport.onMessage((message) => received.push(message));
  sender.isPaced = false;
  sender.send(call(1, 100_000));
  expect(kindOf(await sim.until("it arrives", () => received[0]))).toBe("data");
});

test.each([
  { kind: "part-ack" },
  { kind: "part", position: 0, bytes: "text", last: true },
  { kind: "part", position: 1, bytes: Buffer.alloc(1), last: true },
  { kind: "part", position: 0, bytes: Buffer.alloc(1), last: false },
])("an invalid $kind closes the stream (%#)", async (message) => {
  const { sim, sender, received } = await connect();
  const ends: string[] = [];
  sender.onEnd((end) => ends.push(end));
  sender.send(encodeCall(0, message));
  expect(await sim.until("it ends", () => ends[0])).toBe("closed");
  expect(received).toEqual([]);
});
