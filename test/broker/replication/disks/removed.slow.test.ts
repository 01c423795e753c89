/** A broker starts without a log directory that it used before: it was removed from `log.dirs`, renamed or not mounted. */
import { afterEach, describe, expect, test } from "vitest";
import { status } from "../../../../src/tools/cluster/status.js";
import { explainPartition } from "../../../../src/tools/explain/explain.js";
import { giveUp } from "../../../../src/tools/give-up/give-up.js";
import { DiskCluster } from "./stage.js";

let stage: DiskCluster;
afterEach(async () => {
  expect(stage.faults).toEqual([]);
  await stage.end();
});

const leaderless = (topic = "t") => stage.partitions(topic).flatMap((p) => (p.leader === null ? p.index : []));
const restartWith = (id: number, paths: readonly string[]) => stage.restart(id, () => stage.setLogDirs(id, paths));

async function expectLeaderless(partitions: readonly number[], topic = "t"): Promise<void> {
  await stage.sim.sleep(5_000);
  expect(leaderless(topic)).toEqual(partitions);
}

async function acceptLoss(topic = "t"): Promise<void> {
  const partitions = leaderless(topic).map((partition) => ({ topic, partition }));
  const options = { firstOffset: null, ask: () => Promise.resolve(true) };
  await stage.withClient(1, (client) => giveUp(client, partitions, options));
  await stage.inSync(topic);
}

