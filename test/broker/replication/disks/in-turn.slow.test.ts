/** A broker's disks fail and return in turn, while it has the only replica. */
import { afterEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { MOVING_IN, MOVING_OUT } from "../../../../src/broker/log/move/move-names.js";
import { LocalReplicas } from "../../../../src/broker/replication/local-replicas.js";
import { DiskFault } from "../../../../src/platform/world/disk.js";
import { alterTopic } from "../../../../src/tools/cluster/topics.js";
import { giveUp } from "../../../../src/tools/give-up/accept-partition-data-loss.js";
import { consume } from "../../../../src/tools/records/consume.js";
import { produce } from "../../../../src/tools/records/produce.js";
import { DiskCluster } from "./stage.js";

const SEGMENT = "/a/t-0/00000000000000000000.log";

let stage: DiskCluster;
afterEach(async () => {
  // A broker with one log directory halts on a disk fault.
  expect(stage.faults.filter((fault) => !(fault instanceof DiskFault))).toEqual([]);
  await stage.end();
});

const machine = () => stage.cluster.node(1).machine;
const paths = () => Array.from(machine().disk.tree.files(), ({ path }) => path);
const leader = () => stage.partitions()[0]?.leader;

/** Puts 60 records on /a. */
async function start(logDirs = ["/a", "/b"]): Promise<void> {
  stage = await DiskCluster.make(1, { "log.dirs": "/a" });
  machine().disk.tree.mount("/c", 2 ** 30);
  await stage.create("t", 1, 1);
  await stage.restart(1, () => stage.setLogDirs(1, logDirs));
  await stage.inSync();
  await stage.write();
}

async function restartWithout(failed: string | null): Promise<void> {
  await stage.restart(1, () => ["/a", "/b", "/c"].forEach((path) => (stage.volume(1, path).failed = path === failed)));
  await stage.sim.sleep(5_000);
}

describe("a log move", () => {
  /** Moves the log to /b, and lets a disk fail when both copies are marked. */
  async function moveUntilFailureOf(path: string): Promise<void> {
    const { moves, directories } = stage.replicas(1);
    const target = directories.byPath("/b");
    if (target === null) throw new Error("/b is offline");
    const adopt = target.adopt.bind(target);
    target.adopt = (log) => {
      adopt(log);
      expect(paths()).toEqual(expect.arrayContaining([`/a/t-0/${MOVING_OUT}`, `/b/t-0/${MOVING_IN}`]));
      stage.volume(1, path).failed = true;
    };
    await moves.move({ topic: "t", partition: 0, path: "/b" });
    await stage.until("the disk is offline", () => directories.byPath(path) === null);
    await stage.sim.sleep(1_000);
  }

  test.each([[["/a"]], [["/b", "/a"]], [["/c"]]])("whose target fails survives starts without %j", async (failures) => {
    await start(["/a", "/b", "/c"]);
    await moveUntilFailureOf("/b");
    for (const failed of failures) {
      await restartWithout(failed);
      expect(leader()).toBeNull();
    }
    await restartWithout(null);
    await stage.inSync();
    await stage.expectAllRecords();
  });

  test("whose target fails survives a third disk that was offline all along", async () => {
    await start(["/a", "/b", "/c"]);
    await restartWithout("/c");
    await moveUntilFailureOf("/b");
    await restartWithout("/c");
    await restartWithout(null);
    await stage.inSync();
    await stage.expectAllRecords();
  });

  test.each(["/a", "/b", "/c"])("whose target fails survives the temporary removal of %s", async (removed) => {
    const all = ["/a", "/b", "/c"];
    await start(all);
    await moveUntilFailureOf("/b");
    stage.setLogDirs(
      1,
      all.filter((path) => path !== removed),
    );
    await restartWithout(null);
    await stage.restart(1, () => stage.setLogDirs(1, all));
    await stage.inSync();
    await stage.expectAllRecords();
  });

  test.each([[["/a", "/b"]], [["/a", "/b", "/c"]]])("resumes as advised if /c is lost, with %j", async (logDirs) => {
    await start(["/a", "/b", "/c"]);
    await moveUntilFailureOf("/b");
    stage.setLogDirs(1, logDirs);
    await restartWithout("/c");
    expect(leader()).toBeNull();
    const marker = /delete (\S+), and start the node/.exec(stage.lines.join("\n"))?.[1] ?? "";
    await stage.restart(1, () => machine().disk.tree.removeTree(marker));
    await stage.inSync();
    await stage.expectAllRecords();
  });

  /** Leaves an outdated, marked original on /a, which is the only log directory. */
  async function startWithoutTarget(): Promise<void> {
    await start();
    // The broker stops before the controller has learned that it continues without /a.
    const registration = vi.spyOn(LocalReplicas.prototype, "onLeftBehind").mockReturnValue();
    onTestFinished(() => registration.mockRestore());
    await moveUntilFailureOf("/a");
    await stage.write();
    stage.setLogDirs(1, ["/a"]);
    await restartWithout(null);
  }

  test("whose source fails does not resume from the original while the target is removed", async () => {
    await startWithoutTarget();
    expect(leader()).toBeNull();
    await restartWithout(null);
    expect(leader()).toBeNull();
    await stage.restart(1, () => stage.setLogDirs(1, ["/a", "/b"]));
    await stage.inSync();
    await stage.expectAllRecords();
  });

  test("keeps the original as a stray if the loss of the target is accepted", async () => {
    await startWithoutTarget();
    const options = { firstOffset: null, ask: () => Promise.resolve(true) };
    await stage.withClient(1, (client) => giveUp(client, [{ topic: "t", partition: 0 }], options));
    await stage.inSync();
    await stage.write();
    expect(paths().filter((path) => path.endsWith(MOVING_OUT))).toEqual([expect.stringContaining("-stray/")]);
  });
});

describe("a batch whose fsync has failed on a disk that could not store a marker", () => {
  /** Too large for the journal. */
  const LARGE = Array.from({ length: 60_000 }, (_, i) => (Math.imul(i, 2654435761) >>> 0).toString(36)).join("");

  async function send(value: string): Promise<void> {
    async function* input() {
      yield await Promise.resolve(Buffer.from(`k:${value}\n`));
    }
    await stage.withClient(1, (client) => produce(client, "t", input(), { keySeparator: ":" }));
  }

  /** @returns the producer's promise, which waits for a retry */
  async function failFsync(): Promise<{ readonly sending: Promise<void> }> {
    const { disk } = machine();
    const outcome = disk.syncOutcome.bind(disk);
    disk.syncOutcome = (volume) => {
      if (volume?.path === "/a" && (disk.cached(SEGMENT)?.length ?? 0) > 100_000) {
        volume.failed = true;
        disk.syncOutcome = outcome;
      }
      return outcome(volume);
    };
    const sending = send(LARGE);
    await stage.until("the fsync has failed", () => stage.volume(1, "/a").failed);
    await stage.sim.sleep(1_000);
    return { sending };
  }

  async function expectDurable(sending: Promise<void>): Promise<void> {
    await sending;
    await send("later");
    await stage.sim.sleep(5_000);
    machine().powerLoss();
    machine().powerOn();
    stage.cluster.node(1).start();
    await stage.until("it is ready", () => stage.isReady(1));
    await stage.inSync();
    const read: string[] = [];
    const show = (records: readonly { value: Uint8Array | null }[]) =>
      Promise.resolve(void read.push(...records.map(({ value }) => Buffer.from(value ?? []).toString())));
    await stage.withClient(1, (client) =>
      consume(client, "t", { from: "beginning", follow: false }, { show, note: () => undefined }),
    );
    expect(read.slice(60).map(({ length }) => length)).toEqual([LARGE.length, "later".length]);
  }

  test.each([[[null]], [["/b"]], [["/a", "/b"]]])("is durable after starts without %j", async (failures) => {
    await start();
    const { sending } = await failFsync();
    for (const failed of failures) await restartWithout(failed);
    await expectDurable(sending);
  });

  test("is durable after the other directory was removed", async () => {
    await start();
    const { sending } = await failFsync();
    stage.setLogDirs(1, ["/a"]);
    await restartWithout(null);
    await expectDurable(sending);
  });

  test("is durable on a topic that once was not", async () => {
    await start();
    for (const value of ["false", "true"]) {
      await stage.withClient(1, (client) => alterTopic(client, "t", { config: [["kontiki.acks.durable", value]] }));
      await stage.sim.sleep(2_000);
    }
    await restartWithout(null);
    const { sending } = await failFsync();
    await restartWithout("/b");
    await expectDurable(sending);
  });

  test("is durable if there is no other directory", async () => {
    await start(["/a"]);
    const { sending } = await failFsync();
    await stage.until("the node has stopped", () => !stage.cluster.node(1).isUp);
    stage.volume(1, "/a").failed = false;
    stage.cluster.node(1).start();
    await expectDurable(sending);
  });
});

test("a crash does not cause an idle segment to be rewritten", async () => {
  await start();
  await stage.sim.sleep(60_000);
  const modifiedMs = () => machine().disk.tree.findFile(SEGMENT)?.modifiedMs ?? NaN;
  const before = modifiedMs();
  machine().crash();
  await stage.sim.sleep(5_000);
  await stage.expectAllRecords();
  expect(modifiedMs() - before).toBe(0);
});
