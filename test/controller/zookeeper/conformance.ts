/**
 * The guarantees that a coordinator may rely on in any ZooKeeper server, tested with our client over real sockets. The
 * same suite runs against Apache ZooKeeper and Kontiki's server. Each test has its own chroot, so that all tests can
 * share an ensemble.
 */
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { askServer, valuesIn } from "../../../src/testing/lab/four-letter-words.js";
import type { Remote } from "../../../src/platform/world/network.js";
import type { World } from "../../../src/platform/world/world.js";
import {
  type ZkResult,
  connectZooKeeper,
  createChroot,
  type ZooKeeper,
} from "../../../src/controller/zookeeper/client/client.js";
import type { ZooKeeperConfig } from "../../../src/controller/zookeeper/client/session.js";
import type { Change, WatchEvent } from "../../../src/controller/zookeeper/wire/messages.js";
import { type HostWorldFactory, hostWorldFactory } from "../../platform/host/world-factory.js";
import { Link } from "./conformance-link.js";

export interface Ensemble {
  readonly servers: readonly Remote[];
  /** Session timeouts range from 2 to 20 ticks. */
  readonly tickMs: number;
  stop(): Promise<void>;
}

const PATIENCE_MS = 20_000;
const bytes = (text: string): Uint8Array => new Uint8Array(Buffer.from(text));
const none = bytes("");

/** Unwraps a result that is expected to be successful. */
async function value<T>(asked: Promise<ZkResult<T>>): Promise<T> {
  const answer = await asked;
  if (!answer.ok) throw new Error(answer.error);
  return answer.value;
}

/**
 * @param exact whether a read after a sync is never stale. On a busy machine, Apache ZooKeeper returns a stale read
 * once in a few hundred, so Kontiki must not rely on this guarantee there.
 */
