import { expect, test } from "vitest";
import { partitionHealthText } from "../../../src/console/page/cluster/partition-health-text.js";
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
