import { expect, test } from "vitest";
import { whatLacks } from "./enough.js";
import { KINDS } from "./schedule.js";

const injected = (count: number, kinds: number) =>
  Array.from({ length: count }, (_, i) => ({
    kind: `kind ${i % kinds}`,
    nodes: [1],
    beganMs: 0,
    endedMs: 1,
    seen: "seen",
    why: "",
  }));
const result = { faults: injected(60, 12), skipped: [], acknowledged: 1_000_000, okShare: 0.3 };
const asked = { forMs: 600_000, planned: 60, kinds: KINDS.length };

test("a chaos run is conclusive only with enough faults, acknowledged records and successful requests", () => {
  expect(whatLacks(result, asked)).toEqual([]);
  expect(whatLacks({ ...result, okShare: 0.29 }, asked)).toEqual(["only 29 % of requests were ok"]);
  expect(whatLacks(result, { ...asked, planned: 61 })).toEqual(["1 of 61 faults had no effect"]);
  expect(whatLacks({ ...result, faults: injected(59, 12) }, { ...asked, planned: 59 })).toEqual([
    expect.stringContaining("only 59 faults"),
  ]);
  expect(whatLacks({ ...result, acknowledged: 999_999 }, asked)).toEqual([
    expect.stringContaining("only 999999 records"),
  ]);
});

test("fault kinds that this machine cannot inject count as missing, but unrequested kinds do not", () => {
  const few = { ...result, faults: injected(60, 11) };
  const skipped = KINDS.slice(11).map(({ name }) => ({ kind: name, why: "" }));
  expect(whatLacks({ ...few, skipped }, { ...asked, kinds: 11 })).toEqual([expect.stringContaining("only 11 kinds")]);
  expect(whatLacks(few, { ...asked, kinds: 11 })).toEqual([]);
  expect(whatLacks({ ...few, acknowledged: 5 }, { ...asked, forMs: 599_000 })).toEqual([]);
});

test("a tiered run must read records from the bucket", () => {
  const withReads = (reads: number) => whatLacks({ ...result, bucket: { writes: 9, reads, removals: 0 } }, asked);
  expect(withReads(0)).toEqual(["no records were read from the bucket"]);
  expect(withReads(1)).toEqual([]);
});
