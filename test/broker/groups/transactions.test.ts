/** Transactional offset commits take effect when the transaction commits, even if the group's coordinator has moved. */
import { describe, expect, test } from "vitest";
import type { ErrorName } from "../../../src/protocol/wire/errors.js";
import { readBatchHeader } from "../../../src/protocol/records/batch.js";
import { readRecords } from "../../../src/protocol/records/record-reader.js";
import { Consumer, fetchOffset, stable } from "./consumer.js";
import { Producer, TransactionsOf } from "./producer.js";
import { context, GroupSim, named, TOPIC_IDS } from "./sim.js";
import { decodeRecord } from "./stored-records.js";

const day = 24 * 60 * 60_000;

async function started(settings: { readonly [name: string]: number } = {}) {
  const sim = await GroupSim.started(settings);
  const transactions = new TransactionsOf(sim);
  return { sim, transactions, producer: new Producer(sim, transactions, 7n) };
}

const ask = async (sim: GroupSim, group = "g") => [
  await fetchOffset(sim, group),
  await fetchOffset(sim, group, { requireStable: true }),
];

describe("offsets in a transaction", () => {
  test.each([6, 5, 4, 3, 2, 0])(
    "are visible after a commit, and never after an abort (version %i)",
    async (version) => {
      const { sim, transactions } = await started();
      const producer = new Producer(sim, transactions, 8n, version >= 5);
      const commit = async (offset: number) => {
        producer.hasGroup = true; // AddOffsetsToTxn, which clients send below version 5
        return await producer.committed(offset, { version });
      };
      expect(await commit(10)).toBe("NONE");
      expect(await ask(sim)).toEqual([-1, "UNSTABLE_OFFSET_COMMIT"]);
      expect(await sim.now(producer.end("commit"))).toBe("NONE");
      expect(await ask(sim)).toEqual([10, 10]);
      expect(await commit(20)).toBe("NONE");
      expect(await ask(sim)).toEqual([10, "UNSTABLE_OFFSET_COMMIT"]);
      expect(await sim.now(producer.end("abort"))).toBe("NONE");
      expect(await ask(sim)).toEqual([10, 10]);
    },
  );

  test.each([
    [5, "ILLEGAL_GENERATION", "UNKNOWN_TOPIC_OR_PARTITION"],
    [6, "GROUP_ID_NOT_FOUND", "UNKNOWN_TOPIC_ID"],
  ])("version %i reports an unknown group as %s, and an unknown topic as %s", async (version, ofGroup, ofTopic) => {
    const { producer } = await started();
    const member = { memberId: "m", instanceId: null, generation: 3 };
    expect(await producer.committed(1, { version, member })).toBe(ofGroup);
    expect(await producer.committed(1, { version, topic: "missing" })).toBe(ofTopic);
  });

  test("are not aborted by a deposed coordinator that lacks the last marker or generation", async () => {
    const { sim, producer } = await started();
    expect(await producer.committed(10)).toBe("NONE");
    producer.epoch++; // the marker was sent to the new coordinator
    producer.hasGroup = false;
    const member = { memberId: "m", instanceId: null, generation: 3 };
    const errors = async () => [await producer.committed(11), await producer.committed(11, { member })];
    expect(await errors()).toEqual(["TRANSACTION_ABORTABLE", "UNKNOWN_MEMBER_ID"]);
    sim.leased = false;
    expect(await errors()).toEqual(["COORDINATOR_NOT_AVAILABLE", "COORDINATOR_NOT_AVAILABLE"]);
  });

  test("survive a coordinator failover, whether the transaction is open or complete", async () => {
    const { sim, producer } = await started();
    await producer.committed(10);
    await sim.failover();
    expect(await ask(sim)).toEqual([-1, "UNSTABLE_OFFSET_COMMIT"]);
    expect(await producer.committed(11)).toBe("NONE"); // the transaction is already open: no verification
    expect(await sim.now(producer.end("commit"))).toBe("NONE");
    await sim.failover();
    expect(await ask(sim)).toEqual([11, 11]);
  });

  test("are ordered by log position: a later plain commit wins, and an earlier plain commit loses", async () => {
    const { sim, producer } = await started();
    const plain = new Consumer(sim);
    await plain.committed(1);
    await producer.committed(2);
    await producer.committed(2, { partition: 1 });
    await plain.committed(3, { partition: 1 });
    await sim.now(producer.end("commit"));
    const seen = async () => [await plain.fetch(), await plain.fetch({ partition: 1 })];
    expect(await seen()).toEqual([2, 3]);
    await sim.failover();
    expect(await seen()).toEqual([2, 3]);
  });

  test("are written as in Kafka, in a producer batch without a sequence, but with a topic id in the values", async () => {
    const { sim, producer } = await started();
    const plain = new Consumer(sim).commit(1);
    const inside = producer.commit(2);
    const after = new Consumer(sim, { group: "other" }).commit(3);
    expect(await sim.now(Promise.all([plain, inside, after]))).toEqual(["NONE", "NONE", "NONE"]);
    const written = sim.partition.batches.map(({ bytes }) => {
      const { producerId, producerEpoch, baseSequence, transactional } = readBatchHeader(bytes);
      const values = readRecords(bytes).map((record) => {
        const read = decodeRecord(record.key ?? Buffer.alloc(0), record.value);
        return read.kind === "offset" ? [read.value?.offset, read.value?.topicId === null] : [];
      });
      return { producerId, producerEpoch, baseSequence, transactional, values };
    });
    const nobody = { producerId: -1n, producerEpoch: -1, baseSequence: -1, transactional: false };
    expect(written).toContainEqual({
      producerId: 7n,
      producerEpoch: 0,
      baseSequence: -1,
      transactional: true,
      values: [[2n, false]],
    });
    expect(written.filter((batch) => !batch.transactional).map(({ values, ...header }) => [header, values])).toEqual([
      [nobody, [[1n, false], [3n, false]]],
    ]); // prettier-ignore
  });
});

