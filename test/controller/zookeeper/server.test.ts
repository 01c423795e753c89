/** A standalone Kontiki ZooKeeper server, as its clients see it. */
import { afterEach, beforeEach, expect, test } from "vitest";
import { JuteWriter } from "../../../src/controller/zookeeper/wire/jute.js";
import { OPCODES, writeChange, XIDS, type Change } from "../../../src/controller/zookeeper/wire/messages.js";
import { Ensemble, TICK_MS } from "./ensemble.js";
import { LivingClient } from "./living-client.js";

let all: Ensemble;
beforeEach(async () => (all = await Ensemble.start(1)));
afterEach(() => all.end());

const create = (path: string, data = ""): Change => ({
  kind: "create",
  path,
  data: Buffer.from(data),
  ephemeral: false,
  sequential: false,
});

test("znodes are created, read, changed and deleted, with the versions that ZooKeeper gives", async () => {
  const client = await all.client();
  expect(await client.create("/a", "one")).toBe("/a");
  expect(await client.create("/a/b/c")).toBe("no-node");
  expect(await client.create("/a")).toBe("node-exists");
  expect(await client.create("/a/b")).toBe("/a/b");
  expect(await client.set("/a", "two", 0)).toMatchObject({ version: 1, cversion: 1, numChildren: 1, dataLength: 3 });
  expect(await client.set("/a", "three", 0)).toBe("bad-version");
  expect(await client.get("/a")).toMatchObject({ data: "two", stat: { version: 1 } });
  expect(await client.delete("/a")).toBe("not-empty");
  expect(await client.delete("/a/b", 1)).toBe("bad-version");
  expect(await client.delete("/a/b", 0)).toBeNull();
  expect(await client.exists("/a")).toMatchObject({ cversion: 2, numChildren: 0 });
  expect(await client.exists("/a/b")).toBe("no-node");
  expect(await client.children("/")).toEqual(["a", "zookeeper"]);
});

test("a sequential znode gets the number of children that its parent ever had", async () => {
  const client = await all.client();
  await client.create("/q");
  expect(await client.create("/q/n-", "", { sequential: true })).toBe("/q/n-0000000000");
  await client.create("/q/other");
  await client.delete("/q/n-0000000000");
  expect(await client.create("/q/n-", "", { sequential: true })).toBe("/q/n-0000000002");
});

test("a multi is atomic, and names the failed operation", async () => {
  const client = await all.client();
  const good = await client.multi([create("/m"), create("/m/x", "1"), { kind: "check", path: "/m/x", version: 0 }]);
  expect(good).toMatchObject({ ok: true, results: [{ path: "/m" }, { path: "/m/x" }, { kind: "check" }] });
  const bad = await client.multi([
    { kind: "delete", path: "/m/x", version: -1 },
    { kind: "setData", path: "/m", data: new Uint8Array(2), version: 7 },
    create("/n"),
  ]);
  expect(bad).toEqual({ ok: false, errors: [null, "bad-version", "runtime-inconsistency"] });
  expect(await client.get("/m/x")).toMatchObject({ data: "1" });
  expect(await client.exists("/n")).toBe("no-node");
});

test("a read sees the client's earlier writes, and none of its later writes", async () => {
  const client = await all.client();
  await client.create("/v", "0");
  const reads: Promise<unknown>[] = [];
  for (let i = 1; i <= 50; i++) {
    void client.set("/v", String(i));
    reads.push(client.get("/v").then((answer) => (typeof answer === "string" ? answer : answer.data)));
  }
  expect(await Promise.all(reads)).toEqual(Array.from({ length: 50 }, (_, i) => String(i + 1)));
  const numbers = client.log.map((line) => Number(line.slice(1)));
  expect(numbers).toEqual([...numbers].sort((a, b) => a - b));
});

test("a watch event precedes any response that shows the change", async () => {
  const [watcher, writer] = [await all.client(), await all.client()];
  await writer.create("/w", "old");
  await watcher.get("/w", true);
  await watcher.children("/w", true);
  await watcher.exists("/later", true);
  watcher.log.length = 0;
  await writer.set("/w", "new");
  await writer.set("/w", "newer"); // a watch fires once
  await writer.create("/w/child");
  await writer.create("/later");
  await watcher.get("/w");
  expect(watcher.log).toEqual(["changed /w", "children /w", "created /later", "#4"]);
});

