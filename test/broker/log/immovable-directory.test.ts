/** A disk that can rename files but not directories, like overlayfs with directories of a lower layer. */
import { afterEach, describe, expect, test } from "vitest";
import { nodeId, uuid } from "../../../src/platform/base/branded-id-types.js";
import { override } from "../../../src/platform/base/method-override-proxy.js";
import { diskFault } from "../../../src/platform/host/disk/file-error-mapping.js";
import { openLogDirectory, type LogDirectory } from "../../../src/broker/log/directory/log-directory.js";
import { futureName, strayFuture } from "../../../src/broker/log/move/move-names.js";
import type { PartitionLog } from "../../../src/broker/log/partition-log.js";
import {
  readVote,
  setDirectoryAside,
  VoteLost,
  writeFirstVote,
} from "../../../src/controller/raft/store/raft-store.js";
import type { Machine } from "../../../src/testing/sim-host/machine.js";
import type { SimWorld } from "../../../src/testing/sim-host/sim-world.js";
import { LiveSimulation } from "../../testing/sim-host/live-simulation.js";
import * as twoDisks from "./move/two-disks.js";
import { append, openLog, SETTINGS, TOPIC_ID } from "./world.js";

const OTHER_ID = uuid("5-coZmVdSKiaOL20CqTqqA");
const EXDEV = Object.assign(new Error("EXDEV: cross-device link not permitted"), { code: "EXDEV" });

let sim: LiveSimulation;
afterEach(() => sim.close());

function immovable(machine: Machine, world: SimWorld, below: string): SimWorld {
  const rename = (from: string, to: string) =>
    from.startsWith(below) && machine.disk.tree.find(from)?.kind === "directory"
      ? Promise.reject(diskFault(EXDEV, from))
      : world.disk.rename(from, to);
  return override(world, { disk: override(world.disk, { rename }) });
}

