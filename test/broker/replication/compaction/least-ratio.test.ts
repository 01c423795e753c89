import { expect, test } from "vitest";
import { minRatioOf } from "../../../../src/broker/replication/compaction/choose-log.js";

test.each([
  ["prices", "ample", 0.5],
  ["__consumer_offsets", "ample", 0.5],
  ["prices", "near", 0.1],
  ["__consumer_offsets", "near", 0],
  ["prices", "reserve", 0],
  ["prices", "none", 0],
] as const)("%s on a disk at the level %s is compacted above a dirty ratio of %s", (topic, level, ratio) => {
  expect(minRatioOf(topic, level, 0.5)).toBe(ratio);
});
