/** What the controller decides when brokers report slow, full and failed disks, and when a leader resigns. */
import { expect, test } from "vitest";
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import { rebalanceRecords } from "../../../src/controller/coordination/decide/elections.js";
import { decideIsr } from "../../../src/controller/coordination/decide/isr.js";
import { decideReassignments } from "../../../src/controller/coordination/decide/reassign.js";
import { decideConditions } from "../../../src/controller/coordination/decide/replica-disk-conditions.js";
import { decideCreateTopics } from "../../../src/controller/coordination/decide/topics.js";
import { START } from "../../../src/controller/coordination/decide/partition-change.js";
import { impactBlock } from "../../../src/controller/coordination/shutdown/partition-availability-impact.js";
import { checkImage } from "../../../src/controller/metadata/image-invariants.js";
import type { PartitionImage } from "../../../src/controller/metadata/image-interfaces.js";
import { conditionOf, type ReplicaCondition } from "../../../src/controller/metadata/replica-disk-condition.js";
import { ids, Model } from "./model.js";

const SLOW = { condition: "online", isSlow: true } as const;

/** One partition on brokers 1, 2 and 3. */
class Partition extends Model {
  constructor(minIsr = 2) {
    super({ "min.insync.replicas": String(minIsr) });
    this.up(1, 2, 3);
    const assignments = [{ partition: 0, brokers: ids(1, 2, 3) }];
    const topics = [{ name: "t", configs: [], partitions: -1, replicationFactor: -1, assignments }];
    this.do(decideCreateTopics(this.image, { kind: "create-topics", topics, validateOnly: false }, this.context));
  }

  get p(): PartitionImage {
    return this.image.topic("t")?.existing(0) as PartitionImage;
  }

  report(id: number, condition: ReplicaCondition): PartitionImage {
    const reports = [{ topicId: this.p.topicId, partition: 0, ...(condition === "slow" ? SLOW : { condition }) }];
    this.commit(decideConditions(this.image, nodeId(id), reports, this.context));
    checkImage(this.image);
    return this.p;
  }

  propose(...members: readonly number[]) {
    const { topicId, leader, leaderEpoch, partitionEpoch } = this.p;
    const isr = ids(...members).map((id) => ({ id, brokerEpoch: this.image.broker(id)?.epoch ?? -1n }));
    const change = { topicId, partition: 0, leaderEpoch, partitionEpoch, isr, recovered: false };
    return this.do(decideIsr(this.image, leader ?? nodeId(0), [change], this.context))[0];
  }

  resign(successor: number, { topicId, leader, leaderEpoch, partitionEpoch } = this.p) {
    const isr = this.p.isr.map((id) => ({ id, brokerEpoch: -1n }));
    const change = { topicId, partition: 0, leaderEpoch, partitionEpoch, isr, recovered: false };
    const [outcome] = this.do(
      decideIsr(this.image, leader ?? nodeId(0), [{ ...change, successor: nodeId(successor) }], this.context),
    );
    checkImage(this.image);
    return outcome;
  }

  reassign(...replicas: readonly number[]): PartitionImage {
    const partitions = [{ topic: "t", partition: 0, replicas: ids(...replicas) }];
    const command = { kind: "reassign-partitions", partitions, factorMayChange: true } as const;
    this.do(decideReassignments(this.image, command, this.context));
    checkImage(this.image);
    return this.p;
  }
}

test("replicas on full disks leave the ISR while enough others remain, and a repeated report changes nothing", () => {
  const one = new Partition();
  expect(one.report(1, "full")).toMatchObject({ leader: 2, isr: [2, 3], elr: [] });
  expect(one.report(2, "full")).toMatchObject({ leader: 2, isr: [2, 3] });
  const last = one.report(3, "full");
  expect(last).toMatchObject({ leader: 2, isr: [2, 3] });
  expect(one.report(2, "full")).toEqual(last);
});

test("a replica on a full disk joins only an ISR that has too few replicas with disk space", () => {
  const one = new Partition();
  one.report(1, "full");
  expect(one.propose(1, 2, 3)).toEqual({ ok: false, error: "INELIGIBLE_REPLICA" });
  one.report(2, "full");
  expect(one.propose(1, 2, 3)).toMatchObject({ ok: true });
});

test("a leader with a full disk is replaced once a replica with free disk space joins the ISR", () => {
  const one = new Partition();
  for (const id of [1, 2]) one.report(id, "full");
  one.report(1, "online");
  expect(one.propose(1, 2, 3)).toMatchObject({ ok: true });
  expect(one.report(2, "full")).toMatchObject({ leader: 1, isr: [1, 3], elr: [] });
});

test("leadership does not go back to a preferred replica that is full", () => {
  const one = new Partition();
  one.report(1, "full");
  one.report(1, "online");
  one.propose(1, 2, 3);
  one.report(3, "full");
  expect(rebalanceRecords(one.image, 10, one.context)).toHaveLength(1);
  expect(one.report(1, "full").isr).toEqual([1, 2]);
  expect(rebalanceRecords(one.image, 10, one.context)).toEqual([]);
});

