/** Restoring a newer backup on top of an older one. */
import { expect, test } from "vitest";
import { createAcls, deleteAcls, describeAcls } from "../../../src/client/admin/acls.js";
import { alterClientQuotas, describeClientQuotas } from "../../../src/client/admin/quotas.js";
import { alterUserScramCredentials, describeUserScramCredentials } from "../../../src/client/admin/users.js";
import { deleteRecords } from "../../../src/client/admin/topics.js";
import { backup } from "../../../src/tools/backup/backup.js";
import type { StoredTopic } from "../../../src/tools/backup/manifest.js";
import { mayMissTombstone } from "../../../src/tools/backup/restore/missed-commits-and-tombstones.js";
import { restore } from "../../../src/tools/backup/restore/restore.js";
import type { Store } from "../../../src/tools/backup/store/store.js";
import type { TestCluster } from "../../../src/testing.js";
import { withClient } from "../../broker/server/client.js";
import { client, connected, producerOf, until, valuesOf } from "../../testing/kit/stage.js";
import { bounds, expectEqual } from "../copy/stage.js";
import { messageOf } from "./shell.js";
import {
  altered,
  backedUp,
  commitAt,
  emptyCluster,
  folderStore,
  logIn,
  offsetsIn,
  restored,
  silentLine,
  stage,
} from "./stage.js";

const cutAt = (kafka: TestCluster, offset: number) =>
  withClient(kafka, (one) => deleteRecords(one, [{ topic: "orders", partition: 0, offset }]));

/** Wraps a store to record the size of each data file that is read, and to fail after `most` reads. */
function counting(store: Store, most = Infinity) {
  const sizes: number[] = [];
  const get = async (key: string) => {
    const bytes = await store.get(key);
    if (key.startsWith("data/") && sizes.push(bytes?.length ?? 0) > most) throw new Error("cut");
    return bytes;
  };
  return { sizes, store: altered(store, { get }) };
}

test("a repeated restore reads only new files, and rejects an older backup or records written by others", async () => {
  const { source, store, send } = await stage();
  const target = await emptyCluster();
  for (const value of "abc") await send([value]);
  const older = (await backedUp(source, store, { chunkBytes: 1 })).data.id;
  await restored(target, store);
  await send(["d"]);
  const middle = (await backedUp(source, store)).data.id;
  await store.remove(`backups/${older}.jsonl`);
  await send(["e"]);
  await backedUp(source, store);
  const counted = counting(store);
  const dry = await restored(target, counted.store, { dryRun: true });
  expect([dry.text, counted.sizes]).toEqual([expect.stringContaining("would read 2 of 5 data files"), []]);
  await restored(target, counted.store);
  expect({ files: counted.sizes.length, bytes: counted.sizes.reduce((a, b) => a + b) }).toEqual(dry.data.read);
  await expectEqual({ source, target });

  expect(await messageOf(restored(target, store, { backup: middle }))).toContain("from a newer backup");
  await (await producerOf(client(target))).send(["foreign"]);
  await send(["f", "g"]);
  await backedUp(source, store);
  expect(await messageOf(restored(target, store, { standby: true }))).toContain(
    "orders-0 ends with records that were not written by a restore",
  );
  expect(await valuesOf(target)).toEqual([..."abcde", "foreign"]);
});

test("without --standby nothing is deleted; an omitted transaction or a recreated topic is rejected", async () => {
  const { source, store, send } = await stage();
  const target = await emptyCluster();
  await send(["a", "b"]);
  await backedUp(source, store);
  await restored(target, store);
  await cutAt(source, 2);
  const { producer } = await producerOf(client(source), { transactionalId: "till", idempotent: true });
  const open = await producer.transaction();
  await open.send({ topic: "orders", messages: [{ value: "open" }] });
  await backedUp(source, store);
  expect((await restored(target, store)).text).toContain("remain in this cluster: orders-0 (offsets 0 to 1)");
  expect(await valuesOf(target)).toEqual(["a", "b"]);
  await open.commit();
  await backedUp(source, store);
  expect(await messageOf(restored(target, store))).toContain("orders-0 lacks offset 2");
  await (await connected(client(source).admin())).deleteTopics({ topics: ["orders"] });
  await source.createTopics({ orders: {} });
  await backedUp(source, store);
  expect(await messageOf(restored(target, store, { standby: true }))).toContain("deleted and recreated");
  expect(await valuesOf(target)).toEqual(["a", "b"]);
});

