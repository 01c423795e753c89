/** The rebalance history that a coordinator keeps for each group type, and its size limits. */
import { describe, expect, test } from "vitest";
import {
  BrokerHistory,
  CAUSES_MAX,
  REBALANCES_MAX,
  type Rebalance,
} from "../../../src/broker/groups/history/group-history.js";
import { SeededRandom } from "../../../src/testing/sim-host/seeded-random.js";
import { assign, Consumer, stable } from "./consumer.js";
import * as share from "./share/member.js";
import { context, GroupSim, subscription, TOPIC_IDS } from "./sim.js";
import * as streams from "./streams/sim.js";

function historyOf(sim: GroupSim) {
  const found = sim.groups.history("g");
  if (!found.ok || found.value === null) throw new Error("the group is here");
  return found.value;
}

/** The reasons for each rebalance, oldest first. A rebalance in progress ends in "…". */
const reasons = (sim: GroupSim) =>
  historyOf(sim)
    .rebalances.toReversed()
    .map(({ causes, tookMs }) => `${causes.map(({ reason }) => reason).join(" ")}${tookMs === null ? "…" : ""}`);

const awaited = (sim: GroupSim) =>
  historyOf(sim).members.flatMap((one) => (one.awaited === null ? [] : `${one.memberId} ${one.awaited}`));

async function rejoin(sim: GroupSim, ...consumers: readonly Consumer[]): Promise<void> {
  await sim.now(Promise.all(consumers.map((one) => one.join())));
  await assign(sim, consumers);
}

describe("classic groups", () => {
  test("the history records joins, timeouts and leaves with the client's reason, and the awaited members and wait times", async () => {
    const sim = await GroupSim.started();
    const [a, b, c] = [new Consumer(sim), new Consumer(sim), new Consumer(sim)];
    await stable(sim, [a, b, c]);
    await sim.clock.advance(8_000);
    await Promise.all([a.heartbeat(), b.heartbeat()]);
    await sim.clock.advance(2_500);
    expect(awaited(sim)).toEqual([`${a.memberId} join`, `${b.memberId} join`]);
    const joining = a.join();
    await sim.clock.advance(4_000);
    expect(awaited(sim)).toEqual([`${b.memberId} join`]);
    await sim.now(Promise.all([joining, b.join()]));
    expect(awaited(sim)).toEqual([`${a.memberId} assign`]);
    await assign(sim, [a, b]);
    const [last] = historyOf(sim).rebalances;
    expect(last).toMatchObject({ generation: 2, members: 2, waitedFor: { memberId: b.memberId } });
    expect(last?.causes[0]?.member?.memberId).toBe(c.memberId);
    expect(last?.tookMs).toBeCloseTo(4_500, -2);

    const members = [{ memberId: b.memberId, groupInstanceId: null, reason: "x".repeat(1_000) }];
    await sim.api.leaveGroup({ groupId: "g", memberId: "", members }, context(5));
    expect(historyOf(sim).rebalances[0]?.causes[0]?.detail).toBe(`${"x".repeat(200)}…`);
    await sim.clock.advance(5_000);
    for (let i = 0; i < 12; i++) await a.heartbeat().then(() => sim.clock.advance(5_000)); // this member never rejoins
    expect(reasons(sim)).toEqual(["joined joined joined", "session-timeout", "left rebalance-timeout"]);
  });

  test("a subscription change is distinguished from a metadata change, and only the last twenty rebalances are kept", async () => {
    const sim = await GroupSim.started();
    const protocols = [{ name: "range", metadata: subscription("t") }];
    const a = new Consumer(sim, { protocols });
    await stable(sim, [a]);
    protocols[0] = { name: "range", metadata: subscription("t", "u") };
    await rejoin(sim, a);
    await rejoin(sim, a);
    expect(reasons(sim)).toEqual(["joined", "subscription-changed", "rejoined"]);
    for (let i = 0; i < REBALANCES_MAX; i++) await rejoin(sim, a);
    expect(reasons(sim)).toEqual(Array(REBALANCES_MAX).fill("rejoined"));
    await sim.failover();
    expect(reasons(sim)).toEqual([]);
  });

  test("a commit that raises no offset does not count as progress", async () => {
    const sim = await GroupSim.started();
    const a = new Consumer(sim);
    await stable(sim, [a]);
    for (const offset of [1_000, 1_050, 1_100, 1_100]) await a.committed(offset).then(() => sim.clock.advance(5_000));
    const { nowMs, members } = historyOf(sim);
    expect(members[0]?.recordsPerSecond).toBeCloseTo(10, 1);
    expect(nowMs - (members[0]?.lastCommitMs ?? 0)).toBeCloseTo(5_000, -2);
    expect(nowMs - (members[0]?.lastProgressMs ?? 0)).toBeCloseTo(10_000, -2);
  });
});