test("persistent watches fire repeatedly; recursive ones cover all descendants without child-list events", async () => {
  const [one, deep, writer] = [await all.client(), await all.client(), await all.client()];
  await writer.create("/t");
  await one.watch("/t", "persistent");
  await deep.watch("/t", "recursive");
  one.log.length = deep.log.length = 0;
  await writer.create("/t/a");
  await writer.create("/t/a/b");
  await writer.set("/t/a/b", "x");
  await writer.set("/t", "y");
  await writer.delete("/t/a/b");
  await writer.delete("/t/a");
  await writer.delete("/t");
  await Promise.all([one.exists("/"), deep.exists("/")]);
  expect(one.log).toEqual(["children /t", "changed /t", "children /t", "deleted /t", "#2"]);
  const below = ["created /t/a", "created /t/a/b", "changed /t/a/b", "changed /t", "deleted /t/a/b", "deleted /t/a"];
  expect(deep.log).toEqual([...below, "deleted /t", "#2"]);
});

test("restored watches report missed changes", async () => {
  const client = await all.client();
  for (const path of ["/same", "/changed", "/gone", "/parent"]) await client.create(path);
  const seen = (await client.answered(OPCODES.exists, (out) => out.text("/").bool(false))).zxid;
  await client.set("/changed", "x");
  await client.delete("/gone");
  await client.create("/parent/child");
  await client.create("/awaited");
  client.log.length = 0;
  const lists = [["/same", "/changed", "/gone"], ["/awaited", "/never"], ["/parent"], [], []];
  const reply = await client.ask(
    OPCODES.setWatches2,
    (out) => {
      out.long(seen);
      for (const paths of lists) out.list(paths, (path) => out.text(path));
    },
    XIDS.setWatches,
  );
  expect(reply?.error).toBeNull();
  expect(client.log).toEqual(["changed /changed", "deleted /gone", "created /awaited", "children /parent", "#-8"]);
  await client.set("/same", "y");
  await client.create("/never");
  expect(client.log.filter((line) => !line.startsWith("#"))).toEqual([
    ...["changed /changed", "deleted /gone", "created /awaited", "children /parent"],
    ...["changed /same", "created /never"],
  ]);
});

test("a session survives its connection, can be resumed with its password, and expires otherwise", async () => {
  const [observer, client] = [await all.client(undefined, 20 * TICK_MS), await all.client()];
  const keep = setIntervalOf(observer);
  await client.create("/e", "", { ephemeral: true });
  const { session } = client;
  client.drop();
  const again = await all.dial();
  expect(await again.greet(4 * TICK_MS, session)).toMatchObject({
    sessionId: session?.sessionId,
    timeoutMs: 4 * TICK_MS,
  });
  expect(await again.exists("/e")).toMatchObject({ ephemeralOwner: session?.sessionId });

  const thief = await all.dial();
  const stolen = session === null ? null : { ...session, password: new Uint8Array(16) };
  expect(await thief.greet(4 * TICK_MS, stolen)).toMatchObject({ sessionId: 0n, timeoutMs: 0 });

  const silentSince = all.sim.nowMs;
  await all.sim.until("the session has expired", () => all.member(1).server.counters().ephemerals_count === 0);
  const tookMs = all.sim.nowMs - silentSince;
  expect(tookMs).toBeGreaterThanOrEqual(4 * TICK_MS - 50);
  expect(tookMs).toBeLessThan(5 * TICK_MS + 100);
  await all.sim.until("its connection has ended", () => again.ended);
  const late = await all.dial();
  expect(await late.greet(4 * TICK_MS, session)).toMatchObject({ sessionId: 0n, timeoutMs: 0 });
  keep();
});

/** Sends pings periodically, like a live client. @returns a function that stops the pings */
function setIntervalOf(client: Awaited<ReturnType<Ensemble["client"]>>): () => void {
  let going = true;
  const ping = async () => {
    while (going && !client.ended) {
      await client.ask(OPCODES.ping, undefined, XIDS.ping);
      await all.sim.sleep(TICK_MS);
    }
  };
  void ping();
  return () => (going = false);
}

test("a session that is closed ends immediately", async () => {
  const [observer, client] = [await all.client(), await all.client()];
  await client.create("/e", "", { ephemeral: true });
  await observer.exists("/e", true);
  expect((await client.ask(OPCODES.closeSession))?.error).toBeNull();
  await all.sim.until("the connection has ended", () => client.ended);
  expect(await observer.exists("/e")).toBe("no-node");
  expect(observer.log).toContain("deleted /e");
});

