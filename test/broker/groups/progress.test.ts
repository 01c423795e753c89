import { expect, test } from "vitest";
import { noSums, SPANS } from "../../../src/platform/base/history.js";
import type { Committed, OffsetBook } from "../../../src/broker/groups/offsets.js";
import { noteCommit, noteTransaction, type Progress } from "../../../src/broker/groups/progress.js";

const at = (offset: number, commitMs: number) => ({ offset: BigInt(offset), at: offset, commitMs }) as Committed;
const offsets = (value: Committed) => new Map([["t", new Map([[0, value]])]]);

test("offsets that were sent minutes before their transaction commits leave the last hour in place", () => {
  const book = { topics: offsets(at(0, 0)), open: new Map([[7n, offsets(at(5, 600_000))]]) } as OffsetBook;
  const group: { readonly book: OffsetBook; progress?: Progress } = { book };
  noteCommit(group, { topic: "t", partition: 0 }, at(100, 800_000), 0);
  noteTransaction(group, 7n, 0, 900_000);
  const sums = noSums(1, SPANS["1h"]);
  group.progress?.moved?.sumInto(sums, SPANS["1h"], 900_000);
  expect(sums[0]?.slice(-3)).toEqual([100, 0, 5]);
});
