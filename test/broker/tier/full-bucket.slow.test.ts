import { expect, test } from "vitest";
import { withClusterClient } from "../../../src/client/cluster/cluster-client.js";
import { alterAfterAsking, deleteAfterAsking } from "../../../src/tools/apply/confirm-topic-change.js";
import { status } from "../../../src/tools/cluster/status.js";
import type { Ask } from "../../../src/tools/common/prompts-and-progress.js";
import { freeBucket } from "../../../src/tools/tier/free-bucket.js";
import { DELAY_MS, range, TieredStage } from "./tiered-stage.js";

async function fullBucket(records = 13) {
  const stage = await TieredStage.make();
  await stage.write(records);
  await stage.offloaded();
  await stage.sim.sleep(2 * DELAY_MS);
  const heal = stage.bucket.inject({ outage: "fail", when: ({ op }) => op === "put" });
  return { stage, heal, cleaner: stage.services(1).tier.cleaner };
}

test("objects in a full bucket are deleted only after an operator confirms, and without a new manifest", async () => {
  const { stage, heal, cleaner } = await fullBucket();
  const { manifest } = stage.row;
  await stage.deleteRecords(8);
  await stage.sim.sleep(3 * DELAY_MS);
  expect(await cleaner.confirmDeletion(true)).toMatchObject({ state: "claiming" });
  expect(await stage.services(2).tier.cleaner.confirmDeletion(false)).toMatchObject({ state: "inactive" });
  await stage.sim.sleep(DELAY_MS);
  expect(stage.keys(".log")).toHaveLength(3);
  expect(cleaner.claimError).toContain("cannot put");

  expect(await cleaner.confirmDeletion(false)).toMatchObject({ state: "confirmed" });
  await stage.until("the expired segments are deleted", () => stage.keys(".log").length === 1);
  expect([stage.row.manifest, cleaner.claimError]).toEqual([manifest, null]);
  await stage.restart();
  expect(await stage.read(8)).toEqual(range(8, 13));

  heal();
  await stage.write(4);
  await stage.offloaded();
  expect(await stage.read(8)).toEqual(range(8, 17));
});

test("confirming deletion from a full bucket keeps the deletion delay, and lapses once writes work again", async () => {
  const { stage, heal, cleaner } = await fullBucket();
  await cleaner.confirmDeletion(false);
  await stage.deleteRecords(4);
  await stage.sim.sleep(0.9 * DELAY_MS);
  expect(stage.keys(".log")).toHaveLength(3);
  await stage.until("the segment is deleted", () => stage.keys(".log").length === 2);
  heal();
  await stage.sim.sleep(2 * DELAY_MS);
  expect(await cleaner.confirmDeletion(false)).toEqual({ state: "claiming", writeError: null });
});

test("confirming deletion from a full bucket does not override another cluster's ownership claim", async () => {
  const { stage, cleaner } = await fullBucket();
  await cleaner.confirmDeletion(false);
  const claim = stage.bucket.keys().find((key) => key.includes("/claims/")) ?? "";
  stage.bucket.objects.set(claim.replace(/\w+$/, "0".repeat(16)), new Uint8Array(1));
  await stage.deleteRecords(8);
  expect(await cleaner.confirmDeletion(false)).toMatchObject({ state: "contested" });
  await stage.sim.sleep(3 * DELAY_MS);
  expect(stage.keys(".log")).toHaveLength(3);
});

test("expired segments are deleted from a full bucket even while the manifest still lists their page", async () => {
  const { stage, cleaner } = await fullBucket(4 * 140 + 1);
  expect(stage.keys(".page")).toHaveLength(1);
  await cleaner.confirmDeletion(false);
  for (const kept of [100, 8, 2]) {
    await stage.deleteRecords(4 * (140 - kept));
    await stage.until("the expired segments are deleted", () => stage.keys(".log").length === kept);
  }
  expect(await stage.read(4 * 138)).toEqual(range(4 * 138, 4 * 140 + 1));
}, 60_000);

test("status names the command that frees the bucket, and a script does not confirm by accident", async () => {
  const { stage } = await fullBucket();
  const notes: string[] = [];
  const [yes, no] = [() => Promise.resolve(true), () => Promise.resolve(false)];
  const caution = { dryRun: false, ask: yes, askToFree: no, warn: (note: string) => void notes.push(note) };
  await stage.withClient(2, (client) => alterAfterAsking(client, "t", { config: [["retention.bytes", "1"]] }, caution));
  expect(notes).toEqual([expect.stringContaining('until you run "kontiki tier free"')]);
  await stage.sim.sleep(3 * DELAY_MS);
  expect((await stage.withClient(2, status)).text).toContain('"kontiki tier free"');
  const free = (ask: Ask | null) =>
    stage.withClient(2, (client) => withClusterClient(client, (cluster) => freeBucket(cluster, ask)));
  expect((await free(null)).text).toContain("nothing was changed");
  await expect(free(no)).rejects.toThrow("not confirmed");
  expect(stage.keys(".log")).toHaveLength(3);
  expect((await free(yes)).data).toMatchObject({ isConfirmed: true });
  await stage.until("the segments are deleted", () => stage.keys(".log").length === 0);
  expect((await stage.withClient(2, status)).text).not.toContain("kontiki tier free");
});

test("deleting a topic frees a full bucket", async () => {
  const { stage } = await fullBucket();
  const ask = () => Promise.resolve(true);
  await stage.withClient(2, (client) => deleteAfterAsking(client, "t", { dryRun: false, ask, askToFree: ask }));
  await stage.until("the objects are deleted", () => stage.keys().length === 0);
});
