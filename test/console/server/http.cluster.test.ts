/**
 * The console over real HTTP, against a cluster without authentication: static files, request checks, limits, and the
 * broker connections of API calls.
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { brotliDecompressSync, gunzipSync } from "node:zlib";
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { type Cluster, startCluster } from "../../../src/node/in-process-cluster.js";
import { UserError, Retriable } from "../../../src/client/cluster/errors.js";
import { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { withConnections } from "../../../src/client/cluster/cluster-client.js";
import { CALLS_MAX } from "../../../src/console/server/api.js";
import { type Call, NotFound, type Routes } from "../../../src/console/server/route-types.js";
import { BODY_MAX_BYTES, WAITING_MAX } from "../../../src/platform/host/http/web-server.js";
import { rejectionOf } from "../../../src/client/cluster/error-responses.js";
import { Browser, refused } from "./browser.js";
import { startConsole, type TestConsoleOptions } from "./serve.js";

const folder = mkdtempSync(join(tmpdir(), "kontiki-console-"));
const pageFolder = join(folder, "page");
const SCRIPT = "void 0;\n".repeat(500);

let changes: unknown[] = [];
let held: (Call & { readonly release: () => void })[] = [];
const portOf = (client: KafkaClient) => client.broker.connection.connection.local.port;
const ERRORS = {
  missing: new NotFound("no such group"),
  denied: rejectionOf("orders", { error: "TOPIC_AUTHORIZATION_FAILED" }),
  later: new Retriable("no leader"),
  wrong: new UserError("it exists already"),
  bug: new Error("a secret"),
};

const routes: Routes = {
  echo: { get: ({ query }) => Promise.resolve({ text: "x".repeat(query.integer("length") ?? 0) }) },
  fail: { get: ({ query }) => Promise.reject(ERRORS[query.required("with") as keyof typeof ERRORS]) },
  hold: { get: (call) => new Promise((resolve) => held.push({ ...call, release: () => resolve({ done: true }) })) },
  ports: {
    get: ({ client }) =>
      withConnections(client, ({ clients }) => Promise.resolve([client, ...clients.values()].map(portOf).sort())),
  },
  change: { post: ({ body }) => Promise.resolve({ count: changes.push(body) }) },
  unanswered: { post: () => Promise.reject(ERRORS.later) },
  search: { read: ({ body }) => Promise.resolve({ keys: Object.keys(body) }) },
};

let cluster: Cluster;
beforeAll(async () => {
  mkdirSync(pageFolder);
  writeFileSync(join(pageFolder, "index.html"), "<html>");
  writeFileSync(join(pageFolder, "page.js"), SCRIPT);
  writeFileSync(join(folder, "outside.js"), "");
  cluster = await startCluster();
});
beforeEach(() => void ([changes, held] = [[], []]));
afterAll(async () => {
  await cluster.close();
  rmSync(folder, { recursive: true });
});

async function open(options: TestConsoleOptions = {}, bootstrap = cluster.bootstrap) {
  const served = await startConsole(bootstrap, { routes, pageDirectory: pageFolder, ...options });
  onTestFinished(() => served.close());
  return { served, browser: new Browser(served.url) };
}

const untilHeld = (count: number) => expect.poll(() => held.length, { timeout: 20_000, interval: 5 }).toBe(count);

describe("the page's files", () => {
  test("are compressed as the browser requests, and resent only when they have changed", async () => {
    const { browser } = await open();
    const inForm = (encoding: string) => browser.get("/page.js", { "accept-encoding": encoding });
    expect(String(brotliDecompressSync((await inForm("gzip, br")).bytes))).toBe(SCRIPT);
    expect(String(gunzipSync((await inForm("gzip, br;q=0")).bytes))).toBe(SCRIPT);
    const { bytes, headers } = await inForm("identity");
    expect(String(bytes)).toBe(SCRIPT);
    const again = () => browser.get("/page.js", { "if-none-match": headers.etag ?? "" });
    expect((await again()).status).toBe(304);
    writeFileSync(join(pageFolder, "page.js"), "new");
    expect(String((await again()).bytes)).toBe("new");
  });

  test("are served only from their own directory", async () => {
    const { browser } = await open();
    for (const path of ["/../outside.js", "/..%2foutside.js", "/..\\outside.js", `/${folder}/outside.js`, "/none.js"])
      expect((await browser.get(path)).status, path).toBe(404);
  });

  test("carry the content security policy, like every other response", async () => {
    const { browser } = await open();
    for (const path of ["/", "/none", "/api/session", "/api/none"]) {
      const { headers } = await browser.get(path);
      expect(headers["content-security-policy"]).toMatch(
        /^default-src 'none'; script-src 'self'; .*frame-ancestors 'none'/,
      );
      expect(headers["content-security-policy"]).not.toMatch(/unsafe|data:|\*/);
      expect(headers).toMatchObject({ "x-content-type-options": "nosniff", "referrer-policy": "no-referrer" });
      expect(headers["cache-control"]).toBe(path === "/" ? "no-cache" : "no-store");
    }
  });

  test("are served under a proxy's path prefix, whether or not the proxy strips it", async () => {
    const { browser } = await open({ urls: [new URL("http://tools.example.com/kafka/")] });
    for (const path of ["/kafka/", "/", "/kafka/page.js", "/kafka/api/session", "/api/session"])
      expect((await browser.get(path, { host: "tools.example.com" })).status, path).toBe(200);
    expect(await browser.get("/kafka")).toMatchObject({ status: 308, headers: { location: "/kafka/" } });
  });
});