test("retention deletes neither the records that only the older backup had, nor a standby's records", async () => {
  const config = { "retention.ms": 3_600_000, "retention.bytes": 2 ** 20 };
  const { source, store, producer } = await stage({ topics: { orders: { config } } });
  const [target, standby] = [await emptyCluster(), await emptyCluster()];
  const put = (value: string, agoMs: number) =>
    producer.send({ topic: "orders", messages: [{ value, timestamp: String(Date.now() - agoMs) }] });
  const large = "x".repeat(700_000);
  await put(large, 3_000_000);
  await backedUp(source, store);
  await restored(target, store);
  await restored(standby, store, { standby: true });
  await standby.advance("3h");
  expect(await valuesOf(standby)).toHaveLength(1);

  await cutAt(source, 1);
  await put(large, 0);
  await backedUp(source, store);
  expect((await restored(target, store)).text).toContain("remain in this cluster: orders-0 (offsets 0 to 0)");
  const raised = { "retention.ms": "7200000", "retention.bytes": String(2 * 2 ** 20) };
  await until(async () => expect(await target.settings("orders")).toMatchObject(raised));
  expect((await restored(standby, store, { standby: true })).text).toMatch(
    /disables retention in orders.*"kontiki restore/,
  );
  await restored(standby, store);
  await until(async () => expect(await standby.settings("orders")).toMatchObject({ "retention.ms": "3600000" }));
});

test.each([1, 2, 3])("a standby ends up like a restore into an empty cluster, seed %i", async (seed) => {
  let state = seed;
  const below = (n: number) => (state = (state * 48_271) % 2_147_483_647) % n;
  const { source, store, send } = await stage();
  const [standby, fresh] = [await emptyCluster(), await emptyCluster()];
  const admin = await connected(client(source).admin());
  const { producer } = await producerOf(client(source), { transactionalId: "till", idempotent: true });
  let open: Awaited<ReturnType<typeof producer.transaction>> | null = null;
  let partitions = 1;
  for (let round = 0; round < 4; round++) {
    for (let step = 0; step < 8; step++) {
      const [kind, value] = [below(8), `${round}.${step}`];
      const { start = 0, end = 0 } = (await bounds(source))[0] ?? {};
      if (kind < 2) await send([value, value]);
      else if (kind < 4)
        await (open ??= await producer.transaction()).send({ topic: "orders", messages: [{ partition: 0, value }] });
      else if (kind === 4) {
        await (below(3) === 0 ? open?.abort() : open?.commit());
        open = null;
      } else if (kind === 5) await commitAt(source, "billing", below(end + 1));
      else if (kind === 6 && open === null) await cutAt(source, start + below(end - start + 1));
      else await admin.createPartitions({ topicPartitions: [{ topic: "orders", count: ++partitions }] });
    }
    await backedUp(source, store, { chunkBytes: 1 + below(400), full: below(4) === 0 });
    await restored(standby, counting(store, below(4)).store, { standby: true }).catch((error: Error) =>
      expect(error.message).toBe("cut"),
    );
    expect((await restored(standby, store, { standby: true })).data.problems).toEqual([]);
  }
  await restored(standby, store);
  await restored(fresh, store);
  await expectEqual({ source: fresh, target: standby });
  expect(await offsetsIn(standby)).toEqual(await offsetsIn(fresh));
  expect(await standby.settings("orders")).toEqual(await fresh.settings("orders"));
});

test("a standby follows users, ACLs and quotas, and keeps its own", async () => {
  const settings = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:admin",
  };
  const options = { settings, users: { admin: "secret" } };
  const [source, target, store] = [await emptyCluster(options), await emptyCluster(options), await folderStore()];
  const [from, to] = [await logIn(source, "admin", "secret"), await logIn(target, "admin", "secret")];
  const rule = { type: "topic", pattern: "literal", permission: "allow", operation: "read", host: "*" } as const;
  const aclOn = (name: string) => ({ ...rule, name, principal: "User:ann" });
  const mechanism = "SCRAM-SHA-512";
  const userOf = (name: string, password: string) => ({ name, mechanism, password, iterations: 4_096 }) as const;
  const limit = (rate: number) =>
    alterClientQuotas(from, [{ entity: { user: "ann" }, values: { producer_byte_rate: rate } }]);
  const follow = async () => {
    await backup(from, store, { topics: null }, silentLine());
    await restore(to, store, { topics: null, standby: true }, silentLine());
  };
  await createAcls(from, [aclOn("gone")]);
  await createAcls(to, [aclOn("own")]);
  await alterUserScramCredentials(from, [userOf("ann", "old"), userOf("bob", "old")]);
  await alterUserScramCredentials(to, [userOf("own", "own")]);
  await limit(1_000);
  await follow();
  await deleteAcls(from, [aclOn("gone")]);
  await createAcls(from, [aclOn("new")]);
  await alterUserScramCredentials(from, [userOf("ann", "new"), { name: "bob", mechanism, password: null }]);
  await limit(2_000);
  await follow();
  expect((await describeAcls(to)).acls.map(({ name }) => name).sort()).toEqual(["new", "own"]);
  const users = (await describeUserScramCredentials(to, null)).map(({ name }) => name);
  expect(users.filter((name) => name !== "admin").sort()).toEqual(["ann", "own"]);
  expect(await describeClientQuotas(to)).toEqual(await describeClientQuotas(from));
  await logIn(target, "ann", "new");
});

