/** A group without a coordinator, in simulated time: how its members agree, and the two cases in which they do not. */
import { expect, test } from "vitest";
import type { Ownership } from "../../../../src/testing/lab/old-consumer/ownership-history.js";
import { TOPIC, type ZooKeeperMember } from "../../../../src/testing/lab/old-consumer/zookeeper-group.js";
import { SeededRandom } from "../../../../src/testing/sim-host/seeded-random.js";
import { SESSION_MS, SimGroup } from "./group.js";

/** The time that a client needs to reconnect to the server. */
const HEARS_MS = SESSION_MS;

const once = (count: number) => Array.from({ length: count }, () => 1);

test("members rebalance after a join, a leave and a crash, and resume from committed offsets", async () => {
  const group = await SimGroup.start(1, 6);
  const first = group.join();
  await group.sim.until("it has them all", () => group.loads[0] === 6);
  const second = group.join();
  await group.sim.until("they have three each", () => group.loads.every((load) => load === 3));
  expect(group.readers).toEqual(once(6));

  await group.remove(first, "leave");
  await group.sim.until("the second one has them all", () => group.loads[0] === 6);
  group.join();
  await group.sim.until("they have three each again", () => group.loads.every((load) => load === 3));
  await second.commit();
  const killedMs = group.nowMs;
  await group.remove(second, "crash");
  await group.sim.until("the third one has them all", () => group.loads[0] === 6);
  expect(group.nowMs - killedMs).toBeGreaterThan(SESSION_MS / 2); // the killed member's session had to expire first
  expectOffsetsKept(group);
  expect(group.committed.length).toBeGreaterThan(6);
  await group.close();
});

test("a topic that gains partitions is rebalanced", async () => {
  const group = await SimGroup.start(2, 4);
  group.join();
  group.join();
  await group.sim.until("they have two each", () => group.loads.every((load) => load === 2));
  const more = { version: 1, partitions: Object.fromEntries(Array.from({ length: 8 }, (_, i) => [i, [1]])) };
  await group.observer.set(TOPIC, Buffer.from(JSON.stringify(more)));
  await group.sim.until("they have four each", () => group.loads.every((load) => load === 4));
  await group.close();
});

test("after four failed rebalances, a member's partitions stay unread until the group changes again", async () => {
  const group = await SimGroup.start(3, 4);
  const holder = group.join(20 * 1_000);
  await group.sim.until("it has them all", () => group.loads[0] === 4);
  group.fault(holder, { state: "stalled" }); // for less than the session timeout
  group.join();
  await group.sim.until("the newcomer has given up", () => group.group.tally.gaveUp === 1);
  group.fault(holder, { state: "up" });
  await group.rest();
  expect(group.readers.filter((readers) => readers === 0)).toHaveLength(2);

  group.join();
  await group.rest();
  expect(group.readers).toEqual(once(4));
  await group.close();
});

test("an isolated member keeps reading alongside its successor until it learns of its session expiry", async () => {
  const group = await SimGroup.start(4, 4);
  const [lost] = [group.join(), group.join()];
  await group.sim.until("they have two each", () => group.loads.every((load) => load === 2));
  group.fault(lost, { state: "black-hole" });
  await group.sim.until("two read the same partition", () => group.readers.includes(2));
  expect(group.loads).toEqual([2, 4]);
  group.fault(lost, { state: "up" });
  await group.rest();
  expect({ readers: group.readers, loads: group.loads }).toEqual({ readers: once(4), loads: [2, 2] });
  expectOneReader(group);
  expectOffsetsKept(group);
  await group.close();
});

test("a member isolated for less than its session timeout later sees the changes that it missed", async () => {
  const group = await SimGroup.start(5, 4);
  const [away, other] = [group.join(20_000), group.join()];
  await group.sim.until("they have two each", () => group.loads.every((load) => load === 2));
  group.fault(away, { state: "black-hole" });
  await group.remove(other, "leave");
  await group.sim.sleep(15_000); // by now the member has lost its connection, and with it the watch event
  expect(group.loads).toEqual([2]);
  group.fault(away, { state: "up" });
  await group.sim.until("it has them all", () => group.loads[0] === 4);
  expect(group.expired.size).toBe(0);
  await group.close();
});

