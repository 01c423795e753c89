/** A replica that has crashed is compared with another eligible one before it leads. */
import { expect } from "vitest";
import { decodeJournal } from "../../../../src/broker/log/journal/journal-format.js";
import { deleteRecords } from "../../../../src/client/admin/topics.js";
import { splitBatches } from "../../../../src/protocol/records/batch.js";
import { DATA } from "../../../../src/testing/simulator/cluster/node.js";
import { unregisterBroker } from "../../../../src/tools/cluster/brokers.js";
import { withClient } from "./stage/commands.js";
import { scenario } from "./stage/scenario.js";

type On = Parameters<Parameters<typeof scenario>[2]>[0];

const SEGMENT = `${DATA}/t-0/${"0".repeat(20)}.log`;
const JOURNAL = `${DATA}/kontiki-journal`;
const RAFT = { nodes: 5, replicas: [1, 2, 3], minIsr: 2, controller: 5 };
const ZOOKEEPER = { nodes: 4, replicas: [1, 2, 3], minIsr: 2, coordination: "zookeeper" } as const;

/** Brokers 2 and 3 lose power together, and are the only eligible replicas. Broker 1 is back, but lacks records. */
async function outage(on: On, records = 3, checkpointed = 0): Promise<void> {
  on.kill(1);
  await on.until("two are in sync", () => on.isr().length === 2 && on.replica(2)?.role === "leader");
  for (let i = 0; i < records; i++) {
    await on.produce(`m${i}`);
    if (i + 1 === checkpointed) await on.pass(11_000);
  }
  on.powerLoss(2, 3);
  on.start(1);
  await on.until("there is no leader", () => on.isServing(1) && on.isFenced(2) && on.isFenced(3), 60_000);
  expect([...on.isr(), ...on.elr()].sort()).toEqual([2, 3]);
}

/** Leaves broker 1 as the only eligible replica, if min.insync.replicas is 1. */
async function shrinkToFirst(on: On): Promise<void> {
  on.kill(2, 3);
  await on.until(
    "one is in sync",
    () => on.isr().length + on.elr().length === 1 && on.isFenced(2) && on.isFenced(3),
    60_000,
  );
  expect([on.isr(), on.elr()]).toEqual([[1], []]);
}

function damage(on: On, id: number, path: string, change: (bytes: Buffer) => Buffer): void {
  const { disk } = on.stage.cluster.node(id).machine;
  const bytes = disk.durable(path);
  if (bytes === null) throw new Error(`node ${id} has ${path}`);
  on.stage.damaged.add(id);
  disk.replaceFile(path, change(Buffer.from(bytes)));
}

const damageLastBatch = (on: On, id: number) => damage(on, id, SEGMENT, (bytes) => bytes.fill(9, bytes.length - 2));
const dropLastBatch = (on: On, id: number) =>
  damage(on, id, SEGMENT, (bytes) => bytes.subarray(0, splitBatches(bytes).spans.at(-1)?.position));
/** A torn write after the last acknowledged batch, so that electing the replica loses nothing. */
const tear = (on: On, id: number) => damage(on, id, SEGMENT, (bytes) => Buffer.concat([bytes, bytes.subarray(0, 30)]));
const journalEnd = (bytes: Buffer) => decodeJournal(bytes).end;

const DAMAGES: readonly (readonly [name: string, records: number, cause: (on: On, id: number) => void])[] = [
  ["a damaged last batch", 3, damageLastBatch],
  ["a segment that ends within a batch", 3, (on, id) => damage(on, id, SEGMENT, (bytes) => bytes.subarray(0, -5))],
  ["no segment", 3, (on, id) => on.loseFiles([id], /t-0\/\d+\.log$/)],
  [
    "a damaged last journal frame",
    40,
    (on, id) => damage(on, id, JOURNAL, (bytes) => bytes.fill(9, journalEnd(bytes) - 8, journalEnd(bytes))),
  ],
  ["a shortened journal", 40, (on, id) => damage(on, id, JOURNAL, (bytes) => bytes.subarray(0, journalEnd(bytes) - 8))],
  ["no journal", 40, (on, id) => on.loseFiles([id], /kontiki-journal(-2)?$/)],
];

