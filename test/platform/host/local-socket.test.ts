/** Node's versions pass abstract socket names to Linux with different lengths, unless a name fills the address. */
import { mkdtempSync, rmSync } from "node:fs";
import { Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { lockFile } from "../../../src/platform/host/disk/exclusive-file-lock.js";
import { askName, serveName } from "../../../src/platform/host/network/unix-socket-json-rpc.js";

test("abstract socket addresses are padded to full length, so that all Node versions use the same address", async () => {
  const listen = vi.spyOn(Server.prototype, "listen");
  const directory = mkdtempSync(join(tmpdir(), "kontiki-socket-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const name = `kontiki-test-${process.pid}`;
  await serveName(name, (question) => Promise.resolve(question));
  expect(await askName(name, 7, 10_000)).toBe(7);
  const lock = await lockFile(join(directory, "lock"));
  expect(lock).not.toBeNull();
  lock?.release();
  const full = listen.mock.calls.filter(([address]) => /^\0.{107}$/.test(String(address)));
  expect(full).toHaveLength(process.platform === "linux" ? 2 : 0);
});
