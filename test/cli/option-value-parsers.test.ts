/** Parsing of command-line option values. */
import { afterEach, beforeEach, expect, test } from "vitest";
import { duration, javaDuration, separator } from "../../src/cli/option-value-parsers.js";
import { timeOf, timeText } from "../../src/platform/format/times.js";
import {
  addresses,
  byteCount,
  nodeIds,
  oneOf,
  startAt,
  wholeNumber,
} from "../../src/tools/common/parse-option-values.js";

const before = process.env["TZ"];
beforeEach(() => void (process.env["TZ"] = "Asia/Kolkata")); // UTC+5:30, without daylight saving time
afterEach(() => {
  if (before === undefined) delete process.env["TZ"];
  else process.env["TZ"] = before;
});

test.each([
  ["\\t", "\t"],
  ["\t", "\t"],
  ["a\\tb", "a\tb"],
  ["\\x1f", "\u001f"],
  ["\\0", "\0"],
  ["|", "|"],
  ["\\", "\\"],
  ["\\|", "\\|"],
  ["::", "::"],
])("the separator option %j is parsed into the intended characters", (typed, meant) =>
  expect(separator(typed)).toBe(meant),
);
test("an empty separator is rejected", () => expect(() => separator("")).toThrow("must not be empty"));

test("an enumerated value is matched case-insensitively", () => {
  const read = oneOf("raft", "zookeeper");
  expect(["ZooKeeper", " raft"].map(read)).toEqual(["zookeeper", "raft"]);
  expect(() => read("zk")).toThrow("must be raft or zookeeper");
});

const utc = (text: string, isLocal = false) => ({ sinceMs: Date.parse(text), isLocal });
test.each([
  ["beginning", "beginning"],
  ["earliest", "beginning"],
  ["latest", "latest"],
  ["0", 0],
  ["17", 17],
  ["2026-12-17", utc("2026-12-16T18:30:00Z", true)],
  ["2026-12-17T10:00", utc("2026-12-17T04:30:00Z", true)],
  ["2026-12-17 10:00:30.25", utc("2026-12-17T04:30:30.250Z", true)],
  ["2026-12-17T10:00Z", utc("2026-12-17T10:00:00Z")],
  ["2026-12-17t10:00:30,5z", utc("2026-12-17T10:00:30.500Z")],
  ["2026-12-17 10:00 UTC", utc("2026-12-17T10:00:00Z")],
  ["2026-12-17T10:00:00+01:00", utc("2026-12-17T09:00:00Z")],
  ["2026-12-17T10:00:00-0330", utc("2026-12-17T13:30:00Z")],
  ["-1h", { agoMs: 3_600_000 }],
  ["90m", { agoMs: 5_400_000 }],
  ["-1d12h", { agoMs: 129_600_000 }],
  ["-1.5h", { agoMs: 5_400_000 }],
  ["@1797507201", { sinceMs: 1_797_507_201_000, isLocal: false }],
  ["@1797507201224", { sinceMs: 1_797_507_201_224, isLocal: false }],
])("the start position %s is parsed", (typed, meant) => expect(startAt(typed)).toEqual(meant));

test.each([
  "",
  "yesterday",
  "2026-02-30",
  "2026-13-01",
  "2026-12-17T25:00",
  "17.12.2026",
  "12/17/2026",
  "-5",
  "99999999999999999999",
])("the start position %j is rejected, and the error lists the accepted forms", (typed) => {
  expect(() => startAt(typed)).toThrow(
    /must be earliest \(or beginning\), latest, an offset, or a time such as 2026-12-31.*-1h/,
  );
});

test("a number is recognized as a possible timestamp since 2001, in seconds or milliseconds", () => {
  expect([
    timeOf(1_797_507_201),
    timeOf(1_797_507_201_224),
    timeOf(5),
    timeOf(999_999_999),
    timeOf(4_200_000_000),
  ]).toEqual([1_797_507_201_000, 1_797_507_201_224, null, null, null]);
});

test("a time is shown in the local time zone, with the zone", () => {
  expect(timeText(Date.parse("2026-12-17T04:30:00Z"))).toBe("2026-12-17T10:00:00+05:30");
  expect(timeText(Date.parse("2026-12-17T04:30:00.250Z"))).toBe("2026-12-17T10:00:00.250+05:30");
});

test("numbers are accepted only within their bounds", () => {
  expect(wholeNumber("9", [1, 9])).toBe(9);
  for (const typed of ["0", "10", "-1", "1.5", "1e3", "", "nine", "99999999999999999999"])
    expect(() => wholeNumber(typed, [1, 9])).toThrow("must be a whole number from 1 to 9");
  expect(() => wholeNumber("2147483648", [0, 2_147_483_647])).toThrow("at least 0 and at most 2147483647");
  expect(nodeIds("1, 2,3")).toEqual([1, 2, 3]);
  expect(nodeIds("0-2, 100 - 101,1")).toEqual([0, 1, 2, 100, 101]);
  for (const typed of ["", "1,,2", "one", "2147483648", "3-1", "1-", "0-2000000000"])
    expect(() => nodeIds(typed)).toThrow("must be node ids");
});

test("sizes and durations are parsed", () => {
  expect(["50MiB", "50Mi", "50 mib/s", "52428800", "52428800b"].map(byteCount)).toEqual(Array(5).fill(52_428_800));
  expect(["50M", "50mb", "0.05G", "50000k"].map(byteCount)).toEqual(Array(4).fill(50_000_000));
  for (const typed of ["", "0", "-1", "1e", "50 miles", "MiB", "1.5.2", "9999999T"])
    expect(() => byteCount(typed)).toThrow("must be a size in bytes");
  expect(["90s", "90", "1.5m", "90000ms", "0.025h", "1m30s"].map(duration)).toEqual(Array(6).fill(90_000));
  expect(duration("0")).toBe(0);
  for (const typed of ["", "-1s", "5 weeks", "1h30", "s", "1000h"])
    expect(() => duration(typed)).toThrow("must be a duration");
});

test("--by-duration accepts Java's duration format, except for months", () => {
  expect(["PT1H30M", "P0DT90M", "90m"].map(javaDuration)).toEqual(Array(3).fill({ agoMs: 5_400_000 }));
  expect(() => javaDuration("P6M")).toThrow("must not contain months");
  expect(["P180D", "PT6M"].map(javaDuration)).toEqual([{ agoMs: 180 * 86_400_000 }, { agoMs: 360_000 }]);
});

test("broker addresses are parsed", () => {
  expect(addresses("a:1, b,[::1]:9,PLAINTEXT://c:2")).toEqual([
    { host: "a", port: 1 },
    { host: "b", port: 9092 },
    { host: "::1", port: 9 },
    { host: "c", port: 2 },
  ]);
  for (const typed of ["", " , "]) expect(() => addresses(typed)).toThrow("must be host:port");
  for (const typed of ["a:b:c", "a:0", "a:65536", "a:", "a b:1", "a:1,b:x"])
    expect(() => addresses(typed)).toThrow("is not host:port");
});
