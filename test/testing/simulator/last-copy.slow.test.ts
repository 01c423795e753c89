/** When another replica's batch counts as a copy, so that a fault may corrupt the original. */
import { expect, test, vi } from "vitest";
import { encodeCheckpoint } from "../../../src/broker/log/directory/checkpoint-file.js";
import type { MetadataImage, PartitionImage } from "../../../src/controller/metadata/image-interfaces.js";
import { ReplicaDamageTracker } from "../../../src/testing/simulator/faults/replica-damage-tracker.js";
import { lineage } from "../../../src/testing/simulator/invariants/partition-log.js";
import { Stage, TOPIC } from "./invariants/staging.js";

const ends = (log: string, end: number) => encodeCheckpoint(new Map([[log, end]]));

test.each([
  ["without a failed sync", null, "", true, [0, 1, 2]],
  ["below the end in the log directory's marker", "/data", ends("t-0", 1), true, [0]],
  ["below the end in the partition's marker", "/data/t-0", "2", true, [0, 1]],
  ["if the marker lists only another log", "/data", ends("t-1", 1), true, [0, 1, 2]],
  ["if the marker has no offset", "/data/t-0", "", true, [0, 1, 2]],
  ["in a non-durable topic, whose recovery keeps it", "/data/t-0", "2", false, [0, 1, 2]],
])("a synced batch counts as a copy %s", (_, markerIn, marker, isDurable, expected) => {
  const stage = new Stage(lineage);
  const { cluster } = stage.run;
  for (const node of [1, 2]) stage.append(node, [{ offset: 0 }, { offset: 1 }, { offset: 2 }]);
  if (markerIn !== null) stage.file(2, `${markerIn}/sync-failed`, Buffer.from(marker));
  const tracker = new ReplicaDamageTracker(cluster, new Set(), () => "intact");
  const image = { config: () => new Map([["kontiki.acks.durable", `${isDurable}`]]) };
  vi.spyOn(tracker, "image", "get").mockReturnValue(image as unknown as MetadataImage);
  const state = { topicId: TOPIC, index: 0, replicas: [1, 2], isr: [1], elr: [2] } as unknown as PartitionImage;
  const replica = { node: cluster.node(1), topic: "t", state, directory: "/data/t-0" };
  const mayBeDamaged = tracker
    .segmentsOf(replica)
    .flatMap(({ batches }) => batches)
    .filter((batch) => tracker.survives(replica, { batches: [batch], tailFrom: Infinity, isSilent: false }));
  expect(mayBeDamaged.map(({ base }) => base)).toEqual(expected);
});
