/** The log of a share group that Apache Kafka 4.3.1 wrote: a member joins, gets two partitions, and leaves. */
import { expect, test } from "vitest";
import { UndoableChanges } from "../../../../src/broker/groups/server-assigned/undoable-changes.js";
import { isBlank, newShareGroup } from "../../../../src/broker/groups/share/group.js";
import { SHARE_KIND } from "../../../../src/broker/groups/share/coordinator-plugin.js";
import { prefixOf } from "../../../../src/protocol/wire/internal/version-prefix.js";
import { splitBatches } from "../../../../src/protocol/records/batch.js";
import { readRecords } from "../../../../src/protocol/records/record-reader.js";
import { goldenFile } from "../../../golden.js";

const log = goldenFile("disk/broker/__consumer_offsets-0/00000000000000000000.log");
const written = splitBatches(log)
  .spans.flatMap(({ position, bytes }) => [...readRecords(log.subarray(position, position + bytes))])
  .flatMap(({ key, value }) => {
    const read = key && SHARE_KIND.changeOf(prefixOf(key), key, value);
    return read === null ? [] : [{ key, value, ...read }];
  });
const hex = (bytes: Uint8Array | null) => bytes && Buffer.from(bytes).toString("hex");

test("every share group record round-trips unchanged", () => {
  expect(written).toHaveLength(15);
  for (const { key, value, group, change } of written) {
    const again = SHARE_KIND.recordOf(group, change);
    expect([hex(again.key), hex(again.value)]).toEqual([hex(key), hex(value)]);
  }
});

test("the group is the same in whatever order compaction has left its records, and its tombstones leave nothing", () => {
  const kept = [...new Map(written.slice(0, 11).map(({ key, change }) => [hex(key), change])).values()];
  const [group, reversed] = [newShareGroup("g"), newShareGroup("g")];
  for (const change of kept) SHARE_KIND.replay(group, change);
  for (const change of kept.toReversed()) SHARE_KIND.replay(reversed, change);
  expect(reversed).toEqual(group);
  expect([...group.members.values()]).toMatchObject([{ clientId: "share-1", topicNames: ["orders"] }]);
  expect([...group.assignments.values()]).toMatchObject([{ epoch: 3, previousEpoch: 2 }]);
  expect([...(group.statePartitions?.initialized.values() ?? [])]).toMatchObject([{ partitions: [0, 1] }]);

  const changes = new UndoableChanges(SHARE_KIND, group);
  for (const change of SHARE_KIND.removalOf(group)) changes.make(change);
  expect(isBlank(group)).toBe(true);
  changes.undo();
  expect(group).toEqual(reversed);
});
