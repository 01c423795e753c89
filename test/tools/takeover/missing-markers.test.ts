/** Transactions that Kafka completed without writing their markers. */
import { describe, expect, test } from "vitest";
import { transactionRecord } from "../../../src/broker/transactions/transaction-records.js";
import type { Transaction } from "../../../src/broker/transactions/transaction.js";
import { TRANSACTIONS_TOPIC } from "../../../src/broker/transactions/transactions-topic.js";
import { epoch, offset } from "../../../src/platform/base/branded-id-types.js";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";
import { buildDirectory } from "../../../src/tools/takeover/logs/build-directory.js";
import { CompletedTransactions, MARKERS_MAX } from "../../../src/tools/takeover/logs/completed-transactions.js";
import { NOW } from "../../broker/log/world.js";
import { batchAt, logName, Stage, stoppedAt } from "./logs/stage.js";
import { cluster, codesOf, ids, log, partition, planOf, survey, topic } from "./plan/surveys.js";

/** Parses text such as "PrepareCommit 5 orders": the status, the producer epoch and the topics. */
function state(text: string, epochRises: boolean, producerId = 7n): Transaction {
  const [status, producerEpoch, ...topics] = text.split(" ");
  return {
    ...{ producerId, previousProducerId: -1n, nextProducerId: -1n, epochRises, shownEpoch: -1 },
    ...{ timeoutMs: 60_000, startedMs: NOW, changedMs: NOW },
    status: status as Transaction["status"],
    producerEpoch: Number(producerEpoch),
    partitions: new Map(topics.map((name) => [name, new Set([0])])),
  };
}

describe("the plan for a partition with open records of epoch 4", () => {
  async function surveys(
    history: string,
    { bumps = true, stoppedCleanly = true, maySkipMarkers = true, firstEpoch = 4 } = {},
  ) {
    const records = history
      .split(", ")
      .map((text) => ({ ...transactionRecord("id", state(text, bumps)), timestamp: NOW }));
    const stage = new Stage({ [logName(0).replace("t", TRANSACTIONS_TOPIC)]: buildBatch(records, { leaderEpoch: 0 }) });
    const surveyed = (await stage.survey()).inventory.logs.find((found) => found.topic === TRANSACTIONS_TOPIC);
    const { expectedMarkers = [], pendingMarkers = [] } = surveyed ?? {};
    const logs = [
      log("orders", {
        openTransactions: [{ producerId: 7n, epoch: 4, firstOffset: 12, firstEpoch, coordinatorEpoch: 2 }],
      }),
      log(TRANSACTIONS_TOPIC, { expectedMarkers, pendingMarkers }),
    ];
    const topics = logs.map((found) => topic(found.topic, partition([1])));
    return [survey(1, cluster({ maySkipMarkers, topics }), { logs, stoppedCleanly })];
  }
  const COMMIT = "PrepareCommit 5 orders, CompleteCommit 5";
  const CLASSIC = "PrepareCommit 4 orders, CompleteCommit 4";

  test.each([
    [COMMIT, {}, true, 5],
    [COMMIT, { stoppedCleanly: false }, true, 5],
    ["Ongoing 4 orders, PrepareAbort 5 orders, CompleteAbort 5", {}, false, 5],
    [`${COMMIT}, Ongoing 5 orders`, {}, true, 5],
    [`${COMMIT}, Ongoing 5 other, PrepareAbort 6 other, CompleteAbort 6`, {}, true, 5],
    [`${COMMIT}, Ongoing 5 orders, PrepareAbort 6 orders, CompleteAbort 6`, {}, true, 5],
  ])(
    "writes the missing transaction marker after the coordinator states %s %j",
    async (history, options, commit, producerEpoch) => {
      expect(planOf(await surveys(history, options)).topics[0]?.partitions[0]).toMatchObject({
        leaderEpoch: 7,
        markers: [{ producerId: 7n, producerEpoch, commit, coordinatorEpoch: 2, leaderEpoch: 6 }],
      });
    },
  );

  test.each([
    [COMMIT, { firstEpoch: 3 }, 5],
    [CLASSIC, { bumps: false }, 4],
    [`PrepareAbort 4 orders, CompleteAbort 4, ${CLASSIC}`, { bumps: false }, 4],
    [`${CLASSIC}, Ongoing 4 other`, { bumps: false }, 4],
    [`${CLASSIC}, Empty 5, Ongoing 5 orders`, { bumps: false }, 4],
  ])("commits only if the operator accepts it after %s %j", async (history, options, producerEpoch) => {
    const all = await surveys(history, options);
    expect(codesOf(all)).toEqual(["transaction-outcome"]);
    expect(() => planOf(all)).toThrow("orders-0 (producer 7, from offset 12)");
    const { topics } = planOf(all, { acceptLoss: ["transactions:orders"] });
    expect(topics[0]?.partitions[0]?.markers).toMatchObject([{ commit: true, producerEpoch }]);
  });

  test.each([
    [COMMIT, ["other", "missing-markers"]],
    ["Ongoing 4 orders", ["other"]],
  ])(
    "if another error also stops the takeover, the coordinator states %s give the errors %j",
    async (history, codes) => {
      const refusals = [{ code: "other", message: "start Kafka again" }];
      expect(codesOf((await surveys(history)).map((one) => ({ ...one, refusals })))).toEqual(codes);
    },
  );

  const UNCHANGED = { replicas: [1], isr: [1], leaderEpoch: 6, partitionEpoch: 10 };

  test.each([
    ["PrepareCommit 5 orders", {}],
    ["PrepareCommit 4 orders, CompleteCommit 4, Ongoing 4 orders", {}],
    [`${CLASSIC}, Ongoing 4 orders`, { bumps: false, maySkipMarkers: false }],
  ])("leaves the marker to the coordinator after %s %j", async (history, options) => {
    expect(planOf(await surveys(history, options)).topics[0]?.partitions).toEqual([UNCHANGED]);
  });

  test.each([
    ["CompleteCommit 5", {}],
    ["Ongoing 4 orders", { bumps: false }],
    ["Ongoing 4 orders, PrepareAbort 5 orders, CompleteAbort 5", { bumps: false }],
    ["PrepareCommit 5 other, CompleteCommit 5", {}],
    ["PrepareAbort 5 orders, CompleteAbort 5", {}],
    ["PrepareCommit 4 orders, CompleteCommit 4, Ongoing 4 orders", { firstEpoch: 3 }],
    ["Ongoing 4 orders, PrepareAbort 5 orders, CompleteAbort 5", { firstEpoch: 3 }],
    [`${CLASSIC}, Ongoing 4 orders`, { bumps: false }],
    [`${CLASSIC}, Ongoing 4 orders, PrepareAbort 4 orders, CompleteAbort 4`, { bumps: false }],
    [`${CLASSIC}, Ongoing 4 orders, PrepareAbort 5 orders, CompleteAbort 5`, { bumps: false }],
  ])("requires the operator to accept an unknown outcome after %s %j", async (history, options) => {
    const all = await surveys(history, options);
    expect(codesOf(all)).toEqual(["transaction-outcome"]);
    expect(planOf(all, { acceptLoss: ["transactions:orders"] }).topics[0]?.partitions).toEqual([UNCHANGED]);
  });
});

