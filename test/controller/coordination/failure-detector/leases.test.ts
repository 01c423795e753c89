/**
 * Lease deadlines: a silent broker's lease expires, a paused controller expires no lease, and no periodic timer runs.
 */
import { expect, test } from "vitest";
import { nodeId, type NodeId } from "../../../../src/platform/base/branded-id-types.js";
import { FailureDetector } from "../../../../src/controller/coordination/failure-detector/failure-detector.js";
import { Model } from "../model.js";
import { TestNet } from "../../quorum/world.js";

const LEASE_MS = 3_000;
const BEAT_MS = 500;
/** Brokers of a build that relies on its whole lease, on nodes that are not Raft voters. */
const LEASES_ALONE = {
  leaseMs: () => LEASE_MS,
  vote: { silentMs: () => null, timeoutMs: () => 500, isGone: () => false },
  onSuspect: () => {
    throw new Error("no broker can be a suspect here");
  },
};

function watched(...ids: readonly number[]) {
  const net = new TestNet();
  const node = net.node("c");
  const model = new Model();
  model.up(...ids);
  net.open.add("h:1"); // the address of every broker in the model
  const dead: { readonly id: NodeId; readonly how: string; readonly atMs: number }[] = [];
  const detector = new FailureDetector(node.world, {
    ...LEASES_ALONE,
    image: () => model.image,
    addresses: () => [{ host: "h", port: 1 }],
    onDead: (id, _, how) => {
      dead.push({ id, how, atMs: net.nowMs });
      model.fence(id);
    },
  });
  /** A heartbeat is delivered to the controller, which reads it when it is not frozen. */
  const beats = (id: number, endMs: number): void => {
    for (let atMs = BEAT_MS; atMs <= endMs; atMs += BEAT_MS)
      net.after(node, atMs, () => detector.onHeartbeat(nodeId(id)));
  };
  return { net, node, model, dead, detector, beats };
}

test("only a broker that is silent for a whole lease is declared dead, soon after the lease expires", async () => {
  const { net, dead, detector, beats } = watched(1, 2);
  detector.begin();
  beats(1, 20_000);
  beats(2, 5_000);
  await net.run(20_000);
  expect(dead.map(({ id, how }) => [id, how])).toEqual([[2, "silence"]]);
  expect(dead[0]?.atMs).toBeGreaterThanOrEqual(5_000 + LEASE_MS);
  expect(dead[0]?.atMs).toBeLessThan(5_000 + LEASE_MS + 200);
});

test("a broker that sends no heartbeat to a new controller is silent for a lease, even if its voter responds", async () => {
  const net = new TestNet();
  const model = new Model();
  model.up(1);
  const silences: (number | undefined)[] = [];
  const detector: FailureDetector = new FailureDetector(net.node("c").world, {
    ...LEASES_ALONE,
    vote: { ...LEASES_ALONE.vote, silentMs: () => 0 },
    image: () => model.image,
    addresses: () => [],
    onDead: (id) => {
      silences.push(detector.silentMs(id));
      model.fence(id);
    },
  });
  detector.begin();
  await net.run(2 * LEASE_MS);
  expect(silences).toHaveLength(1);
  expect(silences[0]).toBeGreaterThanOrEqual(LEASE_MS);
});

test("a controller does not count its own pause as a broker's silence", async () => {
  for (const [fromMs, forMs] of [
    [1_000, 2_500],
    [2_900, 300],
    [100, 8_000],
    [2_999, 40_000],
  ] as const) {
    const { net, node, dead, detector, beats } = watched(1, 2, 3);
    detector.begin();
    for (const id of [1, 2, 3]) beats(id, 60_000);
    await net.run(fromMs);
    node.frozen = true;
    await net.run(forMs);
    node.frozen = false;
    await net.run(60_000 - fromMs - forMs);
    expect(dead, `frozen at ${fromMs} for ${forMs}`).toEqual([]);
  }
});

test("neither a slightly late heartbeat nor a controller pause that forces reconnects fences a broker", async () => {
  const late = watched(1);
  late.detector.begin();
  late.net.after(late.node, LEASE_MS + 50, () => late.detector.onHeartbeat(nodeId(1)));
  await late.net.run(2 * LEASE_MS);
  expect(late.dead).toEqual([]);

  const frozen = watched(1, 2);
  frozen.detector.begin();
  await frozen.net.run(2_000);
  frozen.node.frozen = true;
  await frozen.net.run(8_000);
  frozen.node.frozen = false;
  frozen.net.after(frozen.node, 1_000, () => frozen.detector.onHeartbeat(nodeId(1)));
  await frozen.net.run(3_000);
  expect(frozen.dead.map(({ id }) => id)).toEqual([2]);
});

test("a reconnected broker is alive although its port refuses connections, and its later exit is detected promptly", async () => {
  const { net, model, dead, detector } = watched(1, 2);
  const prove = (id: number) => detector.onSessionLost(nodeId(id), model.image.broker(nodeId(id))?.epoch ?? 0n);
  net.open.delete("h:1");
  for (const id of [1, 2]) prove(id);
  await net.run(20);
  for (const id of [1, 2]) detector.onHeartbeat(nodeId(id));
  await net.run(10);
  prove(2);
  await net.run(200);
  expect(dead.map(({ id, how }) => [id, how])).toEqual([[2, "refused"]]);
  detector.end();
});

test("one refused connection proves a broker dead if the voter on the same node is gone too", async () => {
  const killed = async (isVoteGone: boolean) => {
    const net = new TestNet();
    const model = new Model();
    model.up(1);
    const dead: number[] = [];
    const detector = new FailureDetector(net.node("c").world, {
      ...LEASES_ALONE,
      image: () => model.image,
      addresses: () => [{ host: "h", port: 1 }],
      vote: { ...LEASES_ALONE.vote, isGone: () => isVoteGone },
      onDead: () => dead.push(net.nowMs),
    });
    detector.onHeartbeat(nodeId(1));
    detector.onSessionLost(nodeId(1), model.image.broker(nodeId(1))?.epoch ?? 0n);
    await net.run(500);
    return dead;
  };
  expect(await killed(true)).toEqual([1]);
  const [atMs = 0, ...more] = await killed(false);
  expect(atMs).toBeGreaterThanOrEqual(50);
  expect(more).toEqual([]);
});

test("one timer fires per lease regardless of heartbeats, and no timer remains when no broker is monitored", async () => {
  const { net, detector, beats, dead } = watched(1, 2, 3);
  expect(net.armed).toBe(0);
  detector.begin();
  await net.run(100); // lets the new active controller finish its connection probes
  for (const id of [1, 2, 3]) beats(id, 60_000);
  const before = net.events;
  await net.run(60_000);
  const beaten = (3 * 60_000) / BEAT_MS;
  expect(net.events - before - beaten).toBeLessThan(2 + 60_000 / (LEASE_MS - BEAT_MS));
  expect(detector.inspect()).toEqual({ watched: [1, 2, 3], proving: 0, armed: true });
  await net.run(LEASE_MS + 200);
  expect(dead.map(({ id }) => id)).toEqual([1, 2, 3]);
  await net.run(2 * LEASE_MS);
  expect(detector.inspect()).toEqual({ watched: [], proving: 0, armed: false });
  expect(net.armed).toBe(0);
  detector.onHeartbeat(nodeId(1));
  expect(net.armed).toBe(1);
  detector.end();
  expect(net.armed).toBe(0);
});
