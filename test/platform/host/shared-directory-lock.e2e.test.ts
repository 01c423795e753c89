/** Two bindfs mounts that forward file locks stand for two machines: they share neither device numbers nor sockets. */
import { execFileSync, spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { lockFile } from "../../../src/platform/host/disk/exclusive-file-lock.js";
import { launch } from "../../launch.mjs";
import { until } from "../../wait.mjs";

const MODULE = join(__dirname, "../../../dist/platform/host/disk/exclusive-file-lock.js");
/** Drops its reference to the lock, which must survive garbage collection. */
const HOLDER = `require(process.argv[1]).lockFile(process.argv[2]).then((lock) => lock !== null).then((isHeld) => {
  setTimeout(() => (gc(), console.log(isHeld ? "held" : "taken")));
  setTimeout(() => undefined, 120_000);
});`;

function temporaryDirectory(): string {
  const root = fs.mkdtempSync(join(tmpdir(), "kontiki-lock-"));
  onTestFinished(() => fs.rmSync(root, { recursive: true, force: true }));
  return root;
}

async function contend(directory: string) {
  const holder = launch(process.execPath, ["--expose-gc", "-e", HOLDER, MODULE, join(directory, ".lock")]);
  onTestFinished(async () => void (await holder.stop("SIGKILL")));
  await until(60_000, "the process has tried the lock", () => holder.printed.all.includes("\n"));
  return { ...holder, said: holder.printed.all.trim() };
}

const isRoot = process.geteuid?.() === 0;
const hasBindfs = isRoot && fs.existsSync("/dev/fuse") && spawnSync("bindfs", ["--version"]).status === 0;

test.runIf(process.platform === "linux")(
  "the lock holds without its sockets, which other machines cannot see",
  async () => {
    const [here, there] = [temporaryDirectory(), temporaryDirectory()];
    const first = await contend(here);
    expect(first.said).toBe("held");
    fs.linkSync(join(here, ".lock.fcntl"), join(there, ".lock.fcntl"));
    expect(await lockFile(join(there, ".lock"))).toBeNull();
    await first.stop("SIGKILL");
    fs.writeFileSync(join(there, ".lock.fcntl"), "the contents do not matter ".repeat(100));
    expect((await contend(there)).said).toBe("held");
  },
);

test.runIf(hasBindfs)("a second machine gets the lock only after the holder has died", async () => {
  const root = temporaryDirectory();
  const share = join(root, "share");
  fs.mkdirSync(share);
  const mount = (name: string) => {
    const path = join(root, name);
    fs.mkdirSync(path);
    const options = ["--multithreaded", "--enable-lock-forwarding", "-o", "attr_timeout=0,entry_timeout=0"];
    execFileSync("bindfs", [...options, share, path]);
    onTestFinished(() => void execFileSync("umount", ["-l", path]));
    return path;
  };
  const [a, b] = [mount("a"), mount("b")];
  const first = await contend(a);
  expect(first.said).toBe("held");
  const socket = fs.statSync(join(share, ".lock")).ino;
  first.child.kill("SIGSTOP");
  expect((await contend(b)).said).toBe("taken");
  expect(fs.statSync(join(share, ".lock")).ino).toBe(socket);
  await first.stop("SIGKILL");
  expect((await contend(b)).said).toBe("held");
});

test.runIf(isRoot)("root leaves a lock file that the directory's owner can open", async () => {
  const directory = temporaryDirectory();
  fs.chownSync(directory, 10_001, 10_001);
  (await lockFile(join(directory, ".lock")))?.release();
  expect(fs.statSync(join(directory, ".lock.fcntl")).uid).toBe(10_001);
});
