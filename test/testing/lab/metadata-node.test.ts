/** Metadata nodes with an in-memory coordinator, in simulated time. */
import { expect, onTestFinished, test } from "vitest";
import { nodeId, uuid } from "../../../src/platform/base/branded-id-types.js";
import { Settings } from "../../../src/node/settings.js";
import { MetadataNode } from "../../../src/testing/lab/nodes/metadata-node.js";
import { PROBE } from "../../../src/testing/lab/nodes/apply-times.js";
import { LiveSimulation } from "../sim-host/live-simulation.js";
import { MemoryController } from "../../controller/coordination/memory-controller.js";

async function threeNodes() {
  const sim = new LiveSimulation();
  onTestFinished(() => sim.close());
  const controller = new MemoryController(sim.world("controller"), new Settings(new Map()));
  let looks = 0; // the in-memory coordinator responds instantly, so each clock read advances the time
  const machineMs = () => sim.nowMs + looks++ / 10;
  const nodes = [1, 2, 3].map((id) => {
    const world = sim.world(`n${id}`);
    const coordination = controller.coordination(world, nodeId(id));
    const parts = {
      nodeId: nodeId(id),
      coordination,
      machineMs,
      counters: () => Promise.resolve({}),
    };
    const work = new MetadataNode(world, parts);
    coordination.start({
      clusterId: "",
      nodeId: nodeId(id),
      incarnation: world.random.uuid(),
      directories: [uuid(`${"D".repeat(20)}${id}A`)],
      listeners: [],
      nodePort: { host: `n${id}`, port: 1 },
      rack: null,
      previousBrokerEpoch: -1n,
      cleanShutdown: false,
    });
    return { work, coordination };
  });
  const [first, second] = nodes;
  if (first === undefined || second === undefined) throw new Error("there are three nodes");
  await sim.until("all have a lease", () => nodes.every(({ coordination }) => coordination.leased));
  return { nodes, first, second };
}

test("leadership has moved only when every partition of the watched broker has a new leader", async () => {
  const { first, second } = await threeNodes();
  await first.work.createTopics({ prefix: "t", count: 3, partitions: 4, replicas: 3, together: 3, inFlight: 1 });
  await second.work.countSeen({ topics: 3, withinMs: 1_000 });
  await second.work.watchLeaders({ of: 1 });
  await first.work.probe({ name: `${PROBE}unrelated`, withinMs: 1_000 });
  expect(await second.work.leadersMoved({ withinMs: 100 })).toBeNull();

  const moved = second.work.leadersMoved({ withinMs: 1_000 });
  await first.work.shutDown({ withinMs: 1_000 });
  expect(await moved).not.toBeNull();
  expect(await second.work.isBalanced()).toBe(false);
});

test("a node creates topics, reports when they were applied, and changes the ISRs that it leads", async () => {
  const { nodes, first, second } = await threeNodes();
  const wanted = { prefix: "t", count: 30, partitions: 4, replicas: 3, together: 7, inFlight: 2 };
  const span = await first.work.createTopics(wanted);
  expect(await second.work.countSeen({ topics: 30, withinMs: 1_000 })).toBeGreaterThanOrEqual(span.beganMs);
  expect((await second.work.standing()).topics).toBe(30);

  const name = `${PROBE}1`;
  expect(await second.work.topicSeen({ name, withinMs: 50 })).toBeNull();
  const probed = await first.work.probe({ name, withinMs: 1_000 });
  expect(await second.work.topicSeen({ name, withinMs: 1_000 })).toBeGreaterThanOrEqual(probed?.beganMs ?? Infinity);

  await first.work.createTopics({ ...wanted, prefix: `${PROBE}isr`, count: 1 });
  const probe = { name: `${PROBE}isr000000`, isWhole: false };
  await Promise.all(nodes.map(({ work }) => work.topicSeen({ name: probe.name, withinMs: 1_000 })));
  const altered = (await Promise.all(nodes.map(({ work }) => work.alterProbe(probe)))).filter((one) => one !== null);
  expect(altered).toHaveLength(1); // only the partition's leader alters it
  const asked = { ...probe, partitionEpoch: altered[0]?.partitionEpoch ?? Infinity, withinMs: 1_000 };
  expect(await second.work.partitionSeen(asked)).toBeGreaterThanOrEqual(altered[0]?.beganMs ?? Infinity);

  const done = await first.work.changeIsrs({ forMs: 100, together: 5, inFlight: 2 });
  expect(done.taken).toBeGreaterThan(0);
  expect(done.refused).toBe(0);
  expect(await first.work.fillIsrs()).toBe(0); // the last pass has already restored every ISR
});
