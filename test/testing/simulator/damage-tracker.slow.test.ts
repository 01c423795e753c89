/** Tracking of corrupt disks. The limits on what may be corrupted are tested in full runs. */
import { dirname } from "node:path";
import { expect, test } from "vitest";
import { InvariantError } from "../../../src/platform/base/assert.js";
import type { SimCluster } from "../../../src/testing/simulator/cluster/cluster.js";
import { CorruptionTracker } from "../../../src/testing/simulator/faults/corruption-tracker.js";
import type { Observer } from "../../../src/testing/sim-host/io-observer.js";
import { lineage } from "../../../src/testing/simulator/invariants/partition-log.js";
import { DiskFault } from "../../../src/platform/world/disk.js";
import { Stage } from "./invariants/staging.js";

test("a node already counts as corrupt when its disk's observer is notified of the first flipped bit", () => {
  const stage = new Stage(lineage);
  const path = stage.append(2, [{ offset: 0 }]);
  const { sim, cluster } = stage.run;
  const damage = new CorruptionTracker(sim, cluster);
  const told: boolean[] = [];
  // the test triggers no other observer method
  sim.scheduler.observer = { invalidated: () => void told.push(damage.isCorrupt(2)) } as unknown as Observer;
  expect(damage.flip(2, path, 1_000_000, 3)).toBe(false);
  expect(damage.isCorrupt(2)).toBe(false);
  expect(damage.flip(2, path, 20, 3)).toBe(true);
  expect(told).toEqual([true]);
});

test("a flipped bit is still tracked after its file is renamed", () => {
  const stage = new Stage(lineage);
  const path = stage.append(2, [{ offset: 0 }]);
  const { sim, cluster } = stage.run;
  const damage = new CorruptionTracker(sim, cluster);
  damage.flip(2, path, 20, 3);
  expect(damage.lacks(2)).toBe(`byte 20 of ${path} of node 2 is still flipped`);
  const { tree } = cluster.node(2).machine.disk;
  tree.rename(path, `${path}.renamed`);
  tree.makeDurable();
  expect(damage.lacks(2)).toBe(`byte 20 of ${path}.renamed of node 2 is still flipped`);
  tree.unlink(`${path}.renamed`);
  tree.makeDurable();
  expect(damage.lacks(2)).not.toContain("flipped");
});

const SEGMENT = "t-0/00000000000000000000.log";
const EPOCHS = "t-0/leader-epoch-checkpoint";

// A bit of "0123" is flipped, which makes it "0323".
test.each([
  ["is in a segment that was moved to another disk", SEGMENT, SEGMENT, "0323", true],
  ["is in a moved segment whose end has changed since", SEGMENT, SEGMENT, "0399", true],
  ["is in a compacted segment that got its name and was moved", `${SEGMENT}.swap`, SEGMENT, "0323", true],
  ["is in a checkpoint that was moved", EPOCHS, EPOCHS, "0323", true],
  ["is not in a segment that was fetched again", SEGMENT, SEGMENT, "0123", false],
  ["is not in another segment that has the same byte there", SEGMENT, SEGMENT, "9323", false],
  ["is not in a checkpoint that only begins alike", EPOCHS, EPOCHS, "0399", false],
  ["is not in an equal file of another partition", EPOCHS, "t-1/leader-epoch-checkpoint", "0323", false],
])("a flipped bit whose file is gone %s", (_, from, to, content, remains) => {
  const { sim, cluster } = new Stage(lineage).run;
  const { tree } = cluster.node(2).machine.disk;
  const put = (path: string, text: string) => {
    tree.makeDirectory(dirname(path));
    const file = tree.createFile(path);
    file.write(0, [Buffer.from(text)]);
    file.completeSync(file.beginSync());
    tree.makeDurable();
  };
  const damage = new CorruptionTracker(sim, cluster);
  put(`/disk1/${from}`, "0123");
  expect(damage.flip(2, `/disk1/${from}`, 1, 1)).toBe(true);
  tree.unlink(`/disk1/${from}`);
  put(`/disk2/${to}`, content);
  expect(damage.lacks(2)).toBe(remains ? `byte 1 of /disk2/${to} of node 2 is still flipped` : "node 2 does not run");
});

test("a failing disk excuses a process exit on a disk error, but never on a programming error", () => {
  const { sim, cluster } = new Stage(lineage).run;
  const damage = new CorruptionTracker(sim, cluster);
  const fault = new DiskFault("failed", "/data/x", "input/output error");
  expect(damage.explainsFailure(2, fault)).toBe(false);
  damage.beginFailing(2);
  expect(damage.explainsFailure(2, fault)).toBe(true);
  expect(damage.explainsFailure(1, fault)).toBe(false);
  for (const slip of [new InvariantError("it holds"), new TypeError("x is undefined"), new RangeError("out of bounds")])
    expect(damage.explainsFailure(2, slip)).toBe(false);
});

test("removed and corrupt voters are counted together, and must leave a majority", () => {
  const { sim } = new Stage(lineage).run;
  const quorum = (id: number) => ({
    nodeId: id,
    standing: "voter",
    repairing: false,
    commitIndex: 5,
    appliedIndex: 5,
    durableIndex: 5,
  });
  const nodes = [1, 2, 3].map((id) => ({
    id,
    isUp: true,
    current: { controller: { inspect: () => ({ quorum: quorum(id), image: { topics: () => [] } }) } },
  }));
  const damage = new CorruptionTracker(sim, { nodes, voters: [1, 2, 3], ensemble: [] } as unknown as SimCluster);
  expect([1, 2, 3].map((id) => damage.mayCorrupt(id))).toEqual([true, true, true]);
  expect(damage.removals.begin(3)).toBe(true);
  expect([1, 2, 3].map((id) => damage.mayCorrupt(id))).toEqual([false, false, true]);
  expect(damage.removals.begin(2)).toBe(false);
  damage.removals.end(3);
  expect(damage.mayCorrupt(1)).toBe(true);
});
