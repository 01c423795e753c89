/** What a prune and a restore delete or overwrite, and what they must keep. */
import { readdirSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { incrementalAlterConfigs } from "../../../src/client/admin/configs.js";
import { observe } from "../../../src/tools/apply/read-cluster-state.js";
import { manifestKey } from "../../../src/tools/backup/manifest.js";
import { confirmRemoval, prune, type PruneOptions } from "../../../src/tools/backup/prune.js";
import type { Store } from "../../../src/tools/backup/store/store.js";
import { readCatalog } from "../../../src/tools/backup/catalog.js";
import { UNDER_PRESSURE } from "../../../src/tools/cluster/fetch-broker-configs.js";
import { alterTopic, createTopic, deleteTopic } from "../../../src/tools/cluster/topics.js";
import { resetGroup } from "../../../src/tools/groups/reset.js";
import type { TestCluster } from "../../../src/testing.js";
import { clientWorld, withClient } from "../../broker/server/client.js";
import { client, consumerOf, producerOf, until, valuesOf } from "../../testing/kit/stage.js";
import { altered, backedUp, commitAt, emptyCluster, offsetsIn, restored, stage } from "./stage.js";

const keysOf = async (store: Store, prefix = "") => (await store.list(prefix)).map(({ key }) => key);
const pruned = (store: Store, options: PruneOptions = { keep: 1 }) => prune(store, clientWorld(), options);
const running = (kind: string) => `running/${kind}-${"0".repeat(16)}`;
const makeOld = (store: Store, key: string) => utimesSync(join(store.location, key), 1, 1);

/** The older backup has the record "a". The newer one adds "b", in the file `newest`. */
async function twoBackups() {
  const { source, store, send } = await stage();
  await send(["a"]);
  const older = (await backedUp(source, store)).data.id;
  await send(["b"]);
  const newer = (await backedUp(source, store)).data.id;
  return { source, store, older, newer, newest: (await keysOf(store, "data/orders/")).at(-1) ?? "" };
}

async function expectRejected(store: Store, command: () => Promise<unknown>, message: string): Promise<void> {
  const before = await keysOf(store);
  await expect(command()).rejects.toThrow(message);
  expect(await keysOf(store)).toEqual(before);
}

async function restoredValues(store: Store) {
  const target = await emptyCluster();
  await restored(target, store);
  return valuesOf(target);
}

describe("prune", () => {
  test.each(["missing", "truncated"])("keeps older backups while a file of the newest is %s", async (fault) => {
    const { source, store, older, newer, newest } = await twoBackups();
    await (fault === "missing" ? store.remove(newest) : store.put(newest, Buffer.from("x")));
    await expectRejected(store, () => pruned(store), `backup ${newer} cannot be restored`);
    await backedUp(source, store);
    expect((await pruned(store)).data.backups).toEqual([older, newer]);
    expect(await restoredValues(store)).toEqual(["a", "b"]);
  });

  test("removes nothing while a corrupt manifest may need any file", async () => {
    const { store, newer, newest } = await twoBackups();
    await store.put(manifestKey(newer), Buffer.from("corrupt\n"));
    await expectRejected(store, () => pruned(store), "the data files that it refers to are unknown");
    await store.remove(manifestKey(newer));
    await pruned(store);
    expect(await keysOf(store)).not.toContain(newest);
    expect(await restoredValues(store)).toEqual(["a"]);
  });

  test("keeps a backup that only appears expired because its header is corrupt", async () => {
    const { store, older } = await twoBackups();
    const text = Buffer.from((await store.get(manifestKey(older))) ?? []).toString();
    await store.put(manifestKey(older), Buffer.from(text.replace(/"pointMs":\d\d/, '"pointMs":10')));
    await expectRejected(store, () => pruned(store, { keepWithin: 86_400_000 }), "has a wrong checksum");
  });

  test("removes the leftovers of killed processes, but no recent or unrelated file", async () => {
    const { store, older } = await twoBackups();
    const [stale, recent] = [`.${"a".repeat(16)}.partial`, `.${"b".repeat(16)}.partial`];
    for (const name of [stale, recent, "notes.partial"]) writeFileSync(join(store.location, "data", name), "x");
    for (const key of [running("backup"), "running/notes"]) await store.put(key, Buffer.from("x"));
    for (const key of [`data/${stale}`, "data/notes.partial", running("backup"), "running/notes"]) makeOld(store, key);
    const partial = () => readdirSync(join(store.location, "data")).filter((name) => name.endsWith(".partial"));
    await pruned(store, { keep: 1, dryRun: true });
    expect(partial()).toHaveLength(3);
    expect((await pruned(store)).data.backups).toEqual([older]);
    expect(partial().sort()).toEqual([recent, "notes.partial"]);
    expect(await keysOf(store, "running/")).toEqual(["running/notes"]);
  });

  test("--remove-cluster needs consent, an idle store, and a complete backup of another cluster", async () => {
    const { store, older, newer } = await twoBackups();
    const old = await keysOf(store);
    const next = await stage();
    await next.send(["c"]);
    await backedUp(next.source, store, { allowOtherClusters: true });
    const [lost = "", , current = ""] = (await readCatalog(store)).headers.map(({ clusterId }) => clusterId ?? "");
    const remove = (removeCluster = lost) => pruned(store, { removeCluster });
    await expectRejected(store, () => remove(current), "may still be in use");
    await expectRejected(store, () => confirmRemoval(store, lost, () => Promise.resolve(false)), "nothing was removed");
    await store.put(running("backup"), Buffer.from("x"));
    await expectRejected(store, remove, "is running");
    await store.remove(running("backup"));
    for (const key of await keysOf(store, "data/")) if (!old.includes(key)) await store.remove(key);
    await expectRejected(store, remove, "cannot be restored");
    await backedUp(next.source, store);
    expect((await remove()).data.backups).toEqual([older, newer]);
    expect((await keysOf(store)).filter((key) => old.includes(key))).toEqual([]);
    expect(await restoredValues(store)).toEqual(["c"]);
  });

  test("delays a backup, which could otherwise reuse a file that is being removed", async () => {
    const { source, store } = await twoBackups();
    await store.put(running("prune"), Buffer.from("x"));
    const listed: string[] = [];
    const list = async (prefix: string) => {
      if (listed.push(prefix) === 2) await store.remove(running("prune"));
      return store.list(prefix);
    };
    await backedUp(source, altered(store, { list }));
    expect(listed.slice(0, 3)).toEqual(["running/", "running/", "data/"]);
  });

  test("that removes a data file needed by a running backup makes that backup fail without a manifest", async () => {
    const { source, store, older, newer, newest } = await twoBackups();
    const list = async (prefix: string) => {
      const found = await store.list(prefix);
      if (prefix === "data/") await store.remove(newest);
      return found;
    };
    await expect(backedUp(source, altered(store, { list }))).rejects.toThrow("no backup was made");
    expect(await keysOf(store, "backups/")).toEqual([older, newer].map(manifestKey));
  });
});

describe("restore", () => {
  const stateOf = (kafka: TestCluster) =>
    withClient(kafka, (admin) =>
      observe(admin, {
        configsOf: () => true,
        groups: ["g"],
        settings: true,
        users: false,
        acls: false,
        quotas: false,
      }),
    );

  async function configure(kafka: TestCluster, type: "broker" | "group", values: Record<string, string | null>) {
    const change = { type, name: type === "group" ? "g" : "", configs: Object.entries(values) };
    expect(await withClient(kafka, (admin) => incrementalAlterConfigs(admin, [change]))).toMatchObject([
      { error: "NONE" },
    ]);
  }

  /** The change happens after all checks, when the first data file of orders is read. */
  function changingDuringRead(store: Store, change: () => Promise<unknown>): Store {
    let changed: Promise<unknown> | undefined;
    const get = async (key: string) => {
      if (key.startsWith("data/orders/")) await (changed ??= change());
      return store.get(key);
    };
    return altered(store, { get });
  }

  test("--replace does not change a topic that was recreated during the confirmation", async () => {
    const { source, store } = await twoBackups();
    const ask = async () => {
      await withClient(source, async (admin) => {
        await deleteTopic(admin, "orders");
        await createTopic(admin, "orders", { partitions: 1, replicas: 1, configs: [["retention.ms", "9000000"]] });
      });
      await (await producerOf(client(source))).send(["new"]);
      return true;
    };
    const outcome = await restored(source, store, { replace: true, ask }).catch(String);
    expect((await stateOf(source)).topics.get("orders")?.config.get("retention.ms")?.value).toBe("9000000");
    expect(await valuesOf(source)).toEqual(["new"]);
    expect(outcome).toContain("deleted and recreated");
    await restored(source, store, { replace: true });
    expect(await valuesOf(source)).toEqual(["a", "b"]);
  });

  test("--replace fails and keeps the records if the cluster does not delete topics", async () => {
    const { store } = await twoBackups();
    const { source: target, send } = await stage({ settings: { "delete.topic.enable": false } });
    await send(["own"]);
    await expect(restored(target, store, { replace: true })).rejects.toThrow("cannot delete orders");
    expect(await valuesOf(target)).toEqual(["own"]);
  });

  test("stops at a record that a producer writes meanwhile, and keeps it", async () => {
    const { store } = await twoBackups();
    const target = await emptyCluster();
    const { send } = await producerOf(client(target));
    await expect(
      restored(
        target,
        changingDuringRead(store, () => send(["own"])),
      ),
    ).rejects.toThrow("stop its producers");
    expect(await valuesOf(target)).toEqual(["own"]);
  });

  test("does not change the offsets of a group whose consumer starts during the restore", async () => {
    const { source, store } = await twoBackups();
    for (const group of ["idle", "started"]) await commitAt(source, group, 1);
    await backedUp(source, store);
    const target = await emptyCluster();
    const { data } = await restored(
      target,
      changingDuringRead(store, () => consumerOf(client(target), { groupId: "started" })),
    );
    expect(data).toMatchObject({ groups: [{ state: "restored" }, { state: "active" }] });
    await until(async () => expect(await offsetsIn(target)).toEqual({ "idle orders-0": 1, "started orders-0": 2 }));
  });

  test("--replace deletes nothing if a group is a share group only in the target", async () => {
    const { source, store } = await twoBackups();
    await commitAt(source, "g", 1);
    await backedUp(source, store);
    const { source: target, send } = await stage();
    await send(["own"]);
    const options = { share: true, dryRun: false, ask: () => Promise.resolve(true), note: () => undefined };
    const topics = [{ topic: "orders", partitions: null }];
    await withClient(target, (admin) => resetGroup(admin, "g", { ...options, goal: { to: 0 }, topics }));
    await expect(restored(target, store, { replace: true })).rejects.toThrow(
      "share group in the backup or in the cluster, but not in both",
    );
    expect(await valuesOf(target)).toEqual(["own"]);
  });

  test("--with settings does not expose the cluster's own topics to the source's retention", async () => {
    const { source, store } = await stage({ topics: { restored: {} } });
    const { source: target, send } = await stage();
    await send(["own"]);
    await configure(source, "broker", { "log.retention.ms": "3600000" });
    await backedUp(source, store);
    await expect(restored(target, store, { with: ["settings"] })).rejects.toThrow("can delete records of orders,");
    expect(Object.fromEntries((await stateOf(target)).settings)).not.toHaveProperty(["log.retention.ms"]);
  });

  test("--standby does not expose the cluster's own topics to the source's retention", async () => {
    const { source, store } = await stage({ topics: { followed: {} } });
    const { source: target, send } = await stage({ topics: { orders: {}, unused: {} } });
    await send(["own"]);
    await commitAt(target, "billing", 1); // internal topics are never deleted early
    const follow = async (values: Record<string, string | null>) => {
      await configure(source, "broker", values);
      await backedUp(source, store);
      return restored(target, store, { standby: true });
    };
    const defaults = async () => Object.fromEntries((await stateOf(target)).settings);
    const MS = "log.retention.ms";
    await follow({ [MS]: "-1" });
    const before = await defaults();
    for (const values of [{ [MS]: "3600000" }, { [MS]: null }, { [MS]: "-1", [UNDER_PRESSURE]: "delete" }]) {
      await expect(follow(values)).rejects.toThrow("can delete records of orders, which");
      expect(await defaults()).toEqual(before);
    }
    await restored(target, store, { standby: true, without: ["settings"] });
    await withClient(target, (admin) =>
      alterTopic(admin, "orders", {
        config: [
          ["retention.ms", "-1"],
          [UNDER_PRESSURE, "keep"],
        ],
      }),
    );
    expect((await follow({ [MS]: "3600000" })).text).toContain(`${MS}=3600000 cluster-wide`);
    expect(await defaults()).toMatchObject({ [MS]: "3600000" });
    expect(await valuesOf(target)).toEqual(["own"]);
  });

  test("only --standby updates or removes existing settings, and it keeps those set only on the target", async () => {
    const { source, store } = await stage();
    const target = await emptyCluster();
    const [CHANGED, REMOVED, OWN] = ["message.max.bytes", "log.segment.bytes", "log.retention.ms"] as const;
    const RESET = "share.auto.offset.reset";
    const follow = async (standby: boolean) => {
      await backedUp(source, store);
      await restored(target, store, { standby });
      const { settings, groups } = await stateOf(target);
      return [...[CHANGED, REMOVED, OWN].map((name) => settings.get(name)), groups.get("g")?.get(RESET)];
    };
    await configure(source, "broker", { [CHANGED]: "2000000", [REMOVED]: "9000000" });
    await configure(source, "group", { [RESET]: "earliest" });
    await configure(target, "broker", { [OWN]: "-1" });
    expect(await follow(true)).toEqual(["2000000", "9000000", "-1", "earliest"]);
    await configure(source, "broker", { [CHANGED]: "3000000", [REMOVED]: null });
    await configure(source, "group", { [RESET]: "latest" });
    expect(await follow(false)).toEqual(["2000000", "9000000", "-1", "earliest"]);
    expect(await follow(true)).toEqual(["3000000", undefined, "-1", "latest"]);
  });

  test("a restore keeps a cluster-wide setting that differs from the backup, and reports both values", async () => {
    const { source, store } = await stage();
    await configure(source, "broker", { "min.insync.replicas": "3" });
    await backedUp(source, store);
    const target = await emptyCluster();
    const { text } = await restored(target, store);
    expect(text).toContain("this cluster keeps min.insync.replicas=2, but the backup has 3");
    expect(text).toContain(`"kontiki brokers alter --config 'min.insync.replicas=3'"`);
    expect(text.match(/this cluster keeps/g)).toHaveLength(1);
  });
});
