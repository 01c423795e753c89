/** Recovery of tiered topics in simulated time: long histories, races and lost replicas. */
import { expect, test, vi } from "vitest";
import { decodeDocument, type Manifest } from "../../../src/broker/tier/object-formats.js";
import { askTier } from "../../../src/client/admin/tier-restore.js";
import { nodeId, offset } from "../../../src/platform/base/branded-id-types.js";
import { giveUp } from "../../../src/tools/give-up/accept-partition-data-loss.js";
import { DELAY_MS, range, T0, TieredStage } from "../../broker/tier/tiered-stage.js";
import { claim, cloneBefore, type Objects, restore, upload } from "./restoring.js";

/** A cluster without topics. `histories` has another cluster's objects, but no claims, after each number of writes. */
async function afterLoss(writes: readonly number[], bytes = 1_000) {
  const lost = await TieredStage.make();
  const histories: Objects[] = [];
  for (const count of writes) {
    await lost.write(count, { bytes });
    await lost.offloaded();
    histories.push([...lost.bucket.objects].filter(([key]) => !key.includes("/claims/")));
  }
  await lost.end();
  const stage = await TieredStage.empty({}, 2);
  upload(stage, histories[0]);
  return { stage, histories };
}

test("a topic with a paged manifest, in a bucket of over 1,000 objects, is verified and restored", async () => {
  const { stage, histories } = await afterLoss([521], 3_000);
  upload(
    stage,
    range(0, 1_001).map((i) => [`!unrelated/${i}`, new Uint8Array(1)]),
  );
  for (const kind of [".page", ".index", ".state", ".manifest"]) {
    const key = stage.keys(kind).at(-1) ?? "";
    if (kind === ".index") stage.bucket.objects.delete(key);
    else stage.bucket.objects.set(key, new Uint8Array(9));
    await stage.stop(); // empties the caches
    await stage.start();
    const { exitCode, text } = await restore(stage);
    expect([exitCode, stage.image.topic("t")]).toEqual([1, null]);
    expect(text).toContain(key.slice(0, -kind.length));
    upload(stage, histories[0]);
  }
  expect(await restore(stage)).toMatchObject({ exitCode: 0 });
  expect(await stage.read()).toEqual(range(0, 520));
});

test("a restore is not verified if a record cannot be read", async () => {
  const { stage } = await afterLoss([9]);
  stage.bucket.objects.get(stage.keys(".log").at(-1) ?? "")?.fill(0);
  const { exitCode, text } = await restore(stage);
  expect([exitCode, text]).toEqual([1, expect.stringContaining("not verified")]);
});

test("a repair rejects writes until it is committed, and the cleaner keeps the adopted objects", async () => {
  const stage = await cloneBefore(5, 8);
  const { coordination } = stage.services();
  const admin = coordination.admin.bind(coordination);
  const writes: string[] = [];
  vi.spyOn(coordination, "admin").mockImplementation(async (command, ms) => {
    if (command.kind === "adopt-manifest" && writes.push(await stage.write(1).then(String, String)) === 1)
      return { error: "REQUEST_TIMED_OUT", message: null, results: [] };
    return admin(command, ms);
  });
  expect(await restore(stage)).toMatchObject({ exitCode: 0, data: { topics: [{ action: "repair" }] } });
  expect(writes).toEqual(Array(2).fill(expect.stringContaining("NOT_LEADER_OR_FOLLOWER")));
  await stage.write(1);
  await stage.sim.sleep(3 * DELAY_MS);
  await stage.restart();
  expect(await stage.read()).toEqual(range(0, 13));
});

test("a repair is repeated if the leader commits another manifest first", async () => {
  const stage = await cloneBefore(5, 8);
  const { coordination } = stage.services();
  const admin = coordination.admin.bind(coordination);
  let adoptions = 0;
  vi.spyOn(coordination, "admin").mockImplementation((command, ms) =>
    command.kind === "adopt-manifest" && adoptions++ === 0
      ? admin({ ...command, update: { ...command.update, replaces: command.update.replaces - 1 } }, ms)
      : admin(command, ms),
  );
  expect(await restore(stage)).toMatchObject({ exitCode: 0, data: { topics: [{ action: "repair" }] } });
  expect([adoptions, await stage.read()]).toEqual([2, range(0, 12)]);
});