/**
 * An intact batch after a gap, which recovery truncates. The replica reports a loss, although its log has all records.
 */
const tearDoubtfully = (on: On, id: number) =>
  damage(on, id, SEGMENT, (bytes) => {
    const next = Buffer.from(bytes.subarray(splitBatches(bytes).spans.at(-1)?.position));
    next.writeBigInt64BE(next.readBigInt64BE(0) + 2n, 0);
    return Buffer.concat([bytes, Buffer.alloc(next.length), next]);
  });
/**
 * A corrupt batch below the recovery point is kept. Without the leader epoch file, recovery reads the batch and detects
 * the corruption.
 */
function damageFirstBatch(on: On, id: number): void {
  on.loseFiles([id], /t-0\/leader-epoch-checkpoint$/);
  damage(on, id, SEGMENT, (bytes) => {
    const end = splitBatches(bytes).spans[1]?.position ?? 0;
    return bytes.fill(9, end - 2, end);
  });
}
const LOSSES = [
  ["a doubtful tail", tearDoubtfully],
  ["a corrupt first batch", damageFirstBatch],
] as const;

/** Broker 1 is the only eligible replica, and has lost the last two leader epochs. All brokers are down. */
async function loseTwoEpochs(on: On): Promise<void> {
  await on.produce("m0");
  for (const id of [1, 2]) {
    on.kill(id);
    await on.until("another leads", () => on.replica(3 - id)?.role === "leader", 60_000);
    on.start(id);
    await on.until("all are in sync", () => on.isServing(id) && on.isr().length === 3, 60_000);
    await on.produce(`m${id}`);
  }
  await shrinkToFirst(on);
  on.powerLoss(1);
  for (let i = 0; i < 2; i++) dropLastBatch(on, 1);
}

async function expectCompleteCopies(on: On, leader: number): Promise<void> {
  await on.until("there is a leader", () => on.leader() !== null, 1_000);
  expect(on.leader()).toBe(leader);
  await on.until("all are in sync", () => on.isr().length === 3, 60_000);
  expect([on.partition().unchecked, ...[1, 2, 3].map((id) => on.replica(id)?.end)]).toEqual([undefined, 3, 3, 3]);
}

async function startAlone(on: On, id: number): Promise<void> {
  on.start(id);
  await on.until(`broker ${id} serves`, () => on.isServing(id));
}

const run = <T>(on: On, command: Parameters<typeof withClient<T>>[1]) =>
  on.end(
    "the command has ended",
    on.begin("a command", () => withClient(on, command, 2_000)),
  );

async function stop(on: On, id: number): Promise<void> {
  const node = on.stage.cluster.node(id);
  const { current } = node;
  node.stop();
  await on.until(`broker ${id} has stopped`, () => current?.process.ended === true && on.isFenced(id), 60_000);
}

