/**
 * Responses that a healthy server never sends, from a scripted server on loopback. test/harness/foreign/s3 tests real
 * servers.
 */
import { once } from "node:events";
import * as fs from "node:fs";
import * as http from "node:http";
import * as https from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { openBucket, type Tuning } from "../../../../src/tools/backup/store/s3/bucket-store.js";
import { ATTEMPTS } from "../../../../src/platform/host/object-store/s3/client.js";
import type { Environment } from "../../../../src/platform/host/object-store/s3/profile.js";
import { Authority } from "../../../protocol/security/certificates.js";
import { bytesOf, keysOf } from "./contract.js";

const KEYS = { AWS_ACCESS_KEY_ID: "id", AWS_SECRET_ACCESS_KEY: "the-secret", AWS_SESSION_TOKEN: "the-token" };
const ETAG = { etag: '"1"' };

type Reply = readonly [status: number, body: string, headers?: http.OutgoingHttpHeaders];
interface Asked {
  readonly line: string;
  readonly headers: http.IncomingHttpHeaders;
  readonly body: string;
}

const error = (code: string, message = "m") => `<Error><Code>${code}</Code><Message>${message}</Message></Error>`;
const page = (inner = "") => `<?xml version="1.0"?><ListBucketResult xmlns="x">${inner}</ListBucketResult>`;

