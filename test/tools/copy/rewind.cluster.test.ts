/** `copy --rewind` overwrites a group's progress, so it shows what it overwrites, and checks all groups first. */
import { expect, test } from "vitest";
import { commit, offsetsOf } from "../../../src/tools/copy/copy-group-offsets.js";
import { withCoordinator } from "../../../src/client/cluster/cluster-client.js";
import { OffsetCommitRequest, OffsetCommitResponse } from "../../../src/protocol/wire/messages/08-offset-commit.js";
import type { TestCluster } from "../../../src/testing.js";
import { withClient } from "../../broker/server/client.js";
import { client, cluster, consumerOf, producerOf, until } from "../../testing/kit/stage.js";
import { copied, disguise } from "./stage.js";

const setGroup = (kafka: TestCluster, group: string, offset: number) =>
  withClient(kafka, (one) =>
    withCoordinator(one, group, (at) => commit(at, group, [{ topic: "orders", partition: 0, offset, metadata: null }])),
  );

const offsetOf = (kafka: TestCluster, group: string) =>
  withClient(kafka, (one) =>
    withCoordinator(one, group, async (at) => (await offsetsOf({}).read(at, group))[0]?.offset),
  );

/** Both groups are at 1 in the source. In the target, audit is at 3 and billing at 1. */
async function stage() {
  const both = { source: await cluster(), target: await cluster({ topics: {} }) };
  await (await producerOf(client(both.source))).send(["a", "b", "c"]);
  for (const group of ["audit", "billing"]) await setGroup(both.source, group, 1);
  await copied(both);
  await setGroup(both.target, "audit", 3);
  return both;
}

const REWIND = { groups: ["audit", "billing"], rewind: true };

test.each([
  { dryRun: true, after: 3, verdict: "1 offset would be rewound" },
  { dryRun: false, after: 1, verdict: "1 offset rewound" },
])("old and new offsets are shown, with dryRun $dryRun", async ({ dryRun, after, verdict }) => {
  const both = await stage();
  const { text, data } = await copied(both, { ...REWIND, dryRun });
  expect(data).toMatchObject({
    rewind: [
      { group: "audit", topic: "orders", partition: 0, old: 3, new: 1 },
      { group: "billing", topic: "orders", partition: 0, old: 1, new: 1 },
    ],
  });
  expect(text).toMatch(/OLD +NEW\naudit +orders +0 +3 +1\nbilling +orders +0 +1 +1\n/);
  expect(text).toContain(verdict);
  expect(await offsetOf(both.target, "audit")).toBe(after);
});

test("no group is rewound if any group has members in the target, or no offsets in the source", async () => {
  const both = await stage();
  const { seen } = await consumerOf(client(both.target), { groupId: "billing" });
  await until(() => expect(seen).toEqual(["b", "c"]));
  for (const dryRun of [false, true]) {
    await expect(copied(both, { ...REWIND, groups: ["audit", "biling"], dryRun })).rejects.toThrow("has no offsets");
    expect(await offsetOf(both.target, "audit")).toBe(3);
    await expect(copied(both, { ...REWIND, dryRun })).rejects.toThrow("group billing has active members in the target");
    expect(await offsetOf(both.target, "audit")).toBe(3);
  }
});

test.each([
  { error: "COORDINATOR_LOAD_IN_PROGRESS", errorCode: 14, outcome: { data: { rewind: [{ old: 3, new: 1 }, {}] } } },
  { error: "GROUP_AUTHORIZATION_FAILED", errorCode: 30, outcome: "failed" },
])("the old offsets are known although a commit ends with $error", async ({ errorCode, outcome }) => {
  const both = await stage();
  let commits = 0;
  disguise(both.target)(OffsetCommitRequest, OffsetCommitResponse, (answer) =>
    commits++ > 0
      ? answer
      : { ...answer, topics: [{ ...answer.topics[0]!, partitions: [{ partitionIndex: 0, errorCode }] }] },
  );
  const warnings: string[] = [];
  expect({ outcome: await copied(both, REWIND, warnings).catch(() => "failed") }).toMatchObject({ outcome });
  expect(warnings).toEqual(["rewinding group audit: orders-0 from 3 to 1"]);
});

test("--rewind is not advised for a group that has read in the target and is stopped", async () => {
  const both = await stage();
  const { seen, consumer } = await consumerOf(client(both.target), { groupId: "billing" });
  await until(() => expect(seen).toEqual(["b", "c"]));
  await consumer.disconnect();
  const { warnings, text, data } = await copied(both, { groups: ["billing"] });
  expect(data.groups).toMatchObject([{ state: "moved" }]);
  expect(warnings).toEqual([expect.stringContaining("in orders-0 is 3, compared with 1 in the source")]);
  expect(text + warnings.join()).not.toContain("--rewind");
});