describe.each(["raft", "zookeeper"])("with %s", (coordination) => {
  async function start(nodes: number, replicas: number, settings: { [name: string]: string } = {}): Promise<void> {
    stage = await DiskCluster.make(nodes, { "kontiki.coordination": coordination, ...settings });
    await stage.create("t", 6, replicas);
    await stage.write();
  }

  test.each([
    ["removed from log.dirs", ["/a"], {}],
    ["replaced by a mistyped path", ["/a", "/data/typo"], {}],
    ["removed, with unclean elections enabled,", ["/a"], { "unclean.leader.election.enable": "true" }],
  ])("only replicas in a directory that was %s stay offline until it is back", async (_, paths, settings) => {
    await start(1, 1, settings);
    const onB = stage.held(1, "/b");
    for (let i = 0; i < 2; i++) {
      await restartWith(1, paths);
      await expectLeaderless(onB);
    }
    expect(stage.lines.filter((line) => /\/b was removed from log.dirs.*topics give-up/.test(line))).toHaveLength(2);
    await restartWith(1, ["/a", "/b"]);
    await stage.inSync();
    await stage.expectAllRecords();
  });

  test("only replicas stay offline while none of the broker's disks is mounted", async () => {
    await start(1, 1);
    let mounts: (() => void)[] = [];
    await stage.restart(1, () => (mounts = ["/a", "/b"].map((path) => stage.unmount(1, path))));
    await expectLeaderless([0, 1, 2, 3, 4, 5]);
    await stage.restart(1);
    await expectLeaderless([0, 1, 2, 3, 4, 5]);
    await stage.restart(1, () => mounts.forEach((mount) => mount()));
    await stage.inSync();
    await stage.expectAllRecords();
  });

  test.each([
    ["one directory", ["/a"], 3],
    ["all directories", ["/data/new"], 6],
  ])("after the loss of %s is accepted, the partitions restart at a higher offset", async (_, paths, count) => {
    await start(1, 1);
    await restartWith(1, paths);
    await stage.until("they are offline", () => stage.withCondition(1, "offline").length === count);
    const lost = leaderless();
    const report = await stage.withClient(1, (client) => status(client));
    expect(report.text).toContain("no leader: its log is missing on broker 1");
    expect(report.text).toContain("kontiki explain partition");
    const why = await stage.withClient(1, (client) =>
      explainPartition(client, { topic: "t", partition: lost[0] ?? -1 }),
    );
    expect(JSON.stringify(why)).toMatch(/add its directory to log\.dirs.*topics give-up/);
    await acceptLoss();
    await stage.restart(1);
    await stage.write();
    const jumped = [...stage.replicas(1).held].filter(({ log }) => log.end > 1e9).map(({ partition }) => partition);
    expect(jumped.sort()).toEqual(lost);
  });

  test("a directory that is removed from all brokers at once loses no record", async () => {
    await start(3, 3, { "min.insync.replicas": "2", "cordoned.log.dirs": "/a" });
    const restartAll = async (paths: readonly string[]) => {
      for (const id of [1, 2, 3]) stage.down(id);
      for (const id of [1, 2, 3]) stage.setLogDirs(id, paths);
      await stage.start();
    };
    await restartAll(["/a"]);
    await expectLeaderless([0, 1, 2, 3, 4, 5]);
    await restartAll(["/a", "/b"]);
    await stage.inSync();
    await stage.expectAllRecords();
  });

  test("a lagging replica replaces the missing last in-sync replica only when the loss is accepted", async () => {
    await start(3, 2, { "min.insync.replicas": "1" });
    const alone = await leaveLastReplicasOnBroker2();
    stage.setLogDirs(2, ["/data/new"]);
    await stage.start();
    await expectLeaderless(alone);
    await acceptLoss();
  });

  /** Broker 2 becomes the only in-sync replica of some partitions, acknowledges writes, and stops. */
  async function leaveLastReplicasOnBroker2(): Promise<readonly number[]> {
    stage.down(3);
    await stage.until("it is in no ISR", () => stage.partitions().every((p) => !p.isr.includes(3 as never)));
    await stage.write();
    const alone = stage.partitions().flatMap((p) => (p.isr.join() === "2" ? p.index : []));
    expect(alone).not.toEqual([]);
    stage.down(2);
    return alone;
  }

  const SETTINGS = { "min.insync.replicas": "1", "cordoned.log.dirs": "/a" };

  test.each([
    ["returns to its old disk", ["/data/typo"], [["/b"]]],
    ["starts on a third disk, and then on its old one", ["/data/typo"], [["/data/third"], ["/b"]]],
    ["swaps one directory for its old one", ["/a", "/data/typo"], [["/a", "/b"]]],
    ["removes one directory, and then adds its old one", ["/a", "/data/typo"], [["/a"], ["/a", "/b"]]],
  ])(
    "an outdated log does not count as the last replica if the broker %s",
    async (_, interim, [first = [], ...more]) => {
      await start(3, 2, SETTINGS);
      await restartWith(2, interim);
      await stage.inSync();
      const alone = await leaveLastReplicasOnBroker2();
      stage.setLogDirs(2, first);
      await stage.start();
      for (const paths of more) await restartWith(2, paths);
      await expectLeaderless(alone);
      await stage.restart(2);
      await expectLeaderless(alone);
      expect(stage.lines.join("\n")).toMatch(/may be outdated.*Add the previous directories to log.dirs/);
      expect((await stage.withClient(1, (client) => status(client))).text).toContain("its log is missing on broker 2");
      await restartWith(2, [...interim, "/b"]);
      await stage.inSync();
      await stage.expectAllRecords();
    },
  );

  test("a disk that returns after its loss was accepted leads only if that is accepted too", async () => {
    await start(1, 1, SETTINGS);
    await restartWith(1, ["/data/typo"]);
    await stage.until("they are offline", () => leaderless().length === 6);
    await acceptLoss();
    await restartWith(1, ["/b"]);
    await expectLeaderless([0, 1, 2, 3, 4, 5]);
    await acceptLoss();
    await stage.expectAllRecords();
  });

  test("a failed disk is not replaced while it may have the last complete replica", async () => {
    await start(3, 2, SETTINGS);
    const alone = await leaveLastReplicasOnBroker2();
    stage.setLogDirs(2, ["/a"]);
    await stage.start();
    await expectLeaderless(alone);
    await stage.restart(2, () => {
      stage.setLogDirs(2, ["/a", "/b"]);
      stage.volume(2, "/b").failed = true;
    });
    stage.unmount(2, "/b");
    expect(JSON.stringify(await stage.replicas(2).replaceDirectory("/b"))).toContain("has the last complete copy");
    await expectLeaderless(alone);
    await acceptLoss();
    expect(await stage.replicas(2).replaceDirectory("/b")).toMatchObject({ ok: true });
  });

  test("replicas that have a leader elsewhere are fetched again", async () => {
    await start(3, 3);
    await restartWith(2, ["/a"]);
    await stage.inSync();
    expect(stage.held(2, "/a")).toHaveLength(6);
    await stage.expectAllRecords();
  });

  test("a directory without replicas is removed without an error", async () => {
    await start(1, 1, { "cordoned.log.dirs": "/b" });
    await restartWith(1, ["/a"]);
    await stage.inSync();
    await stage.expectAllRecords();
    expect(stage.replicas(1).directories.removed).toEqual([]);
    expect(stage.lines.filter((line) => line.includes("give-up"))).toEqual([]);
  });

  test("a removed directory is remembered while another directory is offline", async () => {
    await start(1, 1);
    const onB = stage.held(1, "/b");
    stage.cluster.node(1).machine.disk.tree.mount("/c", 2 ** 30);
    await restartWith(1, ["/a", "/b", "/c"]);
    await stage.restart(1, () => {
      stage.setLogDirs(1, ["/a", "/c"]);
      stage.volume(1, "/c").failed = true;
    });
    await stage.restart(1, () => (stage.volume(1, "/c").failed = false));
    await expectLeaderless(onB);
  });
});
