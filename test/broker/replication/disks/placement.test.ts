import { expect, test } from "vitest";
import { chooseDirectory, type Candidate } from "../../../../src/broker/replication/disks/directory-slot.js";

function spread(count: number, ...disks: readonly Partial<Candidate>[]): readonly number[] {
  const candidates = disks.map((disk) => ({
    logs: 0,
    freeBytes: 100,
    level: "ample" as const,
    isCordoned: false,
    ...disk,
  }));
  for (let i = 0; i < count; i++) (chooseDirectory(candidates) as { logs: number }).logs++;
  return candidates.map(({ logs }) => logs);
}

test("logs are spread in proportion to free disk space", () => {
  expect(spread(12, {}, { freeBytes: 200 }, { freeBytes: 300 })).toEqual([2, 4, 6]);
});

test("a directory that is cordoned or full gets logs only if all are, and a cordoned one before a full one", () => {
  expect(spread(4, { isCordoned: true, freeBytes: 1e9 }, { level: "reserve" }, {})).toEqual([0, 0, 4]);
  expect(spread(4, { isCordoned: true }, { level: "reserve" })).toEqual([4, 0]);
  expect(spread(4, { level: "none" }, { level: "reserve" })).toEqual([0, 4]);
});