describe("TxnOffsetCommit", () => {
  test("accepts a member of the current generation in any group state, and checks no member before version 3", async () => {
    const { sim, producer } = await started();
    const member = new Consumer(sim);
    await stable(sim, [member]);
    const { memberId, generation } = member;
    const as = (caller: { readonly memberId?: string; readonly instanceId?: string; readonly generation?: number }) =>
      producer.committed(1, { member: { memberId, instanceId: null, generation, ...caller } });
    expect(await as({})).toBe("NONE");
    expect(await as({ generation: generation - 1 })).toBe("ILLEGAL_GENERATION");
    expect(await as({ generation: generation + 1 })).toBe("ILLEGAL_GENERATION");
    expect(await as({ memberId: "stranger" })).toBe("UNKNOWN_MEMBER_ID");
    expect(await as({ instanceId: "stranger" })).toBe("UNKNOWN_MEMBER_ID");
    expect(await producer.committed(1, { version: 2 })).toBe("NONE");
    expect(await producer.committed(1)).toBe("NONE"); // a client without group metadata
    expect(await producer.committed(1, { group: "none", member: { memberId, instanceId: null, generation } })).toBe(
      "ILLEGAL_GENERATION",
    );
    const other = new Consumer(sim).join(); // during a rebalance, the old generation may still commit
    await sim.clock.settle();
    expect(await as({})).toBe("NONE");
    void other;
  });

  test("accepts only the current producer of the transactional id, for a partition in its transaction", async () => {
    const { sim, transactions, producer } = await started();
    const refused: (readonly [ErrorName | "waits", ErrorName | "waits"])[] = [];
    const classic = new Producer(sim, transactions, 9n, false);
    const both = async () =>
      refused.push([await classic.committed(1, { version: 3 }), await classic.committed(1, { version: 4 })]);
    await both();
    classic.hasGroup = true;
    classic.ending = true;
    await both();
    expect(refused).toEqual([
      ["INVALID_TXN_STATE", "TRANSACTION_ABORTABLE"],
      ["COORDINATOR_NOT_AVAILABLE", "COORDINATOR_NOT_AVAILABLE"],
    ]);
    producer.ending = true;
    expect(await producer.committed(1)).toBe("CONCURRENT_TRANSACTIONS");
    producer.ending = false;
    producer.epoch = 3;
    expect(await producer.committed(1, { epoch: 2 })).toBe("INVALID_PRODUCER_EPOCH");
    transactions.producers.clear();
    expect(await producer.committed(1)).toBe("INVALID_PRODUCER_ID_MAPPING");
    expect(sim.partition.end).toBe(0);
    expect(sim.groups.inspect()[0]?.groups).toBe(0);
  });

  test("rejects a producer whose transaction ends during verification", async () => {
    const { sim, transactions } = await started();
    const producer = new Producer(sim, transactions, 9n, false);
    producer.hasGroup = true;
    let answer = () => undefined as void;
    const { verify } = transactions;
    sim.partition.verifier = {
      verify: async (...asked) => {
        const error = await verify(...asked);
        await new Promise<void>((resolve) => (answer = resolve));
        return error;
      },
    };
    const late = producer.commit(1, { version: 4 });
    await sim.clock.settle();
    expect(await sim.now(producer.end("abort"))).toBe("NONE");
    answer();
    expect(await sim.now(late)).toBe("TRANSACTION_ABORTABLE");
    expect(await ask(sim)).toEqual([-1, -1]);
  });
});

