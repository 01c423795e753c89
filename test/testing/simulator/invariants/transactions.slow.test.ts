import { describe, expect, test } from "vitest";
import { TransactionLogValue } from "../../../../src/protocol/wire/internal/transaction-log.js";
import { encodeVersioned } from "../../../../src/protocol/wire/internal/version-prefix.js";
import { buildBatch, type BatchOptions, type NewRecord } from "../../../../src/protocol/records/build-batch.js";
import { buildMarker } from "../../../../src/protocol/records/control-records.js";
import { stampBase } from "../../../../src/protocol/records/batch.js";
import { compaction } from "../../../../src/testing/simulator/invariants/compaction.js";
import { markersDecided, stableDecided } from "../../../../src/testing/simulator/invariants/transactions.js";
import { id, Stage, TOPIC } from "./staging.js";

const PRODUCER = { id: 7n, epoch: 3 };
const COMMITS = 2;
const ABORTS = 3;

/** One partition's log on one node, which grows by whole batches. */
class Log {
  readonly #path: string;
  #size = 0;
  #next = 0;

  constructor(
    readonly stage: Stage,
    readonly node: number,
    readonly topic = "t",
    readonly epoch = 0,
  ) {
    const folder = `/data/${topic}-0`;
    if (topic === "t") stage.folder(node);
    else {
      stage.run.cluster.node(node).machine.disk.tree.makeDirectory(folder);
      stage.file(node, `${folder}/partition.metadata`, Buffer.from(`version: 0\ntopic_id: ${id(78)}`));
      stage.file(node, `${folder}/00000000000000000000.log`, new Uint8Array(0));
    }
    this.#path = `${folder}/00000000000000000000.log`;
  }