test("a connection's requests are rejected once another connection has resumed its session", async () => {
  const old = await all.client();
  const next = await all.dial();
  await next.greet(2_000, old.session);
  const late = old.ask(OPCODES.create2, (out) => writeChange(out, create("/late")));
  expect(await late).toBeNull();
  expect(await next.exists("/late")).toBe("no-node");
});

test("the requested session timeout is clamped to between 2 and 20 ticks", async () => {
  const [short, long] = [await all.dial(), await all.dial()];
  expect(await short.greet(1)).toMatchObject({ timeoutMs: 2 * TICK_MS });
  expect(await long.greet(10_000_000)).toMatchObject({ timeoutMs: 20 * TICK_MS });
});

test("an oversized or malformed message closes only its connection", async () => {
  const other = await all.client();
  for (const bytes of [
    new JuteWriter().int(1 << 20).bytes(),
    Buffer.from("GET / HTTP/1.1\r\n\r\n"),
    new JuteWriter().int(4).int(7).bytes(),
    new JuteWriter().int(8).int(1).int(OPCODES.sync).bytes(), // A sync request without a path.
  ]) {
    const client = await all.client();
    client.connection.write([bytes]);
    await all.sim.until("the connection has ended", () => client.ended);
  }
  const large = await all.client();
  await expect(large.create("/large", "x".repeat(1 << 20))).rejects.toThrow("ended");
  expect(await other.create("/fits", "x".repeat((1 << 20) - 200))).toBe("/fits");
});

test("the server reads at most a few megabytes of pending requests from a client", async () => {
  const client = await all.client();
  const { server, host } = all.member(1);
  const before = server.counters().bytes_received;
  host.disk.fault({ stalled: true });
  const created = Array.from({ length: 20 }, (_, i) => client.create(`/${i}`, "x".repeat(1_000_000)));
  // Stay below 500 ms: after a disk stall of that length, the leader steps down and disconnects its clients.
  await all.sim.sleep(250);
  expect(server.counters().bytes_received - before).toBeLessThan(7_000_000);
  host.disk.fault({ stalled: false });
  expect(await Promise.all(created)).toHaveLength(20);
});

test("unsupported operations get an unimplemented error", async () => {
  const client = await all.client();
  expect(await client.ask(6, (out) => out.text("/"))).toMatchObject({ error: "unimplemented" });
});

test("four-letter commands respond in ZooKeeper's format", async () => {
  const client = await all.client();
  await client.create("/a");
  const ask = async (word: string) => {
    const connection = await all.clientWorld().network.connect({ host: "zk1", port: 2181, timeoutMs: 1_000 });
    let text = "";
    connection.onData((chunk) => (text += Buffer.from(chunk).toString()));
    connection.onDrain(() => undefined);
    const ended = new Promise<void>((resolve) => connection.onEnd(() => resolve()));
    connection.onFinish(() => connection.destroy());
    connection.write([Buffer.from(word)]);
    await ended;
    return text;
  };
  expect(await ask("ruok")).toBe("imok");
  expect(await ask("srvr")).toMatch(
    /^Zookeeper version: 3\.8\S*, [^]*\nZxid: 0x\w+\nMode: standalone\nNode count: 5\n$/,
  );
  const values = new Map((await ask("mntr")).split("\n").map((line) => line.split("\t") as [string, string]));
  expect(values.get("zk_znode_count")).toBe("5");
  expect(Number(values.get("zk_packets_received"))).toBeGreaterThanOrEqual(2);
  expect(Number(values.get("zk_cnt_fsynctime"))).toBeGreaterThanOrEqual(2);
});

test("a server does not expire sessions because of its own pause", async () => {
  const client = new LivingClient(all, 0);
  await client.create("/e", { ephemeral: true });
  all.member(1).host.freeze();
  await all.sim.sleep(20 * TICK_MS);
  all.member(1).host.resume();
  await all.sim.sleep(20 * TICK_MS);
  expect(client.expired).toBe(false);
  expect(all.member(1).server.counters().ephemerals_count).toBe(1);
  client.die();
  await all.sim.until("its node is gone", () => all.member(1).server.counters().ephemerals_count === 0);
});
