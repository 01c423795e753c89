import { expect, onTestFinished, test } from "vitest";
import { Nodes, type TestNode } from "./nodes.js";

/** Leaves a follower stopped, on a copy of its disk from two starts and one committed entry ago. */
async function withOlderCopy(seed: number) {
  const all = await Nodes.start(3, {}, seed);
  onTestFinished(() => all.end());
  await all.commit("first");
  const [copied, other] = all.up.filter((node) => node !== all.leader()) as [TestNode, TestNode];
  const leader = all.leader() as TestNode;
  await all.stop(copied);
  const copy = copied.host.disk.image();
  for (const text of ["second", "third"]) {
    await all.boot(copied);
    await all.commit(text);
    await all.stop(copied);
  }
  return { all, leader, copied, other, restore: () => copied.host.disk.restoreCopy(copy, null) };
}

test.for([1, 2, 3])("a voter that starts from an older copy of its disk votes again (seed %i)", async (seed) => {
  const { all, leader, copied, restore } = await withOlderCopy(seed);
  restore();
  await all.boot(copied);
  await all.commit("after the restore");
  await all.until("the copy may vote", () => !copied.quorum.status().repairing);
  all.kill(leader);
  await all.commit("without the leader");
  expect(copied.machine.texts).toEqual(["first", "second", "third", "after the restore", "without the leader"]);
});

test("an older copy does not elect a voter that lacks what the disk had acknowledged, even after a restart", async () => {
  const { all, leader, copied, other, restore } = await withOlderCopy(1);
  await all.boot(copied);
  await all.commit("everywhere");
  other.host.links([leader.host.name], { state: "black-hole" });
  leader.quorum.propose(Buffer.from("on two disks"));
  await all.until("it is committed", () => copied.machine.texts.includes("on two disks"));
  all.kill(leader);
  all.kill(copied);
  restore();
  for (let start = 0; start < 2; start++) {
    await all.boot(copied);
    await all.sim.sleep(5_000);
    expect(all.leader()).toBeNull();
    expect(copied.quorum.status().repairing).toBe(true);
    all.kill(copied);
  }
  await all.boot(copied);
  other.host.links([leader.host.name], { state: "up" });
  await all.boot(leader);
  await all.commit("last");
  expect(other.machine.texts.slice(-2)).toEqual(["on two disks", "last"]);
});
