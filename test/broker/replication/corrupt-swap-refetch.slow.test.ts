/** A broker crashes during a compaction swap, after it removed the old segments, and its swap file is corrupt. */
import { expect, onTestFinished, test } from "vitest";
import { baseOffsetAt, splitBatches } from "../../../src/protocol/records/batch.js";
import { produce } from "../../../src/tools/records/produce.js";
import { DamagedCluster } from "./damaged-cluster.js";

/** Two records fill a segment. Compaction removes only offset 2, so it replaces the second segment. */
const KEYS = ["a", "b", "c", "d", "c", "e", "f"];
const VALUE = "x".repeat(400);
const RETAINED = [0, 1, 3, 4, 5, 6];

const offsetsIn = (log: Buffer) => splitBatches(log).spans.map(({ position }) => baseOffsetAt(log, position));

async function* lineOf(key: string) {
  yield await Promise.resolve(Buffer.from(`${key}:${VALUE}\n`));
}

test.each(["follower", "leader"])("a former %s refetches the records before it rejoins the ISR", async (role) => {
  const stage = await DamagedCluster.make(3, { "log.cleaner.backoff.ms": "5000" });
  onTestFinished(() => stage.end());
  const configs = { "cleanup.policy": "compact", "internal.segment.bytes": "1024", "min.cleanable.dirty.ratio": "0" };
  const [leader = 0, follower = 0] = await stage.create(2, Object.entries(configs));
  const [victim, other] = role === "leader" ? [leader, follower] : [follower, leader];
  const { disk } = stage.cluster.node(victim).machine;
  const crash = (path: string) => {
    if (!/\/t-0\/0+2\.log\.\d+\.deleted$/.test(path)) return;
    disk.onNamed.delete(crash);
    disk.tree.makeDurable();
    stage.down(victim);
  };
  disk.onNamed.add(crash);
  await stage.run(async (client) => {
    for (const key of KEYS) await produce(client, "t", lineOf(key), { keySeparator: ":" });
  });
  await stage.inSync(1);
  const [swap = ""] = stage.files(victim, /\.log\.swap$/);
  expect(disk.flipBit(swap, 100, 0)).toBe(true);
  expect(offsetsIn(stage.bytesOf(victim))).toEqual([0, 1, 4, 5, 6]);

  await stage.startNode(victim);
  await stage.inSync(2);
  expect(offsetsIn(stage.bytesOf(victim))).toEqual(expect.arrayContaining(RETAINED));
  await stage.stopNode(other, "clean");
  expect(stage.partition().leader).toBe(victim);
  expect(await stage.read()).toEqual(RETAINED.map((offset) => `${offset}:${VALUE}`));
  expect(stage.faults).toEqual([]);
});
