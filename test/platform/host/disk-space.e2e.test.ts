import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect, test } from "vitest";
import { mayLink } from "../../../src/platform/host/disk/hard-link-precheck.js";
import { IoScheduler } from "../../../src/platform/host/disk/io-scheduler.js";
import { HostLifetime } from "../../../src/platform/host/process/host-lifetime.js";
import { blockBytesByDf, blockBytesOf, space } from "../../../src/platform/host/disk/free-space.js";

const EXT4 = 0xef53;
const FUSE = 0x65735546;

test("free space is counted in the file system's blocks, not in its preferred I/O size", () => {
  expect(blockBytesOf({ type: EXT4, bsize: 4_096 })).toBe(4_096);
  expect(blockBytesOf({ type: FUSE, bsize: 1 << 20, frsize: 4_096 })).toBe(4_096);
  expect(blockBytesOf({ type: FUSE, bsize: 1 << 20 })).toBeNull(); // Older Node versions do not report frsize.
});

test("the output of df is parsed, whatever the device and the mount point are called", () => {
  const said = (line: string) => `Filesystem     1024-blocks      Used Available Capacity Mounted on\n${line}\n`;
  expect(blockBytesByDf(said("grpcfuse   976797816 157703540 803678340   17% /src"), 244_199_454)).toBe(4_096);
  expect(blockBytesByDf(said("//nas/my files 12 34   100  40   60  40% /mnt/a 5 b"), 200)).toBe(512);
  expect([blockBytesByDf("", 1), blockBytesByDf(said("nothing"), 1)]).toEqual([null, null]);
});

test.skipIf(process.platform === "win32")("the measured free space matches df", async () => {
  const said = execFileSync("df", ["-Pk", tmpdir()], { encoding: "utf8" });
  const [, totalKib, freeKib] = /\s(\d+)\s+\d+\s+(\d+)\s+\d+%/.exec(said) ?? [];
  const { freeBytes, totalBytes } = await space(tmpdir());
  expect(Math.abs(totalBytes - Number(totalKib) * 1024)).toBeLessThan(1 << 20);
  // Other processes may write in the meantime.
  expect(Math.abs(freeBytes - Number(freeKib) * 1024)).toBeLessThan(1 << 30);
});

test("measuring free space does not reset the stall time of a disk whose sync hangs", async () => {
  const traffic = new IoScheduler(new HostLifetime(() => undefined), "raft");
  void traffic.run("sync", "a file", () => new Promise(() => undefined));
  await new Promise((resolve) => setTimeout(resolve, 20));
  const before = traffic.silence.ms;
  await traffic.run("space", ".", () => space(tmpdir()));
  expect(traffic.silence.ms).toBeGreaterThan(Math.max(before, 15));
});

test.runIf(process.platform === "linux")(
  "mayLink reports that a hard link is possible only within one mount",
  async ({ onTestFinished }) => {
    const directory = mkdtempSync(`${tmpdir()}/kontiki-link-`);
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const other = mkdtempSync("/dev/shm/kontiki-link-");
    onTestFinished(() => rmSync(other, { recursive: true }));
    const file = `${directory}/segment`;
    writeFileSync(file, "");
    expect([await mayLink(file, directory), await mayLink(file, other)]).toEqual([true, false]);
    expect([readdirSync(directory), readdirSync(other)]).toEqual([["segment"], []]);
  },
);
