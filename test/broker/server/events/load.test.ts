/**
 * Many clients request events concurrently. Reading full ring buffers takes tens of milliseconds, and the node must
 * still answer heartbeats.
 */
import { expect, onTestFinished, test } from "vitest";
import { ClusterEvents, type ClusterEventsParts } from "../../../../src/broker/server/events/cluster-events.js";
import { serveEvents } from "../../../../src/broker/server/events/controller-events-rpc.js";
import { encodeCall } from "../../../../src/controller/coordination/calls/envelope.js";
import { EventRing } from "../../../../src/platform/world/event-ring.js";
import type { RpcStream } from "../../../../src/platform/world/rpc.js";
import type { World } from "../../../../src/platform/world/world.js";

const QUERY = { topic: null, partition: -1, node: -1, ofNodes: true, ofPartitions: true, sinceMs: 0, limit: 2_000 };
const READ_MS = 50;
const CLIENTS = 64;

/** A node whose clock advances only while it reads its ring buffer or sleeps. */
function node() {
  let [nowMs, busyMs, freeAtMs, longestMs] = [0, 0, 0, 0];
  let isRunning = true;
  const turn = () => {
    [longestMs, freeAtMs] = [Math.max(longestMs, busyMs - freeAtMs), busyMs];
    if (isRunning) setImmediate(turn);
  };
  turn();
  onTestFinished(() => void (isRunning = false));
  const sleep = (ms: number) => new Promise<void>((resolve) => setImmediate(() => ((nowMs += ms), resolve())));
  const clock = { nowMs: () => nowMs, wallMs: () => nowMs, sleep, yield: () => sleep(0) };
  const events = new (class extends EventRing {
    override partitionEntries() {
      [nowMs, busyMs] = [nowMs + READ_MS, busyMs + READ_MS];
      return super.partitionEntries();
    }
  })(clock);
  const served: ((stream: RpcStream) => void)[] = [];
  const rpc = { serve: (_: string, onStream: (typeof served)[number]) => served.push(onStream) };
  const world = { clock, events, rpc, disk: { silentMs: 0 }, own: () => undefined } as unknown as World;
  return { world, served, load: async () => (await sleep(0), { longestMs, share: busyMs / nowMs }) };
}

test("a controller reads its event buffer once per tick, for less than half of its time", async () => {
  const { world, served, load } = node();
  serveEvents(world, 1, () => ({ clusterId: "", awaits: null }));
  const ask = () =>
    new Promise<boolean>((resolve) => {
      const onMessage = (take: (bytes: Uint8Array) => void) =>
        take(encodeCall(1, { ...QUERY, kind: "events", clusterId: "" }));
      served[0]?.({ onMessage, send: () => resolve(true), close: () => resolve(false) } as unknown as RpcStream);
    });
  const answered = (await Promise.all(Array.from({ length: CLIENTS }, ask))).filter(Boolean);
  const { longestMs, share } = await load();
  expect(longestMs).toBe(READ_MS);
  expect(share).toBeLessThan(0.5);
  expect(answered.length).toBeGreaterThan(5);
  expect(await ask()).toBe(true);
});

test("a broker limits its event reads, and rejects requests that would wait too long", async () => {
  const { world, load } = node();
  const coordination = { onSession: () => undefined, image: { brokers: () => [] }, awaits: null };
  const events = new ClusterEvents(world, { nodeId: 1, coordination } as unknown as ClusterEventsParts);
  const reports = await Promise.all(Array.from({ length: CLIENTS }, () => events.gather(QUERY)));
  expect((await load()).longestMs).toBe(READ_MS);
  expect([reports[0]?.length, reports.at(-1)]).toEqual([1, null]);
  expect(await events.gather(QUERY)).toHaveLength(1);
});
