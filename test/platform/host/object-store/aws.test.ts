/** What AWS accounts require, for tiered storage and backups. Every request goes to a mock on loopback. */
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { openObjectStore } from "../../../../src/platform/host/object-store/open.js";
import { correctedClockOffset } from "../../../../src/platform/host/object-store/s3/corrected-clock-offset.js";
import type { Environment } from "../../../../src/platform/host/object-store/s3/profile.js";
import { openBucket, type Tuning } from "../../../../src/tools/backup/store/s3/bucket-store.js";
import { AwsMock, MINUTE_MS, type Reply, s3Error, SSE } from "./aws-mock.js";

const DAY_MS = 1_440 * MINUTE_MS;
const BYTES = Buffer.from("abcde");
const KMS = { KONTIKI_S3_SSE: "aws:kms", KONTIKI_S3_SSE_KMS_KEY_ID: "alias/shop" };

const backups = (environment: Environment, tuning: Tuning = {}) =>
  openBucket("s3://shop", {}, environment, { sleep: async () => undefined, ...tuning });
const tier = (environment: Environment) => openObjectStore("s3://shop", { environment });
const statuses = ({ requests }: AwsMock) => requests.map(({ status }) => status);

describe.each([
  ["backups", backups],
  ["tiered storage", tier],
] as const)("%s", (_, open) => {
  test.each(["container", "instance"] as const)("concurrent requests share the keys of the %s", async (source) => {
    const aws = await AwsMock.start();
    const store = open(aws.variables(source));
    await Promise.all([store.put("a", BYTES), store.get("a"), store.remove("a")]);
    expect(aws.requests.slice(-3).map(({ headers }) => headers["x-amz-security-token"])).toEqual(
      Array(3).fill("token-1"),
    );
    expect(aws.issued.size).toBe(1);
  });

  test.each<["container" | "instance", Reply, RegExp, number]>([
    ["container", [401, "bad pod-token"], /status 401 \(bad …\); check that the agent runs/, 1],
    ["container", [302, "", { location: "/elsewhere" }], /status 302/, 1],
    ["container", [200, '{"AccessKeyId":"i","SecretAccessKey":"hunter2"}'], /has no valid Token;/, 1],
    ["container", [200, "hunter2"], /has no valid AccessKeyId;/, 1],
    ["instance", [403, "<html>"], /status 403; check that the instance has a role and allows IMDSv2/, 1],
    ["instance", [200, "<html>"], /named no role/, 2],
  ])("if the service of the %s responds with %j, the error says what to check", async (source, reply, reason, sent) => {
    const aws = await AwsMock.start();
    aws.override = () => reply;
    const failure = String(
      await open(aws.variables(source))
        .get("a")
        .catch((error: unknown) => error),
    );
    expect(failure).toMatch(reason);
    expect(failure).not.toMatch(/hunter2|pod-token/);
    expect(aws.requests).toHaveLength(sent);
  });

  test("a request to a busy agent is retried", async () => {
    const aws = await AwsMock.start();
    aws.override = () => (aws.requests.length === 0 ? [429, ""] : null);
    await open(aws.variables("container")).put("a", BYTES);
    expect(statuses(aws)).toEqual([429, 200, 200]);
  });

  test.each([
    [{}, undefined, undefined],
    [{ KONTIKI_S3_SSE: "AES256" }, "AES256", undefined],
    [KMS, "aws:kms", "alias/shop"],
  ])("with %j, only uploads request encryption, in signed headers", async (settings, algorithm, keyId) => {
    const aws = await AwsMock.start();
    const store = open({ ...aws.variables("keys"), ...settings });
    await store.put("a", BYTES);
    await Promise.all([store.get("a"), store.remove("a")]);
    const headers = aws.requests[0]?.headers ?? {};
    expect([headers[SSE], headers[`${SSE}-aws-kms-key-id`]]).toEqual([algorithm, keyId]);
    expect(headers.authorization?.includes(SSE)).toBe(algorithm !== undefined);
  });

  test.each<[Reply, string]>([
    [[200, "", { etag: '"1"' }], "did not confirm server-side encryption with aws:kms"],
    [s3Error(403, "AccessDenied", "with an explicit deny in a resource-based policy"), "set KONTIKI_S3_SSE"],
    [s3Error(403, "AccessDenied", "may not perform: kms:GenerateDataKey on"), "kms:GenerateDataKey on the KMS key"],
  ])("an encrypted upload that gets %j fails: %s", async (reply, reason) => {
    const aws = await AwsMock.start();
    aws.override = () => reply;
    await expect(open({ ...aws.variables("keys"), ...KMS }).put("a", BYTES)).rejects.toThrow(reason);
  });

  test.each([-20, 20, 600])("a server that is %d minutes ahead rejects only the first request", async (minutes) => {
    const aws = await AwsMock.start();
    aws.nowMs += minutes * MINUTE_MS;
    const store = open(aws.variables("keys"));
    await store.put("a", BYTES);
    await store.get("a");
    aws.nowMs = Date.now(); // the clocks agree again
    await store.get("a");
    await store.get("a");
    expect(statuses(aws)).toEqual([403, 200, 200, 403, 200, 200]);
  });

  test("with a skewed clock, concurrent requests succeed, and a missing permission is reported as such", async () => {
    const aws = await AwsMock.start();
    aws.nowMs += 20 * MINUTE_MS;
    const store = open(aws.variables("keys"));
    await Promise.all(Array.from({ length: 8 }, () => store.get("a")));
    aws.override = () => s3Error(403, "AccessDenied");
    await expect(store.get("a")).rejects.toThrow("must be granted s3:GetObject");
  });

  test("a clock that is off by days is reported, and deletes nothing", async () => {
    const aws = await AwsMock.start();
    aws.nowMs -= 3.5 * DAY_MS;
    await expect(open(aws.variables("keys")).remove("a")).rejects.toThrow(/clock is 3 d.* ahead.*correct the clock/);
    expect(statuses(aws)).toEqual([403]);
  });

  test("the wrong date of a proxy does not affect later requests", async () => {
    const aws = await AwsMock.start();
    const date = new Date(aws.nowMs + 60 * MINUTE_MS).toUTCString();
    aws.override = (line) => (line.endsWith("denied") ? [403, "", { date }] : null);
    const store = open(aws.variables("keys"));
    await expect(store.get("denied")).rejects.toThrow();
    await store.get("a");
    expect(statuses(aws)).toEqual([403, 403, 200]);
  });

  test("a range with status 200 is accepted only if its position and length match", async () => {
    const aws = await AwsMock.start();
    const read = async (body: string, range: string) => {
      aws.override = () => [200, body, { etag: '"1"', "content-range": range }];
      return Buffer.from((await open(aws.variables("keys")).get("a", { start: 2, end: 5 })) ?? []).toString();
    };
    expect(await read("cde", "bytes 2-4/6")).toBe("cde");
    expect(await read("cd", "bytes 2-3/4")).toBe("cd");
    await expect(read("abcdef", "bytes 2-4/6")).rejects.toThrow("ignores the Range header");
    await expect(read("bcd", "bytes 1-3/6")).rejects.toThrow("ignores the Range header");
  });
});