for (const cast of [RAFT, ZOOKEEPER]) {
  const mode = "coordination" in cast ? "ZooKeeper" : "Raft";

  for (const [i, [name, records, cause]] of DAMAGES.entries()) {
    const [damaged, intact] = (i % 2 === 0) === (mode === "Raft") ? [2, 3] : [3, 2];
    scenario(`${mode}: a replica with ${name} waits for one that boots later`, cast, async (on) => {
      await outage(on, records);
      cause(on, damaged);
      await startAlone(on, damaged);
      expect(on.replica(damaged)?.end).toBeLessThan(records);
      await on.pass(15_000);
      expect(on.leader()).toBeNull();
      on.start(intact);
      await on.until("there is a leader", () => on.leader() !== null);
      expect(on.leader()).toBe(intact);
    });
  }

  for (const [name, cause] of LOSSES)
    for (const order of [
      [2, 3],
      [3, 2],
    ])
      scenario(
        `${mode}: a replica that reports ${name} leads if it has more, in the order ${order}`,
        cast,
        async (on) => {
          await outage(on, 3, 2);
          damageLastBatch(on, 2);
          cause(on, 3);
          for (const id of order) await startAlone(on, id);
          await expectCompleteCopies(on, 3);
        },
      );

  scenario(`${mode}: a replica that reports a loss does not lead with an equal log`, cast, async (on) => {
    await outage(on, 3, 2);
    damageFirstBatch(on, 3);
    for (const id of [3, 2]) await startAlone(on, id);
    await expectCompleteCopies(on, 2);
  });

  scenario(`${mode}: a replica that has reported a loss is awaited while it is down`, cast, async (on) => {
    await outage(on);
    tearDoubtfully(on, 3);
    await startAlone(on, 3);
    on.kill(3);
    await on.until("it is fenced", () => on.isFenced(3), 60_000);
    damageLastBatch(on, 2);
    await startAlone(on, 2);
    await on.pass(15_000);
    expect(on.leader()).toBeNull();
    await startAlone(on, 3);
    await expectCompleteCopies(on, 3);
  });

  scenario(`${mode}: a shortened log that looks intact waits without a timeout`, cast, async (on) => {
    await outage(on);
    dropLastBatch(on, 2);
    await startAlone(on, 2);
    for (let i = 0; i < 12; i++) await on.pass(29_900);
    expect(on.leader()).toBeNull();
    on.start(3);
    await on.until("there is a leader", () => on.leader() !== null);
    expect(on.leader()).toBe(3);
  });

  const alone = { ...cast, minIsr: 1 };

  scenario(`${mode}: the only eligible replica is compared with those that run`, alone, async (on) => {
    for (const value of ["m0", "m1", "m2"]) await on.produce(value);
    await shrinkToFirst(on);
    on.powerLoss(1);
    dropLastBatch(on, 1);
    for (const id of [2, 3, 1]) await startAlone(on, id);
    await expectCompleteCopies(on, 2);
  });

  scenario(`${mode}: a replica that has lost two leader epochs does not lead`, alone, async (on) => {
    await loseTwoEpochs(on);
    for (const id of [2, 3, 1]) await startAlone(on, id);
    await expectCompleteCopies(on, 2);
  });

  scenario(
    `${mode}: an ineligible replica that missed a DeleteRecords applies it before it leads`,
    alone,
    async (on) => {
      for (const value of ["m0", "m1", "m2"]) await on.produce(value);
      await shrinkToFirst(on);
      const partitions = [{ topic: "t", partition: 0, offset: 1 }];
      expect(await run(on, (client) => deleteRecords(client, partitions))).toMatchObject([{ error: "NONE" }]);
      on.powerLoss(1);
      dropLastBatch(on, 1);
      for (const id of [2, 3, 1]) await startAlone(on, id);
      await expectCompleteCopies(on, 2);
      expect([1, 2, 3].map((id) => on.replica(id)?.start)).toEqual([1, 1, 1]);
      on.acknowledged.shift();
    },
  );

  scenario(`${mode}: the mark survives a restart of the broker, and a change of controller`, cast, async (on) => {
    await outage(on);
    damageLastBatch(on, 2);
    await startAlone(on, 2);
    await stop(on, 2);
    await startAlone(on, 2);
    const first = on.controller() ?? 0;
    on.kill(first);
    on.start(first);
    await on.pass(20_000);
    expect(on.controller()).not.toBeNull();
    expect([on.leader(), on.partition().unchecked]).toEqual([null, { replicas: [2], hasDiscarded: true }]);
  });

  scenario(`${mode}: the only eligible replica does not wait for those that are down`, alone, async (on) => {
    await shrinkToFirst(on);
    await on.produce("m0");
    on.powerLoss(1);
    tear(on, 1);
    await startAlone(on, 1);
    await on.until("it leads", () => on.leader() === 1, 200);
  });

  for (const minIsr of [1, 2])
    for (const dead of [1, 2, 3])
      scenario(
        `${mode}: after a power cut with min ISR ${minIsr}, the others resume without broker ${dead}`,
        { ...cast, minIsr },
        async (on) => {
          await on.produce("m0");
          const all = on.stage.cluster.nodes.map(({ id }) => id);
          const { leaderEpoch } = on.partition();
          on.powerLoss(...all);
          await on.pass(1_000);
          on.start(...all.filter((id) => id !== dead));
          const isLed = () => ![null, dead].includes(on.leader()) && on.partition().leaderEpoch > leaderEpoch;
          await on.until("two are in sync", () => on.controller() !== null && isLed() && on.isr().length === 2, 30_000);
          await on.produce("m1");
        },
      );

  for (const file of ["corrupt", "missing"])
    scenario(`${mode}: a ${file} start checkpoint restores no deleted record`, cast, async (on) => {
      for (const value of ["m0", "m1", "m2"]) await on.produce(value);
      const partitions = [{ topic: "t", partition: 0, offset: 1 }];
      expect(await run(on, (client) => deleteRecords(client, partitions))).toMatchObject([{ error: "NONE" }]);
      for (const id of [3, 2, 1]) await stop(on, id);
      on.loseFiles([1], /t-0\/leader-epoch-checkpoint$/); // which also has the start
      if (file === "missing") on.loseFiles([1], /log-start-offset-checkpoint$/);
      else damage(on, 1, `${DATA}/log-start-offset-checkpoint`, (bytes) => bytes.fill(9, 4, 5));
      await startAlone(on, 1);
      await on.pass(1_000);
      expect(on.leader()).toBeNull();
      for (const id of [2, 3]) await startAlone(on, id);
      await on.until("all are in sync", () => on.isr().length === 3, 60_000);
      expect([1, 2, 3].map((id) => on.replica(id)?.start)).toEqual([1, 1, 1]);
      on.acknowledged.shift();
    });

  for (const damaged of [1, 2])
    scenario(
      `${mode}: replicas that restart before they are fenced do not follow the shortened log of broker ${damaged}`,
      { ...cast, replicas: [1, 2] },
      async (on) => {
        await on.produce("m1");
        await on.produce("m2");
        const { leaderEpoch } = on.partition();
        on.powerLoss(1, 2);
        dropLastBatch(on, damaged);
        on.start(1, 2);
        const isLed = () => on.partition().leaderEpoch > leaderEpoch && on.replica(on.leader() ?? 1)?.role === "leader";
        await on.until("a new process leads", isLed, 5_000);
        expect(on.leader()).toBe(3 - damaged);
      },
    );

  scenario(`${mode}: unregistering the awaited broker ends the wait`, cast, async (on) => {
    await outage(on);
    tear(on, 2);
    await startAlone(on, 2);
    expect(on.isr()).toEqual([3]);
    await run(on, (client) => unregisterBroker(client, 3));
    await on.until("it leads", () => on.leader() === 2, 1_000);
  });
}

