import { execFileSync } from "node:child_process";
import { once } from "node:events";
import * as fs from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Worker } from "node:worker_threads";
import { afterAll, beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { startCluster } from "../../../../src/index.js";
import { locationProblem } from "../../../../src/platform/host/object-store/location.js";
import * as source from "../../../../src/platform/host/object-store/open.js";
import { HostLifetime } from "../../../../src/platform/host/process/host-lifetime.js";
import { buildHost } from "../built.js";
import { allKeys, objectStoreContract } from "./contract.js";

const { openObjectStore } = source;
let root = "";
beforeEach(() => {
  root = fs.mkdtempSync(join(tmpdir(), "kontiki-objects-"));
  return () => fs.rmSync(root, { recursive: true });
});

describe("on a worker thread", () => {
  const built = buildHost();
  afterAll(() => built.remove());
  const compiled = createRequire(__filename)(join(built.folder, "host/object-store/open.js")) as typeof source;
  const open = (life = new HostLifetime(() => undefined)) => {
    onTestFinished(() => life.halt("the test is over"));
    return compiled.openWorldObjectStore(life, root, true);
  };
  const nextWorker = () => new Promise<Worker>((resolve) => process.once("worker", resolve));

  objectStoreContract(open);

  test("a put transfers its buffer, even if it is partly filled", async () => {
    const bytes = new Uint8Array(2 ** 20).subarray(0, 100_000);
    await open().put("a", bytes);
    expect(bytes).toHaveLength(0);
  });

  test("a dead thread fails its calls, and is replaced", async () => {
    const store = open();
    void nextWorker().then((worker) => worker.terminate());
    await expect(store.list("")).rejects.toMatchObject({ code: "unavailable" });
    await vi.waitFor(() => store.list(""), 20_000);
  });

  test("a halt ends the thread, and no call settles", async () => {
    const life = new HostLifetime(() => undefined);
    const [store, settled] = [open(life), vi.fn()];
    const [worker] = await Promise.all([nextWorker(), store.list("")]);
    store.list("").then(settled, settled);
    life.halt("stopped");
    store.put("a", new Uint8Array(1)).then(settled, settled);
    await once(worker, "exit");
    expect(settled).not.toHaveBeenCalled();
    expect(fs.readdirSync(root)).toEqual([]);
  });
});

test("pages have 1,000 objects, in the order of keys rather than of file names", async () => {
  const keys = ["a-b/x", "a.x", ...Array.from({ length: 999 }, (_, i) => `a/${i}`)].sort();
  for (const name of ["a", "a-b"]) fs.mkdirSync(join(root, name));
  for (const key of keys) fs.writeFileSync(join(root, key), "");
  const store = openObjectStore(root);
  expect((await store.list("")).objects).toHaveLength(1_000);
  expect((await store.list("", keys[0])).isTruncated).toBe(false);
  expect(await allKeys(store)).toEqual(keys);
});

test("a listing hides temporary files, and removes abandoned ones with their directories", async () => {
  const file = join(root, "a/.0123456789abcdef.partial");
  fs.mkdirSync(join(root, "a"));
  fs.writeFileSync(file, "");
  expect(await allKeys(openObjectStore(root))).toEqual([]);
  fs.utimesSync(file, 1, 1);
  await openObjectStore(root).list("a/");
  expect(fs.readdirSync(root)).toEqual([]);
});

test("a missing directory is reported as unavailable, not as missing objects", () =>
  expect(openObjectStore(join(root, "unmounted")).get("a")).rejects.toMatchObject({ code: "unavailable" }));

test.skipIf(process.platform === "win32")("hung reads time out, and leave threads for other I/O", async () => {
  const pipe = join(root, "hung");
  execFileSync("mkfifo", [pipe]);
  const store = openObjectStore(root, { stallMs: 200 });
  await Promise.all(Array.from({ length: 64 }, () => expect(store.get("hung")).rejects.toThrow("no progress")));
  await fs.promises.writeFile(pipe, ""); // needs a free thread, and releases the readers
  await vi.waitFor(() => store.list(""), 20_000);
});

test.each([
  "s3://",
  "s3:/bucket",
  "s3//bucket",
  "s3://id:hunter2@bucket",
  "s3://bucket/../a",
  "s3://bucket/a?key=hunter2",
  "gs://bucket",
  '"s3://bucket"',
])("%s fails startup and is not echoed in the error", (url) =>
  expect(startCluster({ settings: { "remote.log.storage.url": url } })).rejects.toThrow(
    /^remote.log.storage.url: expected s3:(?!.*hunter2)/,
  ),
);

test("the directory must be outside the log directories", () => {
  for (const url of ["data", "./data/tier", "a/../data/"]) expect(locationProblem(url, ["data"])).toMatch("is inside");
  for (const url of ["data-tier", ".", "s3://data/"]) expect(locationProblem(url, ["data"])).toBeNull();
});
