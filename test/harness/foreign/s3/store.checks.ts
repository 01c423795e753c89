/**
 * Tests the S3 store against a real server: the contract common to all stores, server errors, and network faults during
 * transfers.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { Semaphore } from "../../../../src/platform/base/semaphore.js";
import type { StoreOptions } from "../../../../src/platform/host/object-store/s3/options.js";
import { openBucket, type Tuning } from "../../../../src/tools/backup/store/s3/bucket-store.js";
import type { Environment } from "../../../../src/platform/host/object-store/s3/profile.js";
import { HttpClient, type HttpRequest } from "../../../../src/platform/host/http/client.js";
import {
  bytesOf,
  digest,
  inChunks,
  keysOf,
  MIB,
  PART_BYTES,
  storeContract,
} from "../../../tools/backup/store/contract.js";
import { every, type Harm, Proxy } from "./proxy.js";
import { BUCKET, IS_ALL, IS_MINIO, REGION, startServer } from "./server.js";

let server: Awaited<ReturnType<typeof startServer>>;
beforeAll(async () => void (server = await startServer()));
afterAll(() => server?.stop());

let count = 0;
const newLocation = () => `s3://${BUCKET}/store ${count++}`;

function open(
  location = newLocation(),
  environment: Environment = {},
  tuning: Tuning = {},
  options: StoreOptions = {},
) {
  const quick: Tuning = { partBytes: PART_BYTES, sleep: async () => undefined, note: () => undefined, ...tuning };
  const store = openBucket(location, options, { ...server.environment, ...environment }, quick);
  onTestFinished(() => store.close());
  return store;
}

/** One store, directly and through a proxy. */
async function proxied(tuning: Tuning = {}) {
  const proxy = new Proxy();
  onTestFinished(() => proxy.close());
  const location = newLocation();
  return {
    proxy,
    direct: open(location),
    store: open(location, { AWS_ENDPOINT_URL: await proxy.start(server.port) }, tuning),
  };
}

if (IS_ALL) storeContract(() => open());

if (IS_ALL)
  test("a listing of more than one page is complete, and excludes a neighbouring prefix", async () => {
    const location = newLocation();
    const store = open(location);
    await open(`${location}0`).put("neighbour", bytesOf(1));
    const keys = Array.from({ length: 1_003 }, (_, i) => `a+&${1_000 + i}`);
    const some = new Semaphore(8);
    await Promise.all(keys.map((key) => some.run(() => store.put(key, bytesOf(0)))));
    expect(await keysOf(store)).toEqual(keys);
  });

test("the bucket can be addressed through the host name", async () => {
  const location = newLocation();
  const client = new HttpClient(60_000);
  const origin = server.environment.AWS_ENDPOINT_URL; // This stands in for DNS resolution.
  const http = { send: (request: HttpRequest) => client.send({ ...request, origin }), close: () => client.close() };
  const store = open(location, {}, { http }, { s3Endpoint: `http://s3.test:${server.port}`, s3Addressing: "virtual" });
  await store.put("a", bytesOf(1));
  expect([await keysOf(store), await keysOf(open(location))]).toEqual([["a"], ["a"]]);
});

if (IS_MINIO)
  test.for(["AES256", "aws:kms"])("whole and multipart objects are encrypted with %s", async (algorithm) => {
    const [location, client, seen] = [newLocation(), new HttpClient(60_000), new Array<string | null>()];
    const settings = { KONTIKI_S3_SSE: algorithm, KONTIKI_S3_SSE_KMS_KEY_ID: algorithm === "AES256" ? "" : "shop" };
    const send = async (request: HttpRequest) => {
      const response = await client.send(request);
      seen.push(response.header("x-amz-server-side-encryption"));
      return response;
    };
    const reader = open(location, {}, { http: { send, close: () => client.close() } });
    for (const content of [bytesOf(99), bytesOf(2 * PART_BYTES + 9)]) {
      await open(location, settings).put("a", content);
      expect(digest(await reader.get("a", { start: 7, end: Infinity }))).toEqual(digest(content.subarray(7)));
    }
    expect(seen).toEqual([algorithm, algorithm]);
  });

