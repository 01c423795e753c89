/**
 * Tests the client against a scripted ensemble, in simulated time. For the behavior of a real ensemble, see
 * test/controller/zookeeper/conformance.ts.
 */
import { afterEach, beforeEach, expect, test } from "vitest";
import { LiveSimulation } from "../../../testing/sim-host/live-simulation.js";
import type { SimWorld } from "../../../../src/testing/sim-host/sim-world.js";
import { type ZkResult, connectZooKeeper, type ZooKeeper } from "../../../../src/controller/zookeeper/client/client.js";
import type { ZkState, ZooKeeperConfig } from "../../../../src/controller/zookeeper/client/session.js";
import { OPCODES, type WatchEvent } from "../../../../src/controller/zookeeper/wire/messages.js";
import { PORT, ScriptedEnsemble } from "./scripted-ensemble.js";

const SERVERS = ["zk1", "zk2", "zk3"];
const bytes = (text: string): Uint8Array => Buffer.from(text);
const none = bytes("");

let sim: LiveSimulation;
let ensemble: ScriptedEnsemble;
let world: SimWorld;

beforeEach(() => begin(1));
afterEach(() => sim.close());

function begin(seed: number): void {
  sim = new LiveSimulation({ seed, text: true });
  ensemble = new ScriptedEnsemble(sim);
  world = sim.world("client");
}

async function connect(config: Partial<ZooKeeperConfig> = {}): Promise<{ zk: ZooKeeper; states: ZkState[] }> {
  const servers = SERVERS.map((host) => ({ host, port: PORT }));
  const zk = connectZooKeeper(world, { servers, chroot: "", sessionMs: 6_000, inFlightMax: 100, ...config });
  const states: ZkState[] = [];
  zk.onState((state) => states.push(state));
  await sim.until("it is connected", () => zk.state === "connected");
  return { zk, states };
}

test("the client leaves a frozen server at two thirds of the session timeout, keeping session and watches", async () => {
  await ensemble.start(...SERVERS);
  const { zk, states } = await connect();
  const events: WatchEvent[] = [];
  zk.onEvent((event) => events.push(event));
  expect(await zk.watch("/a", "persistent")).toMatchObject({ ok: true });
  expect(await zk.watch("/b", "recursive")).toMatchObject({ ok: true });
  ensemble.zxid = 77n;
  expect(await zk.get("/a")).toMatchObject({ ok: true, zxid: 77n });

  const [first, id] = [ensemble.server, zk.sessionId];
  const frozenMs = sim.nowMs;
  sim.machine(first).freeze();
  await sim.until("it gives the server up", () => zk.state === "connecting");
  expect(sim.nowMs - frozenMs).toBeGreaterThan(3_990);
  expect(sim.nowMs - frozenMs).toBeLessThan(4_010);
  expect(zk.awaits).toBe(`ZooKeeper cannot be reached: ${first}:${PORT} (no response for 4000 ms)`);

  await sim.until("another one has it", () => zk.state === "connected");
  expect(sim.nowMs - frozenMs).toBeLessThan(6_000);
  expect([zk.sessionId, zk.awaits]).toEqual([id, null]);
  await zk.sync("/");
  expect(ensemble.watchesSet).toMatchObject([
    { relativeZxid: 77n, persistent: ["/a"], recursive: [] },
    { relativeZxid: 77n, persistent: [], recursive: ["/b"] },
  ]);
  ensemble.tell({ kind: "created", path: "/b/c" });
  await sim.until("it is told", () => events.length > 0);
  expect(events).toEqual([{ kind: "created", path: "/b/c" }]);
  expect(states).toEqual(["connected", "connecting", "connected"]);
});

test("pings keep an idle session alive", async () => {
  await ensemble.start("zk1");
  const { zk, states } = await connect();
  await sim.sleep(60_000);
  expect(states).toEqual(["connected"]);
  expect(zk.counters.pings).toBeGreaterThanOrEqual(29); // One ping every 2 s.
  expect(zk.counters.pings).toBeLessThanOrEqual(30);
  expect(world.clock.nowMs() - zk.lastContactMs).toBeLessThan(2_010);
});

test("a connection loss fails all queued requests, and only later requests are sent", async () => {
  await ensemble.start(...SERVERS);
  const { zk } = await connect({ inFlightMax: 1 });
  ensemble.fate = () => "silence";
  const open = ["/sent", "/waiting"].map((path) => zk.get(path));
  await sim.until("one was sent", () => ensemble.asked.length === 1);
  ensemble.fate = () => "answer";
  ensemble.cut();
  const lost = { ok: false, error: "connection-loss" };
  expect(await Promise.all(open)).toEqual([lost, lost]);
  expect(zk.state).toBe("connecting");
  expect(await zk.get("/later")).toMatchObject({ ok: true });
  expect(ensemble.asked.map(({ path }) => path)).toEqual(["/sent", "/later"]);
});