test.each([MARKERS_MAX, MARKERS_MAX + 1, 2 * MARKERS_MAX + 1])(
  "of %i completed transactions, only a limited number of the latest are kept to derive markers",
  (count) => {
    const completed = new CompletedTransactions();
    for (let id = 1n; id <= count; id++)
      for (const text of ["PrepareCommit 1 orders", "CompleteCommit 1"])
        completed.add({ transactionalId: String(id), transaction: state(text, true, id) });
    expect([completed.markers.length, completed.markers.at(-1)?.producerId]).toEqual([MARKERS_MAX, BigInt(count)]);
  },
);

const sent = (at: number, id: bigint, producerEpoch = 4) =>
  batchAt(at, { producer: { id, epoch: producerEpoch, sequence: 0 }, transactional: true });

test.each([
  ["correct", 1],
  ["too far ahead", 2],
  ["inside a batch", 1.5],
  ["beyond the segment", 9],
  ["preallocated", 0],
])("scanning a log finds an open transaction's first epoch if the index entry is %s", async (_, batches) => {
  const index = Buffer.alloc(8);
  index.writeInt32BE(Math.floor(batches * batchAt(0).length), 4);
  const stage = new Stage({
    ...stoppedAt(10),
    [logName(0)]: Buffer.concat([batchAt(0), sent(2, 1n, 3), sent(4, 2n, 5)]),
    [logName(0, "index")]: index,
    [logName(0, "timeindex")]: "",
    [logName(6)]: Buffer.concat([sent(6, 3n, 6), sent(8, 1n, 4)]),
  });
  const open = (await stage.survey()).inventory.logs[0]?.openTransactions;
  expect(open?.toSorted((a, b) => a.firstOffset - b.firstOffset)).toMatchObject([
    { producerId: 1n, firstOffset: 2, firstEpoch: 3, epoch: 4 },
    { producerId: 2n, firstOffset: 4, firstEpoch: 5, epoch: 5 },
    { producerId: 3n, firstOffset: 6, firstEpoch: 6, epoch: 6 },
  ]);
});

describe("building a log directory with the planned transaction markers", () => {
  /** Broker 1's log, in which the plan commits producer 1, aborts producer 2 and leaves producer 3 open. */
  async function built(inSync: number) {
    const stage = new Stage({ ...stoppedAt(6), [logName(0)]: Buffer.concat([sent(0, 1n), sent(2, 2n), sent(4, 3n)]) });
    const common = { producerEpoch: 5, coordinatorEpoch: 0, leaderEpoch: 8, timestampMs: NOW };
    const markers = [1n, 2n].map((producerId) => ({ ...common, producerId, commit: producerId === 1n }));
    const partitions = [{ replicas: ids(1, 2), isr: ids(inSync), leaderEpoch: 9, partitionEpoch: 0, markers }];
    const { options } = stage;
    const plan = { ...options.plan, topics: options.plan.topics.map((one) => ({ ...one, partitions })) };
    const [before, found] = [stage.checksums(), await stage.survey()];
    await stage.run(() => buildDirectory(stage.world, found, { ...options, plan }));
    stage.machine.powerLoss("none");
    stage.boot();
    expect(stage.checksums()).toEqual(before);
    return (await stage.open()).log;
  }

  test("ends the transactions, so that their producers can continue", async () => {
    const opened = await built(1);
    expect([opened.end, opened.lastEpoch, opened.producers.unstableFrom(opened.end)]).toEqual([8, 8, 4]);
    expect(opened.producers.abortedIn(offset(0), opened.end)).toMatchObject([
      { producerId: 2n, firstOffset: 2, lastOffset: 7 },
    ]);
    const guard = opened.producers.beginVerification({ producerId: 1n, producerEpoch: 5, epochRises: true });
    const append = { epoch: epoch(9), nowMs: NOW, origin: "client", guard } as const;
    expect(opened.appendAsLeader(sent(0, 1n, 5), append)).toMatchObject({ ok: true, base: 8 });
  });

  test("leaves a replica outside the ISR to fetch the markers", async () => {
    expect((await built(2)).end).toBe(6);
  });
});
