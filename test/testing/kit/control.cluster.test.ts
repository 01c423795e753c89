/** The control API over real HTTP: each route, the client that Testcontainers uses, and invalid requests. */
import { readFileSync } from "node:fs";
import * as http from "node:http";
import { join } from "node:path";
import { Kafka, logLevel, Partitioners } from "kafkajs";
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from "vitest";
import { BODY_MAX_BYTES } from "../../../src/platform/host/http/loopback-json-api.js";
import type { HttpServer } from "../../../src/platform/host/http/metrics-health-server.js";
import { serveControl } from "../../../src/testing/kit/control/http-api-server.js";
import { type RemoteCluster, remoteCluster } from "../../../src/testing/kit/control/http-api-client.js";
import { ROUTES } from "../../../src/testing/kit/control/http-api-routes.js";
import { FAULTS_MAX, Session, SNAPSHOTS_MAX } from "../../../src/testing/kit/control/fault-and-snapshot-registry.js";

const DAY_MS = 86_400_000;
const REFUSED = { api: "Produce", topic: "orders", error: "NOT_ENOUGH_REPLICAS" };
const session = new Session({ nodes: 3, clock: "manual", settings: { "num.partitions": 2 } });
let server: HttpServer;
let kafka: RemoteCluster;

interface Answer {
  readonly status: number;
  readonly headers: http.IncomingHttpHeaders;
  readonly json: { readonly [name: string]: unknown };
}

/** Sends a request without a content type. The body is chunked unless the headers give its length. */
function send(line: string, body: string | Buffer | object = "", headers: http.OutgoingHttpHeaders = {}) {
  const [method, path] = line.split(" ");
  return new Promise<Answer>((resolve, reject) => {
    const request = http.request({ host: "127.0.0.1", port: server.port, method, path, headers }, (response) => {
      const { statusCode: status = 0, headers } = response;
      response
        .toArray()
        .then((parts) => resolve({ status, headers, json: JSON.parse(Buffer.concat(parts).toString()) }), reject);
    });
    if (body !== "") request.write(typeof body === "string" || Buffer.isBuffer(body) ? body : JSON.stringify(body));
    request.on("error", reject).end();
  });
}

async function ok(line: string, body?: object): Promise<Answer["json"]> {
  const { status, json } = await send(line, body);
  if (status !== 200) throw new Error(String(json["error"]));
  return json;
}

async function produce(value: string, partition = 0): Promise<void> {
  const retry = { initialRetryTime: 10, retries: 8 };
  const client = new Kafka({ brokers: [...kafka.bootstrap], logLevel: logLevel.NOTHING, retry });
  const producer = client.producer({ createPartitioner: Partitioners.DefaultPartitioner, retry });
  await producer.connect();
  await producer.send({ topic: "orders", messages: [{ value, partition }] }).finally(() => producer.disconnect());
}

const values = async () => (await kafka.records("orders")).map(({ value }) => value);

async function start(): Promise<void> {
  await send("POST /close");
  const { bootstrap } = await ok("POST /start", { topics: { orders: {} } });
  kafka = remoteCluster(bootstrap as string[], (method, path, body) => ok(`${method} ${path}`, body));
}

beforeAll(async () => void (server = await serveControl(session, 0)));
afterAll(() => Promise.allSettled([server.close(), session.close()]));

