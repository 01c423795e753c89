/** Safeguards that keep a backup, a prune or a restore from losing or changing data unexpectedly. */
import { expect, onTestFinished, test, vi } from "vitest";
import { backup } from "../../../src/tools/backup/backup.js";
import { readCatalog, readManifest } from "../../../src/tools/backup/catalog.js";
import { encodeManifest, type Header, idFor, manifestKey } from "../../../src/tools/backup/manifest.js";
import { prune } from "../../../src/tools/backup/prune.js";
import { configure } from "../../../src/tools/backup/restore/topic-admin-requests.js";
import type { Store } from "../../../src/tools/backup/store/store.js";
import type { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { pieceOf } from "../../../src/tools/copy/convert-fetched-batches.js";
import { ClusterClient } from "../../../src/client/cluster/cluster-client.js";
import * as own from "../../../src/protocol/wire/internal/backup-restore-apis.js";
import { readBatchHeader } from "../../../src/protocol/records/batch.js";
import type { TestCluster } from "../../../src/testing.js";
import { CommitHolds } from "../../../src/broker/transactions/commit-holds.js";
import { TransactionCoordinator } from "../../../src/broker/transactions/coordinator.js";
import { clientWorld, withClient } from "../../broker/server/client.js";
import { client, cluster, connected, producerOf, until, valuesOf } from "../../testing/kit/stage.js";
import { cutAt } from "../copy/stage.js";
import {
  altered,
  backedUp,
  commitAt,
  emptyCluster,
  folderStore,
  offsetsIn,
  restored,
  silentLine,
  stage,
} from "./stage.js";

const world = clientWorld();

const setRetention = (kafka: TestCluster, value: string | null) =>
  withClient(kafka, async (one) => {
    const side = new ClusterClient(one);
    await configure(side, null, new Map([["log.retention.ms", value]])).finally(() => side.close());
  });

/** Returns a timestamp strictly between everything that happens before and after the call. */
async function aMoment(): Promise<number> {
  await world.clock.sleep(5);
  const nowMs = Date.now();
  await world.clock.sleep(5);
  return nowMs;
}

/** Stores a copy of a backup with a different timestamp. */
async function again(store: Store, id: string, changes: Partial<Header> & { pointMs: number }) {
  const manifest = await readManifest(store, id);
  const header = { ...manifest.header, ...changes, id: idFor(changes.pointMs, "abcd") };
  await store.put(manifestKey(header.id), encodeManifest({ ...manifest, header }));
  return header.id;
}

test("an --until before all records is rejected, and the live topic is kept", async () => {
  const { source, store, send } = await stage();
  const untilMs = (await aMoment()) - 365 * 86_400_000;
  await send(["a", "b"]);
  await backedUp(source, store);
  await expect(restored(source, store, { topics: ["orders"], untilMs, replace: true })).rejects.toThrow(
    "all records are later than --until",
  );
  expect(await source.records("orders")).toHaveLength(2);
});

test("--until reports records deleted since then, and fails if none is left or the topic was recreated", async () => {
  const { source, store, send } = await stage();
  await send(["a", "b"]);
  const { id } = (await backedUp(source, store)).data;
  const wanted = { topics: ["orders"], untilMs: await aMoment(), replace: true };
  const next = async () => {
    const made = (await backedUp(source, store)).data.id;
    return { made, remove: () => store.remove(manifestKey(made)) };
  };
  await send(["living"]);
  await cutAt(source, [1]);
  const partly = await next();
  expect((await restored(source, store, { ...wanted, dryRun: true })).data.notes).toEqual([
    `offsets 0 to 0 of orders-0 were deleted; use --backup ${id} to restore the last backup before --until`,
  ]);
  await partly.remove();
  await cutAt(source, [2]);
  const wholly = await next();
  await expect(restored(source, store, wanted)).rejects.toThrow(
    `0 to 1 of orders-0 were deleted\n  use --backup ${id}`,
  );
  expect((await restored(source, store, { ...wanted, backup: wholly.made, dryRun: true })).text).toContain("0 to 1");
  expect(await valuesOf(source)).toEqual(["living"]);
  await wholly.remove();

  const admin = await connected(client(source).admin());
  await admin.deleteTopics({ topics: ["orders"] });
  await admin.createTopics({ topics: [{ topic: "orders", numPartitions: 1 }] });
  await (await producerOf(client(source))).send(["new"]);
  await next();
  await expect(restored(source, store, wanted)).rejects.toThrow(`deleted and recreated\n  use --backup ${id}`);
  await restored(source, store, { ...wanted, backup: id });
  expect(await valuesOf(source)).toEqual(["a", "b"]);
});

test("a partial backup evicts no complete backup, and a restore resets an empty topic's overrides", async () => {
  const { source, store, send } = await stage();
  await send(["a"]);
  await commitAt(source, "billing", 1);
  await backedUp(source, store);
  const { id } = (await backedUp(source, store, { without: ["groups"] })).data;
  expect((await prune(store, world, { keep: 1 })).data.backups).toEqual([]);
  const target = await cluster({ topics: { orders: { config: { "cleanup.policy": "compact" } } } });
  expect((await restored(target, store, { dryRun: true, without: ["groups"] })).data.backup).toBe(id);
  expect((await restored(target, store, { dryRun: true, backup: id })).text).toContain("the backup has no groups");
  expect((await restored(target, store)).data.notes).toEqual([
    expect.stringContaining(`is newer, but has no groups; use --backup ${id}`),
    expect.stringContaining("orders loses its override of cleanup.policy"),
  ]);
  expect(await offsetsIn(target)).toEqual({ "billing orders-0": 1 });
  expect(await target.settings("orders")).toMatchObject({ "cleanup.policy": "delete" });
});

test("neither a backup with warnings nor a backup from the future evicts a good backup", async () => {
  const { source, store } = await stage();
  const { id, pointMs } = (await backedUp(source, store)).data;
  const flawed = await again(store, id, { pointMs: pointMs + 1, warnings: ["keys may be missing"] });
  expect((await prune(store, world, { keep: 1 })).data.backups).toEqual([]);
  const future = await again(store, id, { pointMs: pointMs + 86_400_000 });
  await expect(backedUp(source, store, { full: true })).rejects.toThrow(`delete backups/${future}.jsonl`);
  expect((await prune(store, world, { keep: 1, spare: id })).data.backups).toEqual([flawed]);
  await store.remove(manifestKey(future));
  await again(store, id, { pointMs: Date.now() + 300 });
  const last = (await backedUp(source, store)).data.id;
  expect((await readCatalog(store)).headers.at(-1)?.id).toBe(last);
});

test("a rejected restore changes no setting, and a second run adds no setting to a live cluster", async () => {
  const { source, store, send } = await stage();
  await send(["a"]);
  await setRetention(source, "999999999");
  await backedUp(source, store);
  await setRetention(source, null);
  await send(["b"]);
  for (const options of [{ replace: true }, { replace: true }, {}])
    expect((await restored(source, store, options)).data.cluster).toEqual([]);

  const target = await emptyCluster();
  await expect(restored(target, store, { replicas: 3 })).rejects.toThrow("cannot create orders");
  const { data, warnings } = await restored(target, store);
  expect(data.cluster).toMatchObject([{ part: "settings", added: 1 }]);
  expect(warnings).toEqual([expect.stringContaining("--with settings")]);
});

test("a backup leaves no manifest that is unreadable, or whose files a prune may have removed", async () => {
  const { source, store, send } = await stage();
  for (const slow of ["data/", "backups/"]) {
    await send(["a"]);
    const lapsed = withClient(source, (one) => {
      const wallMs = vi.spyOn(one.connectOptions.clock, "wallMs");
      const put: Store["put"] = (key, bytes) => {
        if (key.startsWith(slow)) wallMs.mockImplementation(() => Date.now() + 600_000);
        return store.put(key, bytes);
      };
      return backup(one, altered(store, { put }), { topics: null }, silentLine()).finally(() => wallMs.mockRestore());
    });
    await expect(lapsed).rejects.toThrow("for several minutes");
    expect(await store.list("backups/")).toEqual([]);
  }
  const manifest = await readManifest(store, (await backedUp(source, store)).data.id);
  expect(() => encodeManifest(manifest, encodeManifest(manifest).length - 1)).toThrow("--full to merge");
});

test("a restored tombstone outlives the older values that are restored with it", async () => {
  const config = { "cleanup.policy": "compact", "segment.ms": 1_000, "min.cleanable.dirty.ratio": 0 };
  const { source, store, producer } = await stage({ topics: { orders: { config } } });
  let timestamp = Date.now();
  const put = (key: string, value: string | null) =>
    producer.send({ topic: "orders", messages: [{ key, value, timestamp: String((timestamp += 2_000)) }] });
  const compactedTo = (kafka: TestCluster) =>
    until(async () => {
      await kafka.advance("1m");
      expect(await valuesOf(kafka)).toEqual([null, "2", "3"]);
    });
  await put("gone", "1");
  await backedUp(source, store);
  await put("gone", null);
  await put("b", "2");
  await put("c", "3");
  await compactedTo(source);
  await backedUp(source, store);
  const target = await emptyCluster();
  await restored(target, store);
  expect((await target.records("orders")).slice(1)).toEqual(await source.records("orders"));

  const other = await folderStore();
  await backedUp(target, other, { chunkBytes: 1 });
  const fileOf = async (from: Store) =>
    (await from.get((await from.list("data/orders/"))[1]?.key ?? "")) ?? Buffer.of();
  const copied = pieceOf(await fileOf(store), [], { from: 1, origin: 1 })?.batches ?? Buffer.of();
  expect(readBatchHeader(copied)).toMatchObject({ baseOffset: 1, deleteHorizon: true });
  expect(readBatchHeader(await fileOf(other))).toMatchObject({ baseOffset: 1, deleteHorizon: false });
});

test("an anonymous client gets no credentials, though the authorizer allows it everything", async () => {
  const { source, store } = await stage({
    settings: {
      "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
      "allow.everyone.if.no.acl.found": true,
    },
  });
  const key = Buffer.alloc(32, 1).toString("base64");
  const credential = `salt=${key},stored_key=${key},server_key=${key},iterations=4096`;
  const credentials = [{ user: "alice", mechanism: "SCRAM-SHA-256", credential }];
  await withClient(source, (one) =>
    one.askOwn(own.ImportCredentialsRequest, own.ImportCredentialsResponse, { credentials }),
  );
  await expect(backedUp(source, store)).rejects.toThrow(
    /logged in; authenticate with --command-config.*--without users/,
  );
  expect((await backedUp(source, store, { without: ["users"] })).data.users).toBeNull();
});

test("a commit whose marker cannot be written is reported, and the waiting backup blocks no other commit", async () => {
  const settings = { "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1 };
  const topics = { orders: {}, weak: { replicas: 3, config: { "min.insync.replicas": 3 } } };
  const { source, store } = await stage({ nodes: 3, settings, topics });
  const begun = async (kafka: TestCluster, topic: string) => {
    const { producer } = await producerOf(client(kafka), { transactionalId: `to-${topic}`, idempotent: true });
    const transaction = await producer.transaction();
    await transaction.send({ topic, messages: [{ value: "a" }] });
    return transaction;
  };
  const stuck = await begun(source, "weak");
  const leaderOf = async (topic: string) => (await source.partitions(topic))[0]?.leader ?? NaN;
  const busy = [await leaderOf("__transaction_state"), await leaderOf("weak")];
  const victim = [3, 2, 1].find((id) => !busy.includes(id)) ?? NaN;
  await source.broker(victim).stop();
  await stuck.commit();
  const up = { ...source, bootstrap: source.bootstrap.filter((_, i) => i + 1 === busy[0]) };
  const other = await begun(up, "orders");

  const waits = vi.spyOn(TransactionCoordinator.prototype, "whenMarked");
  const holds = vi.spyOn(CommitHolds.prototype, "begin");
  onTestFinished(() => void vi.restoreAllMocks());
  const backingUp = backedUp(up, store, { topics: ["orders"] });
  await until(() => expect(waits).toHaveBeenCalledTimes(2));
  await other.commit();
  expect(holds).not.toHaveBeenCalled();
  const asked = (one: KafkaClient) => one.askOwn(own.HoldCommitsRequest, own.HoldCommitsResponse, { forMs: -50 });
  expect((await withClient(up, asked))?.errorMessage).toContain("to-weak cannot complete its commit in weak-0");
  await source.broker(victim).start();
  expect((await backingUp).data.topics).toMatchObject([{ topic: "orders", offsets: 2 }]);
});
