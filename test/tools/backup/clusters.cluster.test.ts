/** A backup directory that outlives its cluster. */
import { expect, test } from "vitest";
import { readCatalog, readManifest } from "../../../src/tools/backup/catalog.js";
import { listBackups } from "../../../src/tools/backup/list.js";
import { encodeManifest, manifestKey } from "../../../src/tools/backup/manifest.js";
import { confirmRemoval, prune } from "../../../src/tools/backup/prune.js";
import { chooseFrom } from "../../../src/tools/backup/restore/choose-backup.js";
import type { Store } from "../../../src/tools/backup/store/store.js";
import { backupsToVerify } from "../../../src/tools/backup/verify.js";
import { clientWorld } from "../../broker/server/client.js";
import { client, cluster, producerOf, valuesOf } from "../../testing/kit/stage.js";
import { commandIn, messageOf, typed } from "./shell.js";
import { backedUp, emptyCluster, restored, stage } from "./stage.js";

const world = clientWorld();
const NIGHTLY = { allowOtherClusters: true };
const idsIn = async (store: Store) => (await readCatalog(store)).headers.map(({ id }) => id);

/** Two backups of a cluster, and its successor, whose topic is empty. */
async function afterLoss() {
  const { source, store, send } = await stage();
  await send(["a"]);
  const first = (await backedUp(source, store)).data;
  await send(["b"]);
  const lost = (await backedUp(source, store)).data;
  return { store, first, lost, next: await cluster() };
}

test("nightly backups continue after a restore, and keep the lost cluster's backups until removed", async () => {
  const { store, first, lost, next } = await afterLoss();
  await restored(next, store);
  const before = await store.list("");
  const nightly = `kontiki backup create --to ${store.location} --keep 1`;
  const option = /add (--[\w-]+)/.exec(await messageOf(backedUp(next, store)))?.[1];
  expect((await typed(`${nightly} ${option}`, next)).code).toBe(0);
  expect((await typed(nightly, next)).said).toMatch(/removed 1 backup .* 3 backups left, of 2 clusters/);
  expect(await store.list("")).toEqual(expect.arrayContaining([...before]));
  const own = (await idsIn(store)).at(-1);
  expect(await backupsToVerify(store, {})).toEqual([lost.id, own]);

  const { text } = await listBackups(store);
  expect(text).toMatch(new RegExp(`${first.id} +${lost.clusterId}`));
  await expect(confirmRemoval(store, `${lost.clusterId}`, () => Promise.resolve(false))).rejects.toThrow("nothing");
  expect((await typed(commandIn(text).replace("CLUSTER", `${lost.clusterId}`), next)).code).toBe(0);
  expect(await idsIn(store)).toEqual([own]);
  const third = await emptyCluster();
  await restored(third, store);
  expect(await valuesOf(third)).toEqual(["a", "b"]);
});

test("a new cluster's backup from before the restore is never mistaken for the lost cluster's", async () => {
  const { store, first, lost, next } = await afterLoss();
  const nightly = `kontiki backup --to ${store.location} --keep 1`;
  expect((await typed(nightly, next, { KONTIKI_ALLOW_OTHER_CLUSTERS: "false" })).code).toBe(1);
  expect((await typed(nightly, next, { KONTIKI_ALLOW_OTHER_CLUSTERS: "true" })).code).toBe(0);
  const empty = (await idsIn(store)).at(-1);
  expect(await chooseFrom(store, { topics: null })).toEqual({
    id: lost.id,
    notes: [expect.stringContaining(`has no records; use --backup ${empty}`)],
  });
  await expect(prune(store, world, { removeCluster: `${lost.clusterId}` })).rejects.toThrow(
    "restore to a new cluster, and back up",
  );
  await expect(prune(store, world, { removeCluster: "other" })).rejects.toThrow(`backups exist for ${lost.clusterId}`);

  await (await producerOf(client(next))).send(["after the data loss"]);
  const early = (await backedUp(next, store, NIGHTLY)).data;
  const target = await emptyCluster();
  for (const topics of [null, ["orders"]]) {
    const offered = (await messageOf(restored(target, store, { topics }))).matchAll(/--cluster (\S+)/g);
    expect([...offered].map(([, id]) => id)).toEqual([lost.clusterId, early.clusterId]);
  }
  expect((await prune(store, world, { keep: 1 })).data.backups).toEqual([first.id, empty]);
  await restored(target, store, { cluster: `${lost.clusterId}` });
  expect(await valuesOf(target)).toEqual(["a", "b"]);
});

test("empty backups of a cluster recreated with the same id do not evict the last backup with records", async () => {
  const { store, first, lost, next } = await afterLoss();
  const ids = [(await backedUp(next, store, NIGHTLY)).data.id, (await backedUp(next, store)).data.id];
  for (const id of ids) {
    const manifest = await readManifest(store, id);
    const header = { ...manifest.header, clusterId: lost.clusterId };
    await store.put(manifestKey(id), encodeManifest({ ...manifest, header }));
  }
  expect((await chooseFrom(store, { topics: null })).notes).toEqual([
    expect.stringContaining(`orders; use --backup ${lost.id} to restore their earlier contents`),
  ]);
  expect((await prune(store, world, { keep: 1 })).data.backups).toEqual([first.id, ids[0]]);
});
