/** A finished repair leaves nothing behind that a later startup would report, or that takes disk space. */
import { afterEach, expect, test } from "vitest";
import { offset } from "../../../../src/platform/base/branded-id-types.js";
import { DamagedCluster } from "../damaged-cluster.js";

let stage: DamagedCluster;
afterEach(async () => {
  expect(stage.faults).toEqual([]);
  await stage.end();
});

const replicaOn = (id: number) =>
  stage.cluster.node(id).current?.broker?.services.replicas.replica(stage.partition().topicId, 0);

async function written(): Promise<readonly [number, number]> {
  stage = await DamagedCluster.make(5);
  const [a = 0, b = 0] = await stage.create(2, [["min.insync.replicas", "1"]]);
  await stage.write("a", "b", "c", "d");
  await stage.until("the follower has all", () => replicaOn(b)?.log.durableEnd === 4);
  return [a, b];
}

test("an idle replica that has rejoined the ISR does not report its loss again", async () => {
  const [a, b] = await written();
  await stage.stopNode(b, "clean");
  stage.cluster.node(b).machine.disk.replaceFile("/data/t-0/lost", Buffer.alloc(0));
  await stage.startNode(b);
  await stage.inSync(2);
  expect(replicaOn(b)?.log.recovery.lostBelowDurable).toBe(true);
  for (const id of [a, b]) await stage.stopNode(id, "clean");
  await stage.startNode(b);
  await stage.until("it leads alone", () => replicaOn(b)?.role.name === "leader");
  expect(replicaOn(b)?.log.recovery.lostBelowDurable).toBe(false);
});

test("a follower that fetches its log again keeps no copy of the old one", async () => {
  const [, b] = await written();
  const replica = replicaOn(b) ?? expect.fail("the follower is down");
  const { cuts } = replica.log;
  void replica.reportCorruption(offset(1));
  await stage.until("it has fetched again", () => replica.log.cuts > cuts && replica.log.end === 4);
  await stage.inSync(2);
  expect(stage.files(b, /\.damaged/)).toEqual([]);
});