test("a consumer group's history records a revocation timeout, and topic and subscription changes", async () => {
  const sim = await GroupSim.started();
  const epochs = new Map<string, number>();
  const beat = async (
    memberId: string,
    says: Partial<Parameters<GroupSim["api"]["consumerGroupHeartbeat"]>[0]> = {},
  ) => {
    const memberEpoch = epochs.get(memberId) ?? 0;
    const joins = memberEpoch === 0 && { rebalanceTimeoutMs: 20_000, subscribedTopicNames: ["t"], topicPartitions: [] };
    const request = { groupId: "g", memberId, memberEpoch, ...joins, ...says };
    const answer = await share.now(sim, sim.api.consumerGroupHeartbeat(request, context(1)));
    epochs.set(memberId, answer.memberEpoch ?? 0);
  };
  await beat("a");
  await beat("b");
  expect(awaited(sim)).toEqual(["a heartbeat"]);
  await beat("a");
  expect(awaited(sim)).toEqual(["a revoke"]);
  await sim.clock.advance(21_000);
  await beat("b");
  expect(historyOf(sim).rebalances[0]?.waitedFor?.memberId).toBe("a");
  await beat("b", { subscribedTopicNames: ["t", "u"] });
  sim.deleteTopic("u");
  await beat("b");
  await beat("b", { topicPartitions: [{ topicId: TOPIC_IDS.t, partitions: [0, 1, 2] }] });
  await sim.clock.advance(46_000);
  expect(reasons(sim)).toEqual([
    "joined",
    "joined rebalance-timeout",
    "subscription-changed",
    "topic-changed",
    "session-timeout",
  ]);
  expect(historyOf(sim).rebalances[1]?.causes[0]?.detail).toBe("u");
});

test("share groups: the first rebalance includes initializing the partition state", async () => {
  const sim = await share.started();
  const [a, b] = [new share.Member(sim, "a"), new share.Member(sim, "b")];
  await share.settle(a);
  await b.beat();
  expect(awaited(sim)).toEqual(["a heartbeat"]);
  await share.settle(a, b);
  await b.leave();
  await share.settle(a);
  await sim.clock.advance(46_000);
  expect(reasons(sim)).toEqual(["joined", "joined", "left", "session-timeout"]);
});

test("streams groups: the history names a thread that does not revoke its tasks", async () => {
  const sim = await streams.StreamsSim.started();
  const [a, b] = [new streams.Thread(sim, "a0"), new streams.Thread(sim, "b0")];
  await streams.settle(a);
  await b.beat();
  await a.beat();
  expect(awaited(sim)).toEqual(["a0 revoke"]);
  await sim.clock.advance(21_000);
  await streams.settle(b);
  await b.beat({ memberEpoch: -1 });
  expect(reasons(sim)).toEqual(["joined", "joined rebalance-timeout", "left"]);
});

test.each([1, 2, 3])("a broker keeps a bounded number of rebalance causes, and always the newest, seed %i", (seed) => {
  const random = SeededRandom.from(`history ${seed}`);
  const broker = new BrokerHistory(500);
  const groups = Array.from({ length: 300 }, (): Rebalance[] => []);
  for (let atMs = 0; atMs < 3_000; atMs++) {
    const rebalances = random.pick(groups.slice(0, random.pick([3, 300])));
    broker.add(rebalances, { atMs, reason: "joined", member: null, detail: "" });
    const last = rebalances.at(-1);
    expect(last?.causes.at(-1)?.atMs).toBe(atMs);
    expect(last?.causes[0]?.atMs).toBe(last?.startedMs);
    expect(last?.causes.length).toBeLessThanOrEqual(CAUSES_MAX);
    expect(broker.causes).toBeLessThanOrEqual(500);
    if (last !== undefined && random.pick([true, false, false])) last.endedMs = atMs;
  }
  expect(groups.flat().flatMap(({ causes }) => causes)).toHaveLength(broker.causes);
});
