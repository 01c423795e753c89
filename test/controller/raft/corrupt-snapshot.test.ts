/** A leader's snapshot file is corrupted while the leader runs. */
import { afterEach, expect, test } from "vitest";
import { FOLDER, Nodes, type TestNode } from "./nodes.js";

const OPTIONS = { snapshotEntries: 20, segmentBytes: 500 };

let nodes: Nodes;
afterEach(async () => {
  expect(nodes.faults).toEqual([]);
  await nodes.end();
});

test.each([{ is: "removed" }, { is: "shortened", size: 100 }, { is: "flipped", positions: [100], bit: 0 }] as const)(
  "a follower catches up although the leader's snapshot was $is",
  async (damage) => {
    nodes = await Nodes.start(3, OPTIONS);
    await nodes.commit("a");
    const leader = await nodes.until("a leader", () => nodes.leader());
    const [behind] = nodes.up.filter((node) => node !== leader) as [TestNode];
    nodes.kill(behind);
    for (let i = 0; i < 50; i++) await nodes.commit(`b${i}`);
    await nodes.sim.sleep(1000);
    const names = await leader.world.disk.list(`${FOLDER}/log`, (name) => name.endsWith(".snapshot"));
    leader.host.disk.damage(`${FOLDER}/log/${names.at(-1)?.name}`, damage);
    await nodes.boot(behind, OPTIONS);
    await nodes.until("it has caught up", () => behind.machine.texts.includes("b49"));
    expect(behind.machine.texts).toEqual(leader.machine.texts);
  },
);
