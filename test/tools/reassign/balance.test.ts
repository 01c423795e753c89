/** `brokers balance` and `brokers drain` in a simulated cluster whose brokers have two disks each. */
import { expect, onTestFinished, test } from "vitest";
import type { KafkaClient } from "../../../src/client/cluster/single-broker-client.js";
import { balanceBrokers } from "../../../src/tools/reassign/balance.js";
import { drainBrokers } from "../../../src/tools/reassign/drain.js";
import { moveTopic } from "../../../src/tools/reassign/move-topic.js";
import { writeRecord } from "../../../src/client/producer/write-record.js";
import { DiskCluster } from "../../broker/replication/disks/stage.js";

/** Six partitions, of which the two that broker 1 leads have all records. */
async function skewed(replicas: number) {
  const stage = await DiskCluster.make(3, { "auto.leader.rebalance.enable": "false" });
  onTestFinished(() => stage.end());
  const run = <T>(work: (client: KafkaClient) => Promise<T>) => stage.withClient(1, work);
  await stage.create("t", 6, replicas);
  const busy = stage.partitions().flatMap(({ leader, index }) => (leader === 1 ? index : []));
  for (const partition of [...busy, ...busy])
    await run((client) => writeRecord(client, "t", { partition, key: null, value: Buffer.alloc(600_000) }));
  return { stage, run, busy, leaders: () => new Set(busy.map((i) => stage.leaderOf("t", i))) };
}

test("a large replica moves to the log directory that stays within the limit, and only once", async () => {
  const { stage, run, busy, leaders } = await skewed(1);
  // The broker itself would choose /a, which has more free bytes but is 90 % full.
  for (const id of [1, 2, 3]) Object.assign(stage.volume(id, "/a"), { capacityBytes: 2e10, usedBytes: 18e9 });
  const { text, data } = await run(balanceBrokers);
  expect(text).toMatch(/^ *1 .* 2\.\d+ MiB -> 1\.\d+ MiB/m);
  expect(data).toMatchObject({ usage: { length: 3 } });
  expect(leaders().size).toBe(2);
  expect([2, 3].flatMap((id) => stage.held(id, "/b")).filter((i) => busy.includes(i))).toHaveLength(1);
  expect((await run((client) => drainBrokers(client, [1], { dryRun: true }))).text).toContain(
    "would move off broker 1",
  );
  const again = await run(balanceBrokers);
  expect(again.data).toMatchObject({ moves: [] });
  expect(again.text).not.toContain("cordoned");
});

test("busy partitions get different leaders without a copy, but not while a broker is down", async () => {
  const { stage, run, leaders } = await skewed(3);
  stage.cluster.node(3).stop();
  await stage.until("broker 3 has stopped", () => !stage.cluster.node(3).isUp);
  const early = await run(balanceBrokers);
  expect(early.data).toMatchObject({ moves: [] });
  expect(early.text).toContain("skipped broker 3");
  stage.cluster.node(3).start();
  await stage.inSync();
  await stage.until("broker 3 is ready", () => stage.isReady(3));
  expect(await run(balanceBrokers)).toMatchObject({ exitCode: 0, data: { replicas: 0 } });
  expect(leaders().size).toBe(2);
  expect((await run(balanceBrokers)).data).toMatchObject({ moves: [] });
});

test("nothing moves during another reassignment", async () => {
  const { run } = await skewed(1);
  await run((client) => moveTopic(client, "t", { to: [2], replicas: null, throttle: 1_000, wait: false }));
  expect(await run(balanceBrokers)).toMatchObject({ exitCode: 1, data: { moves: [] } });
});