  add(batch: Uint8Array, count = 1): void {
    stampBase(batch, 0, { offset: this.#next, epoch: this.epoch });
    this.stage.write(this.node, this.#path, this.#size, batch);
    this.stage.sync(this.node, this.#path);
    this.#size += batch.length;
    this.#next += count;
  }

  /** Removes the node's batches, as a disk loss would. */
  empty(): void {
    this.stage.truncate(this.node, this.#path, 0);
    this.#size = this.#next = 0;
  }

  /** Zeroes bytes of the segment, as a power loss does with unsynced pages. */
  tear(from: number, end: number): void {
    this.stage.write(this.node, this.#path, from, new Uint8Array(end - from));
  }

  commit(): void {
    const replica = this.stage.probes.logs.replica(this.node, this.topic, 0);
    if (replica === null) throw new Error("there is no such replica");
    this.stage.probes.logs.marked(replica, this.#next);
  }

  /** Rewrites the segment with only these batches, as compaction would. */
  compact(...batches: readonly Uint8Array[]): void {
    this.stage.file(this.node, `${this.#path}.cleaned`, Buffer.concat(batches));
    this.stage.rename(this.node, `${this.#path}.cleaned`, `${this.#path}.swap`);
  }
}

const data = (sequence: number) =>
  buildBatch([{ key: null, value: Buffer.from("v"), timestamp: 1 }], {
    transactional: true,
    producer: { ...PRODUCER, sequence },
  });
const marker = (commit: boolean) =>
  buildMarker({ producerId: PRODUCER.id, producerEpoch: PRODUCER.epoch, commit, coordinatorEpoch: 0 }, 1);
const decision = (transactionStatus: number) =>
  buildBatch([
    {
      key: Buffer.from("x"),
      timestamp: 1,
      value: encodeVersioned(TransactionLogValue, 1, {
        producerId: PRODUCER.id,
        producerEpoch: PRODUCER.epoch,
        transactionTimeoutMs: 1_000,
        transactionStatus,
        transactionPartitions: [],
        transactionLastUpdateTimestampMs: 1n,
        transactionStartTimestampMs: 1n,
        clientTransactionVersion: 1,
      }),
    },
  ]);

test("markers-decided: a marker has no decision, contradicts it, or uses an earlier transaction's", () => {
  const play = (decided: number | null, ...ends: readonly boolean[]) => {
    const stage = new Stage(markersDecided);
    const [log, state] = [new Log(stage, 1), new Log(stage, 2, "__transaction_state")];
    if (decided !== null) state.add(decision(decided));
    state.commit();
    for (const [i, commit] of ends.entries()) {
      log.add(data(i));
      log.add(marker(commit));
      stage.event();
    }
    return stage.violations;
  };
  expect(play(COMMITS, true)).toEqual([]);
  expect(play(ABORTS, false)).toEqual([]);
  expect(play(null, true)[0]).toContain("has not decided");
  expect(play(ABORTS, true)[0]).toContain("decided to abort it");
  expect(play(COMMITS, true, true)[0]).toContain("an earlier transaction");
});

test("markers-decided: a stalled disk writes an earlier leader's marker after the producer has moved on", () => {
  const play = (...decided: readonly number[]) => {
    const stage = new Stage(markersDecided);
    const [hung, led, state] = [new Log(stage, 1), new Log(stage, 3, "t", 1), new Log(stage, 2, "__transaction_state")];
    for (const one of decided) {
      state.add(decision(one));
      state.commit();
      led.add(data(0));
      led.add(marker(one === COMMITS));
      stage.event();
    }
    hung.add(marker(true));
    stage.event();
    return stage.violations;
  };
  expect(play(COMMITS, ABORTS)).toEqual([]);
  expect(play(ABORTS)[0]).toContain("decided to abort it");
});

test("markers-decided: a decision that was lost with its coordinator does not count for the next one", () => {
  const play = (isLost: boolean) => {
    const stage = new Stage(markersDecided);
    const [log, state] = [new Log(stage, 1), new Log(stage, 2, "__transaction_state")];
    state.add(decision(COMMITS));
    state.commit();
    log.add(data(0));
    log.add(marker(true));
    stage.event();
    state.add(decision(ABORTS));
    if (isLost) new Log(stage, 3, "__transaction_state", 1).add(marker(true)); // a later leader has written
    log.add(marker(true));
    stage.event();
    return stage.violations;
  };
  expect(play(true)).toEqual([]);
  expect(play(false)[0]).toContain("decided to abort it");
});

test("markers-decided: an earlier coordinator that fetches its own decision back does not decide again", () => {
  const play = (commit: boolean) => {
    const stage = new Stage(markersDecided);
    const [log, state] = [new Log(stage, 1), new Log(stage, 2, "__transaction_state")];
    state.add(decision(COMMITS));
    state.add(decision(ABORTS));
    state.commit();
    state.empty();
    state.add(decision(COMMITS));
    log.add(data(0));
    log.add(marker(commit));
    stage.event();
    return stage.violations;
  };
  expect(play(false)).toEqual([]);
  expect(play(true).join()).toContain("decided to abort it");
});

test("stable-decided: the reported last stable offset is beyond an open transaction", () => {
  const stage = new Stage(stableDecided);
  stage.run.cluster.start();
  const log = new Log(stage, 1);
  const tell = (lastStable: number) => {
    stage.probes.clients.onStable.emit({
      node: 1,
      topic: "",
      topicId: TOPIC,
      partition: 0,
      lastStable,
      highWatermark: lastStable,
    });
    stage.event();
  };
  log.add(data(0));
  log.commit();
  tell(0);
  log.add(marker(true));
  tell(0);
  expect(stage.violations).toEqual([]);
});

test("compaction: a key loses its last value, a record changes, or an open transaction loses a record", () => {
  const record = (key: string, value: string | null): NewRecord => ({
    key: Buffer.from(key),
    value: value === null ? null : Buffer.from(value),
    timestamp: 1,
  });
  const batch = (offset: number, one: NewRecord, options: BatchOptions = {}) =>
    buildBatch([one], { ...options, baseOffset: offset, leaderEpoch: 0 });
  const play = (left: readonly Uint8Array[], options: BatchOptions = {}) => {
    const stage = new Stage(compaction);
    const log = new Log(stage, 1, "__table");
    log.add(batch(0, record("a", "1")));
    log.add(batch(1, record("b", "1"), options));
    log.add(batch(2, record("a", "2")));
    log.commit();
    log.compact(...left);
    return stage.violations;
  };
  const [a, b] = [batch(2, record("a", "2")), batch(1, record("b", "1"))];
  expect(play([b, a])).toEqual([]);
  expect(play([a])[0]).toContain("the last value of its key");
  expect(play([b, batch(2, record("a", "3"))])[0]).toContain("changes the record at 2");
  expect(play([a], { transactional: true, producer: { ...PRODUCER, sequence: 0 } })[0]).toContain(
    "of an open transaction",
  );
});

describe("compaction: a rewritten segment", () => {
  const batch = (offset: number, keys = ["x", "y"]) =>
    buildBatch(
      keys.map((key) => ({ key: Buffer.from(`${key}${offset}`), value: Buffer.from("value"), timestamp: 1 })),
      { baseOffset: offset, leaderEpoch: 0 },
    );
  const [a, b, c, d] = [batch(0), batch(2), batch(4), batch(6)];
  const size = a.length;
  const play = (torn: readonly [number, number], left: readonly Uint8Array[]) => {
    const stage = new Stage(compaction);
    const log = new Log(stage, 1, "__table");
    for (const one of [a, b, c]) log.add(one, 2);
    log.commit();
    log.tear(...torn);
    log.compact(...left);
    return stage.violations;
  };

  test.each([
    ["the first batch", [0, size]],
    ["a later batch", [size, 2 * size]],
    ["the records of a batch", [2 * size - 20, 2 * size]],
    ["one value", [2 * size - 4, 2 * size - 2]],
    ["the last batch", [2 * size, 3 * size]],
  ] as const)("may restore %s after a torn write", (_, torn) => {
    expect(play(torn, [a, b, c])).toEqual([]);
  });

  test.each([
    ["add a record outside the hole", [a, b, c, d], "adds a record at 6"],
    ["drop a batch after the hole", [a, b], "removes offset 4"],
    ["fill the hole with a part of its batch", [a, batch(2, ["x"]), c], "an altered batch at 2"],
  ])("must not %s", (_, left, text) => {
    expect(play([size, 2 * size], left)).toEqual([expect.stringContaining(text)]);
  });

  test("must not restore a record that compaction has removed", () => {
    const stage = new Stage(compaction);
    const [leader, follower] = [new Log(stage, 1, "__table"), new Log(stage, 2, "__table")];
    for (const one of [a, b, c]) leader.add(one, 2);
    follower.add(a, 4);
    follower.add(c, 2);
    follower.compact(a, b, c);
    expect(stage.violations).toEqual([expect.stringContaining("adds a record at 2")]);
  });
});