describe("the calls", () => {
  beforeEach(start);

  test("null is treated as an omitted topic option", async () => {
    await ok("POST /topics", { prices: { partitions: null, replicas: 1, config: { "retention.ms": null } } });
    expect(await kafka.partitions("prices")).toHaveLength(2);
  });

  test("GET / and the manual list every route", async () => {
    const lines = ROUTES.map(({ method, path }) => `${method} ${path}`);
    expect(Object.keys(await ok("GET /"))).toEqual(lines);
    const manual = readFileSync(join(__dirname, "../../../docs/reference/test-kit.md"), "utf8");
    expect([...manual.matchAll(/^\| `((?:GET|POST|DELETE) \S+)`/gm)].map(([, line]) => line)).toEqual(lines);
  });

  test("records can be offloaded to the bucket, its objects listed, and bucket faults injected", async () => {
    await kafka.createTopics({ events: { config: { "remote.storage.enable": true } } });
    await kafka.offload("events");
    expect(await kafka.bucketObjects()).not.toEqual([]);
    await expect(kafka.failBucket({ delay: "soon" })).rejects.toThrow("is not a duration");
    await kafka.failBucket({});
  });

  test("a fault affects a client and is counted", async () => {
    const fault = await kafka.fail({ ...REFUSED, times: 2 });
    expect(await fault.struck()).toBe(0);
    await Promise.all([fault.whenStruck(2), produce("one")]);
    expect(await fault.struck()).toBe(2);
    expect(await values()).toEqual(["one"]);
    expect(await ok("GET /faults")).toEqual([{ id: expect.any(Number), struck: 2, fault: { ...REFUSED, times: 2 } }]);
    expect(await ok("GET /faults?struck=0")).toEqual([]);
    await kafka.close();
  });

  test("an untriggered fault is listed and makes the next close fail, even after a reset and a restart", async () => {
    await (await kafka.fail(REFUSED)).clear();
    await produce("passes");
    await kafka.reset();
    expect(await ok("GET /faults?struck=0")).toMatchObject([{ fault: REFUSED }]);
    await ok("POST /start");
    expect(await send("POST /close")).toMatchObject({
      status: 409,
      json: { error: expect.stringMatching(/^(?!.*kit\/control\/).*never triggered.*NOT_ENOUGH_REPLICAS/s) },
    });
    await kafka.close();
    expect(await send("GET /now")).toMatchObject({
      status: 409,
      json: { error: "no cluster is running: start one with POST /start" },
    });
  });

  test("a wait ends at its timeout or when its fault ends", async () => {
    const { id } = await ok("POST /faults", REFUSED);
    expect(await send(`POST /faults/${id}/wait`, { timeout: "20ms" })).toMatchObject({
      status: 409,
      json: { error: expect.stringContaining("has triggered 0 of 1 times in 20 ms: no Produce request arrived") },
    });
    expect((await send(`POST /faults/${id}/wait`, { times: 0 })).status).toBe(400);
    expect((await send(`POST /faults/${id}/wait`, { timeout: "30d" })).status).toBe(400);
    const waiting = send(`POST /faults/${id}/wait`);
    await kafka.heal();
    expect(await waiting).toMatchObject({
      status: 409,
      json: { error: expect.stringContaining("ended after triggering 0") },
    });
  });

  test("beyond the fault limit, the oldest triggered fault is dropped", async () => {
    const { id } = await ok("POST /faults", { ...REFUSED, times: 1 });
    await produce("one");
    for (let i = 1; i < FAULTS_MAX; i++) session.clear(String((await session.fail(REFUSED)).id));
    await ok(`GET /faults/${id}`);
    await ok("POST /faults", REFUSED);
    expect((await send(`GET /faults/${id}`)).status).toBe(404);
    expect((await send("POST /faults", REFUSED)).status).toBe(409);
  });

  test("brokers stop, freeze and recover", async () => {
    const broker = kafka.broker(2);
    const steps = { kill: "down", start: "running", freeze: "frozen", resume: "running", stop: "down" } as const;
    for (const [call, state] of Object.entries(steps)) {
      await broker[call as keyof typeof steps]();
      expect(await broker.state()).toBe(state);
    }
    expect(await ok("GET /cluster")).toMatchObject({
      bootstrapServers: kafka.bootstrapServers,
      brokers: [{ id: 1 }, { id: 2, address: broker.address, state: "down" }, { id: 3 }],
    });
    await kafka.heal();
    expect(await broker.state()).toBe("running");
  });

  test("an isolated broker leaves the ISR and later rejoins it", async () => {
    const isr = async () => (await kafka.partitions("orders"))[0]?.isr.sort();
    await kafka.broker(3).cutOffFrom(1, 2);
    await kafka.advance("1m");
    expect(await isr()).toEqual([1, 2]);
    await kafka.broker(3).reconnect();
    expect(await isr()).toEqual([1, 2, 3]);
  });

  test("leaders and coordinators move", async () => {
    const admin = new Kafka({ brokers: [...kafka.bootstrap], logLevel: logLevel.NOTHING }).admin();
    onTestFinished(() => admin.disconnect());
    await admin.setOffsets({ groupId: "a/b", topic: "orders", partitions: [{ partition: 0, offset: "0" }] });
    for (const to of [2, 3]) {
      await kafka.moveLeader("orders", 1, to);
      await kafka.moveCoordinator("a/b", to);
      await kafka.moveCoordinator({ transactionalId: "t" }, to);
      expect((await kafka.partitions("orders"))[1]?.leader).toBe(to);
      expect(await kafka.groups()).toMatchObject([{ id: "a/b", coordinator: to }]);
      expect((await kafka.partitions("__transaction_state"))[0]?.leader).toBe(to);
    }
  });

  test("advancing time applies retention", async () => {
    await produce("old");
    const before = await kafka.now();
    await kafka.advance("8d");
    expect(await ok("POST /advance", { duration: 5 })).toEqual({ now: before + 8 * DAY_MS + 5 });
    expect(await values()).toEqual([]);
  });

  test("snapshots are restored, listed and deleted", async () => {
    await produce("one");
    const snapshot = await kafka.snapshot();
    await produce("two");
    await kafka.restore(snapshot);
    expect(await values()).toEqual(["one"]);
    expect(await ok("GET /snapshots")).toEqual([snapshot]);
    await kafka.deleteSnapshot(snapshot);
    await expect(kafka.restore(snapshot)).rejects.toThrow(`unknown snapshot ${snapshot.id}`);
    await kafka.reset();
    expect(await values()).toEqual([]);
  });

  test("snapshots have a limit, and end with their cluster", async () => {
    const first = await kafka.snapshot();
    for (let i = 1; i < SNAPSHOTS_MAX; i++) await kafka.snapshot();
    expect(await send("POST /snapshots")).toMatchObject({
      status: 409,
      json: { error: expect.stringContaining("DELETE") },
    });
    await kafka.deleteSnapshot(first);
    const last = await kafka.snapshot();
    await start();
    expect((await send(`POST /snapshots/${last.id}/restore`)).status).toBe(404);
  });

  test("topics are created, and read with their settings", async () => {
    await kafka.createTopics({ prices: { partitions: 3, config: { "cleanup.policy": "compact" } } });
    expect(await kafka.partitions("prices")).toHaveLength(3);
    expect(await kafka.settings("prices")).toMatchObject({ "cleanup.policy": "compact" });
    expect(await kafka.settings()).toMatchObject({ "num.partitions": "2" });
    await produce("a", 0);
    await produce("é", 1);
    expect(await kafka.records("orders", { partition: 1, encoding: "hex" })).toMatchObject([{ value: "c3a9" }]);
    expect((await send("POST /topics", { prices: {} })).status).toBe(409);
  });

  test("the history is returned and verified", async () => {
    await produce("one");
    const history = await kafka.history();
    expect(history.length).toBeGreaterThan(0);
    expect(await kafka.verify()).toMatchObject({ entries: history.length });
  });

  test("POST /start merges its options with the defaults, and advertises the given addresses", async () => {
    const options = { nodes: 1, clock: null, settings: { "log.retention.hours": 1 }, advertised: ["localhost:1234"] };
    expect(await ok("POST /start", options)).toMatchObject({ brokers: [{ address: "localhost:1234" }] });
    expect(await kafka.settings()).toMatchObject({
      "num.partitions": "2",
      "log.retention.hours": "1",
      "advertised.listeners": "PLAINTEXT://localhost:1234",
    });
    expect(await kafka.now()).toBe(await kafka.now());
  });
});