describe("errors", () => {
  /** The upload is large enough to be rejected before its body is sent. */
  async function expectRefused(store: ReturnType<typeof open>, reason: RegExp) {
    for (const call of [
      () => store.put("a", bytesOf(8 * MIB)),
      () => store.get("a"),
      () => store.list(""),
      () => store.remove("a"),
    ])
      await expect(call()).rejects.toThrow(reason);
  }

  test("a missing bucket is not mistaken for an empty store", async () => {
    const store = open("s3://no-such-bucket");
    for (const call of [() => store.get("a"), () => store.list("")])
      await expect(call()).rejects.toThrow("has no bucket no-such-bucket");
  });

  test("an unknown key id is named as the cause", () =>
    expectRefused(
      open(undefined, { AWS_ACCESS_KEY_ID: "other" }),
      /does not recognise the access key id of the AWS_\* variables$/,
    ));

  test("a wrong secret key is named as the cause", () =>
    expectRefused(open(undefined, { AWS_SECRET_ACCESS_KEY: "other" }), /check the secret key/));

  test.for([-3.5, 3.5])("a clock that is off by %d hours is corrected", async (hours) => {
    const location = newLocation();
    const skewed = () => open(location, {}, { wallMs: () => Date.now() + hours * 3_600_000 });
    await skewed().put("a", bytesOf(8 * MIB));
    expect(digest(await skewed().get("a"))).toEqual(digest(bytesOf(8 * MIB)));
    await skewed().remove("a");
    expect(await keysOf(skewed())).toEqual([]);
  });

  test("a clock that is off by days is named as the cause", () =>
    expectRefused(
      open(undefined, {}, { wallMs: () => Date.now() + 3.5 * 86_400_000 }),
      /clock is 3 d.* ahead of the server's/,
    ));

  // SeaweedFS has no regions, and this test configures no token issuer for it.
  if (!IS_MINIO) return;

  test("the error for a wrong region names the correct region", () =>
    expectRefused(open(undefined, { AWS_REGION: "us-west-2" }), new RegExp(`use --s3-region ${REGION}$`)));

  test("a web identity token grants the permissions of its role, and a missing permission is named", async () => {
    const location = newLocation();
    await open(location).put("a", bytesOf(9));
    const file = join(server.folder, "token");
    const role = { AWS_ACCESS_KEY_ID: "", AWS_SECRET_ACCESS_KEY: "", AWS_ROLE_ARN: await server.readersRole() };
    const reader = open(location, { ...role, AWS_WEB_IDENTITY_TOKEN_FILE: file });
    writeFileSync(file, server.token("another audience"));
    await expect(reader.get("a")).rejects.toThrow("cannot obtain credentials for role arn:minio");
    writeFileSync(file, server.token("sts"));
    expect(await reader.get("a")).toEqual(bytesOf(9));
    await expect(reader.put("a", bytesOf(8 * MIB))).rejects.toThrow(
      /access denied.* role arn:\S+ must be granted s3:PutObject/,
    );
  });
});