describe("markers", () => {
  test("wait for the partition to be loaded, and are rejected by a former leader", async () => {
    const { sim, producer } = await started();
    await producer.committed(5);
    sim.resign();
    expect(await producer.end("commit")).toBe("NOT_LEADER_OR_FOLLOWER");
    sim.partition.auto = false;
    // loading waits for this uncommitted batch
    sim.partition.take(sim.partition.batches[0]?.bytes.slice() ?? Buffer.alloc(0));
    sim.lead();
    await sim.clock.advance(50);
    expect(await producer.end("commit")).toBe("COORDINATOR_LOAD_IN_PROGRESS");
    sim.partition.commit();
    await sim.clock.settle();
    const ending = producer.end("commit");
    expect(await sim.now(ending)).toBe("waits");
    expect(await fetchOffset(sim, "g"), "nobody is told before the marker is committed").toBe("waits");
    sim.partition.commit();
    expect(await sim.now(ending)).toBe("NONE");
    expect(await ask(sim)).toEqual([5, 5]);
  });

  test("are accepted even if corruption makes the groups unavailable, so that transactions can complete", async () => {
    const { sim, producer } = await started();
    await producer.committed(5);
    sim.partition.damaged = true;
    await sim.failover();
    expect(await fetchOffset(sim, "g")).toBe("COORDINATOR_LOAD_IN_PROGRESS");
    expect(await sim.now(producer.end("commit"))).toBe("NONE");
    sim.partition.damaged = false; // the next leader's replica is intact
    await sim.failover();
    expect(await ask(sim)).toEqual([5, 5]);
  });

  test("keep their order among queued writes", async () => {
    const { sim, producer } = await started();
    await producer.committed(5);
    const plain = new Consumer(sim, { group: "plain" });
    const queued = [producer.commit(6), plain.commit(1)];
    await new Promise(setImmediate);
    expect(sim.partition.batches, "the plain one waits for the end of its tick").toHaveLength(2);
    const steps = [...queued, producer.end("commit"), plain.commit(2)];
    expect(await sim.now(Promise.all(steps))).toEqual(["NONE", "NONE", "NONE", "NONE"]);
    const controls = sim.partition.batches.map(({ bytes }) => readBatchHeader(bytes).control);
    expect(controls).toEqual([false, false, false, true, false]);
    expect(await ask(sim)).toEqual([6, 6]);
  });

  test("that the log rejects change nothing", async () => {
    const { sim, producer } = await started();
    await producer.committed(5);
    sim.partition.refuse = "NOT_ENOUGH_REPLICAS";
    expect(await producer.end("commit")).toBe("NOT_ENOUGH_REPLICAS");
    expect(await ask(sim)).toEqual([-1, "UNSTABLE_OFFSET_COMMIT"]);
    sim.partition.refuse = null;
    expect(await sim.now(producer.end("commit"))).toBe("NONE");
    expect(await ask(sim)).toEqual([5, 5]);
    expect(await sim.now(producer.end("commit")), "and may come once more").toBe("NONE");
  });
});