test("a key whose tombstone is in no backup fails the restore, and --replace fixes it", async () => {
  const config = {
    "cleanup.policy": "compact",
    "segment.ms": 1_000,
    "min.cleanable.dirty.ratio": 0,
    "delete.retention.ms": 0,
  };
  const { source, store, producer } = await stage({ topics: { orders: { config } } });
  const target = await emptyCluster();
  const put = (key: string, value: string | null, laterMs: number) =>
    producer.send({ topic: "orders", messages: [{ key, value, timestamp: String(Date.now() + laterMs) }] });
  await put("gone", "early", 0);
  await backedUp(source, store);
  await restored(target, store);
  await put("gone", null, 2_000);
  await put("k", "late", 4_000);
  await until(async () => {
    await source.advance("1m");
    expect(await valuesOf(source)).toEqual(["late"]);
  });
  await backedUp(source, store);
  expect(await messageOf(restored(target, store))).toContain("has 1 key that the source has deleted");
  await restored(target, store, { replace: true });
  expect(await valuesOf(target)).toEqual(["late"]);
});

test.each([1, 4, 13])(
  "a compacted standby has the source's keys, or the restore reports keys deleted there, seed %i",
  async (seed) => {
    let state = seed * 7_919;
    const below = (n: number) => (state = (state * 48_271) % 2_147_483_647) % n;
    const config = {
      "cleanup.policy": "compact",
      "segment.ms": 1_000,
      "min.cleanable.dirty.ratio": 0,
      "delete.retention.ms": 0,
    };
    const { source, store, producer } = await stage({ topics: { orders: { config } } });
    const standby = await emptyCluster();
    const till = (
      await producerOf(client(source), { transactionalId: "till", idempotent: true, transactionTimeout: 900_000 })
    ).producer;
    const keysIn = async (kafka: TestCluster) => {
      const last = new Map((await kafka.records("orders")).map(({ key, value }) => [String(key), value]));
      return Object.fromEntries([...last].filter(([, value]) => value !== null));
    };
    let open: Awaited<ReturnType<typeof till.transaction>> | null = null;
    for (let round = 0; round < 4; round++) {
      for (let step = 0; step < 8; step++) {
        const kind = below(8);
        const timestamp = String(Date.now() - 600_000 + 2_000 * (8 * round + step));
        const messages = [{ key: `k${below(4)}`, value: below(3) === 0 ? null : `${round}.${step}`, timestamp }];
        if (kind < 3) await producer.send({ topic: "orders", messages });
        else if (kind < 5) await (open ??= await till.transaction()).send({ topic: "orders", messages });
        else {
          await (below(3) === 0 ? open?.abort() : open?.commit());
          open = null;
        }
      }
      for (const kafka of [source, standby]) if (below(3) > 0) await kafka.advance("1m");
      await backedUp(source, store, { chunkBytes: 1 + below(400), full: below(4) === 0 });
      const cut = restored(standby, counting(store, below(6)).store, { standby: true });
      await cut.catch((error: Error) => expect(error.message).toMatch(/^cut$|that the source has deleted/));
      const { data } = await restored(standby, store, { standby: true }).catch(async (error: Error) => {
        expect(error.message).toContain("that the source has deleted");
        return restored(standby, store, { standby: true, replace: true });
      });
      expect(data.problems).toEqual([]);
      // A deleted key that is written again after an open transaction began keeps its old value until the transaction
      // ends.
      await until(async () => {
        const [found, wanted] = [await keysIn(standby), await keysIn(source)];
        expect(found).toEqual(open === null ? wanted : { ...found, ...wanted });
      });
    }
    await open?.commit();
    await backedUp(source, store);
    await restored(standby, store, { standby: true });
    await until(async () => expect(await keysIn(standby)).toEqual(await keysIn(source)));
  },
);

test("keys are compared if compaction has left no batch at or after the offset where a restore resumes", () => {
  const topic = { settings: [{ name: "delete.retention.ms", value: "0", isOwn: true }] } as unknown as StoredTopic;
  const log = { topic: "orders", partition: 0, start: 0, end: 2, chunks: [] };
  expect([1, 2].map((at) => mayMissTombstone(topic, log, at, 1_000))).toEqual([true, false]);
});
