import { expect, test } from "vitest";
import { Sites } from "../tier/sites.js";

test("a quorum recovery reuses no leader epoch or producer id that a log contains", async () => {
  const sites = new Sites();
  let site = await sites.start("a");
  await site.run("topics create orders");
  await site.stop();
  sites.copy("a/node-1/quorum", "stale");
  for (const value of ["a", "b"]) {
    site = await sites.start("a");
    await site.write([value]);
    await site.stop();
  }
  sites.copy("stale", "a/node-1/quorum");
  await site.run(`quorum recover --data ${sites.root}/a/node-1 --yes`);
  site = await sites.start("a");
  await site.write(["c"]);
  expect(await site.read()).toEqual(["a", "b", "c"]);
  await site.run("status");
});
