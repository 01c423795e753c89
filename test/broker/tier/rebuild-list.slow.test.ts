/** A manifest is lost while the bucket also has garbage. */
import { expect, test } from "vitest";
import { decodeDocument, type Documents, encodeDocument } from "../../../src/broker/tier/object-formats.js";
import { damage, KEPT, OFFLOADED, uploaded } from "./damaged-bucket.js";
import { range, TieredStage } from "./tiered-stage.js";

const DELAY_MS = 30_000;
const DELAYED = { "kontiki.remote.log.delete.delay.ms": String(DELAY_MS) };

/** Broker 1 is the cleaner, and has no cached manifests of its own partitions. */
async function withAbandonedUpload() {
  const stage = await TieredStage.make({}, [2], DELAYED);
  await uploaded(stage, 5);
  const { objects } = stage.bucket;
  const committed = (stage.keys(".index")[0] ?? "").replace(".index", "");
  const abandoned = committed.replace(/\w{16}$/, "0".repeat(16));
  const blocks = decodeDocument(`${committed}.index`, objects.get(`${committed}.index`) as Uint8Array);
  objects.set(`${abandoned}.index`, encodeDocument(`${abandoned}.index`, blocks as Documents["index"]));
  objects.set(`${abandoned}.0.log`, objects.get(`${committed}.0.log`) as Uint8Array);
  await stage.sim.sleep(DELAY_MS / 3); // the cleaner records this row
  await uploaded(stage, 4);
  await stage.offloaded();
  return { stage, committed, abandoned };
}

async function restartLeader(stage: TieredStage, lost: readonly string[] = []): Promise<void> {
  stage.cluster.node(2).stop();
  await stage.until("it has stopped", () => !stage.cluster.node(2).isUp);
  if (lost.length > 0) damage(stage, lost, "remove");
  stage.cluster.node(2).start();
  await stage.leads(2);
}

async function expectReadableAfterSweeps(stage: TieredStage): Promise<void> {
  await stage.sim.sleep(3 * DELAY_MS);
  await restartLeader(stage);
  expect(await stage.read()).toEqual(range(0, 9));
  expect(stage.keys(".log")).toHaveLength(2);
}

test("a rebuilt manifest survives a deletion of garbage that was sent before the rebuild", async () => {
  const { stage, abandoned } = await withAbandonedUpload();
  const heal = stage.bucket.inject({
    outage: "hang",
    when: ({ op, key }) => op === "remove" && key.startsWith(abandoned),
  });
  await stage.until("the sweep has begun", () =>
    stage.requests.some(({ op, key }) => op === "remove" && key.startsWith(abandoned)),
  );
  const { generation } = stage.row;
  await restartLeader(stage, stage.keys(".manifest").slice(-1));
  await stage.until("the manifest is rebuilt", () => stage.row.generation > generation);
  heal();
  await expectReadableAfterSweeps(stage);
});

test("a rebuild uses the other copy if the one that it is reading is deleted", async () => {
  const { stage, abandoned } = await withAbandonedUpload();
  const heal = stage.bucket.inject({ outage: "fail", when: ({ op, key }) => op === "put" && key.endsWith(".log") });
  await restartLeader(stage, stage.keys(".manifest").slice(-1));
  await stage.until("the garbage is deleted", () => !stage.bucket.objects.has(`${abandoned}.0.log`));
  heal();
  await expectReadableAfterSweeps(stage);
});

test("a rebuild uses the other copy if one has corrupt data", async () => {
  const { stage, abandoned } = await withAbandonedUpload();
  const key = `${abandoned}.0.log`;
  stage.bucket.objects.set(key, new Uint8Array(stage.bucket.objects.get(key)?.length ?? 0));
  await restartLeader(stage, stage.keys(".manifest").slice(-1));
  await stage.sim.sleep(5_000);
  expect(await stage.read()).toEqual(range(0, 9));
});

test("a rebuild that cannot copy a corrupt segment continues once its records are deleted", async () => {
  const { stage } = await withAbandonedUpload();
  await uploaded(stage, 4);
  await stage.offloaded();
  const key = stage.keys(".log")[2] ?? "";
  stage.bucket.objects.set(key, new Uint8Array(stage.bucket.objects.get(key)?.length ?? 0));
  await restartLeader(stage, stage.keys(".manifest").slice(-1));
  const status = () => stage.services().tier.status(stage.replica());
  await stage.until("it is reported", () => status()?.lasting?.lostEnd === 8);
  await stage.deleteRecords(8);
  await stage.sim.sleep(20_000);
  expect(await stage.read(8)).toEqual(range(8, 13));
});

test("the cleaner spares former garbage that a rebuilt manifest references as the only copy", async () => {
  const { stage, committed } = await withAbandonedUpload();
  await restartLeader(stage, [...stage.keys(".manifest").slice(-1), `${committed}.index`, `${committed}.0.log`]);
  await expectReadableAfterSweeps(stage);
});

test("a manifest is rebuilt while the bucket still has segments that were uploaded again", async () => {
  const stage = await TieredStage.make(KEPT, [2], { "kontiki.remote.log.delete.delay.ms": "900000" });
  for (const count of [5, 4, 4]) await uploaded(stage, count);
  damage(stage, stage.keys(".log").slice(1, 2), "remove");
  await stage.alter(OFFLOADED);
  await stage.offloaded();
  await restartLeader(stage, stage.keys(".manifest"));
  await stage.sim.sleep(10_000);
  expect(await stage.read()).toEqual(range(0, 13));
});

test("a segment that was cut to upload its remainder again does not make older records expire", async () => {
  const stage = await TieredStage.make(KEPT, [1, 2]);
  await uploaded(stage, 5);
  await stage.replica(2).log.closeSegment();
  await uploaded(stage, 8);
  const bytes = stage.replica().log.bytes;
  await stage.replica(2).log.dropLocal(5);
  await stage.moveTo(2);
  damage(stage, stage.keys(".log").slice(1, 2), "remove");
  await stage.sim.sleep(20_000); // an audit finds the loss
  // Without its first segment, the partition has 9 of 13 records.
  await stage.alter({ "retention.bytes": String(Math.round((bytes * 10) / 13)) });
  await stage.sim.sleep(5_000);
  expect(stage.row.start).toBe(0);
});
