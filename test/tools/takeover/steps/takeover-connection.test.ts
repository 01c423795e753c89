import { afterEach, beforeEach, expect, test } from "vitest";
import { nodeId } from "../../../../src/platform/base/branded-id-types.js";
import type { RpcStream } from "../../../../src/platform/world/rpc.js";
import { TakeoverConnection, METHOD, PART_BYTES } from "../../../../src/tools/takeover/steps/takeover-connection.js";
import { LiveSimulation } from "../../../testing/sim-host/live-simulation.js";

let sim: LiveSimulation;
beforeEach(() => void (sim = new LiveSimulation()));
afterEach(() => sim.close());

async function connect(maxBytes?: number): Promise<readonly [RpcStream, TakeoverConnection]> {
  let line: TakeoverConnection | null = null;
  const server = sim.machine("a").start({ rpcPort: 9093 }).world({ role: "founder" });
  server.rpc.serve(METHOD, (stream) => (line = TakeoverConnection.over(stream, maxBytes)));
  const stream = sim.world("b").rpc.open({ host: "a", port: 9093 }, METHOD);
  return [stream, await sim.until("it is accepted", () => line)];
}

const waiting = (bytes: number) => ({ kind: "waiting", text: "x".repeat(bytes) }) as const;

test("messages of any size arrive whole and in order", async () => {
  const [stream, far] = await connect();
  const near = TakeoverConnection.over(stream);
  const sizes = [0, ...Array.from({ length: 8 }, (_, i) => PART_BYTES - 36 + i), 5 * PART_BYTES];
  for (const bytes of sizes) near.send(waiting(bytes));
  near.send({ kind: "done", nodeId: nodeId(2) });
  near.close();
  for (const bytes of sizes) expect(((await far.next()) as { text: string }).text.length).toBe(bytes);
  expect([await far.next(), await far.next()]).toEqual([{ kind: "done", nodeId: 2 }, null]);
});

test("a message above the limit is rejected by its sender, and makes its receiver close the connection", async () => {
  const [stream, far] = await connect(PART_BYTES);
  expect(() => TakeoverConnection.over(stream, PART_BYTES).send(waiting(PART_BYTES))).toThrow(
    "nodes exchange at most 1 MiB",
  );
  TakeoverConnection.over(stream).send(waiting(PART_BYTES));
  expect(await far.next()).toBeNull();
});

test.each([[[]], [[2]], [[2, 1, 2, 3, 4, 5]], [[71, 69, 84]]])("the bytes %j close the connection", async (bytes) => {
  const [stream, far] = await connect();
  stream.send(Uint8Array.from(bytes));
  expect(await far.next()).toBeNull();
});