scenario(
  "a comparison waits for no heartbeat",
  { ...RAFT, settings: { "broker.heartbeat.interval.ms": "2000", "broker.session.timeout.ms": "9000" } },
  async (on) => {
    await outage(on);
    await startAlone(on, 2);
    await startAlone(on, 3);
    await on.until("there is a leader", () => on.leader() !== null, 100);
  },
);

const ONLY_REPLICA = { ...RAFT, replicas: [1], minIsr: 1 };

scenario("an only replica restores no deleted record after losing its start checkpoint", ONLY_REPLICA, async (on) => {
  for (const value of ["m0", "m1", "m2"]) await on.produce(value);
  await run(on, (client) => deleteRecords(client, [{ topic: "t", partition: 0, offset: 2 }]));
  await stop(on, 1);
  on.loseFiles([1], /log-start-offset-checkpoint$/);
  await startAlone(on, 1);
  await on.until("it leads", () => on.replica(1)?.role === "leader");
  expect(on.replica(1)?.start).toBe(2);
  on.acknowledged.splice(0, 2);
});

scenario("an only replica stays offline while its directory is missing", ONLY_REPLICA, async (on) => {
  await on.produce("m0");
  await stop(on, 1);
  const { tree } = on.stage.cluster.node(1).machine.disk;
  on.stage.damaged.add(1);
  tree.rename(`${DATA}/t-0`, "/t-0");
  for (let starts = 0; starts < 2; starts++) {
    await startAlone(on, 1);
    await on.pass(10_000);
    expect([on.leader(), on.replica(1)]).toEqual([null, null]);
    await stop(on, 1);
  }
  tree.rename("/t-0", `${DATA}/t-0`);
});