test("a backup store reports the clock's offset, which pruning needs", async () => {
  const aws = await AwsMock.start();
  const store = backups(aws.variables("keys"), { wallMs: () => aws.nowMs + 60 * MINUTE_MS });
  await store.put("a", BYTES);
  expect((store.clockOffsetMs ?? 0) / MINUTE_MS).toBeCloseTo(-60, 1);
});

test("a multipart upload requests encryption when it is created, and not for its parts", async () => {
  const aws = await AwsMock.start();
  await backups({ ...aws.variables("keys"), ...KMS }, { partBytes: 2 }).put("a", BYTES);
  expect(aws.requests.map(({ headers }) => headers[`${SSE}-aws-kms-key-id`] ?? "-").join("")).toBe("alias/shop----");
});

test.each([
  [{ KONTIKI_S3_SSE: "true" }, "must be AES256"],
  [{ KONTIKI_S3_SSE_KMS_KEY_ID: "k" }, "requires KONTIKI_S3_SSE=aws:kms"],
  [{ ...KMS, KONTIKI_S3_SSE: "AES256" }, "requires KONTIKI_S3_SSE=aws:kms"],
  [{ ...KMS, KONTIKI_S3_SSE_KMS_KEY_ID: "a\nb" }, "id, alias or ARN"],
])("%j is rejected: %s", async (settings, reason) => {
  const aws = await AwsMock.start();
  expect(() => backups({ ...aws.variables("keys"), ...settings })).toThrow(reason);
});

test("the token file is read for each renewal, and old keys outlast an outage of the agent", async () => {
  const [aws, directory] = [await AwsMock.start(), fs.mkdtempSync(join(tmpdir(), "kontiki-token-"))];
  onTestFinished(() => fs.rmSync(directory, { recursive: true }));
  const file = join(directory, "token");
  const environment = { ...aws.variables("container"), AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: file };
  const store = backups(environment, { wallMs: () => aws.nowMs });
  const tokenAfter = async (minutes: number) => {
    aws.nowMs += minutes * MINUTE_MS;
    await store.get("a");
    return aws.requests.at(-1)?.headers["x-amz-security-token"];
  };
  fs.writeFileSync(file, `${(aws.agentToken = "first")}\n`);
  expect([await tokenAfter(0), await tokenAfter(29)]).toEqual(["token-1", "token-1"]);
  aws.agentToken = "second";
  expect(await tokenAfter(2)).toBe("token-1");
  fs.writeFileSync(file, "second");
  expect(await tokenAfter(1)).toBe("token-2");
  fs.writeFileSync(file, "a\nb");
  await expect(tokenAfter(60)).rejects.toThrow("has a line break");
});

test.each([-600, -20, 14, 20, 600])("keys are renewed in time if the clock is %d minutes ahead", async (minutes) => {
  const aws = await AwsMock.start();
  const store = backups(aws.variables("instance"), { wallMs: () => aws.nowMs + minutes * MINUTE_MS });
  for (let step = 0; step < 36; step++, aws.nowMs += 5 * MINUTE_MS) await store.get("a");
  expect(statuses(aws)).not.toContain(400);
  expect(aws.issued.size).toBeLessThan(10);
});

test("keys that the server rejects as expired are renewed, at most twice a minute", async () => {
  const aws = await AwsMock.start();
  const store = backups(aws.variables("container"), { wallMs: () => aws.nowMs });
  await store.get("a");
  aws.nowMs += MINUTE_MS;
  aws.issued.set("token-1", 0);
  await store.get("a");
  aws.issued.set("token-2", 0);
  await expect(store.get("a")).rejects.toThrow("the token of the container's role has expired");
  expect(aws.issued.size).toBe(2);
});

test.each([
  [4 * MINUTE_MS - 1_000, 0],
  [4 * MINUTE_MS, 4 * MINUTE_MS],
  [-DAY_MS, -DAY_MS],
  [-DAY_MS - 1_000, 0],
  [NaN, 0],
])("a server Date header that differs by %d ms gives a clock correction of %d ms", (differenceMs, offsetMs) => {
  const wallMs = Date.UTC(2026, 0);
  expect(correctedClockOffset(0, new Date(wallMs + differenceMs).toUTCString(), wallMs)).toBe(offsetMs);
});
