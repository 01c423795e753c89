/** The broker's ObjectStore on a real server. */
import { randomUUID } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect, onTestFinished, test } from "vitest";
import { openObjectStore } from "../../../../src/platform/host/object-store/open.js";
import { allKeys, objectStoreContract } from "../../../platform/host/object-store/contract.js";
import { bytesOf, digest, MIB } from "../../../tools/backup/store/contract.js";
import { every, Proxy } from "../s3/proxy.js";
import { BUCKET, IS_MINIO, startServer } from "../s3/server.js";

let server: Awaited<ReturnType<typeof startServer>>;
beforeAll(async () => {
  server = await startServer();
  return () => server.stop();
});

function open(variables = {}, bucket = BUCKET) {
  const store = openObjectStore(`s3://${bucket}/${randomUUID()}`, {
    environment: { ...server.environment, ...variables },
  });
  onTestFinished(() => store.close());
  return store;
}

objectStoreContract(open);

test("a listing of 1,100 objects in 12 partitions has two pages", async () => {
  const store = open();
  const keys = Array.from({ length: 1_100 }, (_, i) => `c/t/${i % 12}/${i}`).sort();
  for (let i = 0; i < keys.length; i += 20)
    await Promise.all(keys.slice(i, i + 20).map((key) => store.put(key, bytesOf(1))));
  expect((await store.list("c/")).objects).toHaveLength(1_000);
  expect(await allKeys(store, "c/")).toEqual(keys);
});

test("the server detects corruption of an upload, and an interrupted download resumes", async () => {
  const proxy = new Proxy();
  onTestFinished(() => proxy.close());
  const store = open({ AWS_ENDPOINT_URL: await proxy.start(server.port) });
  proxy.rule = every(MIB, "up", "flip");
  await store.put("a", bytesOf(4 * MIB));
  proxy.rule = every(MIB, "down", "cut");
  expect(digest(await store.get("a"))).toBe(digest(bytesOf(4 * MIB)));
  expect(proxy.harmed).toBe(2);
});

test("a missing bucket is named as such, and a wrong key is denied", async () => {
  await expect(open({}, "absent").list("")).rejects.toMatchObject({ code: "no-bucket" });
  await expect(open({}, "absent").get("a")).rejects.toMatchObject({ code: "no-bucket" });
  await expect(open({ AWS_SECRET_ACCESS_KEY: "wrong" }).get("a")).rejects.toMatchObject({ code: "denied" });
});

if (IS_MINIO)
  test("a web identity token gives the permissions of its role", async () => {
    const file = join(server.folder, "token");
    writeFileSync(file, server.token("sts"));
    const role = { AWS_ROLE_ARN: await server.readersRole(), AWS_WEB_IDENTITY_TOKEN_FILE: file };
    const store = open({ AWS_ACCESS_KEY_ID: "", AWS_SECRET_ACCESS_KEY: "", ...role });
    await expect(store.put("a", bytesOf(1))).rejects.toThrow(/role arn:\S+ must be granted s3:PutObject/);
  });
