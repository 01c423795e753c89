import { expect, test } from "vitest";
import { partitionHealthText } from "../../../src/console/page/cluster/partition-health-text.js";
import type { ElectionWait } from "../../../src/platform/base/election-wait.js";
import {
  clientImpact,
  healthOf,
  isPassing,
  whyUnhealthy,
} from "../../../src/tools/cluster/unhealthy-partition-causes.js";

test.each([
  [["no-leader"], "offline", false],
  [["election-pending"], "offline", true],
  [["leader-unresponsive", "below-min-isr"], "offline", false],
  [["replica-catching-up", "below-min-isr"], "impaired", false],
  [["isr-stuck"], "impaired", false],
  [["isr-disk-full"], "impaired", false],
  [["corrupt"], "impaired", false],
  [["producer-state-incomplete"], "impaired", false],
  [["stalled"], "impaired", false],
  [["replica-down"], "degraded", false],
  [["replica-catching-up"], "degraded", true],
] as const)("a partition with the codes %j is %s, whatever the text of its reason", (codes, health, isTransient) => {
  const reason = { reason: "no leader", codes };
  expect([healthOf(reason), isPassing(reason)]).toEqual([health, isTransient]);
});

test("a reason has one code per clause, which the console uses to omit brokers that are down", () => {
  const why = whyUnhealthy({ leaderId: 1, isrNodes: [1], replicaNodes: [1, 2, 3] }, { alive: new Set([1, 2]) }, 2);
  expect(why?.codes).toEqual(["replica-down", "replica-catching-up", "below-min-isr"]);
  expect(why?.reason.split("; ")).toHaveLength(3);
  expect(partitionHealthText({ reason: "a; b; c", codes: why?.codes ?? [] })).toBe("under-replicated; b; c");
});

test("all partition counts in the summary have thousands separators", () => {
  const reason = { reason: "broker 3 is down", codes: ["replica-down", "below-min-isr"] } as const;
  const reasons = Array.from({ length: 1_056 }, () => reason);
  expect(clientImpact(reasons, 1_056)).toBe(
    "1,056 of 1,056 partitions are under-replicated, 1,056 of them cannot be written with acks=all",
  );
});

test("an offline partition does not count as under-replicated", () => {
  const offline = { reason: "no leader: waiting for broker 3", codes: ["no-leader"] } as const;
  const degraded = { reason: "broker 3 is down", codes: ["replica-down"] } as const;
  expect(clientImpact([offline, offline], 2)).toBe("2 of 2 partitions are offline and cannot be read or written");
  expect(clientImpact([degraded, offline], 4)).toBe(
    "1 of 4 partitions is offline and cannot be read or written; 1 of 4 partitions is under-replicated",
  );
});

/** Brokers 1 and 2 run, 3 and 4 are down, and 5 is unregistered. The ISR is empty. */
function whyOffline(eligible: readonly number[], wait: ElectionWait | null, offline: readonly number[] = []) {
  const partition = {
    leaderId: -1,
    isrNodes: [],
    replicaNodes: [1, 2, 3, 4, 5],
    election: { eligible, offline, wait },
  };
  const why = whyUnhealthy(partition, { alive: new Set([1, 2]), registered: new Set([1, 2, 3, 4]) }, 2);
  return `${why?.codes.join()} ${why?.reason.replace("no leader: ", "")}`;
}

test.each([
  ["down", [3, 4], [], [], "no-leader waiting for broker 3 or 4, which has all acknowledged records"],
  ["down", [2], [], [2], "no-leader its log is missing on broker 2"],
  [
    "crashed",
    [3, 4],
    [1],
    [],
    "comparing-logs broker 1 may lack records, and the election waits to compare logs with broker 3 or 4",
  ],
  [
    "crashed",
    [2],
    [1],
    [2],
    "comparing-logs broker 1 may lack records, and the election waits to compare logs with broker 2, but the copy on broker 2 has no topic id",
  ],
  [
    "discarded",
    [3],
    [1, 2],
    [],
    "comparing-logs brokers 1, 2 may lack records that recovery discarded, and the election waits to compare logs with broker 3",
  ],
  ["lost", [2], [], [], "no-leader its log is missing on broker 2"],
  ["lost", [5], [], [], "no-leader broker 5 had all acknowledged records, and is unregistered"],
  ["lost", [], [], [], "no-leader no replica is known to have all acknowledged records"],
  ["reports", [2], [1, 2], [], "election-pending not elected yet, waiting for the log end offset of broker 2"],
] as const)(
  "the controller's reason %s for %j is printed, whatever the ELR is",
  (why, awaited, unchecked, offline, text) => {
    for (const eligible of [[], [1, 4]]) expect(whyOffline(eligible, { why, awaited, unchecked }, offline)).toBe(text);
  },
);

test.each([
  [[1, 3], "no-leader waiting for broker 3, which has all acknowledged records"],
  [[5], "no-leader broker 5 had all acknowledged records, and is unregistered"],
  [[], "no-leader no replica is known to have all acknowledged records"],
  [[1], "election-pending not elected yet"],
] as const)("without a reason from the controller, the ELR %j suggests no crash", (eligible, text) =>
  expect(whyOffline(eligible, null)).toBe(text),
);
