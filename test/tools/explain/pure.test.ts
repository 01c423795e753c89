/** States that are too short-lived to be observed in a small cluster. */
import { expect, test } from "vitest";
import { NOTHING_REPORTED } from "../../../src/tools/cluster/replication-status.js";
import { diagnosePartition } from "../../../src/tools/explain/diagnose-partition.js";
import type { BrokerFacts, PartitionFacts } from "../../../src/tools/explain/diagnosis-input-types.js";
import type { ClusterEvent } from "../../../src/platform/base/cluster-event-types.js";
import type { ElectionWait } from "../../../src/platform/base/election-wait.js";

const broker = (id: number): BrokerFacts => ({
  id,
  address: `n${id}:9092`,
  isFenced: false,
  reach: "answered",
  state: null,
  byPeer: null,
  disks: [],
});

function findingOf(
  events: readonly ClusterEvent[],
  facts: Partial<PartitionFacts> = {},
  replication = NOTHING_REPORTED,
) {
  const brokers = new Map([1, 2, 3].map((id) => [id, broker(id)]));
  const cluster = { nowMs: 600_000, brokers, noQuorum: null, isOnZooKeeper: false, events, revive: null, replication };
  const place = { topic: "t", partition: 0, leader: 1, isr: [1], replicas: [1, 2], adding: [], minIsr: 1 };
  const log = { offsets: { start: 0, stable: 9, end: 9 }, damagedFrom: null, transaction: null };
  return diagnosePartition(cluster, { ...place, ...log, diskTroubles: new Map(), ...facts })[0];
}

const causeOf = (...given: Parameters<typeof findingOf>) => findingOf(...given).cause;

const LAGGED = {
  kind: "replica-lagged",
  replica: 2,
  behindMs: 30_000,
  unfetchedMs: 30_000,
  atMs: 40_000,
  by: 1,
  topics: [{ topic: "t", partitions: [0] }],
  unlisted: 0,
} as const;

test("a replica that is catching up is reported as behind, whatever the original cause", () => {
  const link = { leader: 1, node: 2, by: 2 };
  const cut = [LAGGED, { ...link, kind: "leader-unreachable", fault: "timeout", atMs: 41_000 }] as const;
  expect(causeOf(cut)).toBe("broker-cut-off");
  expect(causeOf([...cut, { ...link, kind: "leader-reached", atMs: 50_000 }])).toBe("replica-behind");
  expect(causeOf([{ ...LAGGED, diskMs: 31_000 }])).toBe("replica-behind");
});

test("a partition whose brokers run but have no serving leader yet gets the cause no-leader", () => {
  expect(causeOf([], { leader: -1, offsets: null })).toBe("no-leader");
  expect(causeOf([], { isr: [1, 2], offsets: null })).toBe("no-leader");
});

test("if the only replica is down, starting it is advised first, and the last resort is not copyable", () => {
  const brokers = new Map([[2, { ...broker(2), isFenced: true, reach: "refused" } as const]]);
  const cluster = { nowMs: 0, brokers, noQuorum: null, isOnZooKeeper: false, events: [], revive: "kontiki revive" };
  const down = { eligible: [2], offline: [2], wait: null };
  const place = { topic: "t", partition: 3, leader: -1, isr: [], replicas: [2], election: down, adding: [], minIsr: 1 };
  const log = { offsets: null, damagedFrom: null, transaction: null, diskTroubles: new Map() };
  const [{ evidence, remedies }] = diagnosePartition(cluster, { ...place, ...log });
  expect(evidence[0]).toBe("no leader; its only replica is on broker 2");
  expect(remedies.map(({ command }) => command)).toEqual(["kontiki revive", null]);
  expect(remedies[1]?.text).toMatch(
    /^the last resort.*brokers unregister 2".*then "kontiki topics give-up t:3 --dry-run/,
  );
});

test.each([
  ["failed", "failed-disk", '"kontiki disks replace 2 /data --bootstrap far:9092"'],
  ["none", "no-room", '"kontiki topics list --size --bootstrap far:9092"'],
] as const)("advice for a disk in state %s targets the cluster that was queried", (state, trouble, command) => {
  const sizes = { freeBytes: 0, totalBytes: 100, reserveBytes: 5, logBytes: 100, topics: [{ name: "t", bytes: 100 }] };
  const disk = { broker: 2, folder: "/data", state, failure: null, deletedEarly: [], ...sizes };
  const brokers = new Map([1, 2].map((id) => [id, { ...broker(id), disks: id === 2 ? [disk] : [] }]));
  const cluster = { nowMs: 0, brokers, noQuorum: null, isOnZooKeeper: false, events: [], bootstrap: "far:9092" };
  const place = { topic: "t", partition: 0, leader: 1, isr: [1], replicas: [1, 2], adding: [], minIsr: 1 };
  const log = { offsets: { start: 0, stable: 9, end: 9 }, damagedFrom: null, transaction: null };
  const [{ remedies }] = diagnosePartition(cluster, { ...place, ...log, diskTroubles: new Map([[2, trouble]]) });
  expect(remedies.map(({ text }) => text).join()).toContain(command);
});

test("if no follower reaches the leader, the leader's network is checked first", () => {
  const events = [2, 3].flatMap((id): ClusterEvent[] => [
    { ...LAGGED, replica: id },
    { leader: 1, node: id, by: id, kind: "leader-unreachable", fault: "timeout", atMs: 41_000 },
  ]);
  const { remedies } = findingOf(events, { replicas: [1, 2, 3], minIsr: 2 });
  expect(remedies[0]?.text).toContain("inter-broker listener of the leader, broker 1");
});

test("a new leader that cannot commit is stalled, not in an election", () => {
  const stall = { topic: "t", partition: 0, leader: 1, stalledMs: 12_000, records: 1, waitsFor: [2] };
  const replication = { ...NOTHING_REPORTED, stalled: new Map([["t-0", stall]]) };
  expect(causeOf([], { isr: [1, 2], offsets: null }, replication)).toBe("partition-stalled");
});

const waiting = (wait: ElectionWait, offline: readonly number[] = []) =>
  findingOf([], { leader: -1, offsets: null, isr: [], offline, election: { eligible: [], offline, wait } });

test("a broker that runs with a copy without a topic id is not to be started or unregistered", () => {
  const { summary, remedies } = waiting({ why: "crashed", awaited: [2], unchecked: [1] }, [2]);
  expect(summary).toMatch(/compare logs with broker 2, but the copy on broker 2 has no topic id$/);
  expect(remedies).toMatchObject([{ text: expect.stringContaining("partition.metadata") as string }]);
});

test("an election that waits for reports names the brokers, and suggests no last resort", () => {
  const { cause, evidence, remedies } = waiting({ why: "reports", awaited: [2], unchecked: [1, 2] });
  expect([cause, evidence[1]]).toEqual(["no-leader", "the controller is waiting for the log end offset of broker 2"]);
  expect(remedies.map(({ command }) => command)).toEqual(["kontiki status"]);
});

test("a lost log is reported even if its broker looks healthy", () => {
  const { summary, remedies } = waiting({ why: "lost", awaited: [2], unchecked: [] });
  expect(summary).toBe("t-0 has no leader, because its log is missing on broker 2");
  expect(remedies.at(-1)?.text).toContain("kontiki topics give-up t:0 --dry-run");
});
