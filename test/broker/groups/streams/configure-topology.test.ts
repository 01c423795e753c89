/** The partition counts that a topology needs, and invalid topologies. */
import { expect, test } from "vitest";
import { configure, TASKS_MAX, type Topics } from "../../../../src/broker/groups/streams/configure-topology.js";
import {
  SUBTOPOLOGIES_MAX,
  TOPICS_MAX,
  whyInvalid,
  type Subtopology,
} from "../../../../src/broker/groups/streams/topology.js";
import { TOPIC_IDS } from "../sim.js";

const internal = (name: string, partitions = 0) => ({ name, partitions, replicationFactor: 0, topicConfigs: [] });
const joined = (sourceTopics: number[], repartitionSourceTopics: number[]) => ({
  copartitionGroups: [{ sourceTopics, repartitionSourceTopics }],
});

function topology(...parts: Partial<Subtopology>[]) {
  const empty = { sourceTopics: [], repartitionSinkTopics: [], copartitionGroups: [] };
  const none = { ...empty, repartitionSourceTopics: [], stateChangelogTopics: [] };
  return { epoch: 0, subtopologies: parts.map((one, i) => ({ subtopologyId: String(i), ...none, ...one })) };
}

/** Each topic is named after its partition count. */
const TOPICS = {
  topic: (name: string) => (/^\d+$/.test(name) ? { id: TOPIC_IDS.t, partitionCount: Number(name) } : null),
} as Topics;

const writes = (source: string, sink: string) => ({ sourceTopics: [source], repartitionSinkTopics: [sink] });
const reads = (...topics: ReturnType<typeof internal>[]) => ({
  repartitionSourceTopics: topics,
  stateChangelogTopics: [internal("store")],
});
const [x, y] = [internal("x"), internal("y")];

// prettier-ignore
test.each<[string, Partial<Subtopology>[], string]>([
  ["the largest input topic determines the partition count", [{ sourceTopics: ["2", "5"], repartitionSinkTopics: ["x"] }, reads(x)], "x 5, store 5"],
  ["partition counts propagate along a chain, in any order", [reads(y), { repartitionSourceTopics: [x], repartitionSinkTopics: ["y"] }, writes("3", "x")], "y 3, store 3, x 3"],
  ["a fixed partition count is kept", [writes("3", "x"), reads(internal("x", 7))], "x 7, store 7"],
  ["a co-partitioned source topic determines the partition count", [writes("5", "x"), { ...reads(x), sourceTopics: ["2"], ...joined([0], [0]) }], "x 2, store 2"],
  ["co-partitioned repartition topics get the largest partition count", [writes("2", "x"), writes("5", "y"), { ...reads(x, y), ...joined([], [0, 1]) }], "x 5, y 5, store 5"],
  ["co-partitioned repartition topics get the fixed partition count", [writes("2", "x"), writes("5", "y"), { ...reads(internal("x", 3), y), ...joined([], [0, 1]) }], "x 3, y 3, store 3"],
])("%s", (_, parts, wanted) => {
  const { missing } = configure(topology(...parts), TOPICS);
  expect(missing.map(({ name, partitions }) => `${name} ${partitions}`).join(", ")).toBe(wanted);
});

// prettier-ignore
test.each<[Partial<Subtopology>[], string]>([
  [[{ sourceTopics: ["2", "3"], ...joined([0, 1], []) }], "but 2 has 2, 3 has 3"],
  [[writes("3", "x"), { ...reads(internal("x", 7)), sourceTopics: ["2"], ...joined([0], [0]) }], "but 2 has 2, x has 7"],
  [[{ sourceTopics: ["3"], stateChangelogTopics: [internal("2")] }], "has 2 partitions, but the topology requires 3"],
  [[{ sourceTopics: [String(TASKS_MAX)] }, { sourceTopics: ["1"] }], "100001 tasks"],
])("mismatched topics are reported, and none is created: %#", (parts, detail) => {
  const { problem, missing } = configure(topology(...parts), TOPICS);
  expect([problem?.code, missing]).toEqual(["INCORRECTLY_PARTITIONED_TOPICS", []]);
  expect(problem?.detail).toContain(detail);
});

const source = { sourceTopics: ["1"] };
// prettier-ignore
test.each<[Partial<Subtopology>[], string]>([
  [[{}], "reads no topic"],
  [[source, { ...source, subtopologyId: "0" }], "same id"],
  [[{ ...source, ...joined([1], []) }], "does not read"],
  [[{ ...source, stateChangelogTopics: [internal("store", 1)] }], "changelog topic store"],
  [[reads(internal("x", -1))], "negative"],
  [[{ ...reads(x), repartitionSinkTopics: ["x"] }], "Repartition topic x has no upstream source topic"],
  [Array(SUBTOPOLOGIES_MAX + 1).fill(source), "at most 1000 subtopologies"],
  [[{ sourceTopics: Array(TOPICS_MAX + 1).fill("1") }], "at most 10000 topics"],
  [[{ ...source, subtopologyId: "0".repeat(256) }], "at most 255 characters"],
  [Array(11).fill(source), "is read by more than 10 subtopologies"],
])("an invalid topology is explained, and has no tasks: %#", (parts, why) => {
  expect(whyInvalid(topology(...parts))).toContain(why);
  expect(configure(topology(...parts), TOPICS).taskCounts.size).toBe(0);
});

test("a topology at every size limit is accepted", () => {
  const count = String(TASKS_MAX / SUBTOPOLOGIES_MAX);
  const parts = Array.from({ length: SUBTOPOLOGIES_MAX }, (_, i) => ({
    sourceTopics: Array<string>(TOPICS_MAX / SUBTOPOLOGIES_MAX).fill("0".repeat(i % 100) + count),
  }));
  expect(configure(topology(...parts), TOPICS).problem).toBeNull();
});
