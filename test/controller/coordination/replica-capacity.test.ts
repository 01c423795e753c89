import { expect, test } from "vitest";
import { decideCreatePartitions, decideCreateTopics } from "../../../src/controller/coordination/decide/topics.js";
import { REPLICA_BYTES } from "../../../src/platform/world/memory-budget-split.js";
import { Model } from "./model.js";

/** Broker 2 has memory for 100 replicas. Broker 1 runs an older build, which reports no capacity. */
function cluster() {
  const model = new Model({});
  model.up(1, 2);
  const image = () =>
    model.image.with({
      brokerList: model.image.brokers().map((one) => (one.id === 2 ? { ...one, heapBytes: 191 * REPLICA_BYTES } : one)),
    });
  const create = (counts: Record<string, number>, replicationFactor = 2, stateBytes = 0) => {
    const topics = Object.entries(counts).map(([name, partitions]) => {
      return { name, partitions, replicationFactor, assignments: [], configs: [] };
    });
    const command = { kind: "create-topics", topics, validateOnly: false, stateBytes } as const;
    return model.do(decideCreateTopics(image(), command, model.context)).results.map(({ message }) => message);
  };
  const grow = (name: string, count: number) => {
    const topics = [{ name, count, assignments: null }];
    const command = { kind: "create-partitions", topics, validateOnly: false } as const;
    return model.do(decideCreatePartitions(image(), command, model.context)).results[0]?.error;
  };
  return { create, grow };
}

const beyond = (total: number, max = 100): unknown =>
  expect.stringContaining(`broker 2 would host ${total} replicas, but has memory for only ${max}:`);

test("topics and partitions are created up to the memory of the smallest broker that gets a replica", () => {
  const { create, grow } = cluster();
  expect(create({ a: 60, b: 41, c: 39 })).toEqual([null, beyond(101), null]);
  expect([grow("a", 62), grow("a", 61)]).toEqual(["POLICY_VIOLATION", "NONE"]);
  expect(create({ d: 1, __consumer_offsets: 50 })).toEqual([beyond(101), null]);
});

test("only a broker's own replicas count towards its capacity", () => {
  const { create } = cluster();
  expect([create({ a: 150 }, 1), create({ b: 50, c: 2 }, 1)]).toEqual([[null], [null, beyond(101)]]);
});

test("producer and coordinator state leaves less memory for replicas", () => {
  expect(cluster().create({ a: 41, b: 40 }, 2, 73 * REPLICA_BYTES)).toEqual([beyond(41, 40), null]);
});