/**
 * A stopped cluster whose metadata row predates the re-upload of lost objects, while its disk and bucket are from after
 * it.
 */
async function beforeRewrite(topic = {}): Promise<TieredStage> {
  const withLoss = async () => {
    const stage = await TieredStage.make({ "local.retention.bytes": "-2", ...topic }, [1]);
    await stage.write(9);
    await stage.until("it is uploaded", () => stage.row.end === 8);
    await stage.sim.sleep(500);
    for (const key of stage.keys(".log")) stage.bucket.objects.delete(key);
    return stage;
  };
  const later = await withLoss();
  const { generation } = later.row;
  await later.until("it is rewritten", () => later.row.generation > generation);
  const objects = [...later.bucket.objects].filter(([key]) => !key.includes("/claims/"));
  await later.end();
  const stage = await withLoss();
  await stage.replica(1).log.dropLocal(offset(8));
  await stage.stop();
  upload(stage, objects);
  return stage;
}

test.each(["false", "true"])(
  "a leader adopts re-uploaded segments that its stale metadata lacks (unclean elections: %s)",
  async (unclean) => {
    const stage = await beforeRewrite({ "unclean.leader.election.enable": unclean });
    await stage.restart();
    await stage.sim.sleep(4 * DELAY_MS);
    expect([stage.keys(".log").length, stage.services(1).tier.problems()]).toEqual([2, []]);
    expect(await stage.read()).toEqual(range(0, 9));
    expect(await restore(stage)).toMatchObject({ exitCode: 0, data: { topics: [{ action: "none" }] } });
  },
);

test("an incomplete re-upload that the stale metadata lacks is kept until an operator restores it", async () => {
  const stage = await beforeRewrite();
  const newest = stage.keys(".manifest").at(-1) ?? "";
  const { segments } = decodeDocument(newest, stage.bucket.objects.get(newest) as Uint8Array) as Manifest;
  stage.bucket.objects.delete(stage.keys(`${segments[1]?.id}.0.log`)[0] ?? "");
  await stage.restart();
  await stage.sim.sleep(4 * DELAY_MS);
  expect(stage.keys(".log")).toHaveLength(1);
  await expect(claim(stage)).rejects.toThrow(/t-0.*--discard/);
  expect(await restore(stage, { allowMissing: true })).toMatchObject({ data: { topics: [{ action: "repair" }] } });
  await stage.leads(1);
  await claim(stage);
  await stage.sim.sleep(4 * DELAY_MS);
  expect(stage.keys(".log")).toHaveLength(1);
  expect((await stage.fetch({ t: 0 }, 1))[0]?.batches.length).toBeGreaterThan(0);
});

test("a broker rejects names that are not a prefix or a manifest", async () => {
  const stage = await TieredStage.make();
  const prefix = stage.replica().tier?.prefix ?? "";
  for (const fields of [{ prefix: "../x" }, { prefix }, { prefix, manifests: ["../x"] }, { prefix, manifests: [""] }])
    for (const operation of ["create", "repair"] as const)
      await expect(stage.withClient(1, (client) => askTier(client, operation, fields))).rejects.toThrow(
        "INVALID_REQUEST",
      );
});

test("giving up a tiered partition keeps the uploaded records and their offsets", async () => {
  const stage = await TieredStage.make({}, [3]);
  await stage.write(10);
  await stage.offloaded();
  stage.sim.onHalt = () => undefined;
  stage.down(3);
  await stage.until("it has no leader", () => stage.leaderOf("t", 0) === null);
  await stage.admin({ kind: "unregister-broker", broker: nodeId(3) });
  await stage.until("all know", () => stage.services(2).coordination.image.broker(nodeId(3))?.unregistered);
  const ask = vi.fn(() => Promise.resolve(true));
  const run = (firstOffset: number) => stage.withClient(1, (client) => giveUp(client, [T0], { firstOffset, ask }));
  await expect(run(7)).rejects.toThrow("must be at least 8");
  await run(100);
  expect(ask).toHaveBeenCalledWith(expect.stringContaining("from offset 8 onward. The bucket has the earlier records"));
  await stage.leads(stage.leaderOf("t", 0) ?? 0);
  await stage.write(1);
  expect(await stage.read()).toEqual([...range(0, 8), 100]);
});
