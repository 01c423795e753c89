/**
 * A log directory and a quorum on one real file system, which another program fills completely. Requires root.
 * FULL_DISK=all adds ext4 and XFS.
 */
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { nodeId, offset } from "../../../src/platform/base/branded-id-types.js";
import { LogPipe } from "../../../src/platform/host/logging/log-pipe.js";
import { openLogDirectory } from "../../../src/broker/log/directory/log-directory.js";
import { createPartitionDirectory } from "../../../src/broker/log/directory/partition-directory.js";
import { startQuorum } from "../../../src/controller/raft/quorum-implementation.js";
import { command, sleep, within } from "../../harness/chaos/commands.js";
import { hostWorldFactory } from "../../platform/host/world-factory.js";
import { TextMachine } from "../../controller/raft/nodes.js";
import { append, headersOf, NOW, openLog, readAll, TOPIC_ID } from "./world.js";

const MIB = 2 ** 20;
const KINDS = process.env["FULL_DISK"] === "all" ? ["tmpfs", "ext4", "xfs"] : ["tmpfs"];

/** @returns null if mounting is not possible */
async function mount(kind: string): Promise<string | null> {
  const folder = fs.mkdtempSync(join(tmpdir(), "kontiki-full-"));
  const [path, image] = [join(folder, "disk"), join(folder, "image")];
  onTestFinished(async () => {
    await command("umount", ["-l", path]).catch(() => undefined);
    fs.rmSync(folder, { recursive: true });
  });
  fs.mkdirSync(path);
  try {
    if (kind === "tmpfs") await command("mount", ["-t", "tmpfs", "-o", "size=60m", "tmpfs", path]);
    else {
      await command("truncate", ["-s", kind === "xfs" ? "300M" : "80M", image]);
      await command(`mkfs.${kind}`, [...(kind === "ext4" ? ["-m", "0", "-b", "4096"] : []), "-q", image]);
      await command("mount", ["-o", "loop", image, path]);
    }
    return path;
  } catch {
    return null;
  }
}

/** Fills the disk in several rounds, because a sync releases space that the file system has preallocated. */
async function fill(path: string): Promise<void> {
  const file = fs.openSync(join(path, "filler"), "a");
  for (let round = 0; round < 3; round++) {
    for (const bytes of [MIB, 4096, 1]) {
      const block = Buffer.alloc(bytes);
      expect(() => {
        for (let i = 0; i < 5000; i++) fs.writeSync(file, block);
      }).toThrow("ENOSPC");
    }
    await command("sync", ["-f", path]);
  }
  fs.closeSync(file);
}

async function until(what: string, holds: () => boolean): Promise<number> {
  const begunMs = performance.now();
  expect(await within(20_000, () => holds() || null, 2), what).toBe(true);
  return Math.round(performance.now() - begunMs);
}

test("a node's output to a full disk is written once disk space is available", async (context) => {
  const path = await mount("tmpfs");
  if (path === null) return context.skip("tmpfs cannot be mounted here");
  const file = fs.openSync(join(path, "node.log"), "a");
  onTestFinished(() => fs.closeSync(file));
  const pipe = new LogPipe(file);
  await fill(path);
  pipe.write("full\n");
  await sleep(100);
  fs.rmSync(join(path, "filler"));
  pipe.write("room\n");
  await until("both are there", () => fs.readFileSync(join(path, "node.log"), "utf8") === "full\nroom\n");
});

test("creating a directory on a full disk fails with a disk-full error, and leaves no partial directory", async (context) => {
  const path = await mount("tmpfs");
  if (path === null) return context.skip("tmpfs cannot be mounted here");
  await command("mount", ["-o", "remount,nr_inodes=2", path]);
  const worlds = await hostWorldFactory();
  onTestFinished(() => worlds.end());
  const { disk } = await worlds.world();
  await expect(createPartitionDirectory(disk, `${path}/orders-0`, TOPIC_ID)).rejects.toMatchObject({ code: "full" });
  expect(fs.readdirSync(path)).toEqual([]);
  await disk.makeDirectory(`${path}/orders-0`);
  await expect(disk.makeDirectory(`${path}/orders-1`)).rejects.toMatchObject({ code: "full" });
});

const CASES = KINDS.flatMap((kind) => ["with", "without"].map((ballast) => ({ kind, ballast })));

test.for(CASES)(
  "$kind: writes wait on a full disk, and a restart $ballast a space reserve file can free space",
  async ({ kind, ballast }, context) => {
    const path = await mount(kind);
    if (path === null) return context.skip(`${kind} cannot be mounted here`);
    const worlds = await hostWorldFactory();
    onTestFinished(() => worlds.end());
    const start = async () => {
      const world = await worlds.world({ disk: "unused" });
      const machine = new TextMachine();
      const peers = [{ id: nodeId(1), host: "127.0.0.1", port: 1 }];
      const config = { nodeId: nodeId(1), directory: `${path}/quorum`, peers, electionMs: 300, heartbeatMs: 50 };
      const [directory, quorum] = await Promise.all([
        openLogDirectory(world, { path, nodeId: nodeId(1), clusterId: "c" }),
        startQuorum(world, config, machine),
      ]);
      const commit = async (text: string) => {
        await until("it is proposed", () => quorum.propose(Buffer.from(text)).ok);
        await until("it is committed", () => machine.texts.includes(text));
      };
      const log = await openLog(directory, { segmentBytes: MIB });
      const synced = () => (log.requestSync(), until("it is synced", () => log.durableEnd === log.end));
      return { world, directory, quorum, log, commit, synced };
    };

    const first = await start();
    for (let i = 0; i < 250; i++) append(first.log, { valueBytes: 100_000 });
    await first.synced();
    await first.commit("before");
    await first.directory.checkpoint();
    await fill(path);
    for (let i = 0; i < 20; i++) append(first.log, { valueBytes: 100_000 });
    await until("the disk refuses", () => first.log.parts.services.diskSpace.isFull);
    for (let i = 0; i < 20; i++) await first.commit(`full ${i}`.padEnd(5000));
    await sleep(300);
    expect(first.log.writtenEnd).toBeLessThan(270);
    fs.truncateSync(join(path, "filler"), 0);
    const returnedMs = await first.synced();
    await until("the level is back", () => first.directory.space.level === "ample");

    await fill(path);
    append(first.log, { valueBytes: 900_000 });
    await until("the disk refuses again", () => first.log.parts.services.diskSpace.isFull);
    first.world.halt("killed");
    await sleep(100);
    if (ballast === "without") for (const name of [".ballast", "quorum/.ballast"]) fs.rmSync(join(path, name));
    await fill(path);

    const second = await start();
    await second.commit("after");
    expect([second.directory.space.level, headersOf(readAll(second.log)).length]).toEqual(["none", 270]);
    second.log.configure({ ...second.log.parts.state.settings, retentionBytes: 2 * MIB });
    await second.log.maintain({ nowMs: NOW, upTo: offset(270) });
    const freedMs = await until("there is room", () => ["near", "ample"].includes(second.directory.space.level));
    append(second.log, { valueBytes: 900_000 });
    await second.synced();
    await second.log.close();
    await Promise.all([second.directory.close(1n), second.quorum.close()]);
    expect(fs.existsSync(join(path, ".kafka_cleanshutdown"))).toBe(true);
    expect(worlds.halts.filter(({ cause }) => cause !== undefined)).toEqual([]);
    console.log(`${kind}: written ${returnedMs} ms after there was room, room ${freedMs} ms after retention`);
  },
);