describe("while a transaction is open", () => {
  test("its group stays, and neither its offsets nor those they would replace expire", async () => {
    const { sim, producer } = await started({ "offsets.retention.check.interval.ms": day });
    await producer.committed(5);
    const plain = new Consumer(sim, { group: "both" });
    await plain.committed(1);
    await plain.committed(1, { partition: 1 });
    await producer.committed(2, { group: "both" });
    await sim.clock.advance(9 * day);
    expect(sim.groups.inspect()[0]?.groups).toBe(2);
    expect([await plain.fetch(), await plain.fetch({ partition: 1 })]).toEqual([1, -1]);
    expect(await sim.now(producer.end("abort"))).toBe("NONE");
    expect(sim.groups.inspect()[0]?.groups).toBe(1);
    await sim.clock.advance(2 * day);
    expect(sim.groups.inspect()[0]?.groups).toBe(0);
  });

  test("a topic that is deleted while the partition is being loaded loses its offsets too", async () => {
    const { sim, producer } = await started();
    await producer.committed(5);
    await sim.now(producer.end("commit"));
    await producer.committed(6);
    sim.resign();
    sim.partition.auto = false;
    // loading waits for this uncommitted batch
    sim.partition.take(sim.partition.batches[0]?.bytes.slice() ?? Buffer.alloc(0));
    sim.lead();
    await sim.clock.advance(50);
    sim.deleteTopic("t");
    sim.partition.auto = true;
    sim.partition.commit();
    await sim.clock.settle();
    expect(await sim.now(producer.end("commit"))).toBe("NONE");
    sim.topics.push({ name: "t", id: TOPIC_IDS.offsets, partitions: 3 }); // a new topic with the same name
    expect(await ask(sim)).toEqual([-1, -1]);
  });

  test.each(["group", "offset", "topic"] as const)("deleting a %s deletes its offsets permanently", async (what) => {
    const { sim, producer } = await started();
    const plain = new Consumer(sim);
    await plain.committed(1);
    await producer.committed(2);
    await producer.committed(2, { partition: 1 });
    await producer.committed(3, { topic: "u" });
    const remove = {
      group: async () => named((await sim.api.deleteGroups({ groupsNames: ["g"] }, context(2))).results?.[0] ?? {}),
      offset: async () => {
        const partitions = [{ partitionIndex: 0 }, { partitionIndex: 1 }];
        return named(await sim.api.offsetDelete({ groupId: "g", topics: [{ name: "t", partitions }] }, context(0)));
      },
      topic: () => Promise.resolve((sim.deleteTopic("t"), "NONE" as const)),
    }[what];
    expect(await sim.now(remove())).toBe("NONE");
    await sim.failover();
    expect(await sim.now(producer.end("commit"))).toBe("NONE");
    sim.topics = [
      ...sim.topics.filter(({ name }) => name !== "t"),
      { name: "t", id: TOPIC_IDS.offsets, partitions: 3 }, // a new topic with the same name
    ];
    const seen = [await plain.fetch(), await plain.fetch({ partition: 1 }), await plain.fetch({ topic: "u" })];
    expect(seen).toEqual([-1, -1, what === "group" ? -1 : 3]);
    expect(sim.groups.inspect()[0]?.groups).toBe(what === "group" ? 0 : 1);
  });
});