function stage(seed = 1) {
  sim = new LiveSimulation({ seed });
  const machine = sim.machine("n1");
  const boot = () => {
    machine.powerOn();
    return immovable(machine, machine.start().world({ role: "broker" }), "/");
  };
  const open = (world = boot()) => openLogDirectory(world, { path: "/data", nodeId: nodeId(1), clusterId: "c" });
  /** The durable segments in all matching directories, by file name. */
  const segments = (folders: RegExp) =>
    machine.disk
      .durablePaths()
      .filter((path) => path.endsWith(".log") && folders.test(path.split("/")[2] ?? ""))
      .map((path) => `${path.split("/").at(-1)} ${Buffer.from(machine.disk.durable(path) ?? []).toString("hex")}`)
      .sort();
  const folders = () => [
    ...new Set(machine.disk.durablePaths().flatMap((path) => /^\/data\/(.*)\//.exec(path)?.[1] ?? [])),
  ];
  return { machine, boot, open, segments, folders };
}

/** Creates t-0 with several segments. */
async function filled(directory: LogDirectory): Promise<PartitionLog> {
  const log = await openLog(directory, { segmentBytes: 1_000 });
  for (let i = 0; i < 6; i++) append(log, { valueBytes: 400, fill: `${i}` });
  log.requestSync();
  await sim.until("it is synced", () => log.durableEnd === log.end);
  await directory.checkpoint();
  return log;
}

describe("a directory that cannot be renamed", () => {
  test("is deleted in place, and its name is free for a new log", async () => {
    const { open, folders } = stage();
    const directory = await open();
    await directory.deleteLog(await filled(directory));
    await directory.finishRemovals();
    expect(folders()).toEqual([]);
    const log = await openLog(directory);
    expect([log.end, log.recovery.lostBelowDurable]).toEqual([0, false]);
  });

  test("becomes a stray with all its segments when another topic needs its name", async () => {
    const { open, segments } = stage();
    const directory = await open();
    await (await filled(directory)).close();
    const before = segments(/^t-0$/);
    const log = await directory.openLog({
      topic: "t",
      partition: 0,
      topicId: OTHER_ID,
      settings: SETTINGS,
      durable: true,
    });
    expect([log.end, before.length, (await directory.usage()).strays.length]).toEqual([0, 3, 1]);
    expect(segments(/-stray$/)).toEqual(before);
  });

  test.each([
    ["on the source of a move is removed in place", "/a/", "/b/logs"],
    ["on the target of a move ends that move", "/b/", "/a/logs"],
  ])("%s, and no disk fails", async (_, below, home) => {
    sim = new LiveSimulation({ seed: 1 });
    const machine = twoDisks.machineOf(sim);
    const node = await twoDisks.start(immovable(machine, twoDisks.boot(machine), below));
    append(node.log);
    await node.moveTo("/b/logs");
    await sim.until("the move has ended", () => !node.isMoving() && twoDisks.foldersOn(machine).length === 1);
    expect([node.where(), twoDisks.foldersOn(machine), node.log.end]).toEqual([home, [`${home}/t-0`], 1]);
    expect(node.directories.online).toHaveLength(3);
  });

  test("is marked as a stray, with its data, if it holds the partial copy of an interrupted replica move", async () => {
    const { machine, boot, folders } = stage();
    const future = futureName({ topic: "t", partition: 0, topicId: TOPIC_ID });
    machine.disk.replaceFile(`/data/${future}/0.log`, Buffer.from("records"));
    const { disk } = boot();
    const stray = await strayFuture(disk, "/data", future, OTHER_ID);
    expect(folders()).toEqual([stray]);
    expect(Buffer.from(machine.disk.durable(`/data/${stray}/0.log`) ?? []).toString()).toBe("records");
  });

  test.each(["delete", "stray"] as const)(
    "is intact, or is a %s after the next start, whenever the node crashes",
    async (fate) => {
      const seen = new Set<string>();
      for (let calls = 1, isDone = false; !isDone; calls++) {
        const { machine, boot, open, segments, folders } = stage(calls);
        const world = boot();
        const directory = await open(world);
        const log = await filled(directory);
        await log.close();
        const before = segments(/^t-0$/);
        machine.crashAfter(calls, world, calls % 3 === 0 ? "kill" : "power");
        const leaving = fate === "delete" ? directory.deleteLog(log) : directory.moveToStray("t", 0);
        world.own(
          leaving.then(() => (isDone = true)),
          "a test's change",
        );
        await sim.until("its end, or the crash", () => isDone || world.halted);
        machine.crash();

        const next = await open();
        const found = await next.found();
        const isWhole = found.some((one) => one.topicId === TOPIC_ID);
        seen.add(isWhole ? "whole" : "gone");
        if (isWhole) await openLog(next);
        expect(machine.disk.cached("/data/t-0/leaving.tmp")).toBeNull();
        const kept = isWhole ? segments(/^t-0$/) : segments(/-stray$/);
        expect(kept, `after ${calls} calls`).toEqual(isWhole || fate === "stray" ? before : []);
        if (!isWhole)
          expect([segments(/^t-0$/), folders().length], `after ${calls} calls`).toEqual([[], fate === "stray" ? 1 : 0]);
        if (!isDone) await sim.close();
      }
      expect([...seen]).toEqual(["whole", "gone"]);
    },
  );

  test("with the metadata log is set aside completely, and no crash leaves a vote with a partial log", async () => {
    const names = ["0.log", "1.log", "snapshots/0.snapshot", "vote"];
    for (let calls = 1, isDone = false; !isDone; calls++) {
      const { machine, boot } = stage(calls);
      for (const name of names.slice(0, -1)) machine.disk.replaceFile(`/quorum/log/${name}`, Buffer.from(name));
      const world = boot();
      await writeFirstVote(world, "/quorum/log", { term: 3, votedFor: null });
      machine.crashAfter(calls, world, "power");
      world.own(
        setDirectoryAside(world, "/quorum/log").then(() => (isDone = true)),
        "a test's change",
      );
      await sim.until("its end, or the crash", () => isDone || world.halted);
      machine.crash();

      const namesIn = (folder: string) =>
        names.filter((name) => machine.disk.cached(`/quorum/${folder}/${name}`) !== null);
      expect([...namesIn("log"), ...namesIn("log.damaged-1")].sort()).toEqual(names);
      if (namesIn("log").length < names.length) await expect(readVote(boot(), "/quorum/log")).rejects.toThrow(VoteLost);
      if (isDone) expect(namesIn("log.damaged-1")).toEqual(names);
      else await sim.close();
    }
  });
});
