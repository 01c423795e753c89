import { expect, test } from "vitest";
import { DISK_REPLACEMENT, drawFaults, ENDURANCE_KINDS, LONG_LIVED } from "./schedule.js";

test.each(["1", "2", "3"])("two hours with seed %s have every kind of fault, and one disk replacement", (seed) => {
  const faults = drawFaults(seed, 120 * 60_000);
  expect(new Set(faults.map(({ kind }) => kind))).toEqual(new Set(ENDURANCE_KINDS.map(({ name }) => name)));
  expect(faults.filter(({ kind }) => kind === DISK_REPLACEMENT)).toMatchObject([{ atMs: 60 * 60_000 }]);
  const ofLongLived = faults.filter(({ nodes }) => nodes.includes(LONG_LIVED)).map(({ kind }) => kind);
  expect(ofLongLived).not.toEqual([]);
  expect(ofLongLived.filter((kind) => /kill|stop|power|failing|dead|wiped/.test(kind))).toEqual([]);
  expect(drawFaults(seed, 120 * 60_000)).toEqual(faults);
});
