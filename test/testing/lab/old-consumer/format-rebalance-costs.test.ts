/** The summary of the two group designs must reflect the measurements, even if a group never stabilized. */
import { expect, test } from "vitest";
import type { Cost, Event } from "../../../../src/testing/lab/old-consumer/measure-rebalance-cost.js";
import { summaryText } from "../../../../src/testing/lab/old-consumer/format-rebalance-costs.js";

const cost = (event: Event, measured: Partial<Cost>): Cost => ({
  ...{ event, members: 9, rebalances: 0, failed: 0, gaveUp: 0, outdatedLists: 0 },
  ...{ requests: 0, sentBytes: 0, receivedBytes: 0, writes: 0, reads: null, watchEvents: null },
  ...{ wholeAfterMs: 0, longestUnreadMs: 0, unreadMs: 0, doubledMs: 0 },
  ...measured,
});

test("the table has one row per event, with the old consumer left of the coordinator", () => {
  const text = summaryText({
    sessionMs: 6_000,
    oldConsumer: [
      cost("join", { rebalances: 17, failed: 5, gaveUp: 1, requests: 1_234, writes: 300, wholeAfterMs: null }),
      cost("commit", { outdatedLists: 1, requests: 32, writes: 32 }),
    ],
    groupCoordinator: [
      cost("join", { rebalances: 9, requests: 40, wholeAfterMs: 1_640 }),
      cost("commit", { requests: 9 }),
    ],
  });
  expect(text.split("\n").slice(0, 4)).toEqual([
    "          OLD CONSUMER                            GROUP COORDINATOR",
    "EVENT     BEGUN  FAILED  REQUESTS  WRITES  WHOLE  BEGUN  FAILED  REQUESTS  WRITES   WHOLE",
    "1 joins      17       5      1234     300  never      9       0        40       0  1.64 s",
    "9 commit      0       0        32      32   0 ms      0       0         9       0    0 ms",
  ]);
  const words = text.replaceAll("\n", " ");
  expect(words).toContain(
    "the old consumers sent 1,234 requests, because each rebalances independently; consumers with a coordinator sent 40.",
  );
  expect(words).toContain(
    "computed 1 assignment from an outdated list of members, and failed to rebalance 5 times, until 1 member ran out of retries.",
  );
  expect(words).toContain(
    "made 32 writes to ZooKeeper's quorum, and consumers with a coordinator made 0 to the controller quorum",
  );
  expect(text.split("\n").every((line) => line.length <= 100)).toBe(true);
});
