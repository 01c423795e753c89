import { expect, test } from "vitest";
import type { RowUpdate, TierLeader } from "../../../src/controller/coordination/admin-command-types.js";
import { SnapshotLoader, snapshotBlocks } from "../../../src/controller/metadata/snapshot.js";
import {
  applyTierChange,
  EMPTY_ROW,
  tierChangesOf,
  type TierRow,
} from "../../../src/controller/metadata/tier-table.js";
import { assert } from "../../../src/platform/base/assert.js";
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import { TIERED, TierModel } from "./tier-model.js";

function tiered(partitions = 1) {
  const model = new TierModel();
  model.create("a", TIERED, partitions);
  const leaderOf = (partition = 0): TierLeader => {
    const p = model.image.topic("a")?.partition(partition);
    assert(p?.leader != null, "the partition has a leader");
    const { topicId, leader, leaderEpoch } = p;
    return { topicId, partition, leader, leaderEpoch, prefix: model.tier("a")?.prefix ?? "" };
  };
  const send = (update: RowUpdate, from = leaderOf()) =>
    model.run({ kind: "update-tier", update: { ...from, ...update } });
  return { model, leaderOf, send };
}

const row = (generation: number, end: number): TierRow => ({
  ...EMPTY_ROW,
  generation,
  end,
  manifest: `m${generation}`,
});
const upload = (replaces: number, next: TierRow): RowUpdate => ({ op: "manifest", replaces, row: next });

test("only the current leader can record an upload, and only on top of the latest manifest generation", () => {
  const { model, leaderOf, send } = tiered();
  const old = leaderOf();
  expect(send(upload(0, row(1, 10)))).toBe("NONE");
  model.fence(old.leader);
  const next = upload(1, row(2, 20));
  expect(send(next, { ...leaderOf(), leaderEpoch: old.leaderEpoch })).toBe("FENCED_LEADER_EPOCH");
  expect(send(next, { ...leaderOf(), leader: nodeId(9) })).toBe("FENCED_LEADER_EPOCH");
  expect(send({ op: "start", start: 5 }, old)).toBe("FENCED_LEADER_EPOCH");
  expect(send(next, { ...leaderOf(), prefix: "c/earlier" })).toBe("UNKNOWN_TOPIC_ID");
  expect(send(upload(0, row(2, 20)))).toBe("INVALID_UPDATE_VERSION");
  expect(send(upload(1, row(1, 20)))).toBe("INVALID_REQUEST");
  expect(send(upload(1, row(2, 9)))).toBe("INVALID_REQUEST");
  expect(model.tier("a")?.rows.get("0")).toEqual(row(1, 10));
});

test("deleted records never return", () => {
  const { model, leaderOf, send } = tiered();
  for (const start of [7, 3]) send({ op: "start", start });
  send(upload(0, row(1, 10)));
  expect(model.tier("a")?.rows.get("0")).toEqual({ ...row(1, 10), start: 7 });
  expect(() => applyTierChange(model.image.tiers, { op: "row", ...leaderOf(), row: row(2, 10) })).toThrow("advances");
});

test("a deleted topic rejects uploads, and leaves a tombstone until it is forgotten", () => {
  const { model, leaderOf, send } = tiered();
  const from = leaderOf();
  model.commit([{ kind: "topic-deleted", topicId: from.topicId }]);
  expect(send(upload(0, row(1, 10)), from)).toBe("UNKNOWN_TOPIC_ID");
  expect([...tierChangesOf(model.image.tiers)]).toEqual([{ op: "tombstone", prefix: from.prefix, exists: true }]);
  model.run({ kind: "update-tier", update: { op: "forget", prefix: from.prefix } });
  expect([...tierChangesOf(model.image.tiers)]).toEqual([]);
});

test("claims need feature level 7, and old ones are kept only while they are in the bucket", () => {
  const model = new TierModel();
  const claim = (n: number) =>
    model.run({ kind: "update-tier", update: { op: "claim", claim: `${n}`, present: ["1"] } });
  expect(claim(0)).toBe("UNSUPPORTED_VERSION");
  model.create("a");
  for (let n = 0; n < 100; n++) claim(n);
  expect(model.image.tiers.claims).toEqual(["1", ...Array.from({ length: 65 }, (_, i) => `${35 + i}`)]);
});

test.each([508, 509, 510])("a snapshot preserves claims, tombstones and %i rows", (partitions) => {
  const { model, leaderOf, send } = tiered(partitions);
  for (let i = 0; i < partitions; i++) send(upload(0, row(1, 2 ** 40 + i)), leaderOf(i));
  model.run({ kind: "update-tier", update: { op: "claim", claim: "x", present: [] } });
  model.commit([{ kind: "tier-changed", change: { op: "tombstone", prefix: "c/gone", exists: true } }]);
  model.commit([{ kind: "tier-changed", change: { op: "tombstone", prefix: "c/m", exists: true, uploadedEnd: 4 } }]);
  const loader = new SnapshotLoader();
  for (const block of snapshotBlocks(model.image)) loader.add(block);
  const changes = [...tierChangesOf(loader.finish().tiers)];
  expect(changes).toHaveLength(partitions + 4);
  expect(changes).toContainEqual({ op: "tombstone", prefix: "c/m", exists: true, uploadedEnd: 4 });
  expect(changes).toEqual([...tierChangesOf(model.image.tiers)]);
});