describe("pages of other sites", () => {
  test("are rejected if they use their own host name that resolves to the console", async () => {
    const { browser } = await open({ names: ["kafka-1.example.com"] });
    const statusAt = async (host: string) => (await browser.get("/api/echo", { host })).status;
    for (const host of ["localhost:1", "a.localhost", "[::1]:2", "10.1.2.3", "Kafka-1.example.com:8080"])
      expect(await statusAt(host), host).toBe(200);
    for (const host of ["other.example", "127.0.0.1.example", "localhost.example", "notlocalhost", "]["])
      expect(await statusAt(host), host).toBe(403);
    expect(String((await browser.get("/", { host: "other.example" })).bytes)).toContain("kontiki.console.url");
  });

  test("can link to the page, but cannot read or change anything", async () => {
    const { browser, served } = await open();
    expect((await browser.get("/", { "sec-fetch-site": "cross-site" })).status).toBe(200);
    for (const headers of [
      { "sec-fetch-site": "cross-site" },
      { "sec-fetch-site": "same-site", origin: "http://127.0.0.1:1" },
      { origin: "http://other.example" },
      { origin: "null" },
    ]) {
      expect(await browser.get("/api/echo", headers)).toMatchObject(refused(403, "cross-origin requests"));
      expect(await browser.post("/api/change", {}, headers)).toMatchObject(refused(403, "cross-origin requests"));
    }
    expect((await browser.post("/api/change", {}, { "content-type": "text/plain" })).status).toBe(415);
    expect((await browser.get("/api/change")).status).toBe(405);
    expect((await browser.send("OPTIONS", "/api/change", "")).status).toBe(405);
    expect(changes).toEqual([]);
    expect((await browser.post("/api/change", { a: 1 }, { origin: served.url })).status).toBe(200);
    expect(changes).toEqual([{ a: 1 }]);
    expect(served.log).toMatchObject([{ message: "console change", fields: { route: "change", request: '{"a":1}' } }]);
  });
});

test("with changes disabled, the server rejects changes but still serves searches", async () => {
  const { browser } = await open({ changes: false });
  expect((await browser.get("/api/session")).json).toMatchObject({ allowsChanges: false, needsLogin: false });
  expect(await browser.post("/api/change", {})).toMatchObject(refused(403, "changes are disabled"));
  expect(changes).toEqual([]);
  expect((await browser.post("/api/search", { cursor: 1 })).json).toEqual({ keys: ["cursor"] });
});