test("a client does not mistake its own long pause for a server timeout", async () => {
  await ensemble.start("zk1");
  const { zk, states } = await connect();
  for (let i = 0; i < 5; i++) {
    sim.machine("client").busy(4_500);
    await sim.sleep(5_000);
  }
  expect(await zk.get("/a")).toMatchObject({ ok: true });
  expect(states).toEqual(["connected"]);
});

test("session expiry is permanent: pending requests fail, and no more are sent", async () => {
  await ensemble.start(...SERVERS);
  const { zk, states } = await connect();
  ensemble.fate = () => "silence";
  const sent = zk.get("/sent");
  await sim.until("it was sent", () => ensemble.asked.length === 1);
  ensemble.expire();
  ensemble.cut();
  expect(await sent).toEqual({ ok: false, error: "connection-loss" });
  expect(await zk.get("/waiting")).toEqual({ ok: false, error: "session-expired" });
  expect(states).toEqual(["connected", "connecting", "expired"]);
  expect(await zk.get("/later")).toEqual({ ok: false, error: "session-expired" });
  await sim.sleep(60_000);
  expect([ensemble.asked.length, world.inspect().timers, world.inspect().connections]).toEqual([1, 0, 0]);
});

test("closing a client ends its session after earlier requests, and abandoning it keeps the session", async () => {
  await ensemble.start("zk1");
  const { zk } = await connect();
  const last = zk.set("/a", bytes("1"));
  await zk.close();
  expect(await last).toMatchObject({ ok: true });
  expect(ensemble.asked.map(({ opcode }) => opcode)).toEqual([OPCODES.setData, OPCODES.closeSession]);
  expect(zk.state).toBe("closed");
  await zk.close();

  const { zk: crashed } = await connect();
  crashed.abandon();
  await sim.until("its connection is gone", () => ensemble.open.size === 0);
  await sim.sleep(10_000);
  expect([...ensemble.sessions.values()].map(({ expired }) => expired)).toEqual([true, false]);
  expect(ensemble.asked.length).toBe(2);
});

test("closing tries the next server if the first is unresponsive, and waits at most a second", async () => {
  await ensemble.start(...SERVERS);
  const { zk } = await connect();
  const first = ensemble.server;
  ensemble.fate = ({ server }) => (server === first ? "close" : "answer");
  await zk.close();
  expect([...ensemble.sessions.values()].map(({ expired }) => expired)).toEqual([true]);

  const { zk: other } = await connect();
  ensemble.fate = () => "silence";
  const beginMs = sim.nowMs;
  await other.close();
  expect(sim.nowMs - beginMs).toBeLessThan(1_010);
  expect(other.state).toBe("closed");
});

test("the chroot is added to request paths and stripped from response paths", async () => {
  await ensemble.start("zk1");
  const { zk } = await connect({ chroot: "/kontiki" });
  const events: WatchEvent[] = [];
  zk.onEvent((event) => events.push(event));
  expect(await zk.create("/a", none)).toMatchObject({ ok: true, value: { path: "/a" } });
  expect(await zk.get("/")).toMatchObject({ ok: true, value: { data: new Uint8Array(bytes("/kontiki")) } });
  await zk.watch("/", "recursive");
  ensemble.tell({ kind: "changed", path: "/kontiki" });
  ensemble.tell({ kind: "created", path: "/kontiki/a/b" });
  await sim.until("both are told", () => events.length === 2);
  expect(events.map(({ path }) => path)).toEqual(["/", "/a/b"]);
});

test("a request that no server would accept is rejected locally, and the connection stays open", async () => {
  await ensemble.start("zk1");
  const { zk, states } = await connect();
  const large = (count: number) => zk.set("/a", new Uint8Array(count));
  expect(await large(1024 * 1024)).toEqual({ ok: false, error: "bad-arguments" });
  expect(await large(1024 * 1024 - 64)).toMatchObject({ ok: true });
  for (const path of ["", "a", "/a/", "/a//b", "/a/./b", "/a\0"]) {
    expect(await zk.get(path)).toEqual({ ok: false, error: "bad-arguments" });
    const change = { kind: "delete", path, version: -1 } as const;
    const fine = { ...change, path: "/fine" };
    expect(await zk.multi([fine, change])).toEqual({ ok: false, error: "bad-arguments", at: 1 });
  }
  expect(await zk.create("/numbered/", none, { sequential: true })).toMatchObject({ ok: true });

  ensemble.fate = () => "silence";
  const mebibyte = new Uint8Array(1_000_000);
  const answers: unknown[] = [];
  for (let i = 0; i < 70; i++) void zk.set("/a", mebibyte).then((answer) => answers.push(answer));
  await sim.until("some are refused", () => answers.length > 0);
  // 67 requests fill the 64 MiB limit.
  expect(answers).toEqual(Array.from({ length: 3 }, () => ({ ok: false, error: "throttled" })));
  expect(states).toEqual(["connected"]);
});

