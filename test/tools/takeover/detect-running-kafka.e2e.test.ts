/** Trap 8: neither Kafka nor Kontiki sees the other's lock. These tests use a real fcntl lock, as Java does. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import * as fs from "node:fs";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { override } from "../../../src/platform/base/method-override-proxy.js";
import { listsLock } from "../../../src/platform/host/disk/detect-external-file-lock.js";
import type { World } from "../../../src/platform/world/world.js";
import { filesStamp, stillRunning } from "../../../src/tools/takeover/detect-running-kafka.js";
import { hostWorldFactory, type HostWorldFactory } from "../../platform/host/world-factory.js";

const HOLDER = `
  const lock = new Int16Array(16).fill(1, 0, 1); // F_WRLCK, of the whole file
  const fcntl = require(process.argv[2]).load(null).func("int fcntl(int, int, _Inout_ int16_t *)");
  console.log(fcntl(require("fs").openSync(process.argv[1], "r+"), 6 /* F_SETLK */, lock));
  process.stdin.resume();`;

let worlds: HostWorldFactory;
let host: World;
let from: string;

beforeEach(async () => {
  worlds = await hostWorldFactory();
  host = await worlds.world({ disk: "kafka" });
  from = `${worlds.root}/kafka`;
  fs.mkdirSync(`${from}/orders-0`);
  fs.writeFileSync(`${from}/orders-0/00000000000000000000.log`, "a batch");
});
afterEach(() => worlds.end());

const places = () => ({ folders: [{ from, into: `${from}/kontiki` }], metadata: { from, into: `${from}/kontiki` } });
const leaveLock = () => fs.writeFileSync(`${from}/.lock`, "");

/** @param meanwhile runs instead of the one-second wait during which the files are watched */
function look({ port = 0, disk = host.disk, meanwhile = () => {} } = {}) {
  const clock = override(host.clock, { sleep: async () => meanwhile() });
  const kafkaSettings = { listeners: `PLAINTEXT://127.0.0.1:${port}` };
  return stillRunning({ disk, clock, network: host.network }, { ...places(), origin: "kraft", kafkaSettings });
}

const refused = (sign: RegExp) => ({
  refusals: [{ code: "kafka-running", message: expect.stringMatching(sign) }],
  notes: [],
});
const STOPPED = { refusals: [], notes: [] };

describe("a takeover detects a Kafka broker that is still running, and is rejected", () => {
  test.runIf(process.platform === "linux")("by its lock, until its process is killed", async () => {
    leaveLock();
    const koffi = require.resolve("koffi");
    const holder = spawn(process.execPath, ["-e", HOLDER, `${from}/.lock`, koffi]);
    const isListed = () =>
      listsLock(fs.readFileSync("/proc/locks", "utf8"), fs.statSync(`${from}/.lock`, { bigint: true }));
    const before = fs.statSync(`${from}/.lock`);
    try {
      expect(String(await once(holder.stdout, "data")).trim()).toBe("0");
      expect(await look()).toEqual(refused(/a process holds the lock .*\.lock/));
      expect(isListed()).toBe(true);
    } finally {
      holder.kill("SIGKILL");
      await once(holder, "close");
    }
    expect(await look()).toEqual(STOPPED);
    expect(isListed()).toBe(false);
    expect(fs.statSync(`${from}/.lock`)).toMatchObject({ mtimeMs: before.mtimeMs, ctimeMs: before.ctimeMs, size: 0 });
  });

  test.runIf(process.platform === "linux")("by Kontiki's lock, which is a socket", async () => {
    const lock = await host.disk.lock(`${from}/.lock`);
    expect(await look()).toEqual(refused(/holds the lock/));
    await lock?.release();
    expect(await look()).toEqual(STOPPED);
  });

  test("by a listener that answers, although there is no lock", async () => {
    const listener = await host.network.listen({ host: "127.0.0.1", port: 0 }, (connection) => connection.destroy());
    expect(await look(listener)).toEqual(refused(/a process is listening on 127\.0\.0\.1:\d+/));
    await listener.close();
    expect(await look(listener)).toEqual(STOPPED);
    expect(fs.readdirSync(from)).toEqual(["orders-0"]);
  });

  test("by changing files, if its lock is not visible", async () => {
    leaveLock();
    const meanwhile = () => fs.appendFileSync(`${from}/orders-0/00000000000000000000.log`, "another");
    expect(await look({ meanwhile })).toEqual(refused(/are still changing/));
  });
});

test("a system that cannot check the lock prints a note if Kafka has left a lock file", async () => {
  const disk = override(host.disk, { isLocked: async () => null });
  expect(await look({ disk })).toEqual(STOPPED);
  leaveLock();
  expect(await look({ disk })).toEqual({ refusals: [], notes: [expect.stringMatching(/cannot tell whether/)] });
});

test("the fingerprint of Kafka's files changes with them, but not with files that a takeover adds", async () => {
  const before = await filesStamp(host.disk, places());
  fs.mkdirSync(`${from}/kontiki/orders-0`, { recursive: true });
  fs.linkSync(`${from}/orders-0/00000000000000000000.log`, `${from}/kontiki/orders-0/00000000000000000000.log`);
  expect(await filesStamp(host.disk, places())).toBe(before);
  fs.writeFileSync(`${from}/orders-0/00000000000000000001.log`, "");
  expect(await filesStamp(host.disk, places())).not.toBe(before);
});