test("each kind of error has its status, and a bug is logged but not shown", async () => {
  const { browser, served } = await open();
  const spy = vi.spyOn(console, "error").mockReturnValue();
  onTestFinished(() => spy.mockRestore());
  const failures = await Promise.all(Object.keys(ERRORS).map((name) => browser.get(`/api/fail?with=${name}`)));
  expect(failures.map(({ status }) => status)).toEqual([404, 403, 503, 422, 500]);
  expect(String(failures[4]?.bytes)).not.toContain("a secret");
  expect(served.log[0]?.fields["cause"]).toContain("a secret");
  expect(await browser.get("/api/echo?length=1e3")).toMatchObject(refused(400, "length: must be a whole number"));
  expect((await browser.get("/api/constructor")).status).toBe(404);
  for (const body of ["{", "[]", "null"])
    expect((await browser.send("POST", "/api/change", body, { "content-type": "application/json" })).status).toBe(400);
});

test("bodies and responses have limits, and large responses are compressed", async () => {
  const { browser } = await open();
  const ofSize = (bytes: number) => browser.post("/api/search", { a: "x".repeat(bytes - '{"a":""}'.length) });
  // in total, more than the server buffers at one time
  for (let i = 0; i < 20; i++) expect((await ofSize(BODY_MAX_BYTES)).status).toBe(200);
  expect(await ofSize(BODY_MAX_BYTES + 1)).toMatchObject(refused(413, "1 MiB"));
  expect(await browser.get(`/api/echo?length=${32 << 20}`)).toMatchObject(refused(422, "32 MiB"));
  const { bytes } = await browser.get("/api/echo?length=5000", { "accept-encoding": "gzip" });
  expect(gunzipSync(bytes)).toHaveLength(5011);
});

test("connections that send nothing are closed to admit a browser", async () => {
  const { browser, served } = await open();
  const sockets: Socket[] = [];
  onTestFinished(() => sockets.forEach((one) => one.destroy()));
  for (let i = 0; i < WAITING_MAX.perHost + 10; i++)
    await new Promise<void>((resolve) => sockets.push(connect(Number(new URL(served.url).port), "127.0.0.1", resolve)));
  expect((await browser.get("/")).status).toBe(200);
  await expect.poll(() => sockets.filter((one) => one.destroyed).length, { timeout: 10_000 }).toBe(11);
});

test("unread large responses do not accumulate in the node's memory", async () => {
  const { browser, served } = await open();
  const path = `/api/echo?length=${30 << 20}`;
  const sockets: Socket[] = [];
  onTestFinished(() => sockets.forEach((one) => one.destroy()));
  const statusOf = (socket: Socket) =>
    new Promise<number>((resolve) => {
      sockets.push(socket);
      socket.once("readable", () => resolve(Number(String(socket.read(12)).slice(-3))));
      socket.write(`GET ${path} HTTP/1.1\r\nHost: localhost\r\n\r\n`);
    });
  const statuses = [];
  for (let i = 0; i < 3; i++) statuses.push(await statusOf(connect(Number(new URL(served.url).port), "127.0.0.1")));
  expect(statuses).toEqual([200, 200, 503]);
  expect((await browser.get("/api/echo?length=1000")).status).toBe(200);
  sockets[0]?.destroy();
  await expect.poll(async () => (await browser.get(path)).status, { timeout: 20_000 }).toBe(200);
});

test("a connection has one request at a time", async () => {
  const { served } = await open();
  const socket = connect(Number(new URL(served.url).port), "127.0.0.1").on("error", () => undefined);
  onTestFinished(() => void socket.destroy());
  socket.resume().write("GET /api/hold HTTP/1.1\r\nHost: localhost\r\n\r\n".repeat(2));
  await expect.poll(() => socket.destroyed, { timeout: 5_000 }).toBe(true);
});