export function conformance(name: string, start: (worlds: HostWorldFactory) => Promise<Ensemble>, exact = true): void {
  describe(name, () => {
    let worlds: HostWorldFactory;
    let world: World;
    let ensemble: Ensemble;
    let chroot = "";
    let clients: ZooKeeper[] = [];
    let count = 0;

    beforeAll(async () => {
      worlds = await hostWorldFactory();
      world = await worlds.world();
      ensemble = await start(worlds);
    }, 90_000);

    afterAll(async () => {
      await ensemble.stop();
      await worlds.end();
    });

    beforeEach(async () => {
      chroot = `/conformance/test-${count++}`;
      expect(await createChroot(world, config({}))).toMatchObject({ ok: true });
    });

    afterEach(async () => {
      await Promise.all(clients.map((client) => client.close()));
      clients = [];
    });

    function config(changes: Partial<ZooKeeperConfig>): ZooKeeperConfig {
      return { servers: ensemble.servers, chroot, sessionMs: 10 * ensemble.tickMs, inFlightMax: 100, ...changes };
    }

    async function connect(changes: Partial<ZooKeeperConfig> = {}): Promise<ZooKeeper> {
      const client = connectZooKeeper(world, config(changes));
      clients.push(client);
      await until("a client is connected", () => client.state === "connected");
      await value(client.sync("/")); // This client's server may not have applied the creation of the chroot yet.
      return client;
    }

    /** Connects through a proxy that the test can disconnect. */
    async function connectOver(changes: Partial<ZooKeeperConfig> = {}): Promise<{ client: ZooKeeper; link: Link }> {
      const link = await Link.to(world, ensemble.servers[0] ?? { host: "", port: 0 });
      const client = await connect({ servers: [{ host: "127.0.0.1", port: link.port }], ...changes });
      return { client, link };
    }

    async function until(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
      const endMs = world.clock.nowMs() + PATIENCE_MS;
      while (!(await holds())) {
        if (world.clock.nowMs() > endMs) throw new Error(`it did not come to be: ${what}`);
        await world.clock.sleep(5);
      }
    }

    function record(client: ZooKeeper): WatchEvent[] {
      const events: WatchEvent[] = [];
      client.onEvent((event) => events.push(event));
      return events;
    }

    test("the requested session timeout is clamped to between 2 and 20 ticks", async () => {
      const { tickMs } = ensemble;
      for (const [asked, given] of [
        [1, 2 * tickMs],
        [7 * tickMs, 7 * tickMs],
        [100 * tickMs, 20 * tickMs],
      ] as const)
        expect((await connect({ sessionMs: asked })).negotiatedMs).toBe(given);
    });

    test("an acknowledged write is on the disks of a majority", async () => {
      const client = await connect();
      const syncs = async () => {
        const said = await Promise.all(ensemble.servers.map((server) => askServer(world, server, "mntr")));
        return said.reduce((sum, text) => sum + (valuesIn(text).get("zk_cnt_fsynctime") ?? 0), 0);
      };
      const before = await syncs();
      const writes = 5;
      // The writes are sequential, so that no two share an fsync.
      for (let i = 0; i < writes; i++) await value(client.create(`/synced-${i}`, none));
      const majority = Math.floor(ensemble.servers.length / 2) + 1;
      expect((await syncs()) - before).toBeGreaterThanOrEqual(majority * writes);
    });

    test("a znode has the data, the versions and the owner that it was given", async () => {
      const client = await connect();
      const created = await client.create("/a", bytes("one"));
      expect(created).toMatchObject({ ok: true, value: { path: "/a", stat: { version: 0, dataLength: 3 } } });
      const set = await client.set("/a", bytes("two!"));
      expect(set.ok && set.value.mzxid === set.zxid && set.zxid > (created.ok ? created.zxid : 0n)).toBe(true);
      const { data, stat } = await value(client.get("/a"));
      expect(Buffer.from(data).toString()).toBe("two!");
      expect(stat).toMatchObject({ version: 1, dataLength: 4, numChildren: 0, ephemeralOwner: 0n });
      expect([stat.czxid, stat.mzxid]).toEqual([created.ok && created.zxid, set.ok && set.zxid]);
      expect(Math.abs(stat.mtime - world.clock.wallMs())).toBeLessThan(60_000);

      const owned = await value(client.create("/mine", none, { ephemeral: true }));
      expect(owned.stat.ephemeralOwner).toBe(client.sessionId);
      expect((await value(client.get("/mine"))).data.length).toBe(0);
      const { names, stat: root } = await value(client.children("/"));
      expect([[...names].sort(), root.numChildren]).toEqual([["a", "mine"], 2]);
      expect([await value(client.exists("/none")), (await value(client.exists("/a")))?.version]).toEqual([null, 1]);
    });

    test("invalid operations get their specific error codes", async () => {
      const client = await connect();
      await value(client.create("/a", none));
      await value(client.create("/a/b", none));
      await value(client.create("/mine", none, { ephemeral: true }));
      const refusal = async (asked: Promise<ZkResult<unknown>>): Promise<unknown> => {
        const answer = await asked;
        return answer.ok ? "ok" : answer.error;
      };
      expect(await refusal(client.create("/a", none))).toBe("node-exists");
      expect(await refusal(client.create("/none/b", none))).toBe("no-node");
      expect(await refusal(client.create("/mine/b", none))).toBe("no-children-for-ephemerals");
      expect(await refusal(client.get("/none"))).toBe("no-node");
      expect(await refusal(client.children("/none"))).toBe("no-node");
      expect(await refusal(client.set("/none", none))).toBe("no-node");
      expect(await refusal(client.delete("/none"))).toBe("no-node");
      expect(await refusal(client.delete("/a"))).toBe("not-empty");
      expect(await refusal(client.delete("/a/b"))).toBe("ok");
      expect(await refusal(client.delete("/a"))).toBe("ok");
    });

    test("exactly one of many concurrent compare-and-set requests wins each version", async () => {
      const rivals = await Promise.all([connect(), connect(), connect()]);
      await value((rivals[0] as ZooKeeper).create("/a", none));
      for (let version = 0; version < 20; version++) {
        const answers = await Promise.all(rivals.map((one, i) => one.set("/a", bytes(`${i}`), version)));
        const won = answers.flatMap((answer, i) => (answer.ok ? [`${i}`] : []));
        expect(won.length).toBe(1);
        for (const answer of answers) if (!answer.ok) expect(answer.error).toBe("bad-version");
        for (const rival of rivals) {
          await value(rival.sync("/a"));
          const { data, stat } = await value(rival.get("/a"));
          expect([Buffer.from(data).toString(), stat.version]).toEqual([won[0], version + 1]);
        }
      }
      expect(await (rivals[1] as ZooKeeper).delete("/a", 19)).toEqual({ ok: false, error: "bad-version" });
      await value((rivals[2] as ZooKeeper).delete("/a", 20));
    });

    test("sequence numbers count all children ever created under the parent", async () => {
      const client = await connect();
      const next = async (ephemeral = false): Promise<string> =>
        (await value(client.create("/n-", none, { sequential: true, ephemeral }))).path;
      expect([await next(), await next(true)]).toEqual(["/n-0000000000", "/n-0000000001"]);
      await value(client.delete("/n-0000000000"));
      await value(client.delete("/n-0000000001"));
      await value(client.create("/other", none));
      expect(await next()).toBe("/n-0000000003");
      const { stat } = await value(client.children("/"));
      expect([stat.numChildren, stat.cversion]).toEqual([2, 6]); // cversion counts 4 creations and 2 deletions.
    });

    test("a multi is atomic, and names the failed operation", async () => {
      const client = await connect();
      const create = (path: string, sequential = false): Change => ({
        ...{ kind: "create", path, data: bytes(path), ephemeral: false, sequential },
      });
      const all = await client.multi([
        create("/a"),
        create("/a/b-", true),
        { kind: "setData", path: "/a", data: bytes("new"), version: 0 },
        { kind: "check", path: "/a", version: 1 },
        { kind: "delete", path: "/a/b-0000000000", version: 0 },
        create("/c"),
      ]);
      if (!all.ok) throw new Error(`${all.error} at ${all.at}`);
      expect(all.value.map((one) => (one.kind === "create" ? one.path : one.kind))).toEqual(
        // The path includes the sequence number, and is relative to the chroot.
        ["/a", "/a/b-0000000000", "setData", "check", "delete", "/c"],
      );
      const stats = await Promise.all(["/a", "/c"].map((path) => value(client.exists(path))));
      // Both znodes were created in one transaction.
      expect(stats.map((stat) => stat?.czxid)).toEqual([all.zxid, all.zxid]);
      expect(stats[0]?.version).toBe(1);

      const faults: readonly (readonly [Change, string])[] = [
        [{ kind: "check", path: "/a", version: 0 }, "bad-version"],
        [{ kind: "delete", path: "/none", version: -1 }, "no-node"],
        [create("/a"), "node-exists"],
      ];
      for (const [fault, error] of faults) {
        const changes = [create("/d"), create("/d/e"), fault, create("/f"), create("/f")];
        expect(await client.multi(changes)).toEqual({ ok: false, error, at: 2 });
        expect([...(await value(client.children("/"))).names].sort()).toEqual(["a", "c"]);
      }
    });

    test("ephemeral znodes are deleted when their session closes or expires", async () => {
      const { tickMs } = ensemble;
      const [watcher, leaves, dies] = [await connect(), await connect(), await connect({ sessionMs: 4 * tickMs })];
      const events = record(watcher);
      await value(watcher.watch("/", "recursive"));
      await value(leaves.create("/leaves", none, { ephemeral: true }));
      await value(dies.create("/dies", none, { ephemeral: true }));
      await leaves.close();
      const gone = (path: string) => events.some((event) => event.kind === "deleted" && event.path === path);
      await until("the first one is gone", () => gone("/leaves"));
      expect([gone("/dies"), await value(watcher.exists("/leaves"))]).toEqual([false, null]);

      const heardMs = dies.lastContactMs;
      dies.abandon();
      await until("the second one is gone", () => gone("/dies"));
      expect(world.clock.nowMs() - heardMs).toBeGreaterThanOrEqual(4 * tickMs);
      expect(await value(watcher.exists("/dies"))).toBeNull();
    });

    test("a dropped connection keeps the session, its ephemeral znodes and its watches", async () => {
      const { client, link } = await connectOver();
      const other = await connect();
      const [id, events] = [client.sessionId, record(client)];
      await value(client.create("/mine", none, { ephemeral: true }));
      await value(client.watch("/", "recursive"));
      for (let round = 1; round <= 5; round++) {
        link.cut();
        await until("it has noticed", () => client.counters.reconnects === round);
        await value(client.sync("/"));
        await value(other.create(`/${round}`, none));
        await until("it is told", () => events.some(({ path }) => path === `/${round}`));
      }
      expect(client.sessionId).toBe(id);
      await value(other.sync("/"));
      expect((await value(other.exists("/mine")))?.ephemeralOwner).toBe(id);
    });

    test("a client that reconnects after the session timeout learns that its session has expired", async () => {
      const { client, link } = await connectOver({ sessionMs: 2 * ensemble.tickMs });
      const other = await connect();
      const states: string[] = [];
      client.onState((state) => states.push(state));
      await value(client.create("/mine", none, { ephemeral: true }));
      await value(other.sync("/"));
      link.hold();
      const waits = client.set("/mine", bytes("late"));
      await until("its node is gone", async () => (await value(other.exists("/mine"))) === null);
      link.cut();
      link.release();
      await until("it knows", () => client.state === "expired");
      expect(states).toEqual(["connecting", "expired"]);
      expect(await waits).toEqual({ ok: false, error: "connection-loss" });
      expect(await client.get("/")).toEqual({ ok: false, error: "session-expired" });
    });

    test("a persistent watch reports each change of a znode and its children, or all descendants if recursive", async () => {
      const [writer, near, deep] = [await connect(), await connect(), await connect()];
      const [nearEvents, deepEvents] = [record(near), record(deep)];
      await value(near.watch("/a", "persistent"));
      await value(deep.watch("/a", "recursive"));
      await value(writer.create("/a", none));
      await value(writer.set("/a", none));
      await value(writer.create("/a/b", none));
      await value(writer.create("/a/b/c", none));
      await value(writer.set("/a/b", none));
      await value(writer.create("/aside", none));
      await value(writer.delete("/a/b/c"));
      await value(writer.delete("/a/b"));
      await value(writer.set("/a", none));
      await value(writer.delete("/a"));
      const isLast = (event: WatchEvent | undefined): boolean => event?.kind === "deleted" && event.path === "/a";
      await until("both were told", () => isLast(nearEvents.at(-1)) && isLast(deepEvents.at(-1)));
      const texts = (events: readonly WatchEvent[]) => events.map(({ kind, path }) => `${kind} ${path}`);
      expect(texts(nearEvents)).toEqual(
        // Child b was created and then deleted.
        ["created /a", "changed /a", "children /a", "children /a", "changed /a", "deleted /a"],
      );
      expect(texts(deepEvents)).toEqual([
        ...["created /a", "changed /a", "created /a/b", "created /a/b/c", "changed /a/b"],
        ...["deleted /a/b/c", "deleted /a/b", "changed /a", "deleted /a"],
      ]);
    });

    test("a watch event arrives before any read that shows the change", async () => {
      const [writer, reader] = [await connect(), await connect()];
      await value(writer.create("/a", none));
      await value(reader.sync("/a"));
      let told = 0;
      reader.onEvent(() => told++);
      await value(reader.watch("/a", "persistent"));
      const WRITES = 200;
      const written = Array.from({ length: WRITES }, () => value(writer.set("/a", none)));
      let version = 0;
      while (version < WRITES) {
        const reads = Array.from({ length: 5 }, async () => {
          const { stat } = await value(reader.get("/a"));
          expect(told).toBeGreaterThanOrEqual(stat.version);
          expect(stat.version).toBeGreaterThanOrEqual(version);
          version = stat.version;
        });
        await Promise.all(reads);
      }
      await Promise.all(written);
      expect(told).toBe(WRITES);
    });

    test.runIf(exact)(
      "after a sync, a read shows all earlier writes, even from another client on another server",
      async () => {
        // Each client is pinned to one server.
        const at = async (i: number): Promise<ZooKeeper> => connect({ servers: ensemble.servers.slice(i, i + 1) });
        const [writer, reader] = [await at(0), await at(ensemble.servers.length - 1)];
        await value(writer.create("/a", none));
        for (let version = 1; version <= 50; version++) {
          await value(writer.set("/a", none));
          const [, read] = await Promise.all([reader.sync("/a"), value(reader.get("/a"))]);
          expect(read.stat.version).toBe(version);
        }
      },
    );

    test("pipelined requests execute and complete in order", async () => {
      const client = await connect({ inFlightMax: 64 });
      await value(client.create("/a", none));
      const answered: number[] = [];
      const COUNT = 500;
      await Promise.all(
        Array.from({ length: COUNT }, async (_, i) => {
          const set = client.set("/a", bytes(`${i}`), i).then((answer) => {
            expect(answer.ok && answer.value.version).toBe(i + 1);
            answered.push(2 * i);
          });
          const read = client.get("/a").then((answer) => {
            expect(answer.ok && Buffer.from(answer.value.data).toString()).toBe(`${i}`);
            answered.push(2 * i + 1);
          });
          await Promise.all([set, read]);
        }),
      );
      expect(answered).toEqual(Array.from({ length: 2 * COUNT }, (_, i) => i));
    });

    test("a znode holds nearly 1 MB", async () => {
      const client = await connect();
      const data = world.random.bytes(1_000_000);
      await value(client.create("/large", data));
      const read = await value(client.get("/large"));
      expect(Buffer.compare(read.data, data)).toBe(0);
      expect(read.stat.dataLength).toBe(data.length);
      expect(client.counters.reconnects).toBe(0);
    });

    test("a chroot is an isolated namespace", async () => {
      const [inside, outside] = [await connect(), await connect({ chroot: "" })];
      const events = record(inside);
      await value(inside.watch("/", "persistent"));
      await value(inside.create("/a", bytes("1")));
      await value(outside.sync("/"));
      expect(Buffer.from((await value(outside.get(`${chroot}/a`))).data).toString()).toBe("1");
      await until("it is told", () => events.length === 1);
      expect(events).toEqual([{ kind: "children", path: "/" }]);
      expect((await value(inside.children("/"))).names).toEqual(["a"]);
    });
  });
}
