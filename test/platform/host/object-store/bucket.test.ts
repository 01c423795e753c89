/** Tests responses that a real server rarely sends. test/harness/foreign/tiered tests against real servers. */
import { once } from "node:events";
import * as fs from "node:fs";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { type ObjectStoreOptions, openObjectStore } from "../../../../src/platform/host/object-store/open.js";

type Reply = readonly [status: number, body: string] | "reset" | "stall";
const error = (status: number, code: string, more = ""): Reply => [
  status,
  `<Error><Code>${code}</Code>${more}</Error>`,
];
const page = (xml: string): Reply => [200, `<ListBucketResult>${xml}</ListBucketResult>`];
const KEYS = { AWS_ACCESS_KEY_ID: "id", AWS_SECRET_ACCESS_KEY: "hunter2" };

/** The last reply repeats. */
async function scripted(replies: readonly Reply[], { environment = KEYS, ...options }: ObjectStoreOptions = {}) {
  const requests: IncomingMessage[] = [];
  const server = createServer((request, response) => {
    const reply = replies[requests.push(request) - 1] ?? replies.at(-1) ?? "stall";
    if (reply === "reset") response.destroy();
    else if (reply !== "stall") response.writeHead(reply[0], { etag: '"1"' }).end(reply[1]);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const AWS_ENDPOINT_URL = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const store = openObjectStore("s3://shop/tier", { ...options, environment: { ...environment, AWS_ENDPOINT_URL } });
  onTestFinished(() => void server.close().closeAllConnections());
  return { store, requests };
}

test("a put survives three transient failures, but not four", async () => {
  const { store, requests } = await scripted([error(503, "SlowDown"), "reset", [500, ""], [200, ""], "reset"]);
  await store.put("a", new Uint8Array(1));
  expect(requests[3]?.headers.authorization).toContain("SignedHeaders=content-md5;");
  await expect(store.put("a", new Uint8Array(1))).rejects.toMatchObject({ code: "unavailable" });
  expect(requests).toHaveLength(8);
});

test.each([
  ["does not exist", "missing", error(404, "NoSuchKey")],
  ["has no bucket shop", "no-bucket", error(404, "NoSuchBucket")],
  ["valid S3 response", "unavailable", [404, "<html>"] as const],
  ["s3:GetObject", "denied", error(403, "AccessDenied", "<Message>hunter2</Message>")],
  ["has expired", "denied", error(400, "ExpiredToken")],
  ["use AWS_REGION=eu-west-1", "unavailable", error(400, "Malformed", "<Region>eu-west-1</Region>")],
  ["check AWS_ENDPOINT_URL_S3 and AWS_REGION", "unavailable", error(301, "PermanentRedirect")],
  ["reduce the retention", "unavailable", error(507, "StorageFull")],
])("an error response %j is classified as %s and is not retried", async (text, code, reply) => {
  const { store, requests } = await scripted([reply]);
  const failure = await store.get("a").catch((thrown: unknown) => thrown);
  expect(failure).toMatchObject({ name: "ObjectStoreError", code });
  expect(String(failure)).toContain(text);
  expect(String(failure)).not.toMatch(/hunter2|backup|--s3/);
  expect(requests).toHaveLength(1);
});

test("a silent server times out", async () => {
  const { store } = await scripted(["stall"], { stallMs: 100 });
  await expect(store.get("a")).rejects.toThrow("no progress");
});

test("a listing continues past empty pages, unless they repeat", async () => {
  const empty = page("<IsTruncated>true</IsTruncated><NextContinuationToken>t</NextContinuationToken>");
  const { store } = await scripted([empty, page("<Contents><Key>tier/b</Key><Size>3</Size></Contents>"), empty]);
  expect(await store.list("", "a")).toEqual({ objects: [{ key: "b", bytes: 3 }], isTruncated: false });
  await expect(store.list("")).rejects.toThrow("continuation token");
});

test("a credentials file may appear and change while the store is open", async () => {
  const directory = fs.mkdtempSync(join(tmpdir(), "kontiki-objects-"));
  onTestFinished(() => fs.rmSync(directory, { recursive: true }));
  const file = join(directory, "credentials");
  const { store, requests } = await scripted([[204, ""]], { environment: { AWS_SHARED_CREDENTIALS_FILE: file } });
  await expect(store.remove("a")).rejects.toThrow(/^no credentials for S3.* KONTIKI_S3_INSTANCE_ROLE=true$/);
  for (const id of ["first", "second"]) {
    fs.writeFileSync(file, `[default]\naws_access_key_id=${id}\naws_secret_access_key=x\n`);
    await vi.waitFor(async () => {
      await store.remove("a");
      expect(requests.at(-1)?.headers.authorization).toContain(`Credential=${id}/`);
    }, 20_000);
  }
});