test("a server without persistent watches is detected, although it closes the connection with its response", async () => {
  await ensemble.start("zk1");
  const { zk } = await connect();
  ensemble.fate = ({ opcode }) => (opcode === OPCODES.addWatch ? "unimplemented" : "answer");
  const answer = zk.watch("/a", "recursive");
  await sim.until("it was asked", () => ensemble.asked.length === 1);
  for (const { connection } of ensemble.open) connection.finish();
  expect(await answer).toEqual({ ok: false, error: "unimplemented" });
  await sim.until("it has connected again", () => zk.counters.reconnects === 1);
  await zk.sync("/");
  expect(ensemble.watchesSet).toEqual([]);
});

test("read responses and watch events arrive in the server's order", async () => {
  await ensemble.start("zk1");
  const { zk } = await connect();
  await zk.watch("/a", "persistent");
  const seen: string[] = [];
  zk.onEvent(() => seen.push("event"));
  // The server sends the response and the event in the same event loop turn.
  ensemble.onAnswered = () => ensemble.tell({ kind: "changed", path: "/a" });
  const read = async (): Promise<void> => {
    await zk.get("/a");
    await Promise.resolve(); // Simulates a caller with a deeper chain of promises.
    seen.push("answer");
  };
  for (let round = 1; round <= 20; round++) {
    await read();
    await sim.until("the event has come", () => seen.length === 2 * round);
  }
  expect(seen).toEqual(Array.from({ length: 20 }, () => ["answer", "event"]).flat());
});

test("a connection failure has a readable reason", async () => {
  sim.machine("zk1").start();
  const zk = connectZooKeeper(world, {
    servers: [
      { host: "zk1", port: PORT },
      { host: "nowhere", port: PORT },
    ],
    ...{ chroot: "", sessionMs: 6_000, inFlightMax: 1 },
  });
  expect(zk.awaits).toBe("not connected to ZooKeeper yet");
  await sim.until("both were tried", () => zk.awaits?.includes("nowhere") === true && zk.awaits.includes("zk1"));
  expect(zk.awaits).toBe(
    `ZooKeeper cannot be reached: nowhere:${PORT} (host name does not resolve), zk1:${PORT} (connection refused)`,
  );
  const other = sim.world("zk1", "other");
  await other.network.listen({ host: "", port: PORT }, (connection) => {
    connection.onData(() => connection.write([bytes("HTTP/1.1 400 Bad Request\r\n\r\n")]));
  });
  await sim.until("it has heard that", () => zk.awaits?.includes("does not use the ZooKeeper protocol"));
  const waiting = zk.get("/a");
  await zk.close();
  expect(await waiting).toEqual({ ok: false, error: "session-expired" });
});

/**
 * Whatever happens to the connections, each request completes exactly once and in order, and its result is consistent
 * with what the server received.
 */
test.each(Array.from({ length: 30 }, (_, seed) => seed + 1))(
  "requests complete once and in order despite any connection losses, seed %i",
  async (seed) => {
    await sim.close();
    begin(seed);
    await ensemble.start(...SERVERS);
    const draws = sim.seeded.fork("losses");
    const { zk } = await connect({ inFlightMax: draws.pick([1, 7, 100]) });
    ensemble.fate = () => (draws.below(40) === 0 ? "close" : "answer");
    const answered: { readonly index: number; readonly outcome: string }[] = [];
    const COUNT = 300;
    const asked: Promise<void>[] = [];
    for (let index = 0; index < COUNT; index++) {
      const path = `/${index}`;
      const isRead = draws.below(2) === 0;
      const isWrite = !isRead && draws.below(2) === 0;
      const answer: Promise<ZkResult<unknown>> = isRead ? zk.get(path) : isWrite ? zk.set(path, none) : zk.exists(path);
      asked.push(
        answer.then((one) => {
          if (one.ok && isRead) expect(one.value).toMatchObject({ data: new Uint8Array(bytes(path)) });
          answered.push({ index, outcome: one.ok ? "ok" : one.error });
        }),
      );
      if (draws.below(10) === 0) await sim.sleep(draws.below(5));
      if (draws.below(60) === 0) ensemble.cut();
      if (draws.below(100) === 0) {
        const frozen = sim.machine(draws.pick(SERVERS));
        frozen.freeze();
        sim.at(sim.nowMs + draws.below(5_500), () => frozen.resume());
      }
    }
    await Promise.all(asked);
    expect(answered.map(({ index }) => index)).toEqual(Array.from({ length: COUNT }, (_, index) => index));
    const reached = new Set(ensemble.asked.map(({ path }) => path));
    expect(ensemble.asked.length).toBe(reached.size); // No request was sent twice.
    for (const { index, outcome } of answered) {
      if (outcome === "ok") expect(reached.has(`/${index}`)).toBe(true);
      else expect(outcome).toBe("connection-loss");
    }
  },
);
