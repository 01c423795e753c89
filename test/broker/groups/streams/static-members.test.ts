/** Static members of streams groups (KIP-345), as in Apache Kafka 4.4. */
import { expect, test } from "vitest";
import { STATUS_CODES } from "../../../../src/broker/groups/streams/heartbeat-status-codes.js";
import { settle, StreamsSim, Thread } from "./sim.js";

const AWAY = { memberEpoch: -2, instanceId: "a", topology: null };

/** A stable group in which the static member `a` has two tasks, and the dynamic member `b` has one. */
async function started() {
  const sim = await StreamsSim.started();
  const [a, b] = [new Thread(sim, "a0", { instanceId: "a" }), new Thread(sim, "b0")];
  await settle(a, b);
  return { sim, a, b, successor: new Thread(sim, "a1", { instanceId: "a" }) };
}

test("a static member returns to its tasks without a rebalance, even under another coordinator", async () => {
  const { sim, a, b, successor } = await started();
  const [tasks, epoch] = [a.active, a.epoch];
  expect([await a.beat(AWAY), a.last?.memberEpoch]).toEqual(["NONE", -2]);
  await sim.failover();
  await settle(b);
  expect(await successor.beat({ userEndpoint: { host: "new", port: 1 } })).toBe("NONE");
  expect([successor.active, successor.epoch, b.epoch]).toEqual([tasks, epoch, epoch]);
  await sim.failover();
  const { members, groupState } = await sim.describe();
  expect([groupState, ...members.map((one) => `${one.memberId} ${one.instanceId}`).sort()]).toEqual([
    "Stable",
    "a1 a",
    "b0 null",
  ]);
});

test("the session of a replaced member does not cause a rebalance when it would have expired", async () => {
  const { sim, a, b, successor } = await started();
  const { epoch } = a;
  await a.beat(AWAY);
  for (let i = 0; i < 3; i++) await settle(successor, b).then(() => sim.clock.advance(30_000));
  expect((await sim.describe()).groupEpoch).toBe(epoch);
});

test("an instance id cannot be taken from a member that has not left", async () => {
  const { successor } = await started();
  expect(await successor.beat()).toBe("UNRELEASED_INSTANCE_ID");
});

test("a member that has left cannot resume with its old epoch, and is fenced once it is replaced", async () => {
  const { a, successor } = await started();
  const late = { ...a.request, instanceId: "a", topology: null };
  await a.beat(AWAY);
  expect(await a.beat(late)).toBe("FENCED_MEMBER_EPOCH");
  await successor.beat();
  expect([await a.beat(late), await a.beat(AWAY)]).toEqual(["FENCED_INSTANCE_ID", "FENCED_INSTANCE_ID"]);
});

test("a static member that does not return loses its tasks and its instance id after the session timeout", async () => {
  const { sim, a, b, successor } = await started();
  await a.beat(AWAY);
  await sim.clock.advance(44_000);
  await b.beat();
  expect(b.active).toHaveLength(1);
  await sim.clock.advance(2_000);
  await b.beat();
  expect([b.active.length, await successor.beat(), successor.active]).toEqual([3, "NONE", []]);
});

test("a static member releases the tasks that it was revoking when it leaves", async () => {
  const sim = await StreamsSim.started();
  const [a, b] = [new Thread(sim, "a0", { instanceId: "a" }), new Thread(sim, "b0")];
  for (const thread of [a, b, a]) await thread.beat();
  await a.beat(AWAY);
  await b.beat();
  expect(b.active).toEqual(["0_2"]);
});

test("a static member that returns in another process causes a rebalance", async () => {
  const { sim, a, successor } = await started();
  const { epoch } = a;
  await a.beat(AWAY);
  await successor.beat({ processId: "other" });
  expect((await sim.describe()).groupEpoch).toBe(epoch + 1);
});

test("a full group admits the replacement of a static member", async () => {
  const sim = await StreamsSim.started({ "group.streams.max.size": 1 });
  const a = new Thread(sim, "a0", { instanceId: "a" });
  await a.beat();
  await a.beat(AWAY);
  expect(await new Thread(sim, "a1", { instanceId: "a" }).beat()).toBe("NONE");
});

test("only a static member can leave temporarily", async () => {
  const { b } = await started();
  expect(await b.beat({ memberEpoch: -2 })).toBe("INVALID_REQUEST");
});

test("a shutdown request ends when all members have left, even if static members keep their tasks", async () => {
  const { sim, a, b, successor } = await started();
  const statuses = ({ last }: Thread) => last?.status?.map(({ statusCode }) => statusCode);
  await a.beat({ ...AWAY, shutdownApplication: true });
  await successor.beat();
  expect(statuses(successor)).toContain(STATUS_CODES.SHUTDOWN_APPLICATION); // b is still running
  await successor.beat(AWAY);
  await b.beat({ memberEpoch: -1, topology: null });
  const restarted = new Thread(sim, "a2", { instanceId: "a" });
  expect(await restarted.beat()).toBe("NONE");
  expect(statuses(restarted)).not.toContain(STATUS_CODES.SHUTDOWN_APPLICATION);
});
