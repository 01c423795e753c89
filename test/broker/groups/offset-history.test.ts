import { expect, test } from "vitest";
import { noSums, SPANS } from "../../../src/platform/base/counter-history.js";
import {
  newOffsetBook,
  putCommitted,
  putOpen,
  type Committed,
  type OffsetBook,
} from "../../../src/broker/groups/offsets.js";
import {
  OffsetHistory,
  noteCommit,
  noteTransaction,
  type Progress,
} from "../../../src/broker/groups/offset-history.js";

const at = (offset: number, commitMs: number) =>
  ({ offset: BigInt(offset), at: offset, commitMs, metadata: "" }) as Committed;

test("offsets that were sent minutes before their transaction commits do not erase the last hour of progress", () => {
  const book = newOffsetBook();
  putCommitted(book, "t", 0, at(0, 0));
  putOpen(book, 7n, "t", 0, at(5, 600_000));
  const tracking = { loadedMs: 0, movements: new OffsetHistory() };
  const group: { readonly book: OffsetBook; progress?: Progress } = { book };
  noteCommit(group, { topic: "t", partition: 0 }, at(100, 800_000), tracking);
  noteTransaction(group, 7n, tracking, 900_000);
  const sums = noSums(1, SPANS["1h"]);
  group.progress?.moved?.sumInto(sums, SPANS["1h"], 900_000);
  expect(sums[0]?.slice(-3)).toEqual([100, 0, 5]);
});
