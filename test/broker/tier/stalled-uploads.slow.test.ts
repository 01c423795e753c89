/** A leader that cannot continue the upload loses no record, and fills neither the bucket nor its disk. */
import { expect, test } from "vitest";
import { generationOf, type Manifest, newId } from "../../../src/broker/tier/object-formats.js";
import { RemoteLog } from "../../../src/broker/tier/remote-log.js";
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import { DELAY_MS, range, T0, TieredStage } from "./tiered-stage.js";

test.each(["list", "get"])("retries without the permission to %s do not accumulate records", async (denied) => {
  const stage = await TieredStage.make({}, [1]);
  const heal = stage.bucket.inject({ outage: "deny", when: ({ op }) => op === denied });
  await stage.write(5);
  await stage.sim.sleep(20_000);
  expect(stage.keys().length).toBeLessThanOrEqual(5);
  heal();
  await stage.offloaded();
  expect(await stage.read()).toEqual(range(0, 5));
});

test("retention.bytes applies to a leader whose log starts above the bucket's end", async () => {
  const stage = await TieredStage.make({ "retention.bytes": "20000" }, [1]);
  await stage.write(5);
  await stage.offloaded();
  const heal = stage.bucket.inject({ outage: "fail" });
  await stage.write(8);
  await stage.replica().log.dropLocal(8);
  heal();
  await stage.write(16);
  await stage.offloaded();
  expect(await stage.read(8)).toEqual(range(8, 29));
});

test("a later manifest is not adopted if some of its objects are already garbage", async () => {
  const stage = await TieredStage.make({}, [1, 2]);
  await stage.write(5);
  await stage.offloaded();
  const heal = stage.bucket.inject({ outage: "fail", machine: "n1" });
  await stage.write(4);
  // Before a quorum recovery, offsets 4 to 7 were uploaded in a generation that has since been committed again.
  const { bucket, world } = stage.services(2).tier;
  const remote = new RemoteLog(bucket, stage.replica().tier?.prefix ?? "", 0);
  const own = (await remote.manifest(stage.row)) as Manifest;
  const lost = { base: 4, next: 8, recordsEnd: 8, id: newId(own.row.generation, world.random) };
  const id = newId(own.row.generation + 1, world.random);
  const row = { ...own.row, end: 8, generation: generationOf(id), manifest: id };
  const segments = own.segments.flatMap((segment) => [segment, { ...segment, ...lost }]);
  await bucket.put(...remote.encode(id, "manifest", { ...own, row, segments }));
  await stage.replica().log.dropLocal(8);
  heal();
  await stage.sim.sleep(2 * DELAY_MS);
  await stage.moveTo(2);
  await stage.offloaded();
  expect(await stage.read()).toEqual(range(0, 9));
});

test.each([
  [".log", "repaired"],
  [".log", "removed"],
  [".index", "removed"],
  [".manifest", "removed"],
])("a corrupt %s of an unfinished upload is no loss, and stops nothing once it is %s", async (suffix, remedy) => {
  const stage = await TieredStage.make({}, [1, 2]);
  await stage.until("the first manifest is committed", () => stage.row.generation > 0);
  stage.bucket.inject({ outage: "fail", machine: "n1", when: ({ op }) => op === "get" });
  await stage.write(5);
  await stage.until("the next manifest is written", () => stage.keys(".manifest").length === 2);
  const [key = "", unfinished = ""] = [stage.keys(suffix).at(-1), stage.keys(".state")[0]];
  const intact = stage.bucket.objects.get(key) as Uint8Array;
  stage.bucket.objects.set(key, new Uint8Array(intact.length));
  stage.down(1);
  await stage.leads(2);
  await stage.sim.sleep(10_000);
  const status = () => stage.services(2).tier.status(stage.replica(2));
  expect(status()?.problem).toMatch(new RegExp(`${key}.*remove it`));
  if (remedy === "repaired") stage.bucket.objects.set(key, intact);
  else stage.bucket.objects.delete(key);
  await stage.until("the unfinished upload is removed", () => !stage.bucket.objects.has(unfinished));
  expect(status()).toMatchObject({ lagSegments: 0, lasting: null });
  expect(await stage.read()).toEqual(range(0, 5));
});

test("retries do not upload the records before a corrupt batch again", async () => {
  const stage = await TieredStage.make({ "remote.copy.lag.ms": "3600000", "local.retention.bytes": "-2" }, [1]);
  await stage.write(9);
  await stage.restart();
  expect(stage.cluster.node(1).machine.disk.flipBit("/data/t-0/00000000000000000004.log", 1500, 0)).toBe(true);
  await stage.alter({ "remote.copy.lag.ms": "0" });
  await stage.sim.sleep(20_000);
  expect(stage.services().tier.status(stage.replica())?.problem).toContain("corrupt at offset 5");
  expect(stage.keys(".log")).toHaveLength(1);
});

test.each(["file", "offset"])("a leader's corrupt %s does not replace a follower's records", async (what) => {
  const stage = await TieredStage.make({}, [1, 2]);
  const heal = stage.bucket.inject({ outage: "fail" });
  await stage.write(13);
  await stage.stop();
  const { disk } = stage.cluster.node(1).machine;
  const path = "/data/t-0/00000000000000000004.log";
  if (what === "file") disk.tree.unlink(path);
  else expect(disk.flipBit(path, 7, 0)).toBe(true);
  await stage.start();
  await stage.inSync(2);
  await stage.services(1).coordination.admin({ kind: "elect-leaders", type: "preferred", partitions: [T0] }, 5_000);
  await stage.leads(1);
  heal();
  await stage.sim.sleep(20_000);
  expect(stage.keys(".log").length).toBeLessThanOrEqual(3);
  await stage.moveTo(2);
  await stage.offloaded(2);
  expect(await stage.read()).toEqual(range(0, 13));
});

test("a follower with a full disk does not suspend the leader's local retention", async () => {
  const stage = await TieredStage.make({}, [1, 2], { "log.dirs": "/a", "metadata.log.dir": "/data" });
  stage.cluster.node(2).machine.disk.volume("/a").capacityBytes = 1;
  await stage.inSync(1);
  await stage.write(9);
  await stage.offloaded(1);
  expect(stage.image.broker(nodeId(2))?.fenced).toBe(false);
});