async function serve(reply: (asked: Asked) => Reply, server: http.Server = http.createServer()) {
  const asked: Asked[] = [];
  server.on("request", (request: http.IncomingMessage, response: http.ServerResponse) => {
    let body = "";
    request.on("data", (chunk) => (body += chunk));
    request.on("end", () => {
      const one = { line: `${request.method} ${request.url}`, headers: request.headers, body };
      asked.push(one);
      const [status, text, headers] = reply(one);
      response.writeHead(status, headers).end(text);
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close().closeAllConnections());
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const pauses: number[] = [];
  const notes: string[] = [];
  const open = (environment: Environment = KEYS, tuning: Tuning = {}) => {
    const quiet: Tuning = { sleep: async (ms) => void pauses.push(ms), note: (text) => void notes.push(text) };
    return openBucket(
      "s3://shop/p",
      {},
      { AWS_ENDPOINT_URL: `http://${address}`, ...environment },
      { ...quiet, ...tuning },
    );
  };
  return { server, address, asked, pauses, notes, open };
}

function saved(text: string): string {
  const folder = fs.mkdtempSync(join(tmpdir(), "kontiki-s3-"));
  onTestFinished(() => fs.rmSync(folder, { recursive: true }));
  fs.writeFileSync(join(folder, "file"), text);
  return join(folder, "file");
}

test("an overloaded server is retried for about a minute, and the user is informed meanwhile", async () => {
  const { open, asked, pauses, notes } = await serve(() => [503, error("SlowDown", "Reduce your rate.")]);
  await expect(open().put("a", bytesOf(1))).rejects.toThrow(
    "cannot write s3://shop/p/a: SlowDown: Reduce your rate (tried 10 times)",
  );
  expect(asked).toHaveLength(ATTEMPTS);
  expect(pauses.reduce((sum, ms) => sum + ms)).toSatisfy((ms: number) => ms > 45_000 && ms < 70_000);
  expect(notes).toEqual([expect.stringContaining("trying again: SlowDown")]);
});

test("a closed port fails quickly, unless the server was reachable before", async () => {
  const { open, server } = await serve(() => [200, page()]);
  const known = open();
  await known.list("");
  server.close().closeAllConnections();
  await expect(open().list("")).rejects.toThrow(/refused the connection; check the endpoint.*tried 3 times/);
  await expect(known.list("")).rejects.toThrow(/tried 10 times/);
});

test.each<[Reply, RegExp]>([
  [[301, error("PermanentRedirect"), { "x-amz-bucket-region": "eu-west-1" }], /use --s3-region eu-west-1/],
  [[307, "", { location: "http://127.0.0.1:1/" }], /redirects elsewhere/],
  [[400, error("ExpiredToken")], /token of the AWS_\* variables has expired/],
  [[403, error("AccessDenied"), { "x-amz-bucket-region": "us-east-1" }], /must be granted s3:PutObject$/],
  [[507, error("XMinioStorageFull")], /the object store is full/],
  [[400, error("InvalidArgument", "the-token or\nthe-secret is wrong")], /InvalidArgument: … or … is wrong$/],
  [[404, "<html>Not found</html>"], /did not send a valid S3 response \(HTTP status 404\)/],
])("%j is not retried, and is explained", async (reply, reason) => {
  const { open, asked } = await serve(() => reply);
  await expect(open().put("a", bytesOf(1))).rejects.toThrow(reason);
  // After a rejected PUT, the store checks whether the bucket already has these bytes.
  expect(asked.map(({ line }) => line)).toEqual(["PUT /shop/p/a", ...(reply[0] === 403 ? ["GET /shop/p/a"] : [])]);
});

test("a secret that is part of an error's code does not change its meaning", async () => {
  const { open } = await serve(() => [404, error("NoSuchKey")]);
  expect(await open({ ...KEYS, AWS_SECRET_ACCESS_KEY: "Key" }).get("a")).toBeNull();
});

test("a web page is not mistaken for a stored object, an empty list or a missing key", async () => {
  const store = (await serve(() => [200, "<html>Log in</html>"])).open();
  const gone = (await serve(() => [404, "<html>Not found</html>"])).open();
  for (const call of [
    () => store.put("a", bytesOf(1)),
    () => store.get("a"),
    () => store.list(""),
    () => gone.get("a"),
  ])
    await expect(call()).rejects.toThrow("did not send a valid S3 response");
});

test("a listing continues past empty and truncated pages, and omits directory markers", async () => {
  const more = (token: string) =>
    `<IsTruncated>true</IsTruncated><NextContinuationToken>${token}</NextContinuationToken>`;
  const item = (key: string) => `<Contents><Key>${key}</Key><Size>1</Size></Contents>`;
  const pages = [
    page(more("1+/=")),
    page(item("p/lost")).slice(0, -5),
    page(item("p/") + item("p/d/") + item("p/&#x61;&#38;&lt;")),
  ];
  const { open, asked } = await serve(() => [200, pages.shift() ?? ""]);
  expect(await keysOf(open())).toEqual(["a&<"]);
  expect(asked[2]?.line).toBe("GET /shop?continuation-token=1%2B%2F%3D&list-type=2&prefix=p%2F");
  for (const token of ["", "same"])
    await expect((await serve(() => [200, page(more(token))])).open().list("")).rejects.toThrow("next page");
});

test("a response from a server that ignores ranges is rejected", async () => {
  const store = (await serve(() => [200, "abcdef", ETAG])).open();
  expect(await store.get("a", { start: 0, end: 2 })).toEqual(Buffer.from("ab"));
  await expect(store.get("a", { start: 2, end: 4 })).rejects.toThrow("it ignores the Range header");
});

test.each<[string, readonly Reply[], string | null]>([
  [
    "an error after status 200",
    [
      [200, ` ${error("InternalError")}`],
      [200, "<CompleteMultipartUploadResult/>"],
    ],
    null,
  ],
  ["a refusal after status 200", [[200, error("InvalidPart")]], "InvalidPart"],
  ["an upload that is gone, and an older object", [[404, error("NoSuchUpload")]], "NoSuchUpload"],
])("completing a multipart upload: %s", async (_, replies, failure) => {
  const left = [...replies];
  const { open, asked } = await serve(({ line }) => {
    if (line.endsWith("?uploads="))
      return [200, "<InitiateMultipartUploadResult><UploadId>u</UploadId></InitiateMultipartUploadResult>"];
    return (
      (line.startsWith("POST") ? left.shift() : null) ?? [200, "", { ...ETAG, "x-amz-meta-kontiki-upload": "old" }]
    );
  });
  const put = open(KEYS, { partBytes: 2 }).put("a", bytesOf(5));
  await (failure === null ? put : expect(put).rejects.toThrow(failure));
  expect(left).toEqual([]);
  expect(asked.at(-1)?.line).toBe(`${failure === null ? "POST" : "DELETE"} /shop/p/a?uploadId=u`);
});

test.each([204, 403])("a failed part aborts only its upload, and is reported if the abort gets %i", async (status) => {
  const { open, asked } = await serve(({ line }) => {
    if (line.endsWith("?uploads="))
      return [200, "<InitiateMultipartUploadResult><UploadId>u</UploadId></InitiateMultipartUploadResult>"];
    if (line.startsWith("DELETE")) return [status, ""];
    return line.includes("partNumber=2") ? [400, error("InvalidArgument")] : [200, "", ETAG];
  });
  await expect(open(KEYS, { partBytes: 2 }).put("a", bytesOf(9))).rejects.toThrow("InvalidArgument");
  expect(asked.map(({ line }) => line.split(" ")[0])).toEqual(["POST", "PUT", "PUT", "DELETE"]);
  expect(asked.at(-1)?.line).toBe("DELETE /shop/p/a?uploadId=u");
});

test("unfinished uploads are found on every page, and only old ones are aborted", async () => {
  const upload = (id: string, year: number) =>
    `<Upload><Key>p/a</Key><UploadId>${id}</UploadId><Initiated>${year}-01-01T00:00:00Z</Initiated></Upload>`;
  const next =
    "<IsTruncated>true</IsTruncated><NextKeyMarker>p/a</NextKeyMarker><NextUploadIdMarker>2</NextUploadIdMarker>";
  const { open, asked } = await serve(({ line }) => {
    const inner = line.includes("upload-id-marker=2")
      ? upload("3", 2020)
      : upload("1", 2020) + upload("2", 2022) + next;
    return line.startsWith("GET")
      ? [200, `<ListMultipartUploadsResult>${inner}</ListMultipartUploadsResult>`]
      : [204, ""];
  });
  expect(await open().removeUnfinished(Date.UTC(2021, 0), () => true)).toBe(2);
  expect(asked.slice(2).map(({ line }) => line)).toEqual([
    "DELETE /shop/p/a?uploadId=1",
    "DELETE /shop/p/a?uploadId=3",
  ]);
});

test("a web identity token is exchanged once, and read again before its keys expire", async () => {
  let nowMs = Date.now();
  const { open, asked } = await serve(({ line, body }) => {
    if (line !== "POST /") return [200, page()];
    const token = new URLSearchParams(body).get("WebIdentityToken");
    if (token === "revoked-token") return [400, error("InvalidIdentityToken", `${token} is refused`)];
    const keys = `<AccessKeyId>i</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>for-${token}</SessionToken>`;
    return [200, `${keys}<Expiration>${new Date(nowMs + 3_600_000).toISOString()}</Expiration>`];
  });
  const file = saved("first\n");
  const store = open({ AWS_WEB_IDENTITY_TOKEN_FILE: file, AWS_ROLE_ARN: "arn:r" }, { wallMs: () => nowMs });
  await Promise.all([store.list(""), store.list("")]);
  fs.writeFileSync(file, "revoked-token");
  nowMs += 1_900_000;
  await store.list(""); // the renewal fails, but the keys are still valid
  await store.list("");
  fs.writeFileSync(file, "second");
  nowMs += 30_000;
  await store.list("");
  expect(asked.map(({ headers }) => headers["x-amz-security-token"] ?? "STS").join(" ")).toBe(
    "STS for-first for-first STS for-first for-first STS for-second",
  );
  fs.writeFileSync(file, "revoked-token");
  nowMs += 3_550_000;
  await expect(store.list("")).rejects.toThrow(
    "cannot obtain credentials for role arn:r: InvalidIdentityToken: … is refused (tried 10 times)",
  );
});

test("a token that STS could not check is sent again", async () => {
  const keys = "<AccessKeyId>i</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken>";
  const replies: Reply[] = [
    [400, error("InvalidIdentityToken", "no verification key")],
    [200, `${keys}<Expiration>${new Date(Date.now() + 3_600_000).toISOString()}</Expiration>`],
  ];
  const { open } = await serve(() => replies.shift() ?? [200, page()]);
  expect(await open({ AWS_WEB_IDENTITY_TOKEN_FILE: saved("a-token"), AWS_ROLE_ARN: "arn:r" }).list("")).toEqual([]);
});

test.each([
  [405, error("MethodNotAllowed")],
  [403, error("AccessDenied")],
  [200, page()],
])(
  "if a token sent to S3 instead of STS gets status %i, the error names the STS endpoint variable",
  async (status, body) => {
    const { open } = await serve(() => [status, body]);
    const store = open({ AWS_WEB_IDENTITY_TOKEN_FILE: saved("a-token"), AWS_ROLE_ARN: "arn:r" });
    await expect(store.list("")).rejects.toThrow("set AWS_ENDPOINT_URL_STS");
  },
);

test("over TLS the server's CA must be trusted, and its name must match", async () => {
  const authority = Authority.create();
  const listAt = async (addresses: string[], environment: Environment) => {
    const { key, chain } = authority.issue({ addresses });
    const { open, address } = await serve(() => [200, page()], https.createServer({ key, cert: chain }));
    return open({ ...KEYS, ...environment, AWS_ENDPOINT_URL: address }).list("");
  };
  const trusting = { AWS_CA_BUNDLE: saved(authority.certificate) };
  expect(await listAt(["127.0.0.1"], trusting)).toEqual([]);
  await expect(listAt(["127.0.0.1"], {})).rejects.toThrow(/untrusted CA; specify the CA certificate with --s3-ca$/);
  await expect(listAt(["::1"], trusting)).rejects.toThrow("a certificate that does not match its host name");
  const secure = await serve(() => [200, page()], https.createServer());
  await expect(secure.open().list("")).rejects.toThrow("if the server requires TLS, use https://");
  const { open, address } = await serve(() => [200, page()]);
  await expect(open({ ...KEYS, AWS_ENDPOINT_URL: address }).list("")).rejects.toThrow("does not use TLS");
});
