/** A support bundle of three nodes that fail one after the other, in simulated time. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { collect } from "../../../src/tools/bundle/bundle.js";
import { bundleText } from "../../../src/tools/bundle/format-support-bundle.js";
import { createTopic } from "../../../src/tools/cluster/topics.js";
import { LiveCluster } from "../../node/live-cluster.js";

let live: LiveCluster;
beforeAll(async () => {
  live = await LiveCluster.start(3);
  await live.withClient(1, async (client) => {
    for (const name of ["a", "b", "c"]) await createTopic(client, name, { partitions: 1, replicas: 1, configs: [] });
    await createTopic(client, "wide", { partitions: 6, replicas: 1, configs: [] });
  });
});
afterAll(() => live.end());

async function bundle(withinMs: number) {
  const beganMs = live.world.clock.nowMs();
  const line = { everyMs: 1_000, note: () => undefined };
  const found = await live.withClient(1, (client) => collect(client, { rowsMax: 1, withinMs }, line));
  expect(live.world.clock.nowMs() - beganMs).toBeLessThan(withinMs + 500);
  const section = (name: string) => found.sections.find((one) => one.name === name) ?? expect.fail(`no ${name}`);
  return { section, text: bundleText(found) };
}

test("with a dead node, the resulting problems come first and are explained, and lists are truncated", async () => {
  live.down(3);
  await live.until("partitions have lost their leader", () => [0, 1, 2].some((i) => live.leaderOf("wide", i) === null));
  const { section, text } = await bundle(20_000);
  expect(text).toMatch(/^Kontiki support bundle, .*\n\nthe cluster is not healthy: broker 3 is down/);
  expect(section("topics").text).toMatch(/\nwide +6 +1 +2 .*\nand 3 more: raise --limit to list them$/);
  expect(section("explanations").data).toMatchObject([{ cause: "broker-killed" }]);
  expect(section("settings").missing).toEqual([expect.stringMatching(/^node 3: n3:\d+.*refuse/)]);
  expect(section("settings").text).toMatch(/\nprocess\.roles +1,2 +file /);
  expect(section("events").text).toContain("node 3 was fenced");
});

test("with a frozen node too, and thus no quorum, the bundle has the state of the remaining node", async () => {
  live.cluster.node(2).machine.freeze();
  const { section, text } = await bundle(19_000);
  expect(text).toContain("the metadata quorum has no leader");
  expect(section("events").missing.join()).toMatch(/node 2 did not respond: .* frozen/);
  for (const name of ["status", "topics", "disks", "settings"]) expect(section(name).text, name).not.toBe("");
});

test("parts that time out are reported, and the rest is included", async () => {
  const { section, text } = await bundle(2_000);
  expect(section("settings").missing).toContain("node 2: no response within 2 s (--timeout)");
  expect(section("settings").text).toMatch(/\nnode\.id +1 +file +1\n/);
  expect(text).toMatch(/\n +\d+ {2}status +missing /);
});
