/** Regular expressions in RE2 syntax, matched against topic names. */
import { readFileSync } from "node:fs";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { resolvePatterns } from "../../../../src/broker/groups/consumer/patterns/resolve.js";
import { Matcher } from "../../../../src/broker/groups/consumer/patterns/matcher.js";
import { parsePattern, PatternError } from "../../../../src/broker/groups/consumer/patterns/parse.js";
import type { TopicImage } from "../../../../src/controller/metadata/image-interfaces.js";
import { SimTime } from "../world.js";

describe("a pattern matches whole names", () => {
  test.each<[pattern: string, matching: readonly string[], others: readonly string[]]>([
    ["orders", ["orders"], ["orders-eu", "my-orders", "Orders", ""]],
    ["orders.*", ["orders", "orders-eu"], ["my-orders"]],
    ["^orders-[a-c]{2}$", ["orders-ab"], ["orders-a", "orders-ad"]],
    ["a|b|", ["a", "b", ""], ["ab"]],
    ["(?i)Orders", ["orders", "ORDERS"], ["order"]],
    ["(?i:a)b", ["ab", "Ab"], ["aB"]],
    ["((?i)a)b", ["Ab"], ["aB"]],
    ["(?-s).+", ["a.b"], [""]],
    ["(?P<region>eu|us)-(?:x|y)", ["eu-x", "us-y"], ["eu-z"]],
    ["\\Qa.b+\\E*", ["a.b", "a.b++"], ["axb+"]],
    ["[[:alpha:]]+[[:^alpha:]]", ["ab1", "a-"], ["abc"]],
    ["[]a]+", ["a", "]a"], ["b"]],
    ["[^a-c.]*", ["xyz", ""], ["xaz", "x.z"]],
    ["[\\w-]+\\.\\d{2,}", ["a_b-c.12"], ["a.1", "a b.12"]],
    ["\\x61\\x{62}\\143", ["abc"], ["abd"]],
    ["\\pL+\\p{Nd}?\\P{Greek}", ["ab1-"], ["1-"]],
    ["\\p{^Lu}+", ["ab"], ["aB"]],
    ["a{,2}", ["a{,2}"], ["aa"]],
    ["\\bfoo\\b.*\\Bx", ["foo-xx"], ["foox"]],
    ["(a*)*b", ["aaab", "b"], ["aaa"]],
    ["(a?b?){3}", ["ababab", "", "ba"], ["bbbb"]],
    ["é|a", ["a"], ["e"]],
    ["([a-z]{1,63}\\.){1,20}log", ["eu.orders.log"], ["log"]], // more than 1,000 repetitions in all
  ])("%s", (pattern, matching, others) => {
    const matcher = new Matcher(pattern);
    for (const name of matching) expect(matcher.matches(name), name).toBe(true);
    for (const name of others) expect(matcher.matches(name), name).toBe(false);
  });
});

test.each([
  "*a", "a**", "a+*", "a{2}{3}", "(", ")", "(a", "a)", "[a", "[b-a]", "[a-\\d]", "[[:nope:]]", "\\", "\\1", "(a)\\1", "\\y", "\\C", "\\Z", "\\x{110000}", "\\xg1",
  "(?=a)", "(?!a)", "(?<=a)", "(?P<a>x)(?P<a>y)", "(?P<a", "(?i-)", "a{1001}", "a{2,1}", "{2}", "(?i)*", "{+", "\\x4", "\\p{Cn}", "\\p{Nope}", "\\p{", "(|*)",
])("is rejected: %s", (pattern) => expect(() => parsePattern(pattern)).toThrow(PatternError)); // prettier-ignore

test("patterns are accepted and rejected as by RE2/J 1.8, which Kafka's brokers use", () => {
  const { taken, refused } = JSON.parse(readFileSync("test/fixtures/re2-patterns.json", "utf8")) as Record<
    "taken" | "refused",
    readonly string[]
  >;
  const isRead = (pattern: string) => {
    try {
      return new Matcher(pattern) instanceof Matcher;
    } catch (error) {
      if (error instanceof PatternError) return false;
      throw error;
    }
  };
  expect(taken.filter((pattern) => !isRead(pattern))).toEqual([]);
  expect(refused.filter(isRead)).toEqual([]);
  expect(Math.min(taken.length, refused.length)).toBeGreaterThan(200);
});

describe("a pattern above the size limits is rejected quickly", () => {
  test.each([
    ["length", "a".repeat(20_001)],
    ["steps", "(abcdefghijk){1000}"],
    ["depth", `${"(".repeat(1_001)}a${")".repeat(1_001)}`],
    ["repetitions of an empty group", "(((){1000}){1000}){1000}"],
    ["nested repetitions", `${"(".repeat(200)}a${"+)".repeat(200)}{900}`],
  ])("%s", (_, pattern) => expect(() => new Matcher(pattern)).toThrow(PatternError));

  test("a long list of names within the limits is accepted", () => {
    const names = Array.from({ length: 300 }, (_, i) => `a-topic-with-a-long-name-${1000 + i}`);
    const matcher = new Matcher(names.join("|"));
    expect(names.every((name) => matcher.matches(name))).toBe(true);
    expect(matcher.matches("a-topic-with-a-long-name-999")).toBe(false);
  });
});

test("matching agrees with JavaScript's backtracking engine", async () => {
  const atom = fc.constantFrom("a", "b", ".", "[ab]", "[^a]", "\\w", "(?:ab)", "(?:a|b.)", "(?:a|)", "\\b", "$");
  const part = fc.tuple(atom, fc.constantFrom("", "", "*", "+", "?", "{2}", "{1,2}", "*?"));
  const pattern = fc
    .array(fc.array(part, { maxLength: 4 }), { minLength: 1, maxLength: 3 })
    .map((branches) =>
      branches
        .map((parts) => parts.map(([one, times]) => (/^[\\$]b?$/.test(one) ? one : one + times)).join(""))
        .join("|"),
    );
  const name = fc.array(fc.constantFrom("a", "b", "-"), { maxLength: 7 }).map((characters) => characters.join(""));
  await fc.assert(
    fc.property(pattern, fc.array(name, { minLength: 5, maxLength: 5 }), (text, names) => {
      const matcher = new Matcher(text);
      const native = new RegExp(`^(?:${text})$`);
      for (const one of names) expect(matcher.matches(one), `${text} on ${one}`).toBe(native.test(one));
    }),
    { numRuns: 2_000 },
  );
});

test("any text is either parsed or rejected as a pattern", async () => {
  const piece = fc.constantFrom(..."()[]{}|*+?^$.\\-:,123abPQEpx<>=!i ");
  await fc.assert(
    fc.property(fc.array(piece, { maxLength: 12 }), (pieces) => {
      try {
        new Matcher(pieces.join("")).matches("abc");
      } catch (error) {
        expect(error).toBeInstanceOf(PatternError);
      }
    }),
    { numRuns: 5_000 },
  );
});

test("patterns match only topics that the member may describe", async () => {
  const time = new SimTime();
  const image = { topics: () => ["a-1", "a-2", "b-1", "a-secret"].map((name) => ({ name }) as TopicImage) };
  const found = resolvePatterns(["a-.*", ".*1", "("], image, (name) => !name.includes("secret"), time.world());
  await time.settle();
  const topics = [...(await found)].map(([pattern, one]) => [pattern, [...one.topics]]);
  expect(topics).toEqual([["a-.*", ["a-1", "a-2"]], [".*1", ["a-1", "b-1"]]]); // prettier-ignore
});
