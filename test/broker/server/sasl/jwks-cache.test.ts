/**
 * Token signing keys are fetched only from an endpoint with a trusted certificate, and only rarely, regardless of the
 * tokens that arrive.
 */
import * as crypto from "node:crypto";
import * as http from "node:http";
import type { IncomingMessage, ServerResponse } from "node:http";
import * as https from "node:https";
import type { AddressInfo } from "node:net";
import { afterEach, beforeEach, expect, test } from "vitest";
import { JwksCache } from "../../../../src/broker/server/sasl/jwks-cache.js";
import { openLog } from "../../../../src/platform/host/logging/logger.js";
import { NO_RPC } from "../../../../src/platform/host/rpc/no-rpc.js";
import { makeWorld, type HostWorld } from "../../../../src/platform/host/create-real-world.js";
import { Authority } from "../../../protocol/security/certificates.js";
import { publicJwk, signedToken, type Signer } from "../../../protocol/security/sasl/tokens.js";

const authority = Authority.create();
const makeSigner = (id: string): Signer => ({
  algorithm: "ES256",
  id,
  ...crypto.generateKeyPairSync("ec", { namedCurve: "P-256" }),
});
const [first, second] = [makeSigner("1"), makeSigner("2")];

let world: HostWorld;
let server: https.Server;
let lines: string;
let asked: number;
let answer: (response: ServerResponse) => void;
let open: JwksCache[];

beforeEach(async () => {
  [lines, asked, open] = ["", 0, []];
  answer = (response) => void response.end(JSON.stringify({ keys: [publicJwk(first)] }));
  const { key, chain } = authority.issue();
  server = https.createServer({ key, cert: chain }, (_request, response) => {
    asked++;
    answer(response);
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  world = makeWorld({
    root: ".",
    syncClass: "data",
    rpc: NO_RPC,
    log: openLog({ level: "info", write: (text) => void (lines += text) }),
    onHalt: () => undefined,
  });
});
afterEach(async () => {
  for (const keys of open) keys.close();
  world.halt("done");
  await new Promise((resolve) => server.close(resolve));
});

async function keysBy(trusted: Authority, keysUrl?: string): Promise<JwksCache> {
  const keys = new JwksCache(world, {
    keysUrl: keysUrl ?? `https://localhost:${(server.address() as AddressInfo).port}/certs?realm=a`,
    tls: {
      current: () => ({ own: null, authorities: trusted.certificate }),
      versions: ["TLSv1.2", "TLSv1.3"],
      ciphers: null,
    },
    refreshMs: 3_600_000,
    retryMs: 3_600_000,
    retryMaxMs: 3_600_000,
    audience: [],
    issuer: null,
    clockSkewMs: 0,
    scopeClaim: "scope",
    subjectClaim: "sub",
  });
  open.push(keys);
  await keys.open();
  return keys;
}

function token(by: Signer): string {
  const now = Math.floor(Date.now() / 1_000);
  return signedToken(by, { sub: "alice", iat: now - 1, exp: now + 60 });
}

test("JWKS keys are fetched once, and once more for all tokens whose key is unknown", async () => {
  const keys = await keysBy(authority);
  for (let i = 0; i < 5; i++) expect(await keys.verify(token(first))).toMatchObject({ ok: true, user: "alice" });
  expect(asked).toBe(1);
  answer = (response) => void response.end(JSON.stringify({ keys: [publicJwk(first), publicJwk(second)] }));
  const judged = await Promise.all(Array.from({ length: 20 }, () => keys.verify(token(second))));
  expect(judged.every((one) => one.ok)).toBe(true);
  expect(asked).toBe(2);
  for (let i = 0; i < 5; i++) expect(await keys.verify(token(makeSigner(`${i}`)))).toMatchObject({ ok: false });
  expect(asked).toBe(2);
});

test("a plain HTTP endpoint is requested with Host and User-Agent headers", async () => {
  const requests: IncomingMessage[] = [];
  const plain = http.createServer((request, response) => {
    requests.push(request);
    response.end(JSON.stringify({ keys: [publicJwk(first)] }));
  });
  await new Promise<void>((resolve) => plain.listen(0, "127.0.0.1", resolve));
  const { port } = plain.address() as AddressInfo;
  const keys = await keysBy(authority, `http://localhost:${port}/certs`);
  expect(await keys.verify(token(first))).toMatchObject({ ok: true, user: "alice" });
  expect(requests.map(({ url, headers }) => [url, headers.host, headers["user-agent"]])).toEqual([
    ["/certs", `localhost:${port}`, "kontiki"],
  ]);
  await new Promise((resolve) => plain.close(resolve));
});

test("an endpoint with an untrusted certificate yields no keys, and the failure is logged once", async () => {
  const keys = await keysBy(Authority.create("Another"));
  expect(await keys.verify(token(first))).toMatchObject({ ok: false });
  expect(asked).toBe(0);
  expect(lines.match(/OAUTHBEARER key refresh failed/g)).toHaveLength(1);
});

test.each<[string, (response: ServerResponse) => void, RegExp]>([
  ["an error", (response) => void response.writeHead(503).end("{}"), /status 503/],
  ["no keys", (response) => void response.end("{}"), /not JSON with a list of keys/],
  ["an oversized response", (response) => void response.end(Buffer.alloc(2 * 1024 * 1024)), /more than 1048576 bytes/],
  [
    "a truncated response",
    (response) => void response.writeHead(200, { "content-length": 100 }).write("{", () => response.destroy()),
    /incomplete/,
  ],
])("%s instead of keys leaves the old keys in effect", async (_, bad, reason) => {
  const keys = await keysBy(authority);
  answer = bad;
  expect(await keys.verify(token(second))).toMatchObject({ ok: false });
  expect(asked).toBe(2);
  expect(lines).toMatch(reason);
  expect(await keys.verify(token(first))).toMatchObject({ ok: true });
});
