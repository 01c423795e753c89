/** Which backups count as having records, and which of several clusters a restore or a prune may touch. */
import { expect, test } from "vitest";
import { readCatalog, readManifest } from "../../../src/tools/backup/catalog.js";
import { encodeManifest, type Header, manifestKey } from "../../../src/tools/backup/manifest.js";
import { prune } from "../../../src/tools/backup/prune.js";
import { chooseFrom } from "../../../src/tools/backup/restore/choose-backup.js";
import type { Store } from "../../../src/tools/backup/store/store.js";
import { UserError } from "../../../src/client/cluster/errors.js";
import type { TestCluster } from "../../../src/testing.js";
import { clientWorld } from "../../broker/server/client.js";
import { client, cluster, connected, producerOf, valuesOf } from "../../testing/kit/stage.js";
import { messageOf, typed } from "./shell.js";
import { altered, backedUp, commitAt, emptyCluster, restored, stage } from "./stage.js";

const world = clientWorld();
const NIGHTLY = { allowOtherClusters: true };
const offeredIn = (refusal: string) => refusal.match(/(?<=^ {2})--(backup|cluster) \S+/gm) ?? [];

async function rewrite(store: Store, id: string, changes: object): Promise<void> {
  const manifest = await readManifest(store, id);
  await store.put(manifestKey(id), encodeManifest({ ...manifest, header: { ...manifest.header, ...changes } }));
}

async function makeAnew(kafka: TestCluster): Promise<void> {
  const admin = await connected(client(kafka).admin());
  await admin.deleteTopics({ topics: ["orders"] });
  await admin.createTopics({ topics: [{ topic: "orders", numPartitions: 1 }] });
}

/** A cluster and its successor, each with a record and a backup. */
async function twoClusters() {
  const { source, store, send } = await stage();
  await send(["old"]);
  const old = (await backedUp(source, store)).data;
  const next = await cluster();
  await (await producerOf(client(next))).send(["new"]);
  return { store, old, next, newer: (await backedUp(next, store, NIGHTLY)).data };
}

test.each(["this build", "an earlier build"])(
  "committed group offsets do not count as records in a backup of %s",
  async (build) => {
    const { source, store, send } = await stage();
    const saved = async (kafka: TestCluster) => {
      await commitAt(kafka, "idle", 0);
      const { data } = await backedUp(kafka, store, NIGHTLY);
      expect(data.bytes).toBeGreaterThan(0);
      if (build !== "this build") await rewrite(store, data.id, { recordBytes: undefined });
      return data;
    };
    await send(["a"]);
    const lost = await saved(source);
    await saved(await cluster());
    expect.soft(await chooseFrom(store, { topics: null }).catch(String)).toMatchObject({ id: lost.id });
    const removing = prune(store, world, { removeCluster: `${lost.clusterId}`, yes: true, dryRun: true });
    await expect.soft(removing).rejects.toThrow("no other cluster has a backup with records");
    await makeAnew(source);
    await saved(source);
    expect((await prune(store, world, { keep: 1 })).data.backups).toEqual([]);
  },
);

test("an empty newest backup does not make a restore silently choose an older cluster", async () => {
  const { store, old, next, newer } = await twoClusters();
  await makeAnew(next);
  await backedUp(next, store);
  const target = await emptyCluster();
  const offered = offeredIn(await messageOf(restored(target, store)));
  expect(offered).toEqual([`--cluster ${old.clusterId}`, `--backup ${newer.id}`]);
  expect((await typed(`kontiki restore --from ${store.location} ${offered[1]}`, target)).code).toBe(0);
  expect(await valuesOf(target)).toEqual(["new"]);
});

test("a restore warns about deleted topics even in the backups of a cluster that it did not select", async () => {
  const { source, store, send } = await stage();
  await send(["a"]);
  await backedUp(source, store);
  const next = await cluster();
  const { id, clusterId } = (await backedUp(next, store, NIGHTLY)).data;
  await makeAnew(next);
  await backedUp(next, store);
  expect((await chooseFrom(store, { topics: null })).notes).toContainEqual(
    expect.stringMatching(`^in cluster ${clusterId}: topics deleted or recreated.*--backup ${id}`),
  );
});

test("--cluster chooses among clusters, and leaves the safeguards of --until on", async () => {
  const { store, old, next, newer } = await twoClusters();
  const [, offered] = offeredIn(await messageOf(restored(next, store)));
  const restore = `kontiki restore --from ${store.location} --replace --yes`;
  const tooEarly = await typed(`${restore} ${offered} --until 2001-01-01T00:00Z`, next);
  expect(tooEarly).toEqual({ code: 1, said: expect.stringContaining("all records are later than --until") });
  await expect(restored(next, store, { cluster: "other" })).rejects.toThrow(`backups exist for ${old.clusterId}`);
  await expect(restored(next, store, { cluster: `${old.clusterId}`, backup: newer.id })).rejects.toThrow(
    `belongs to cluster ${newer.clusterId}`,
  );
  const inTheWay = await messageOf(restored(next, store, { cluster: `${old.clusterId}` }));
  expect(inTheWay).toMatch(new RegExp(`"kontiki restore [^"]*--cluster ${old.clusterId}`));
  expect(await valuesOf(next)).toEqual(["new"]);
  expect((await typed(`${restore} --cluster ${old.clusterId}`, next)).code).toBe(0);
  expect(await valuesOf(next)).toEqual(["old"]);
});

test("the cluster with the newest records loses its backups only with --yes", async () => {
  const { store, old, next, newer } = await twoClusters();
  const remove = `kontiki backup prune --from ${store.location} --remove-cluster ${newer.clusterId}`;
  const refused = await typed(remove, next);
  expect(refused).toEqual({ code: 1, said: expect.stringContaining("has the newest backup with records") });
  expect((await readCatalog(store)).headers).toHaveLength(2);
  expect((await typed(`${remove} ${/add (--\w+)/.exec(refused.said)?.[1]}`, next)).code).toBe(0);
  expect((await readCatalog(store)).headers).toMatchObject([{ id: old.id }]);
});

test("an explicitly named backup is restored although another manifest is unreadable", async () => {
  const { store, old, newer } = await twoClusters();
  const streamed: string[] = [];
  const failing = altered(store, {
    stream(key) {
      streamed.push(key);
      if (key === manifestKey(old.id)) throw new UserError("access denied");
      return store.stream(key);
    },
  });
  const target = await emptyCluster();
  await restored(target, failing, { backup: newer.id, dryRun: true });
  expect(streamed).not.toContain(manifestKey(old.id));
  const refused: Header["refused"] = [{ part: "users", text: "without users: no login" }];
  await rewrite(store, newer.id, { refused, without: ["users"] });
  const { warnings } = await restored(target, failing, { backup: newer.id });
  expect(warnings).toContain("the backup was made without users: no login");
  expect(await valuesOf(target)).toEqual(["new"]);
});

test("a line break in a manifest cannot inject a line into the list of choices", async () => {
  const { store, old, next } = await twoClusters();
  await rewrite(store, old.id, { clusterId: "a\n  --backup forged" });
  for (const options of ["", "--cluster other"]) {
    const { code, said } = await typed(`kontiki restore --from ${store.location} ${options}`, next);
    expect({ code, said }).toEqual({ code: 1, said: expect.stringContaining("forged") });
    expect(offeredIn(said)).not.toContain("--backup forged");
  }
});
