/** What retention by time, retention by size and DeleteRecords delete under each cleanup.policy. */
import { afterEach, expect, test } from "vitest";
import { epoch as toEpoch, type Uuid } from "../../../src/platform/base/branded-id-types.js";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";
import { HandCluster } from "./brokers.js";

/** Long enough for retention to check each log many times. */
const ROUNDS_MS = 1_000;

let cluster: HandCluster;
afterEach(() => cluster.end());

test('retention applies only if cleanup.policy includes "delete", and DeleteRecords is rejected for compact-only topics', async () => {
  cluster = await HandCluster.make([1]);
  cluster.settings.set("log.retention.check.interval.ms", 10);
  const policies = ["", "compact", "compact,delete", "delete"];
  const ids = policies.map((_, i) =>
    cluster.topic(`t${i}`, { replicas: [1], settings: { "internal.segment.bytes": "200" } }),
  );
  await cluster.until(() => policies.every((_, i) => cluster.state(1, `t${i}`).role === "leader"), "leads");
  for (const id of ids)
    for (let i = 0; i < 4; i++) expect((await cluster.produce(1, id, [`value ${i}`.padEnd(50)])).error).toBe("NONE");
  const starts = () => policies.map((_, i) => cluster.state(1, `t${i}`).start);
  expect(starts()).toEqual([0, 0, 0, 0]);
  cluster.write(
    policies.map((policy, i) => ({
      kind: "config-changed",
      type: "topic",
      name: `t${i}`,
      changes: [
        { name: "cleanup.policy", value: policy },
        { name: "retention.bytes", value: "0" },
      ],
    })),
  );
  await cluster.sim.sleep(ROUNDS_MS);
  expect(starts().map((start) => start > 0)).toEqual([false, false, true, true]);

  const deleted = await Promise.all(
    ids.map((topicId) =>
      cluster.broker(1).manager.deleteRecords({ topicId, partition: 0 }, { before: -1n, timeoutMs: 10_000 }),
    ),
  );
  expect(deleted.map((one) => one.error)).toEqual(["NONE", "POLICY_VIOLATION", "NONE", "NONE"]);
  expect(starts()).toEqual([4, 0, 4, 4]);
});

test("retention does not delete committed offsets, even if their topic was auto-created without a cleanup policy", async () => {
  cluster = await HandCluster.make([1]);
  cluster.settings.set("log.retention.check.interval.ms", 10);
  const names = ["__consumer_offsets", "z"];
  const ids = names.map((name) =>
    cluster.topic(name, { replicas: [1], settings: { "internal.segment.bytes": "200" } }),
  ) as [Uuid, Uuid];
  await cluster.until(() => names.every((name) => cluster.state(1, name).role === "leader"), "leads");
  const own = cluster
    .broker(1)
    .manager.leaderLog("__consumer_offsets", 0, toEpoch(cluster.state(1, "__consumer_offsets").epoch));
  for (let i = 0; i < 4; i++) {
    const value = `value ${i}`.padEnd(50);
    expect((await cluster.produce(1, ids[1], [value])).error).toBe("NONE");
    expect(
      own?.append(buildBatch([{ key: Buffer.from("group"), value: Buffer.from(value), timestamp: cluster.wallMs(1) }])),
    ).toMatchObject({ ok: true });
  }
  cluster.write(
    names.map((name) => ({
      kind: "config-changed",
      type: "topic",
      name,
      changes: [{ name: "retention.bytes", value: "0" }],
    })),
  );
  await cluster.sim.sleep(ROUNDS_MS);
  expect(cluster.state(1, "z").start).toBeGreaterThan(0);
  expect(cluster.state(1, "__consumer_offsets").start).toBe(0);
  cluster.write([
    {
      kind: "config-changed",
      type: "topic",
      name: "__consumer_offsets",
      changes: [{ name: "cleanup.policy", value: "compact,delete" }],
    },
  ]);
  await cluster.until(() => cluster.state(1, "__consumer_offsets").start > 0, "who asks for it gets it");
});

test("the first retention check does not wait for a whole interval, which each restart would begin again", async () => {
  cluster = await HandCluster.make([1]);
  const id = cluster.topic("t", { replicas: [1], settings: { "retention.ms": "1000" } });
  await cluster.until(() => cluster.state(1).role === "leader", "leads");
  for (const check of ["after 30 s", "not again after 60 s"]) {
    await cluster.produce(1, id, ["value"]);
    await cluster.sim.sleep(31_000);
    expect(cluster.state(1).start, check).toBe(1);
  }
});

test.each(["log.initial.task.delay.ms", "log.retention.check.interval.ms"])(
  "a long %s suspends retention",
  async (name) => {
    cluster = await HandCluster.make([1]);
    cluster.settings.set(name, 400_000);
    const id = cluster.topic("t", { replicas: [1], settings: { "retention.ms": "1000" } });
    await cluster.until(() => cluster.state(1).role === "leader", "leads");
    await cluster.produce(1, id, ["value"]);
    await cluster.sim.sleep(390_000);
    expect(cluster.state(1).start).toBe(0);
    await cluster.sim.sleep(20_000);
    expect(cluster.state(1).start).toBe(1);
  },
);
