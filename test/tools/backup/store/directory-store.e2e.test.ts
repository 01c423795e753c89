import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, test, vi } from "vitest";
import { DirectoryStore } from "../../../../src/tools/backup/store/directory-store.js";
import { openStore } from "../../../../src/tools/backup/store/open.js";
import { bytesOf, digest, keysOf, MIB, storeContract } from "./contract.js";

/** Records the syncs and renames in call order. */
const calls = vi.hoisted((): string[] => []);
const paths = vi.hoisted(() => new Map<number, string>());
vi.mock("node:fs", async (original) => {
  const real = await original<typeof fs>();
  const fsync = (fd: number, done: fs.NoParamCallback) =>
    real.fsync(fd, (error) => (calls.push(`sync ${paths.get(fd)}`), done(error)));
  return { ...real, fsync };
});
vi.mock("node:fs/promises", async (original) => {
  const real = await original<typeof fs.promises>();
  const open = async (path: string, flags: string, mode?: number) => {
    const file = await real.open(path, flags, mode);
    paths.set(file.fd, path);
    return file;
  };
  return { ...real, open, rename: (from: string, to: string) => (calls.push(`rename ${to}`), real.rename(from, to)) };
});

const work = fs.mkdtempSync(join(tmpdir(), "kontiki-store-"));
afterAll(() => fs.rmSync(work, { recursive: true }));
let count = 0;
const open = () => new DirectoryStore(join(work, String(count++), "backups"));

describe("a store in a local directory", () => {
  storeContract(open);

  test("only the owner can read its files and directories", async () => {
    const store = open();
    await store.put("a/b", bytesOf(1));
    expect(["", "a", "a/b"].map((path) => fs.statSync(join(store.location, path)).mode & 0o777)).toEqual([
      0o700, 0o700, 0o600,
    ]);
  });

  test("a file is synced before it is renamed, and each parent directory afterwards", async () => {
    const store = new DirectoryStore(join(work, "new/root"));
    calls.length = 0;
    await store.put("a/b", bytesOf(1));
    expect(calls.map((call) => call.replace(work, "").replace(/\.\w+\.partial/, "TEMPORARY"))).toEqual([
      "sync /new/root/a/TEMPORARY",
      "rename /new/root/a/b",
      ...["/new/root/a", "/new/root", "/new", ""].map((folder) => `sync ${folder}`),
    ]);
  });

  test("old leftovers of a killed writer are removed, together with empty directories", async () => {
    const store = open();
    await store.put("kept", bytesOf(1));
    fs.mkdirSync(join(store.location, "a"));
    fs.writeFileSync(join(store.location, "a/.0123456789abcdef.partial"), "half");
    expect(await store.removeUnfinished(Date.now() - 60_000)).toBe(0);
    expect(await store.removeUnfinished(Date.now() + 60_000)).toBe(1);
    expect(fs.readdirSync(store.location)).toEqual(["kept"]);
  });

  test("puts succeed while concurrent removals delete their empty directory", async () => {
    const store = open();
    const churn = async (key: string) => {
      for (let i = 0; i < 20; i++) await store.put(key, bytesOf(1)).then(() => store.remove(key));
    };
    await Promise.all(["a/b/1", "a/b/2", "a/3"].map(churn));
    expect(await keysOf(store)).toEqual([]);
  });

  test("a file in place of the directory is reported as the cause, not treated as an empty store", async () => {
    const store = new DirectoryStore(join(work, "file"));
    fs.writeFileSync(store.location, "");
    for (const call of [() => store.put("a", bytesOf(1)), () => store.get("a"), () => store.list("")])
      await expect(call()).rejects.toThrow(/^cannot \w+ .*file\/a?: a component of the path is a file/);
  });

  test("a full disk is reported as the cause, and the old object is kept", async ({ skip }) => {
    const store = open();
    fs.mkdirSync(store.location, { recursive: true });
    try {
      execFileSync("mount", ["-t", "tmpfs", "-o", "size=1m", "tmpfs", store.location], { stdio: "ignore" });
    } catch {
      skip("no file system can be mounted here");
    }
    try {
      await store.put("a", bytesOf(10));
      await expect(store.put("a", bytesOf(2 * MIB))).rejects.toThrow("the disk is full");
      expect(digest(await store.get("a"))).toBe(digest(bytesOf(10)));
      expect(fs.readdirSync(store.location)).toEqual(["a"]);
    } finally {
      execFileSync("umount", [store.location]);
    }
  });

  test.each(["", "s3:/bucket", "s3:bucket", "s3//bucket", "s3a://bucket", "gs://bucket", "https://127.0.0.1/bucket"])(
    "%j is not mistaken for a directory",
    (location) => expect(openStore(location)).rejects.toThrow("a directory or s3://bucket/prefix"),
  );
});
