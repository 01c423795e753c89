/** A broker starts without a log directory that it used before: it was removed from `log.dirs`, renamed or not mounted. */
import { afterEach, describe, expect, test } from "vitest";
import { alterPartitionReassignments } from "../../../../src/client/admin/reassignments.js";
import { SeededRandom } from "../../../../src/testing/sim-host/seeded-random.js";
import { status } from "../../../../src/tools/cluster/status.js";
import { explainPartition } from "../../../../src/tools/explain/explain.js";
import { giveUp } from "../../../../src/tools/give-up/accept-partition-data-loss.js";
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

async function reassign(replicas: readonly number[]): Promise<void> {
  const moves = stage.partitions().map(({ index }) => ({ topic: "t", partition: index, replicas }));
  await stage.withClient(1, (client) => alterPartitionReassignments(client, moves));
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
  ])("sole replicas in a directory that was %s stay offline until it is back", async (_, paths, settings) => {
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

  test("sole replicas stay offline while none of the broker's disks is mounted", async () => {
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

  test("a directory that is removed from all brokers at the same time loses no record", async () => {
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
    ["uses each of its two directories alone", ["/a"], [["/b"]]],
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

  async function expectRecoveryWith(paths: readonly string[]): Promise<void> {
    await restartWith(2, paths);
    await stage.inSync();
    await stage.expectAllRecords();
  }

  test("an outdated log does not lead after a start in which the current directory was offline", async () => {
    stage = await DiskCluster.make(3, { "kontiki.coordination": coordination, ...SETTINGS });
    stage.cluster.node(2).machine.disk.tree.mount("/c", 2 ** 30);
    await stage.create("t", 6, 2);
    await stage.write();
    await restartWith(2, ["/a", "/c"]);
    await stage.inSync();
    const alone = await leaveLastReplicasOnBroker2();
    const mount = stage.unmount(2, "/c");
    await stage.start();
    await expectLeaderless(alone);
    mount();
    await restartWith(2, ["/a", "/b"]);
    await expectLeaderless(alone);
    const move = { topic: "t", partition: alone[0] ?? -1, path: "/a" };
    expect((await stage.replicas(2).moves.move(move)).message).toContain("may be outdated");
    await expectRecoveryWith(["/a", "/b", "/c"]);
  });

  test("outdated logs get no leader just because their old directory's list of log directories names it", async () => {
    await start(3, 2, SETTINGS);
    await restartWith(2, ["/data/x", "/data/y"]);
    await stage.inSync();
    const inY = stage.held(2, "/data/y");
    const alone = await leaveLastReplicasOnBroker2();
    expect(alone.filter((partition) => inY.includes(partition))).not.toEqual([]);
    stage.setLogDirs(2, ["/b", "/data/x"]);
    await stage.start();
    await expectLeaderless(alone.filter((partition) => inY.includes(partition)));
    await expectRecoveryWith(["/b", "/data/x", "/data/y"]);
  });

  test("each of several missing directories restores its own partitions and no others when it returns", async () => {
    await start(3, 2, SETTINGS);
    await restartWith(2, ["/data/x", "/data/y"]);
    await stage.inSync();
    const inX = stage.held(2, "/data/x");
    const alone = await leaveLastReplicasOnBroker2();
    stage.setLogDirs(2, ["/b"]);
    await stage.start();
    await expectLeaderless(alone);
    await restartWith(2, ["/b", "/data/y"]);
    await expectLeaderless(alone.filter((partition) => inX.includes(partition)));
    await expectRecoveryWith(["/b", "/data/x", "/data/y"]);
  });

  test("a replica that becomes the last one during a cold start does not lead with an outdated log", async () => {
    await start(3, 3, { "min.insync.replicas": "2", "cordoned.log.dirs": "/a" });
    const restartAll = async (paths: readonly string[]) => {
      for (const id of [1, 2, 3]) stage.down(id);
      for (const id of [1, 2, 3]) stage.setLogDirs(id, paths);
      await stage.start();
    };
    for (const id of [1, 2, 3]) await restartWith(id, ["/a", "/data/typo"]).then(() => stage.inSync());
    await stage.write();
    for (const paths of [["/a"], ["/a", "/b"]]) {
      await restartAll(paths);
      await expectLeaderless([0, 1, 2, 3, 4, 5]);
    }
    await restartAll(["/a", "/b", "/data/typo"]);
    await stage.inSync();
    await stage.expectAllRecords();
  });

  test("the last in-sync replica leads once its disk is back, even if the broker's other disk is missing then", async () => {
    await start(3, 3, { "min.insync.replicas": "2", "cordoned.log.dirs": "/a" });
    let mount = (): void => undefined;
    for (const id of [3, 2, 1]) await stage.restart(id, () => (mount = stage.unmount(id, "/b")));
    await expectLeaderless([0, 1, 2, 3, 4, 5]);
    await stage.restart(1, () => [mount(), stage.unmount(1, "/a")]);
    await stage.until("it leads", () => stage.partitions().every(({ leader }) => leader === 1));
    await stage.expectAllRecords();
  });

  test("no disk is replaced while all eligible replicas are offline", async () => {
    await start(3, 3, { "min.insync.replicas": "2", "cordoned.log.dirs": "/a" });
    for (const id of [1, 2, 3]) stage.down(id);
    for (const id of [1, 2, 3]) stage.unmount(id, "/b");
    await stage.start();
    await expectLeaderless([0, 1, 2, 3, 4, 5]);
    const eligible = new Set(stage.partitions().flatMap((p) => [...p.isr, ...p.elr]));
    expect(eligible.size).toBeGreaterThan(1);
    for (const id of eligible) expect(await stage.replicas(id).replaceDirectory("/b")).toMatchObject({ ok: false });
  });

  test("a replacement disk is registered even if the failed disk had no replicas", async () => {
    await start(1, 1, { "cordoned.log.dirs": "/b" });
    await stage.restart(1, () => stage.unmount(1, "/b"));
    expect(await stage.replicas(1).replaceDirectory("/b")).toMatchObject({ ok: true });
    await stage.until(
      "the new directory is registered",
      () => stage.image.broker(1 as never)?.directories.length === 2,
    );
  });

  test("a failed disk's log is outdated after its replica was moved away and back", async () => {
    await start(2, 2, SETTINGS);
    stage.volume(2, "/b").failed = true;
    await stage.write();
    await stage.until("the disk is offline", () => stage.withCondition(2, "offline").length === 6);
    for (const replicas of [[1], [2]]) {
      await reassign(replicas);
      await stage.until("they have moved", () =>
        stage.partitions().every((p) => p.replicas.join() === replicas.join()),
      );
    }
    await stage.write();
    await stage.restart(2, () => {
      stage.volume(2, "/b").failed = false;
      stage.setLogDirs(2, ["/b"]);
    });
    await expectLeaderless([0, 1, 2, 3, 4, 5]);
    await expectRecoveryWith(["/a", "/b"]);
  });

  test("a disk that fails while a log is created on it is removed from the broker's registration", async () => {
    await start(1, 1, { "cordoned.log.dirs": "/a" });
    const { directories } = stage.replicas(1);
    const place = directories.assignDirectory.bind(directories);
    directories.assignDirectory = (name) => place(name).finally(() => (stage.volume(1, "/b").failed = true));
    await stage.create("u", 1, 1);
    await stage.until("it is not registered", () => stage.image.broker(1 as never)?.directories.length === 1);
    await stage.write("u");
    await stage.expectAllRecords("u");
  });

  test("the copy on a disk that fails at the end of a move is outdated", async () => {
    await start(1, 1);
    const [partition = -1] = stage.held(1, "/a");
    const { directories, moves } = stage.replicas(1);
    const checkpoints = directories.byPath("/b")?.services.checkpoints;
    if (checkpoints === undefined) throw new Error("/b is offline");
    const save = checkpoints.saveLogStart.bind(checkpoints);
    checkpoints.saveLogStart = (...what) => {
      stage.volume(1, "/b").failed = true; // the copy has its final name, and the original is still in use
      return save(...what);
    };
    await moves.move({ topic: "t", partition, path: "/b" });
    await stage.until("the disk is offline", () => stage.withCondition(1, "offline").length === 3);
    await stage.sim.sleep(5_000);
    expect(leaderless()).not.toContain(partition);
    await stage.restart(1, () => {
      stage.volume(1, "/b").failed = false;
      stage.setLogDirs(1, ["/b"]);
    });
    await stage.sim.sleep(5_000);
    expect(leaderless()).toContain(partition);
    await restartWith(1, ["/a", "/b"]);
    await stage.inSync();
    await stage.expectAllRecords();
  });

  test("a disk that fails while a log is deleted from it is removed from the broker's registration", async () => {
    await start(2, 2, SETTINGS);
    const directory = stage.replicas(2).directories.byPath("/b");
    if (directory === null) throw new Error("/b is offline");
    const deleteLog = directory.deleteLog.bind(directory);
    directory.deleteLog = (log) => {
      stage.volume(2, "/b").failed = true;
      return deleteLog(log);
    };
    await reassign([1]);
    await stage.until("it is not registered", () => stage.image.broker(2 as never)?.directories.length === 1);
    await stage.expectAllRecords();
  });

  test.each([1, 2])("random changes of log.dirs lose no acknowledged record: seed %i", async (seed) => {
    const random = SeededRandom.from(`${coordination} ${seed}`);
    const all = ["/a", "/b", "/data/x", "/data/y"];
    await start(3, 2, { "min.insync.replicas": "1" });
    const draw = () => [...new Set([random.pick(all), random.pick(all)])];
    for (let round = 0; round < 2; round++) {
      await restartWith(2, draw());
      await stage.inSync();
      await leaveLastReplicasOnBroker2();
      stage.setLogDirs(2, draw());
      await stage.start();
      for (let i = 0; i < 3; i++) await restartWith(2, draw()).then(() => stage.sim.sleep(random.pick([0, 3_000])));
      await expectRecoveryWith(all);
    }
  });

  test("a disk that returns after its loss was accepted leads only after an operator accepts loss again", async () => {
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
    expect(JSON.stringify(await stage.replicas(2).replaceDirectory("/b"))).toContain("may have the last complete copy");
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
