/** Windows and macOS behavior, as far as it can be tested on another operating system. */
import * as fs from "node:fs";
import * as net from "node:net";
import * as os from "node:os";
import * as path from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { fileQuirks, retryWhileOpen } from "../../../src/platform/host/disk/os-filesystem-quirks.js";
import {
  exclusiveFlags,
  openExclusively,
  type OpenLockSystem,
} from "../../../src/platform/host/disk/exclusive-file-lock.js";
import { exportLine } from "../../../src/platform/host/process/args-env-stdio.js";
import { stopAsked, stopMessage } from "../../../src/platform/host/process/ipc-stop-message.js";

const work = fs.mkdtempSync(path.join(os.tmpdir(), "kontiki-systems-"));
afterAll(() => fs.rmSync(work, { recursive: true, force: true }));

const failure = (code: string) => Object.assign(new Error(code), { code });

describe("a file that another process has open", () => {
  const refusedTimes = (times: number, code: string) => {
    let left = times;
    return async () => {
      if (left-- > 0) throw failure(code);
      return "moved";
    };
  };

  test("is moved on Windows once it is closed", async () => {
    expect(await retryWhileOpen(fileQuirks("win32"), refusedTimes(2, "EBUSY"))).toBe("moved");
    expect(await retryWhileOpen(fileQuirks("win32"), refusedTimes(1, "EPERM"))).toBe("moved");
  });

  test("is not retried on other systems, and a missing file is never retried", async () => {
    await expect(retryWhileOpen(fileQuirks("linux"), refusedTimes(1, "EPERM"))).rejects.toThrow("EPERM");
    await expect(retryWhileOpen(fileQuirks("darwin"), refusedTimes(1, "EBUSY"))).rejects.toThrow("EBUSY");
    await expect(retryWhileOpen(fileQuirks("win32"), refusedTimes(1, "ENOENT"))).rejects.toThrow("ENOENT");
  });
});

describe("a lock held by opening a file exclusively", () => {
  /**
   * Mimics the macOS and Windows kernels: the first open succeeds, and others fail with the given code until the file
   * is closed.
   */
  function system(refusal: string, answers = false): OpenLockSystem & { close(fd: number): void } {
    const held = new Map<string, number>();
    return {
      open(file) {
        if (fs.statSync(file, { throwIfNoEntry: false })?.isSocket() === true) throw failure("ENOTSUP");
        if (held.has(file)) throw failure(refusal);
        const fd = fs.openSync(file, "a+");
        held.set(file, fd);
        return fd;
      },
      isListening: async () => answers,
      close(fd) {
        fs.closeSync(fd);
        for (const [file, one] of held) if (one === fd) held.delete(file);
      },
    };
  }

  test.each([
    ["darwin", "EAGAIN"],
    ["win32", "EBUSY"],
  ] as const)("has one holder at a time on %s, however long its path is", async (platform, refusal) => {
    const folder = path.join(work, `${platform}-${"long".repeat(40)}`); // macOS limits a socket path to 103 characters
    fs.mkdirSync(folder);
    const file = path.join(folder, ".lock");
    const kernel = system(refusal);
    const flags = exclusiveFlags(platform) ?? 0;
    expect(flags).toBeGreaterThan(0);
    const first = await openExclusively(file, flags, kernel);
    expect(await openExclusively(file, flags, kernel)).toBeNull();
    kernel.close(first ?? -1);
    const second = await openExclusively(file, flags, kernel);
    expect(second).not.toBeNull();
    kernel.close(second ?? -1);
  });

  test("replaces an earlier build's lock socket only if its process is dead", async (context) => {
    context.skip(process.platform === "win32", "Node has no socket files on Windows");
    const file = path.join(work, "old.lock");
    const server = net.createServer().listen(file);
    await new Promise((resolve) => server.once("listening", resolve));
    expect(await openExclusively(file, 1, system("EAGAIN", true))).toBeNull();
    const kernel = system("EAGAIN", false);
    const fd = await openExclusively(file, 1, kernel);
    expect(fs.statSync(file).isFile()).toBe(true);
    kernel.close(fd ?? -1);
    server.close();
  });

  test("is not used on systems without an exclusive open", () => expect(exclusiveFlags("linux")).toBeNull());
});

test("on Windows, where SIGTERM cannot be handled, a process is stopped by a message", () => {
  expect(stopAsked(stopMessage("win32", "SIGTERM"))).toBe("SIGTERM");
  expect(stopMessage("win32", "SIGKILL")).toBeNull();
  expect(stopMessage("linux", "SIGTERM")).toBeNull();
  for (const other of [null, "SIGTERM", { ready: true }, { "kontiki-stop": "SIGKILL" }])
    expect(stopAsked(other)).toBeNull();
});

test("an environment variable is set in the syntax of the system's usual shell", () => {
  expect(exportLine("A", "b:1,c:2", "darwin")).toBe("export A=b:1,c:2");
  expect(exportLine("A", "b:1,c:2", "win32")).toBe('$env:A = "b:1,c:2"');
});
