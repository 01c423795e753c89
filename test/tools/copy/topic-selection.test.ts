import { expect, test } from "vitest";
import { TopicSelection, topicWords } from "../../../src/tools/copy/topic-selection.js";

const ALL = ["__consumer_offsets", "_confluent-x", "a.b", "axb", "orders", "orders-eu", "orders-test", "reorders"];
const chosen = (topics: string[] | null, exclude: string[] = []) =>
  ALL.filter((name) => new TopicSelection(topics, exclude).includes(name));

test("a valid topic name is taken literally, and any other word is a pattern for whole names", () => {
  expect(chosen(["a.b"])).toEqual(["a.b"]);
  expect(chosen(["(a.b)"])).toEqual(["a.b", "axb"]);
  expect(chosen(["orders.*"], [".*-test"])).toEqual(["orders", "orders-eu"]);
  expect(chosen(null, ["a.b", ".*orders.*"])).toEqual(["axb"]);
  expect(chosen(["_.*", "_confluent-x"])).toEqual(["_confluent-x"]);
  expect(topicWords("a, v\\d{1,3},b{2,},")).toEqual(["a", "v\\d{1,3}", "b{2,}"]);
});

test("patterns that match nothing are reported, and so is a shell-style wildcard", () => {
  expect(new TopicSelection(["x.*", "ord*", "__.*", "a.*"]).unmatched(ALL)).toEqual([
    "--topic 'x.*' matches no topic that this user is authorized to describe",
    "--topic 'ord*' matches no topic that this user is authorized to describe; a pattern is a regular expression: write 'ord.*'",
    "--topic '__.*' matches only internal topics, which must be selected by exact name: __consumer_offsets",
  ]);
  expect(new TopicSelection(["orders*", "a.*"], ["tset"]).doubts(ALL)).toEqual([
    "--exclude tset matches no topic that this user is authorized to describe",
    "--topic 'orders*' does not match orders-eu, orders-test; a pattern is a regular expression: write 'orders.*'",
  ]);
  expect(() => new TopicSelection(["*"])).toThrow(/^--topic '\*': nothing to repeat .* write '\.\*'$/);
});