describe("requests", () => {
  beforeAll(start);
  const second = '{"duration": "1s"}';

  test.each([
    ["without a content type, in chunks", second, {}],
    ["as a form", second, { "content-type": "application/x-www-form-urlencoded", "content-length": second.length }],
    ["with a BOM", `\ufeff${second}\r\n`, {}],
    ["in UTF-16", Buffer.from(`\ufeff${second}`, "utf16le"), {}],
    ["at the limit", second.padEnd(BODY_MAX_BYTES), {}],
    ["for localhost", second, { host: "localhost:1" }],
  ])("a body %s is read", async (_, body, headers) => {
    const before = await kafka.now();
    expect((await send("POST /advance", body, headers)).json).toEqual({ now: before + 1_000 });
  });

  test.each(["", " \n", "\ufeff", "null", "{}"])("the body %j is empty", async (body) =>
    expect(await send("POST /heal", body)).toMatchObject({ status: 200, json: {} }),
  );

  test.each<[string, string | object, number, string]>([
    ["GET /nothing", "", 404, "GET / lists the routes"],
    ["GET /advance", "", 405, "/advance accepts POST, not GET"],
    ["POST /advance", "{duration: 1}", 400, "the body is not JSON"],
    ["POST /advance", '"7d"', 400, "must be a JSON object"],
    ["POST /advance", "", 400, "is not a duration"],
    ["POST /advance", { duraton: 1 }, 400, "did you mean duration?"],
    ["POST /advance?duration=1", "", 400, "in a JSON body"],
    ["POST /advance", second.padEnd(BODY_MAX_BYTES + 1), 413, `exceeds the limit of ${BODY_MAX_BYTES}`],
    ["POST /faults", { api: "Produce", error: "UNKNOWN_MEMBER_ID" }, 400, "cannot return UNKNOWN_MEMBER_ID"],
    ["POST /faults", "", 400, "missing effect"],
    ["GET /faults?struck=no", "", 400, "not a whole number"],
    ["GET /faults/0", "", 404, "unknown fault 0"],
    ["DELETE /snapshots/x", "", 404, "unknown snapshot x"],
    ["POST /brokers/4/kill", "", 404, "from 1 to 3"],
    ["POST /brokers/1/cut-off", { from: 1 }, 400, "from itself"],
    ["POST /brokers/1/cut-off", { from: [null] }, 400, "not a whole number"],
    ["POST /move-leader", { topic: "orders" }, 400, "requires a topic and a partition"],
    ["POST /move-leader", { topic: "orders", partition: 2 }, 400, "from 0 to 1"],
    ["POST /move-coordinator", "", 400, "either group or transactionalId"],
    ["POST /topics", { prices: null }, 400, "must be an object"],
    ["GET /topics/order/records", "", 404, "did you mean orders?"],
    ["GET /topics/%ff/records", "", 400, "escape"],
    ["GET /topics/orders/records?isolation=all", "", 400, "read_committed"],
    ["POST /start", { host: "localhost" }, 400, "unknown option host"],
    ["POST /start", { nodes: 10 }, 400, "from 1 to 9"],
    ["POST /start", { advertised: ["localhost:1"] }, 400, "for each broker"],
  ])("%s is rejected (%#), and the cluster keeps running", async (line, body, status, words) => {
    expect(await send(line, body)).toMatchObject({
      status,
      headers: { "content-type": "application/json; charset=utf-8" },
      json: { error: expect.stringContaining(words) },
    });
    await kafka.now();
  });

  test.each([
    { origin: "https://example.com" },
    { origin: "http://localhost:3000" },
    { origin: "null" },
    { host: "rebound.example.com" },
    { host: "127.0.0.1.example.com:9080" },
    { "sec-fetch-site": "cross-site" },
    { "x-forwarded-for": "192.0.2.1" },
  ])("a request with %j can neither control nor read the cluster", async (headers) => {
    const before = await kafka.now();
    expect((await send("POST /advance", second, headers)).status).toBe(403);
    expect((await send("GET /topics/orders/records", "", headers)).status).toBe(403);
    expect(await kafka.now()).toBe(before);
  });
});
