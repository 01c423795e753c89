import { expect, test } from "vitest";
import { epoch, nodeId, uuid } from "../../../src/platform/base/branded-id-types.js";
import { ClusterImage } from "../../../src/controller/metadata/image-implementation.js";
import { replay } from "../../../src/controller/metadata/replay.js";
import { missingLogs } from "../../../src/broker/replication/replica-assignments.js";

const US = nodeId(1);
const OTHER = nodeId(2);
const topicId = uuid("t".padEnd(21, "0") + "w");

function imageOf(
  ...members: readonly { readonly isr: readonly (typeof US)[]; readonly elr: readonly (typeof US)[] }[]
): ClusterImage {
  const directories = [uuid("d".padEnd(21, "1") + "w"), uuid("d".padEnd(21, "2") + "w")];
  const rows = members.map((one) => ({
    replicas: [US, OTHER],
    directories,
    ...one,
    lastKnownElr: [],
    leader: null,
    leaderEpoch: epoch(0),
    partitionEpoch: 0,
    recovering: false,
  }));
  return replay(
    ClusterImage.empty,
    [
      { kind: "topic-made", topicId, name: "t" },
      { kind: "partitions-made", topicId, first: 0, rows },
    ],
    1n,
  );
}

test("an absent log counts as missing only if the replica is in the ISR or ELR", () => {
  const image = imageOf(
    { isr: [US], elr: [] },
    { isr: [OTHER], elr: [US] },
    { isr: [OTHER], elr: [] },
    { isr: [], elr: [] },
    { isr: [US, OTHER], elr: [] },
  );
  const missing = missingLogs(image, US, (id, partition) => id === topicId && partition === 4);
  expect(missing).toEqual([
    { topicId, partition: 0 },
    { topicId, partition: 1 },
  ]);
  expect(missingLogs(image, US, () => true)).toEqual([]);
});
