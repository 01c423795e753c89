import { expect, test } from "vitest";
import { batchesAfterRecovery } from "../../../src/controller/coordination/decide/after-quorum-recovery.js";
import { schemaIdFloor } from "../../../src/controller/metadata/schema-id-reuse-prevention.js";
import { applyTierChange, EMPTY_ROW, NO_TIERS, tierChangesOf } from "../../../src/controller/metadata/tier-table.js";
import { assert } from "../../../src/platform/base/assert.js";
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import { newTopic, TierModel } from "./tier-model.js";

const inherited = [{ prefix: "old/a-x", generation: 4, end: 10 }];
const row = { ...EMPTY_ROW, end: 10, generation: 5, manifest: "m", lastEpoch: 6, leaderEpoch: 7, inherited };
const [prefix, broker] = ["new/a-x", nodeId(1)];

function restore(model: TierModel, name: string, validateOnly = false, own = prefix): void {
  const fields = { prefix: own, broker, rows: [row, EMPTY_ROW], nextProducerId: 5_000n, validateOnly };
  model.run({ kind: "inherit-tiered-topic", topic: newTopic(name, {}), ...fields });
}

test("a restored topic starts above the stored epochs and producer ids, and shares no bucket prefix", () => {
  const model = new TierModel();
  restore(model, "a", true);
  expect(model.image.featureLevel).toBe(6);
  restore(model, "a");
  expect([0, 1].map((i) => model.image.topic("a")?.partition(i)?.leaderEpoch)).toEqual([8, 0]);
  expect([model.image.featureLevel, model.image.nextProducerId, model.tier("a")?.prefix]).toEqual([8, 5_000n, prefix]);
  restore(model, "shared", false, "new/shared-y");
  model.run({ kind: "delete-topics", topics: [{ name: "a", id: null }] });
  restore(model, "tombstoned");
  expect([...model.image.topics()]).toEqual([]);
});

test("after a restore from a bucket, new schemas do not get the ids that its records may use", () => {
  const model = new TierModel();
  restore(model, "a", true);
  expect(schemaIdFloor(model.image, 0)).toBe(0);
  restore(model, "a");
  expect(schemaIdFloor(model.image, 0)).toBe(1_000_000);
});

test("deleting a restored topic deletes the objects it was restored from only if it has claimed them", () => {
  for (const isClaimed of [false, true]) {
    const model = new TierModel();
    restore(model, "a");
    if (isClaimed) model.run({ kind: "update-tier", update: { op: "claim-sources", prefix } });
    const rebuilt = [...tierChangesOf(model.image.tiers)].reduce(applyTierChange, NO_TIERS);
    expect([...rebuilt.topics.values()]).toMatchObject([{ sources: { prefixes: ["old/a-x"], isClaimed } }]);
    model.run({ kind: "delete-topics", topics: [{ name: "a", id: null }] });
    const tombstones = Array.from(model.image.tiers.tombstones.entries(), ([key]) => key);
    expect(tombstones).toEqual(isClaimed ? [prefix, "old/a-x"] : [prefix]);
  }
});

test("a restore is rejected while a node runs a build that would not find inherited objects", () => {
  class Mixed extends TierModel {
    override registering(...given: Parameters<TierModel["registering"]>) {
      return { ...super.registering(...given), features: { min: 1, max: given[0] === 2 ? 7 : 8 } };
    }
  }
  const model = new Mixed();
  restore(model, "a");
  expect([model.image.topic("a"), model.image.featureLevel]).toEqual([null, 6]);
});

test("adopting a manifest from the bucket raises the leader epoch once, even if its offsets are rejected", () => {
  const model = new TierModel();
  restore(model, "a");
  const state = () => model.image.topic("a")?.partition(0);
  const adopt = (leaderEpoch: number, replaces: number) => {
    const p = state();
    assert(p?.leader != null, "the partition has a leader");
    const from = { topicId: p.topicId, partition: 0, prefix, leader: p.leader, leaderEpoch };
    const update = {
      op: "manifest",
      ...from,
      replaces,
      row: { ...row, generation: 9, end: 20, leaderEpoch: 30 },
    } as const;
    model.run({ kind: "adopt-manifest", update, broker, nextProducerId: 0n });
    return [state()?.leaderEpoch, model.tier("a")?.rows.get("0")?.end];
  };
  expect([adopt(8, 4), adopt(8, 5), adopt(31, 5)]).toEqual([
    [31, 10],
    [31, 10],
    [32, 20],
  ]);
});

test("leader epochs skip ahead once per quorum recovery", () => {
  const model = new TierModel();
  model.create("a", {}, 10_000);
  model.create("b", {});
  const epochs = [0, 1, 1, 2].map((recoveries) => {
    for (const records of batchesAfterRecovery(model.image, recoveries)) model.commit(records);
    return ["a", "b"].map((name) => model.image.topic(name)?.partition(0)?.leaderEpoch);
  });
  expect(epochs).toEqual([0, 100_000, 100_000, 200_000].map((epoch) => [epoch, epoch]));
});

test("a restore from a recovered cluster does not count as this cluster's recovery", () => {
  const model = new TierModel();
  const fields = { prefix, broker, rows: [row, EMPTY_ROW], nextProducerId: 2n ** 40n + 5n, validateOnly: false };
  model.run({ kind: "inherit-tiered-topic", topic: newTopic("a", {}), ...fields });
  expect(model.tier("a")?.prefix).toBe(prefix);
  expect([...batchesAfterRecovery(model.image, 1)]).toHaveLength(1);
});