test("a replica on a failed disk stays eligible, but is not elected before it is online again", () => {
  const one = new Partition();
  for (const id of [1, 3]) one.report(id, "offline");
  expect(one.report(2, "offline")).toMatchObject({ leader: null, isr: [2], elr: [3] });
  one.fence(3);
  one.unfence(3);
  expect(one.p.leader).toBeNull();
  expect(one.report(1, "online").leader).toBeNull(); // broker 1 may lack committed records
  expect(one.report(3, "online")).toMatchObject({ leader: 3, isr: [3], elr: [2] });
});

test("a reassignment does not elect a replica on a failed disk that takes the place of a healthy replica", () => {
  const one = new Partition();
  for (const id of [1, 3, 2]) one.report(id, "offline");
  one.report(1, "online");
  expect(one.reassign(3, 2, 1)).toMatchObject({ replicas: [3, 2, 1], leader: null, isr: [2], elr: [3] });
});

test("a reassignment does not depose a leader that takes the place of a replica on a failed disk", () => {
  const one = new Partition();
  one.report(3, "offline");
  expect(one.reassign(3, 2, 1)).toMatchObject({ replicas: [3, 2, 1], leader: 1 });
});

test("a registration clears only the replica conditions that this broker had reported", () => {
  const one = new Partition();
  one.report(1, "full");
  one.report(3, "offline");
  one.register(3);
  expect(ids(1, 2, 3).map((id) => conditionOf(one.p, id))).toEqual(["full", "online", "online"]);
  expect(one.p).toMatchObject({ leader: 2, isr: [2], elr: [3] });
});

test.each([1, 2])("with min.insync.replicas=%i, a slow replica leaves the ISR only if two others remain", (minIsr) => {
  const one = new Partition(minIsr);
  one.resign(2);
  expect(one.report(1, "slow")).toMatchObject({ leader: 2, isr: [2, 3], elr: [] });
  expect(one.report(3, "slow")).toMatchObject({ leader: 2, isr: [2, 3] });
  expect(one.propose(1, 2, 3)).toMatchObject({ ok: true });
});

test("a slow leader leaves the ISR only after it has resigned", () => {
  const one = new Partition();
  expect(one.report(1, "slow")).toMatchObject({ leader: 1, isr: [1, 2, 3] });
  one.resign(3);
  expect(one.report(1, "slow")).toMatchObject({ leader: 3, isr: [2, 3] });
});

test("with min.insync.replicas=1, a shutdown waits for a running slow replica to rejoin the ISR", () => {
  const one = new Partition(1);
  const harmed = () => impactBlock(one.image, nodeId(1), START, 10, one.context).harmed;
  one.report(3, "slow");
  expect(harmed()).toBe(1);
  expect(one.propose(1, 2, 3)).toMatchObject({ ok: true });
  expect(harmed()).toBe(0);
  one.report(3, "slow");
  one.fence(3);
  expect(harmed()).toBe(0);
});

test("a slow replica stays in an ISR that min.insync.replicas needs, and does not get its leadership back", () => {
  const one = new Partition(3);
  expect(one.report(1, "slow")).toMatchObject({ leader: 1, isr: [1, 2, 3] });
  expect(one.resign(3)).toMatchObject({ ok: true, leader: 3, isr: [1, 2, 3] });
  expect(rebalanceRecords(one.image, 10, one.context)).toEqual([]);
  one.fence(3);
  expect(one.p.leader).toBe(2);
});

test("a slow replica rejoins when another one fails, and counts as a replacement for a full one", () => {
  const one = new Partition();
  one.report(3, "slow");
  one.report(2, "full");
  expect(one.propose(1, 2, 3)).toMatchObject({ ok: true });
  expect(one.report(2, "full")).toMatchObject({ isr: [1, 3] });
});

test("a registration clears the condition of a slow replica", () => {
  const one = new Partition();
  one.report(1, "slow");
  one.fence(1);
  one.up(1);
  expect(conditionOf(one.p, nodeId(1))).toBe("online");
});

test("a leader resigns in favour of a replica in the ELR, and remains eligible", () => {
  const one = new Partition();
  one.propose(1, 3);
  one.propose(1);
  expect(one.resign(2)).toEqual({ ok: false, error: "INELIGIBLE_REPLICA" });
  expect(one.resign(3)).toMatchObject({ ok: true, leader: 3 });
  expect(one.p).toMatchObject({ isr: [3], elr: [1], recovering: false });
});

test("a leader cannot resign in favour of a replica that is incomplete, fenced, full or itself", () => {
  const ineligible = { ok: false, error: "INELIGIBLE_REPLICA" };
  const alone = new Partition(1);
  alone.propose(1);
  expect([alone.resign(1), alone.resign(2), alone.resign(9)]).toEqual([ineligible, ineligible, ineligible]);
  const one = new Partition(3);
  one.report(2, "full");
  one.fence(3);
  expect([one.resign(2), one.resign(3)]).toEqual([ineligible, ineligible]);
});

test("a resignation that an ISR change has overtaken is rejected", () => {
  const one = new Partition();
  const before = one.p;
  one.propose(1, 2);
  expect(one.resign(2, before)).toEqual({ ok: false, error: "INVALID_UPDATE_VERSION" });
});

test("leadership does not return to a preferred replica to which the leader cannot connect", () => {
  const one = new Partition();
  one.resign(2);
  expect(rebalanceRecords(one.image, 10, one.context, null, (from, to) => from === 2 && to === 1)).toEqual([]);
  expect(rebalanceRecords(one.image, 10, one.context, null, (from) => from === 1)).toHaveLength(1);
});
