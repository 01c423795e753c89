import { rmSync, truncateSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import { eventually, names, send, Sites } from "./sites.js";

/** A stopped cluster "a" with the records a0 to a4, of which the last is not uploaded. */
async function withHistory() {
  const sites = new Sites();
  const site = await sites.start("a");
  await site.create();
  await site.write(names("a", 5));
  await eventually(() => sites.ends()).toEqual([4]);
  await site.committed(4);
  await site.stop();
  return sites;
}

test("a new cluster rebuilds a topic, whatever its retention and the ids of its producers", async () => {
  const sites = new Sites();
  const lost = await sites.start("lost", 1, { "log.retention.ms": -1 });
  await lost.create(2);
  await lost.write(["a0", "a1"]);
  const begin = async (transactionalId: string) => (await lost.producer({ transactionalId })).transaction();
  await begin("aborted"); // raises the producer epoch
  const [aborted, committed] = [await begin("aborted"), await begin("committed")];
  await send(aborted, ["aborted"]);
  await send(committed, ["partial", "local"]);
  await Promise.all([aborted.abort(), committed.commit()]);
  await eventually(() => sites.ends()).toEqual([4]);
  await lost.stop();

  const site = await sites.start("new", 3, { "log.retention.ms": 1 });
  const sameIds = [];
  for (let i = 0; i < 9; i++) sameIds.push(await site.producer());
  const before = sites.keys(/./);
  expect(await site.run("tier restore --replicas 4", 1)).toContain("specify --replicas");
  expect(await site.run("tier restore --dry-run")).toMatch(/retention.ms=-1[^]*2 transactions continued after END/);
  expect(sites.keys(/./)).toEqual(before);
  expect(JSON.parse(await site.run("tier restore --replicas 3 --json"))).toMatchObject({
    isVerified: true,
    topics: [{ topic: "orders", action: "create", partitions: [{ end: 4 }, { end: 0 }] }],
  });
  for (const [i, producer] of sameIds.entries()) await send(producer, [`b${i}`]);
  expect(await site.run("tier restore")).toContain("nothing to restore");
  await eventually(() => site.run("tier claim", 1)).toContain("add --yes");
  await site.run("tier claim --yes");
  await eventually(() => sites.ends()).toEqual([2e9 + 8]); // the lost offsets are skipped
  expect(await site.read()).toEqual(["a0", "a1", "partial", ...names("b", 9)]);
});

test("a restore reports lost objects, and overwrites no topic", async () => {
  const sites = await withHistory();
  const [first = "", second = ""] = sites.keys(/\.log$/);
  rmSync(join(sites.bucket, first));
  truncateSync(join(sites.bucket, second), 10);
  const site = await sites.start("new");
  await site.run("topics create orders");
  expect(await site.run("tier restore", 1)).toMatch(
    /(offsets \d to \d: .* missing or truncated[^]*){2}--allow-missing/,
  );
  expect(await site.run("tier restore --allow-missing", 1)).toContain("choose another name with --as");
  expect(await site.run("tier restore --allow-missing --as old", 1)).toContain("old: created");
});

test("a restore without a bucket names the setting", async () => {
  const site = await new Sites().start("new", 1, { "remote.log.storage.url": "" });
  expect(await site.run("tier restore", 1)).toContain("remote.log.storage.url is not set");
});

test("after quorum recover from a stale voter, no record is lost", async () => {
  const sites = new Sites();
  const before = await sites.start("a", 3);
  await before.create();
  await before.run("topics alter orders --remove-config local.retention.bytes");
  await before.write(names("a", 3));
  await eventually(() => sites.ends()).toEqual([2]);
  sites.copy("a/node-1/quorum", "stale");
  await before.write(names("b", 3));
  await eventually(() => sites.ends()).toEqual([5]);
  await before.stop();
  sites.copy("stale", "a/node-1/quorum");
  for (const id of [2, 3]) rmSync(join(sites.root, `a/node-${id}/quorum`), { recursive: true });
  expect(await before.run(`quorum recover --data ${sites.root}/a/node-1 --yes`)).toContain('"kontiki tier restore"');

  const site = await sites.start("a", 3);
  await site.write(["c"]);
  // The leader has all records on its disk, and begins to upload them again after a second.
  expect(await site.run("tier restore")).toMatch(/orders: (repaired|nothing to restore)/);
  await site.run("tier claim --yes");
  await eventually(() => sites.ends().at(-1)).toBe(6);
  expect(await site.read()).toEqual([...names("a", 3), ...names("b", 3), "c"]);
});

test("after quorum recover, uploads that the survivor lacks stay in the bucket until they are restored", async () => {
  const sites = await withHistory();
  sites.copy("a", "survivor");
  const claims = dirname(join("bucket", sites.keys(/claims\/\w{16}$/)[0] ?? ""));
  sites.copy(claims, "claims");
  const lost = await sites.start("a");
  await lost.write(names("b", 4));
  await eventually(() => sites.ends().at(-1)).toBe(8);
  await lost.stop();
  sites.copy("claims", claims); // the nodes were lost before their next claim
  await lost.run(`quorum recover --data ${sites.root}/survivor/node-1 --yes`);

  const site = await sites.start("survivor");
  await sites.claimed(10);
  expect(await site.run("status", 2)).toContain("deletion from the bucket is suspended");
  expect(await site.run("tier restore orders")).toContain("orders: repaired");
  expect(await site.read()).toEqual([...names("a", 5), ...names("b", 3)]);
});

/** The lost cluster "a" uploaded up to b2 after the "snapshot" of its volume, without claiming or deleting since. */
async function withRecentSnapshot() {
  const sites = await withHistory();
  sites.copy("a", "snapshot");
  const claims = dirname(join("bucket", sites.keys(/claims\/\w{16}$/)[0] ?? ""));
  sites.copy(claims, "claims");
  const lost = await sites.start("a", 1, { "kontiki.remote.log.delete.delay.ms": 900_000 });
  for (const [i, value] of names("b", 4).entries()) {
    await lost.write([value]);
    await eventually(() => sites.ends().at(-1)).toBe(5 + i);
  }
  await lost.stop();
  sites.copy("claims", claims);
  return sites;
}

test("a cluster started from volume snapshots does not delete segments uploaded after the snapshots", async () => {
  const sites = await withRecentSnapshot();
  const site = await sites.start("snapshot");
  await sites.claimed(8);
  expect(await site.run("status", 2)).toContain("deletion from the bucket is suspended");
  expect(await site.run("tier restore orders")).toContain("orders: repaired");
  expect(await site.read()).toEqual([...names("a", 5), ...names("b", 3)]);
});

test("later uploads are kept until they are discarded, even if other records have passed their offsets", async () => {
  const sites = await withRecentSnapshot();
  const offline = await sites.start("snapshot", 1, { "remote.log.storage.url": "" });
  await offline.write(names("c", 6)); // in the same leader epoch as b0
  await offline.stop();
  const site = await sites.start("snapshot");
  await sites.claimed(8);
  expect(await site.run("tier claim --yes", 1)).toMatch(/orders-0.*--discard/);
  await site.run("tier claim --yes --discard");
  await eventually(() => sites.ends().at(-1)).toBe(10);
  await site.committed(10);
  await site.stop();

  const restarted = await sites.start("snapshot");
  await eventually(() => sites.ends()).toEqual([10]);
  expect(await restarted.read()).toEqual([...names("a", 5), ...names("c", 6)]);
});

test("a leader adopts later uploads even if the manifest in its recovered metadata was deleted", async () => {
  const sites = await withHistory();
  sites.copy("a/node-1/quorum", "stale");
  const before = await sites.start("a");
  await before.write(names("b", 4));
  await eventually(() => sites.ends()).toEqual([8]);
  await before.stop();
  sites.copy("stale", "a/node-1/quorum");
  await before.run(`quorum recover --data ${sites.root}/a/node-1 --yes`);

  const site = await sites.start("a");
  await site.write(["c"]);
  await eventually(() => sites.ends().at(-1)).toBe(9);
  expect(await site.read()).toEqual([...names("a", 5), ...names("b", 4), "c"]);
});

test("a leader whose log starts above its metadata's uploads does not adopt another history", async () => {
  const sites = await withHistory();
  sites.copy("a/node-1/quorum", "stale");
  const before = await sites.start("a");
  await before.write(names("b", 2));
  await eventually(() => sites.ends()).toEqual([6]);
  await before.stop();
  sites.copy("a", "snapshot");
  const lost = await sites.start("a");
  await lost.write(names("other", 3));
  await eventually(() => sites.ends()).toEqual([9]);
  await lost.stop();
  const offline = await sites.start("snapshot", 1, { "remote.log.storage.url": "" });
  await offline.write(names("c", 4)); // in the same leader epoch as other0
  await offline.stop();
  sites.copy("stale", "snapshot/node-1/quorum");
  await offline.run(`quorum recover --data ${sites.root}/snapshot/node-1 --yes`);

  const site = await sites.start("snapshot");
  await sites.claimed(8);
  expect(await site.run("tier restore", 1)).toContain("has acknowledged other records");
  await site.run("topics empty orders --partition 0 --before 6 --yes");
  // The leader finds the other records when it retries its upload, and adds its own claim.
  await eventually(() => sites.keys(/claims\/0{16}$/)).toHaveLength(1);
  await sites.claimed(8);
  await site.run("tier claim --yes --discard");
  await eventually(() => sites.ends().at(-1)).toBe(10);
  expect(await site.read()).toEqual(["b1", ...names("c", 4)]);
});

test("a cluster from volume snapshots adopts later uploads, unless it has acknowledged other records", async () => {
  const sites = await withHistory();
  for (const name of ["written", "unchanged"]) sites.copy("a", name);
  const lost = await sites.start("a");
  await lost.write(names("b", 4));
  await eventually(() => sites.ends()).toEqual([8]);
  await lost.stop();

  const written = await sites.start("written");
  await written.write(["other"]); // in the same leader epoch as b0
  expect(await written.run("tier restore", 1)).toContain("has acknowledged other records");
  expect(await written.run("tier claim --discard --dry-run")).toContain("lacks in orders-0");
  await written.stop();

  const site = await sites.start("unchanged");
  expect(await site.run("tier claim --yes", 1)).toMatch(/orders-0.*--discard/);
  expect(await site.run("tier restore orders")).toContain("orders: repaired");
  await site.write(names("c", 2));
  await site.run("tier claim --yes");
  await eventually(() => sites.ends()).toEqual([9]);
  expect(await site.read()).toEqual([...names("a", 5), ...names("b", 3), ...names("c", 2)]);
});

test("a clone that deletes a topic deletes none of the original's records", async () => {
  const sites = await withHistory();
  sites.copy("a", "clone");
  const [site, clone] = [await sites.start("a"), await sites.start("clone")];
  await clone.run("topics delete orders --yes");
  expect(await clone.run("tier restore orders", 1)).toContain("has deleted the topic");
  await site.write(["b"]);
  await sites.claimed(20);
  await clone.stop();
  expect(sites.ends().length).toBeGreaterThan(1);
  await site.run("tier claim --yes");
  await eventually(() => sites.ends()).toEqual([5]);
  expect(await site.read()).toEqual([...names("a", 5), "b"]);
});

test("a trial restore leaves the running source cluster healthy, and cannot take over its bucket objects", async () => {
  const sites = await withHistory();
  const [site, rehearsal] = [await sites.start("a"), await sites.start("rehearsal")];
  expect(await rehearsal.run("tier claim --yes", 1)).toContain("nothing to claim: the bucket has orders");
  await rehearsal.run("tier restore");
  await rehearsal.write(names("test", 3));
  await sites.claimed(12);
  expect(await rehearsal.run("status", 2)).toContain("restored is still running");
  expect(await rehearsal.run("tier claim --yes --discard", 1)).toContain("may still be running");
  expect(await site.run("tier claim --yes")).toContain("no other cluster claims");
  await site.write(["b"]);
  await site.committed(5);
  expect(await site.read()).toEqual([...names("a", 5), "b"]);
  expect(await rehearsal.read()).toEqual([...names("a", 4), ...names("test", 3)]);
});