test.each(Array.from({ length: 30 }, (_, i) => i + 1))(
  "after any joins, leaves, crashes and delays, each partition settles on one owner, seed %i",
  async (seed) => {
    const draws = SeededRandom.from(seed).fork("group");
    const group = await SimGroup.start(seed, 4 + draws.below(12));
    for (let i = 1 + draws.below(5); i > 0; i--) group.join();
    for (let i = 0; i < 12; i++) {
      await group.sim.sleep(draws.between(0, 1.5 * SESSION_MS) * draws.fraction());
      const member = group.members.length === 0 ? null : draws.pick(group.members);
      if (member === null || draws.chance(0.3)) group.join();
      else if (draws.chance(0.3)) await group.remove(member, draws.pick(["leave", "crash"] as const));
      else if (draws.chance(0.5)) disturb(group, member, draws.between(0.1, 2) * SESSION_MS);
      else group.fault(member, { slowness: draws.between(1, 50) });
    }
    for (const member of group.members) group.fault(member, { state: "up", slowness: 1 });
    await group.rest();
    if (group.group.tally.gaveUp > 0) {
      group.join(); // makes members that ran out of retries rebalance again
      await group.rest();
    }

    expect(group.readers).toEqual(once(group.partitions));
    expect(Math.max(...group.loads) - Math.min(...group.loads)).toBeLessThanOrEqual(1);
    for (const { partition, member } of group.ownerships.current()) {
      const owner = await group.observer.get(`/consumers/readers/owners/orders/${partition}`);
      expect(owner.ok && Buffer.from(owner.value.data).toString()).toBe(JSON.stringify(member));
    }
    expectOneReader(group);
    expectOffsetsKept(group);
    await group.close();
  },
);

function disturb(group: SimGroup, member: ZooKeeperMember, ms: number): void {
  group.fault(member, { state: "black-hole" });
  group.sim.at(group.sim.nowMs + ms, () => group.fault(member, { state: "up" }));
}

const ownershipsOf = ({ ownerships }: SimGroup, partition: number): readonly Ownership[] =>
  ownerships.all.filter((one) => one.partition === partition);

const partitionsOf = ({ partitions }: SimGroup): readonly number[] => Array.from({ length: partitions }, (_, i) => i);

/**
 * A partition may have two readers only if the first was isolated until its session expired, and had not yet learned of
 * the expiry.
 */
function expectOneReader(group: SimGroup): void {
  const wrong = partitionsOf(group).flatMap((partition) => {
    const all = ownershipsOf(group, partition);
    return all.flatMap((one, i) =>
      all.slice(i + 1).filter((next) => next.sinceMs < one.untilMs && !isLateExpiry(group, one, next)),
    );
  });
  expect(wrong).toEqual([]);
}

function isLateExpiry({ cuts, expired, members }: SimGroup, { member, untilMs }: Ownership, next: Ownership): boolean {
  const wasCutOff = cuts.some(
    ({ name, fromMs, toMs }) =>
      name === member && fromMs + SESSION_MS / 2 <= next.sinceMs && next.sinceMs <= toMs + HEARS_MS,
  );
  const hasHeard = expired.get(member)?.includes(untilMs) === true;
  // the member may have stopped before it learned of the expiry
  return wasCutOff && (hasHeard || !members.some(({ name }) => name === member));
}

/** A new owner starts at or after the last commit, and committed offsets never decrease. */
function expectOffsetsKept(group: SimGroup): void {
  for (const partition of partitionsOf(group)) {
    const offsets = group.committed.filter((one) => one.partition === partition);
    expect(offsets).toEqual([...offsets].sort((a, b) => a.offset - b.offset));
    for (const { sinceMs, startOffset } of ownershipsOf(group, partition)) {
      const last = offsets.filter(({ atMs }) => atMs <= sinceMs).at(-1);
      expect(startOffset).toBeGreaterThanOrEqual(last?.offset ?? 0);
    }
  }
}