describe("a bad network", () => {
  const SMALL = bytesOf(3 * MIB);
  const LARGE = bytesOf(2 * PART_BYTES + MIB);
  const STALL_MS = 1_000;
  const stall: readonly Harm[] = IS_ALL ? ["stall"] : [];

  test.for<Harm>(["cut", "flip", ...stall])(
    "an upload is retried after a %s, and a multipart upload retries only the failed part",
    async (harm) => {
      const { proxy, store, direct } = await proxied(harm === "stall" ? { stallMs: STALL_MS } : {});
      proxy.rule = every(MIB, "up", harm);
      await store.put("small", SMALL);
      proxy.rule = every(2 * PART_BYTES + MIB / 2, "up", harm);
      proxy.bytes.up = 0;
      await store.put("large", inChunks(LARGE));
      expect(proxy.harmed).toBe(2);
      if (harm !== "stall") expect(proxy.bytes.up).toBeLessThan(LARGE.length + 2 * MIB); // a busy server can stall too
      expect([await direct.get("small"), await direct.get("large")].map(digest)).toEqual([SMALL, LARGE].map(digest));
    },
  );

  test("an upload that is always interrupted fails, and leaves the old object and no parts", async () => {
    const { proxy, store, direct } = await proxied();
    await direct.put("a", bytesOf(1));
    proxy.rule = every(MIB, "up", "cut", 20);
    for (const content of [SMALL, LARGE]) await expect(store.put("a", content)).rejects.toThrow("tried 10 times");
    expect(await direct.get("a")).toEqual(bytesOf(1));
    expect(await direct.removeUnfinished(Infinity, () => true)).toBe(0);
  });

  test("an upload whose last response is lost has succeeded", async () => {
    const { proxy, store, direct } = await proxied();
    proxy.rule = (_, chunk) => (proxy.harmed === 0 && chunk.includes("<CompleteMultipartUploadResult") ? "cut" : null);
    await store.put("a", LARGE);
    expect([proxy.harmed, digest(await direct.get("a"))]).toEqual([1, digest(LARGE)]);
  });

  // MinIO lists unfinished uploads only for a whole key, and removes old ones by itself.
  if (!IS_MINIO)
    test("an upload that could not be aborted is removed later", async () => {
      const { proxy, store, direct } = await proxied();
      proxy.rule = () => (proxy.bytes.up > PART_BYTES + MIB ? "cut" : null);
      await expect(store.put("a", LARGE)).rejects.toThrow("tried 10 times");
      expect(await direct.removeUnfinished(Date.now() - 3_600_000, () => true)).toBe(0);
      expect([
        await direct.removeUnfinished(Infinity, () => true),
        await direct.removeUnfinished(Infinity, () => true),
      ]).toEqual([1, 0]);
    });

  test.for<Harm>(["cut", ...stall])("a download resumes from its last position after a %s", async (harm) => {
    const { proxy, store, direct } = await proxied(harm === "stall" ? { stallMs: STALL_MS } : {});
    const times = harm === "cut" ? 14 : 1; // 14 is more than the attempt limit of a single request.
    await direct.put("a", LARGE);
    proxy.rule = every(MIB / 2, "down", harm, times);
    expect(digest(await store.get("a", { start: 7, end: 10 * MIB }))).toBe(digest(LARGE.subarray(7, 10 * MIB)));
    expect(proxy.harmed).toBe(times);
    expect(proxy.bytes.down).toBeLessThan(10 * MIB + times * 256 * 1024);
  });

  test("a download does not resume if the object was replaced under the same key", async () => {
    const { proxy, store, direct } = await proxied();
    await direct.put("a", SMALL);
    proxy.rule = every(MIB, "down", "cut");
    const read = async () => {
      let replaced: Promise<void> | null = null;
      for await (const _ of store.stream("a")) await (replaced ??= direct.put("a", bytesOf(SMALL.length, 1)));
    };
    await expect(read()).rejects.toThrow("replaced or removed during the download");
  });

  if (IS_ALL)
    test("a slow transfer may take longer than the stall timeout, and is not retried", async () => {
      const notes: string[] = [];
      const { proxy, store, direct } = await proxied({
        partBytes: 16 * MIB,
        stallMs: 3 * STALL_MS,
        note: (text) => notes.push(text),
      });
      const bytes = bytesOf(12 * MIB); // The transfer takes at least 3.8 s.
      await direct.put("down", bytes);
      proxy.rule = () => "slow";
      const [read] = await Promise.all([store.get("down"), store.put("up", bytes)]);
      expect([digest(read), digest(await direct.get("up")), notes]).toEqual([digest(bytes), digest(bytes), []]);
    });
});
