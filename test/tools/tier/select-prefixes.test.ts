import { expect, test } from "vitest";
import type { StoredPrefix } from "../../../src/protocol/wire/internal/restore-tier-reports.js";
import { selectPrefixes } from "../../../src/tools/tier/select-prefixes.js";

const stored = (prefix: string, use: StoredPrefix["use"] = "unused") => ({
  prefix,
  use,
  topic: prefix.slice(2, -2),
  partitionCount: 1,
  isShortened: prefix.length > 100,
});
const ALL: readonly StoredPrefix[] = [
  stored("x/a-1"),
  stored("x/a-2"),
  stored("x/b-1"),
  stored("x/b-2", "deleted"),
  stored(`y/${"c".repeat(100)}-1`),
];
const select = (names: string[], from?: string) => selectPrefixes(ALL, names, from).map((one) => ALL.indexOf(one));

test("an ambiguous choice names the options that resolve it", () => {
  expect(() => select([])).toThrow(/several clusters[^]*--from=x[^]*--from=y/);
  expect(() => select([], "x")).toThrow(/several topics named a[^]*--from=x\/a-1[^]*--from=x\/a-2/);
  expect(() => select([], "x")).toThrow(/other topics separately, by name: b$/);
  expect(() => select(["a"])).toThrow(/--from=x\/a-2$/);
  expect([select([], "x/a-2"), select([], "y/"), select(["b"]), select(["c".repeat(249)])]).toEqual([
    [1],
    [4],
    [2],
    [4],
  ]);
});

test("an unknown topic or an empty bucket is an error", () => {
  expect(() => select(["d"])).toThrow("no topic d: it has x/a-1");
  expect(() => selectPrefixes([], [])).toThrow("check remote.log.storage.url");
});
