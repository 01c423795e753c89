/** No plan loses a record that Kafka would have served, unless that loss is accepted by name. */
import { describe, expect, test } from "vitest";
import { isWarning } from "../../../../src/cli/takeover/messages.js";
import { checkSpace } from "../../../../src/tools/takeover/logs/disk-space.js";
import { decideLosses, lostRecords } from "../../../../src/tools/takeover/data-loss-acceptance.js";
import type {
  KafkaPartition,
  ConfigEntry,
  LogInventory,
  NodeInventory,
  Values,
} from "../../../../src/tools/takeover/types.js";
import {
  cluster,
  codesOf,
  DAY_MS,
  decide,
  idOf,
  ids,
  kept,
  log,
  NOW_MS,
  partition,
  planOf,
  survey,
  three,
  topic,
} from "./surveys.js";

const MINUTE_MS = 60_000;

/** A segment of 25 records. */
function segment(base: number, ageMs = 0, fileAgeMs = ageMs) {
  return { base, next: base + 25, bytes: 1000, newestMs: NOW_MS - ageMs, modifiedMs: NOW_MS - fileAgeMs };
}

/** Returns the loss names that the errors require, and checks that exactly these names let the takeover proceed. */
function lossesOf(surveys: readonly NodeInventory[]): readonly string[] {
  const names = decide(surveys).rejections.flatMap(
    ({ message }) => /--accept-loss (\S+)/.exec(message)?.[1]?.split(",") ?? message,
  );
  const { notes } = planOf(surveys, { acceptLoss: names });
  expect(notes.some((note) => note.startsWith("accepted loss"))).toBe(names.length > 0);
  const others = names.flatMap((name) => [`${name}2`, name.replace(/:.*/, ":*"), name.replace(/.*:/, "corrupt:")]);
  expect(codesOf(surveys, { acceptLoss: others })).toEqual(codesOf(surveys));
  return names;
}

describe("the first retention or compaction run after a takeover", () => {
  interface History {
    readonly ageMs?: number;
    readonly fileAgeMs?: number;
    readonly stoppedMs?: number;
    readonly cleanedTo?: number;
    readonly own?: Values;
  }
  const MINUTES = { "log.retention.minutes": "30" };
  const COMPACT = { "log.cleanup.policy": "compact" };
  const own = { "retention.ms": "1000" };

  // prettier-ignore
  test.each<[string, Values, History, string[]]>([
    ["a time limit that Kafka did not apply", MINUTES, {}, ["retention:orders"]],
    ["records that outlived two checks", MINUTES, { ageMs: 42 * MINUTE_MS }, ["retention:orders"]],
    ["records that expired after the last check", MINUTES, { ageMs: 40 * MINUTE_MS }, []],
    ["records that expired while Kafka was down", MINUTES, { stoppedMs: DAY_MS }, []],
    ["a topic's limit that Kafka did not apply", {}, { own }, ["retention:orders"]],
    ["old timestamps that were just written to such a topic", {}, { own, fileAgeMs: 0 }, []],
    ["a size limit that Kafka did not apply", { "log.retention.bytes": "3000" }, {}, ["retention:orders"]],
    ["a size limit that Kafka applied", { "log.retention.bytes": "3001" }, {}, []],
    ["a size limit that was just exceeded", { "log.retention.bytes": "3000" }, { fileAgeMs: 0 }, []],
    ["a compaction that Kafka did not apply", COMPACT, {}, ["compaction:orders"]],
    ["a compaction that Kafka applied", COMPACT, { cleanedTo: 25 }, []],
  ])("counts as data loss only if it deletes records that Kafka would have kept: %s", (_, kafka, { ageMs = DAY_MS, fileAgeMs = ageMs, stoppedMs = 0, cleanedTo = 0, own = {} }, expected) => {
    const logs = [log("orders", { cleanedTo, segments: [0, 25, 50, 75].map((base) => segment(base, ageMs, fileAgeMs)) })];
    const of = cluster({ kept: [kept("topic", "orders", own)] });
    expect(lossesOf([survey(1, of, { kafka, logs, activeMs: NOW_MS - stoppedMs })])).toEqual(expected);
  });

  test("may delete the old records of a broker that was down for a month", () => {
    const of = cluster({ topics: [topic("orders", partition([1, 2], { isr: ids(1) }))] });
    const logs = [log("orders", { end: 25, segments: [segment(0, 30 * DAY_MS)] })];
    expect(lossesOf(three(of, { 2: { logs, activeMs: NOW_MS - 30 * DAY_MS } }))).toEqual([]);
  });
});

describe("a log that is not taken over", () => {
  test.each<[string, LogInventory, string[]]>([
    ["an unknown topic", log("payments"), ["unknown:payments"]],
    ["a topic with another id", log("orders", { topicId: idOf("later") }), ["unknown:orders"]],
    ["a replica with a later leader epoch", log("orders", { lastEpoch: 6 }), ["unknown:orders"]],
    ["a former replica", log("orders"), []],
    ["a topic that is being deleted", log("doomed"), []],
  ])("counts as data loss only if the metadata cannot explain it: %s", (_, leftover, expected) => {
    const of = cluster({ origin: "zookeeper", deleted: ["doomed"] });
    expect(lossesOf(three(of, { 2: { logs: [leftover] } }))).toEqual(expected);
  });

  test("is recognized as deleted if the broker's older KRaft log has the topic", () => {
    const older = cluster({ rank: [3, 50n], topics: [topic("gone", partition([2]))] });
    const plan = planOf(three(cluster(), { 2: { cluster: older, logs: [log("gone")] } }));
    expect(plan.settledLosses).toEqual(["unknown:gone"]);
  });
});

