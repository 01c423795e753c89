import * as fc from "fast-check";
import { expect, test } from "vitest";
import { reportPage } from "../../../src/testing/lab/compare/report/html-page.js";
import { readResults } from "../../../src/testing/lab/compare/report/read-results.js";
import { summaryTable } from "../../../src/testing/lab/compare/terminal-report.js";
import { sampleResults } from "./sample-results.js";

const sample = sampleResults(2, { rounds: 3 });
const text = JSON.stringify(sample, null, 2);

/** Serializes results after an arbitrary change, which need not respect their types. */
function changed(change: (value: ReturnType<typeof loose>) => void): string {
  const value = loose();
  change(value);
  return JSON.stringify(value);
}

function loose() {
  return JSON.parse(text) as {
    version: unknown;
    conditions: { rounds: unknown };
    measurements: { value: unknown; arm: unknown }[];
  };
}

test("results round-trip through a file", () => {
  expect(readResults(text)).toEqual(sample);
});

test.each([
  ["an empty file", " \n", "is empty"],
  [
    "a file of something else",
    "partitions: 3",
    "does not contain comparison results: `kontiki compare --out FILE` writes them",
  ],
  [
    "JSON of something else",
    '{"version":1}',
    "does not contain comparison results: `kontiki compare --out FILE` writes them",
  ],
  ["a list", "[1]", "does not contain comparison results: `kontiki compare --out FILE` writes them"],
  ["half a file", text.slice(0, text.length / 2), "is truncated"],
  [
    "a newer version",
    changed((value) => (value.version = 2)),
    "was written by a newer kontiki (results format 2, this build reads 1): open it with the newer build",
  ],
  [
    "a value that is not a number",
    changed((value) => value.measurements.forEach((one) => (one.value = "12"))),
    "is corrupt: measurements[0].value is not a number",
  ],
  [
    "an arm that we do not have",
    changed((value) => value.measurements.slice(2).forEach((one) => (one.arm = "etcd"))),
    "is corrupt: measurements[2].arm is not one of raft, zookeeper, zookeeper-design",
  ],
])("%s is rejected with a reason", (_, file, wrong) => {
  expect(readResults(file)).toEqual({ wrong });
});

test("a file truncated at any point is rejected, never partly read", async () => {
  await fc.assert(
    fc.property(fc.nat(text.trimEnd().length - 1), (length) => {
      expect(readResults(text.slice(0, length))).toHaveProperty("wrong");
    }),
  );
});

test("any replacement for a field is either rejected or can be rendered", async () => {
  const paths = allPaths(JSON.parse(text) as unknown).filter((_, i) => i % 7 === 0);
  const others = fc.oneof(
    fc.constantFrom(null, -1, 1e308, "", "<script>", true, [], {}, [null]),
    fc.double(),
    fc.string(),
  );
  await fc.assert(
    fc.property(fc.constantFrom(...paths), others, (path, other) => {
      const value = JSON.parse(text) as unknown;
      put(value, path, other);
      const read = readResults(JSON.stringify(value));
      if ("wrong" in read) expect(read.wrong).not.toBe("");
      else
        expect([summaryTable(read), reportPage(read)].filter((shown) => /NaN|undefined|Infinity/.test(shown))).toEqual(
          [],
        );
    }),
    { numRuns: 60 },
  );
});

type Path = readonly (string | number)[];

function allPaths(value: unknown, path: Path = []): readonly Path[] {
  if (typeof value !== "object" || value === null) return [path];
  const inner = Object.entries(value).flatMap(([name, one]) => allPaths(one, [...path, name]));
  return path.length === 0 ? inner : [path, ...inner];
}

function put(value: unknown, path: Path, other: unknown): void {
  const holder = path
    .slice(0, -1)
    .reduce<unknown>((inner, name) => (inner as { [name: string]: unknown })[name], value);
  (holder as { [name: string]: unknown })[path[path.length - 1] ?? ""] = other;
}
