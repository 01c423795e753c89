import { expect, test } from "vitest";
import type { PartitionImage } from "../../../../src/controller/metadata/image-interfaces.js";
import { readState, stateNode, toJson } from "../../../../src/controller/zookeeper/coordination/znode-json-formats.js";
import { epoch, nodeId, NO_UUID, uuid } from "../../../../src/platform/base/branded-id-types.js";

const ids = (...all: number[]) => all.map(nodeId);
const [A, B] = [uuid(`${"a".repeat(21)}A`), uuid(`${"b".repeat(21)}A`)];
const PARTITION: PartitionImage = {
  ...{ topicId: A, index: 0, replicas: ids(1, 2), adding: [], removing: [], directories: [A, B] },
  ...{ isr: ids(1), elr: [], lastKnownElr: [], leader: nodeId(1), recovering: false },
  ...{ leaderEpoch: epoch(0), partitionEpoch: 0 },
};

test("each replica keeps its directory if a reassignment has changed the topic's znode but not yet the state", () => {
  expect(readState("/state", stateNode(PARTITION, 1), 0, ids(3, 2, 1)).directories).toEqual([NO_UUID, B, A]);
});

test("a state that 0.5.0 wrote has its directories in the order of the replicas", () => {
  const written = toJson({ leader: 1, leader_epoch: 0, isr: [1], kontiki: { directories: [A, B] } });
  expect(readState("/state", written, 0, ids(1, 2)).directories).toEqual([A, B]);
});