describe("replicas with different segments", () => {
  const having = (...bases: number[]) => ({ start: bases[0] ?? 0, segments: bases.map((base) => segment(base)) });
  const [WHOLE, HOLED] = [having(0, 25, 50, 75), having(0, 50, 75)];
  const SHORT = { ...having(0, 25, 50), end: 75 };
  const ONLY_1 = { isr: ids(1) };
  function pair(
    first: Partial<LogInventory>,
    second: Partial<LogInventory>,
    row: Partial<KafkaPartition> = {},
    entries: ConfigEntry[] = [],
  ) {
    const of = cluster({ topics: [topic("orders", partition([1, 2], row))], kept: entries });
    return three(of, { 1: { logs: [log("orders", first)] }, 2: { logs: [log("orders", second)] } });
  }

  // prettier-ignore
  test.each([
    ["one that lacks a segment is fetched again", pair(HOLED, WHOLE), [2], [1]],
    ["also if it is the first segment", pair(having(25, 50, 75), WHOLE), [2], [1]],
    ["also if it was the last in the ISR", pair(HOLED, WHOLE, ONLY_1), [2], [1]],
    ["also if it is a follower", pair(WHOLE, HOLED, ONLY_1), [1], [2]],
    ["also the first segment of a follower that stopped earlier", pair(WHOLE, having(25, 50, 75), ONLY_1), [1], [2]],
    ["a gap in all of them is no loss", pair(HOLED, HOLED), [1, 2], undefined],
    ["nor is an earlier compaction", pair(HOLED, { ...WHOLE, cleanedTo: 50 }), [1, 2], undefined],
    ["nor a start that a stale one has missed", pair(having(25, 50, 75), WHOLE, ONLY_1), [1], undefined],
    ["nor retention by size", pair(having(25, 50, 75), WHOLE, {}, [kept("topic", "orders", { "retention.bytes": "3000" })]), [1, 2], undefined],
    ["nor an uncommitted tail", pair(SHORT, { ...WHOLE, highWatermark: 75 }, ONLY_1), [1], undefined],
  ])("%s", (_, surveys, isr, refetched) => {
    const planned = planOf(surveys).topics[0]?.partitions[0];
    expect([planned?.isr, planned?.refetched]).toEqual([isr, refetched]);
  });

  test("a replica that missed a DeleteRecords does not lead because a third one lacks a segment", () => {
    const of = cluster({ topics: [topic("orders", partition([1, 2, 3], ONLY_1))] });
    const node = (survey: Partial<LogInventory>) => ({ logs: [log("orders", survey)] });
    const plan = planOf(three(of, { 1: node({ ...WHOLE, start: 10 }), 2: node(WHOLE), 3: node(HOLED) }));
    expect(plan.topics[0]?.partitions[0]).toMatchObject({ isr: [1], refetched: [3] });
  });

  test.each([
    ["each lacks another segment", pair(HOLED, having(0, 25, 75))],
    ["only a stale one has the segment", pair(HOLED, SHORT)],
    ["the leader lacks a committed tail", pair(SHORT, { ...WHOLE, highWatermark: 100 }, ONLY_1)],
  ])("are a loss if %s", (_, surveys) => {
    expect(lossesOf(surveys)).toEqual(["missing:orders"]);
    expect(decide(surveys).rejections[0]?.message).toContain("orders-0 on broker 1 (up to 25 records)");
  });
});

test("delegation tokens are a loss", () => {
  expect(lossesOf([survey(1, cluster({ delegationTokens: 2 }))])).toEqual(["credentials:delegation-tokens"]);
});

test("leaving out a broker warns that ZooKeeper must be stopped", () => {
  const { notes } = planOf(three(cluster({ origin: "zookeeper" })).slice(0, 2), { without: ids(3) });
  expect(notes).toContainEqual(expect.stringMatching(/^stop ZooKeeper.*broker 3/));
});

test("a shortened list of losses has a total that counts each partition once", () => {
  const losses = Array.from({ length: 12 }, (_, i) =>
    lostRecords("retention", { topic: "t", partition: i % 6, nodeId: i }, 5),
  );
  expect(decideLosses(losses, [], "takeover").refusals[0]?.message).toContain("up to 30 records in 6 partitions");
});

test("a disk that will fill up is a warning", () => {
  const needs = { bytes: 0, files: 0, links: 1, linkedBytes: 70, copiedBytes: 0, unlinkableBytes: 0 };
  expect(checkSpace("/data", needs, { freeBytes: 30, totalBytes: 100 }).notes.map(isWarning)).toEqual([true]);
});
