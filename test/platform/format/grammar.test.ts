/**
 * CLI options, cluster.yaml and the test kit share one grammar, which accepts everything that each released parser
 * accepted.
 */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { duration, latency, longDuration } from "../../../src/cli/option-value-parsers.js";
import { UsageError } from "../../../src/client/cluster/errors.js";
import { durationMs } from "../../../src/testing/kit/duration.js";
import { amountOf, wholeNumber } from "../../../src/platform/format/setting-values-with-units.js";
import { byteCount, startAt } from "../../../src/tools/common/parse-option-values.js";
import * as released from "./released-parsers.js";

const words = (text: string) => fc.constantFrom(...text.split(" "));
const space = fc.constantFrom("", "", "", "", " ", "\t ");
const number = fc.oneof(
  { weight: 4, arbitrary: fc.nat(600).map(String) },
  { weight: 2, arbitrary: fc.tuple(fc.nat(99), fc.nat(999)).map((parts) => parts.join(".")) },
  words(
    "0 007 1.0 1.00 1_000 1,000 1,000,000 1e3 1.5E+3 +5 -1 1. .5 2147483648 9223372036854776000 9.223372036854776e18",
  ),
);
const inAnyCase = (word: fc.Arbitrary<string>) =>
  fc.oneof(
    word,
    word,
    word.map((text) => text.toUpperCase()),
  );
const joined = (...parts: fc.Arbitrary<string>[]) => fc.tuple(...parts).map((texts) => texts.join(""));

const timeUnit = fc.oneof(
  words("ms s m h d w"),
  words("ms s m min h d w sec seconds mins minute hr hours days week millis y"),
);
const part = joined(number, space, inAnyCase(timeUnit), space);
const durations = joined(space, fc.oneof(number, part, part, joined(part, part), joined(part, part, part)));
const sizeUnit = joined(
  fc.constantFrom("", "k", "m", "g", "t", "ki", "Mi", "Gi", "Ti", "i"),
  fc.constantFrom("", "b", "B", "byte", "bytes"),
);
const sizes = joined(space, number, space, inAnyCase(sizeUnit), fc.constantFrom("", "", "/s"), space);

type Parser = (text: string) => number | string | null;

const orNull =
  (parse: Parser): Parser =>
  (text) => {
    try {
      return parse(text);
    } catch (error) {
      if (error instanceof UsageError || error instanceof RangeError) return null;
      throw error;
    }
  };
const ago = orNull((text) => {
  const start = startAt(text);
  return typeof start === "object" && "agoMs" in start ? start.agoMs : null;
});
const releasedAgo: Parser = (text) => {
  const ms = released.ago(text);
  return ms === null ? null : Math.round(ms);
};
const advance = orNull((text) => durationMs(text, "advance"));
const setting = (name: string) => (text: string) => amountOf(name, text);
const releasedSetting = (unit: number | "bytes") => (text: string) => released.amount(unit, text);

/** The only exception: cluster.yaml and the test kit wrongly parsed the months in `6M15d` as minutes. */
const hasMonthsBeforeDays = (text: string) => /[\d\s]M\d.*(?<![a-z])[dwDW]/.test(text);

describe("input that a released parser accepted keeps its value", () => {
  test.each<[place: string, texts: fc.Arbitrary<string>, before: Parser, now: Parser]>([
    ["--wait", durations, released.duration, orNull(duration)],
    ["--over", durations, released.latency, orNull(latency)],
    ["--keep-within", durations, released.longDuration, orNull(longDuration)],
    ["--from", joined(fc.constantFrom("", "-"), durations), releasedAgo, ago],
    ["advance()", durations, released.kitDuration, advance],
    ["retention.ms", durations, releasedSetting(1), setting("retention.ms")],
    ["log.retention.hours", durations, releasedSetting(3_600_000), setting("log.retention.hours")],
    ["--throttle", sizes, released.byteCount, orNull(byteCount)],
    ["retention.bytes", sizes, releasedSetting("bytes"), setting("retention.bytes")],
    ["partitions", number, released.wholeNumber, wholeNumber],
  ])("%s", async (_, texts, before, now) => {
    const taken = (await fc.sample(texts, { seed: 1, numRuns: 5_000 })).filter((text) => before(text) !== null);
    expect(taken.length).toBeGreaterThan(300);
    expect(taken.filter((text) => now(text) !== before(text) && !hasMonthsBeforeDays(text))).toEqual([]);
  });
});

test("cluster.yaml still rejects the numbers that it rejected, such as 1.000, which may mean a thousand", async () => {
  const numbers = await fc.sample(number, { seed: 1, numRuns: 2_000 });
  for (const parse of [wholeNumber, setting("retention.ms"), setting("retention.bytes")])
    expect(numbers.map(parse)).toEqual(numbers.map(released.wholeNumber));
  expect(["1.000 B", "1.5 bytes", "1.5/s"].map(setting("retention.bytes"))).toEqual([null, null, null]);
});

const FOR_WAITS = [orNull(duration), orNull(latency)];
const FOR_LONG_SPANS = [orNull(longDuration), ago, advance, setting("retention.ms")];

test.each(["1h30m", "90min", "1.5 Hours", "1 hr 30 mins", "5400s", "89M60S"])("%s is 90 minutes everywhere", (text) => {
  for (const parse of [...FOR_WAITS, ...FOR_LONG_SPANS]) expect(Number(parse(text))).toBe(5_400_000);
});

test.each(["10MiB", "10 mi", "10485760 bytes", "10_485_760", "10240KiB/s"])("%s is 10 MiB everywhere", (text) => {
  expect([byteCount(text), amountOf("retention.bytes", text)]).toEqual([10_485_760, "10485760"]);
});

test("6M is six minutes for a wait, which cannot last a month", () => {
  for (const parse of FOR_WAITS) expect(parse("6M")).toBe(360_000);
  expect(() => duration("25d")).toThrow("at most 24 days");
});

test.each(["6M", "6 M", "6M 15d", "6M15d", "6M2W", "1d6M", "6mo", "6 months", "1y"])(
  "%s is rejected wherever months may be meant",
  (text) => expect(FOR_LONG_SPANS.map((parse) => parse(text))).toEqual([null, null, null, null]),
);

test("--keep-within rejects a bare number, and 6m15d, where restic reads the m as months", () => {
  for (const text of ["30", "0d", "6m15d", "6m 2w"]) expect(() => longDuration(text)).toThrow("write months as days");
  expect(longDuration("180d")).toBe(180 * 86_400_000);
});
