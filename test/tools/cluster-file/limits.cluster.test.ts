/** Input that is rejected before any request to a cluster, and before it costs much time or memory. */
import { expect, test } from "vitest";
import { loadClusterFile } from "../../../src/tools/cluster-file/load.js";
import { startTestCluster } from "../../../src/testing.js";
import { fileOf, readClusterFile } from "./sample.js";

const problems = (text: string) =>
  readClusterFile(Buffer.from(text)).problems.map((one) => `${one.line}: ${one.message}`);

test.skipIf(process.platform === "win32")("a path without a size is read up to the limit", async () => {
  const message = "/dev/zero exceeds the limit of 16 MiB";
  expect(loadClusterFile("/dev/zero").problems).toEqual([{ line: null, message }]);
  await expect(startTestCluster({ from: "/dev/zero" })).rejects.toThrow(message);
  expect(loadClusterFile("f", { bytes: Buffer.from("users: {a: {passwordFrom: {file: /dev/zero}}}") })).toMatchObject({
    problems: [{ message: "user a: /dev/zero exceeds the limit of 4 KiB" }],
  });
});

test.each([
  ["brackets", "[".repeat(1e6) + "]".repeat(1e6), "1: nested more than 20 levels deep"],
  ["dashes", `${"- ".repeat(900)}a`, "1: nested more than 20 levels deep"],
  ["commas", `[${",".repeat(2e6)}]`, "1: more than 1000 punctuation characters without a value between them"],
  ["values", `[${"a,".repeat(7e6)}]`, "1: the file has more than 1000000 values"],
  ["tabs", `${"\t".repeat(15e6)}a`, "1: the file has more than 3000000 YAML tokens"],
  ["letters", `groups: {? ${"é".repeat(16_384)}}`, "1: a string is longer than 32767 bytes"],
])("too many %s are rejected before they are parsed", (_, text, problem) => {
  expect(problems(text)).toEqual([problem]);
});

test("nesting is accepted up to its limit, in both styles", () => {
  const flow = (depth: number) => `x-a: ${"[".repeat(depth - 1)}a${"]".repeat(depth - 1)}`;
  const block = (depth: number) => `x-a:\n${"- ".repeat(depth - 1)}a`;
  expect([flow(20), block(20)].flatMap(problems)).toEqual([]);
  expect([flow(21), block(21)].flatMap(problems)).toEqual([1, 2].map((n) => `${n}: nested more than 20 levels deep`));
});

test("names that no cluster accepts are reported as errors in the file", () => {
  expect(problems(`topics:\n  pay.in:\n  pay_in:\n  Pay.in:\nusers:\n  ? ${"u".repeat(1_025)}`)).toEqual([
    expect.stringMatching(/^6: user u+: a name may have at most 1024 characters$/),
    "3: topic pay_in collides with pay.in in line 2: names must differ in more than . and _",
  ]);
});

test.each(["9.223372036854776e+18", "9.223372036854776E18", "9223372036854776000"])("%s means unlimited", (text) => {
  const [topic] = fileOf(`topics: {a: {config: {max.compaction.lag.ms: ${text}}}}`).topics;
  expect(topic?.config[0]?.value).toBe("9223372036854775807");
});