describe("calls", () => {
  /** Waits until the server has read all earlier requests. */
  const settle = (browser: Browser) => browser.get("/api/echo");

  test("that are identical and overlap run once, until their last browser disconnects", async () => {
    const { browser } = await open();
    const [first, second] = [new AbortController(), new AbortController()];
    for (const { signal } of [first, second]) browser.get("/api/hold?a", {}, signal).catch(() => undefined);
    await untilHeld(1);
    const others = [browser.get("/api/hold?b"), browser.get("/api/hold?b")];
    await untilHeld(2);
    first.abort();
    await settle(browser);
    expect(held.map(({ signal }) => signal.aborted)).toEqual([false, false]);
    second.abort();
    await expect.poll(() => held[0]?.client.ended, { timeout: 10_000, interval: 5 }).toBe(true);
    expect(held.map(({ signal }) => signal.aborted)).toEqual([true, false]);
    for (const { client } of held.slice(0, 1))
      await expect(KafkaClient.connect(client.connectOptions, [client.address], 1_000)).rejects.toThrow("cancelled");
    held[1]?.release();
    expect(await Promise.all(others)).toMatchObject([{ json: { done: true } }, { json: { done: true } }]);
  });

  test("made after a change do not share the result of a call from before it", async () => {
    const { browser } = await open();
    const before = browser.get("/api/hold");
    await untilHeld(1);
    await browser.post("/api/change", {});
    const after = browser.get("/api/hold");
    await untilHeld(2);
    for (const { release } of held) release();
    await Promise.all([before, after]);
  });

  test("that may have changed something say so when they fail", async () => {
    const { browser } = await open();
    expect(await browser.post("/api/unanswered", {})).toMatchObject(refused(503, "check whether the change was made"));
  });

  test("each use their own connection, and are limited in number", async () => {
    const { browser } = await open();
    const all = Array.from({ length: CALLS_MAX.all }, (_, i) => browser.get(`/api/hold?${i}`));
    await untilHeld(CALLS_MAX.all);
    expect(new Set(held.map(({ client }) => portOf(client))).size).toBe(CALLS_MAX.all);
    expect(await browser.get("/api/echo")).toMatchObject({ status: 429, headers: { "retry-after": "1" } });
    for (const { release } of held) release();
    await Promise.all(all);
    expect((await browser.get("/api/echo")).status).toBe(200);
  });

  test("reuse the connections of earlier calls for 30 s", async () => {
    const { browser, served } = await open();
    const ports = async () => (await browser.get("/api/ports")).json as number[];
    const first = await ports();
    expect(new Set(first).size).toBe(2);
    expect(await ports()).toEqual(first);
    served.skip(30_000);
    expect(await ports()).not.toEqual(first);
  });

  test("fail over to another broker, and report an error if no broker is available", async () => {
    const other = await startCluster();
    onTestFinished(() => other.close());
    const [both, one] = [await open({}, [...other.bootstrap, ...cluster.bootstrap]), await open({}, other.bootstrap)];
    for (const { browser } of [both, one]) expect((await browser.get("/api/ports")).status).toBe(200);
    await other.close();
    expect((await both.browser.get("/api/ports")).status).toBe(200);
    const none = await one.browser.get("/api/ports");
    expect(none).toMatchObject(refused(503, `no broker is responding: ${other.bootstrapServers}`));
  });
});

test("without a cluster, the console serves only the static data that it was started with", async () => {
  const { browser } = await open({ fixed: { recording: { seed: 7 } } }, []);
  expect((await browser.get("/api/session")).json).toMatchObject({ hasCluster: false, needsLogin: false });
  expect((await browser.get("/api/recording")).json).toEqual({ seed: 7 });
  expect(await browser.get("/api/ports")).toMatchObject(refused(404, "no cluster"));
});
