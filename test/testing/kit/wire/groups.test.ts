import { describe, expect, test } from "vitest";
import type { Fault } from "../../../../src/testing/kit/types.js";
import { IDS, rig } from "./rig.js";

const MEMBER = { groupId: "g", memberId: "m" };

describe("isAlive", () => {
  function member() {
    const made = rig();
    made.line.send("JoinGroup", 3, { groupId: "g" }).answer({ memberId: "m" });
    return { ...made, isAlive: () => made.wire.isAlive("g", "m", 1_000) };
  }

  test("is true for one session timeout after the member's last request", () => {
    const { wire, line, clock, isAlive } = member();
    expect([isAlive(), wire.isAlive("g", "other", 1_000)]).toEqual([true, false]);
    clock.pass(1_001);
    expect(isAlive()).toBe(false);
    line.send("OffsetCommit", 8, MEMBER);
    expect(isAlive()).toBe(true);
    wire.forget();
    expect(isAlive()).toBe(false);
  });

  test("is true while the member's JoinGroup is pending", () => {
    const { line, clock, isAlive } = member();
    line.send("JoinGroup", 3, MEMBER);
    clock.pass(5_000);
    expect(isAlive()).toBe(true);
    line.link.destroy();
    expect(isAlive()).toBe(false);
  });

  test("becomes false when the client closes its connection, but not when the broker does", () => {
    const [left, killed] = [member(), member()];
    left.line.socket.finished();
    killed.line.link.destroy();
    expect([left.isAlive(), killed.isAlive()]).toEqual([false, true]);
  });

  test.each<[Fault, boolean]>([
    [{ api: "Heartbeat", group: "g", drop: true }, false],
    [{ clientId: "app", close: true }, false],
    [{ api: "Heartbeat", error: "NOT_COORDINATOR" }, false],
    [{ api: "Heartbeat", error: "NOT_COORDINATOR", times: 1 }, true],
    [{ api: "Heartbeat", drop: true, handled: true }, true],
    [{ api: "Heartbeat", group: "other", drop: true }, true],
    [{ api: "Fetch", drop: true }, true],
    [{ topic: "orders", drop: true }, true],
    [{ delay: 5 }, true],
    [{ rebalance: "endless" }, true],
  ])("under the injected fault %j returns %s", (fault, expected) => {
    const { wire, isAlive } = member();
    const active = wire.fail(fault);
    expect([isAlive(), active.struck]).toEqual([expected, expected ? 0 : 1]);
  });
});

describe("an endless rebalance", () => {
  test("makes a classic member rejoin, and holds its JoinGroup and later requests until it ends", () => {
    const { wire, line, clock } = rig();
    wire.fail({ group: "g", rebalance: "endless", for: "1m" });
    const beat = line.send("Heartbeat", 4, MEMBER);
    beat.answer();
    expect(beat.response()?.errorCode).toBe(27);
    const sent = [line.send("JoinGroup", 5, MEMBER), line.send("Metadata", 9)];
    clock.pass(59_999);
    expect([line.atBroker, wire.isAlive("g", "m", 1_000)]).toEqual([beat.frame, true]);
    clock.pass(1);
    expect(line.atBroker).toEqual(Buffer.concat([beat, ...sent].map(({ frame }) => frame)));
  });

  test("does not let a client join that has disconnected in the meantime", () => {
    const { wire, line } = rig();
    wire.fail({ rebalance: "endless" });
    line.send("JoinGroup", 5, MEMBER);
    line.socket.finished();
    wire.clearFaults();
    expect([line.atBroker.length, line.isClosed]).toEqual([0, true]);
  });

  test("revokes the assignment of a consumer protocol member, and later restores it", () => {
    const { wire, line } = rig();
    const assignment = { topicPartitions: [{ topicId: IDS.orders, partitions: [0] }] };
    const beat = (given: typeof assignment | null) => {
      const sent = line.send("ConsumerGroupHeartbeat", 1, { ...MEMBER, memberEpoch: 1 });
      sent.answer({ memberEpoch: 1, assignment: given });
      return sent.response()?.assignment;
    };
    expect(beat(assignment)).toEqual(assignment);
    const fault = wire.fail({ group: "g", rebalance: "endless" });
    expect(beat(null)).toEqual({ topicPartitions: [] });
    fault.clear();
    expect([beat(null), beat(null)]).toEqual([assignment, null]);
  });
});
