import { join } from "node:path";
import { expect, test } from "vitest";
import { eventually, names, send, type Site, Sites } from "./sites.js";

/** Runs `live` on a cluster, stops that cluster, and restores from its bucket. */
async function recovered(live: (lost: Site, backUp: () => Promise<unknown>, sites: Sites) => Promise<void>) {
  const sites = new Sites();
  const backups = join(sites.root, "backups");
  const lost = await sites.start("lost");
  await lost.create();
  await live(lost, () => lost.run(`backup create --to ${backups}`), sites);
  await lost.stop();
  const site = await sites.start("new");
  await site.run("tier restore --config retention.ms=-1");
  return { site, restore: (options = "", code = 0) => site.run(`restore --from ${backups} ${options}`, code) };
}

const consume = (site: Site, count: number) => site.run(`consume orders --group g --from beginning --max ${count}`);
const committed = async (site: Site) => Number(/^orders +0 +(\d+)/m.exec(await site.run("groups describe g"))?.[1]);

test("a topic keeps the bucket's newer records and partitions, and gets the backup's offsets", async () => {
  const { site, restore } = await recovered(async (lost, backUp, sites) => {
    await lost.write(names("a", 3));
    await consume(lost, 2);
    await backUp();
    await lost.run("topics alter orders --partitions 2");
    await lost.write(names("b", 3));
    await lost.committed(5);
    await eventually(() => sites.keys(/\/1\/.*manifest$/)).not.toEqual([]);
  });
  await site.write(["c0"]);
  expect(await restore()).toMatch(/^orders +keep/m);
  expect(await committed(site)).toBe(2);
  await consume(site, 1);
  await restore("--replace --yes");
  expect(await committed(site)).toBe(3);
  expect(await site.read()).toEqual([...names("a", 3), "b0", "b1", "c0"]);
  expect(await site.run("topics describe orders")).toContain("retention.ms=-1");
}, 90_000);

test("a topic gets the records that were not uploaded, once", async () => {
  const { site, restore } = await recovered(async (lost, backUp) => {
    await lost.write(names("a", 4));
    await consume(lost, 4);
    await lost.committed(3);
    await backUp();
  });
  expect(await restore()).toContain("restored 1 record");
  expect(await restore()).toMatch(/^orders +keep[^]*restored 0 records/m);
  expect([await site.read(), await committed(site)]).toEqual([names("a", 4), 4]);
  expect(await site.run("topics describe orders")).toContain("retention.ms=-1");
}, 90_000);

test("different records at the backup's offsets are a conflict", async () => {
  const { site, restore } = await recovered(async (lost, backUp) => {
    await lost.write(names("a", 4));
    await lost.committed(3);
    await backUp();
  });
  await site.write(["c0"]);
  expect(await restore("", 1)).toContain("conflicting records");
}, 90_000);

test("every restore attempt fails if a transaction marker occupies the offset of a backed-up record", async () => {
  const { site, restore } = await recovered(async (lost, backUp, sites) => {
    const transaction = await (await lost.producer({ transactionalId: "t" })).transaction();
    await send(transaction, names("a", 3));
    await transaction.commit();
    await eventually(() => sites.ends()).toContain(2);
    await backUp();
  });
  const again = /1 record of orders-0 cannot be restored.*"kontiki restore --from \S+ (.*)"/.exec(
    await restore("", 1),
  )?.[1];
  expect(await restore("", 1)).toContain("not complete: 1 record of orders-0");
  expect(await site.read()).toEqual(names("a", 2));
  await restore(again);
  expect(await site.read("orders-restored")).toEqual(names("a", 3));
}, 90_000);
