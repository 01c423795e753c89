/** The health that a node reports while it starts, recovers and catches up, and when one of its threads is stuck. */
import { afterEach, describe, expect, test } from "vitest";
import { CatchUpReadiness } from "../../src/node/catch-up-readiness.js";
import { type NodeView, Pulse, serveRoutes, STUCK_MS } from "../../src/node/serve-routes.js";
import { nodeId } from "../../src/platform/base/branded-id-types.js";
import { decideReassignments } from "../../src/controller/coordination/decide/reassign.js";
import { decideCreateTopics } from "../../src/controller/coordination/decide/topics.js";
import { outOfSyncReplicas } from "../../src/controller/metadata/out-of-sync-replicas.js";
import { ids, Model } from "../controller/coordination/model.js";

const ends: (() => Promise<void>)[] = [];
afterEach(async () => {
  for (const end of ends.splice(0)) await end();
});

const silent = new Promise<never>(() => undefined);

async function serve(node: Partial<NodeView>): Promise<(path: string) => Promise<string>> {
  const view = {
    thread: null,
    world: null,
    broker: null,
    started: false,
    recovery: null,
    catchingUp: null,
    voting: null,
    shutdown: null,
    ...node,
  };
  const server = await serveRoutes({ host: "127.0.0.1", port: 0 }, Object.assign(node, view));
  ends.push(() => server.close());
  return async (path) => {
    const response = await fetch(`http://127.0.0.1:${server.port}${path}`);
    return `${response.status} ${(await response.text()).trim()}`;
  };
}

describe("over HTTP", () => {
  test("a recovering node is live but not started, and reports progress, even before its controller loads", async () => {
    const progress = { open: 12, found: 3_400 };
    const node: { -readonly [K in keyof NodeView]?: NodeView[K] } = {
      thread: { ask: () => silent } as never,
      recovery: () => progress,
    };
    const get = await serve(node);
    expect(await get("/live")).toBe("200 live");
    expect(await get("/startup")).toBe("503 the node is starting: 12 of 3400 logs are open");
    expect(await get("/ready")).toBe("503 not ready: the node is starting: 12 of 3400 logs are open");
    expect(await get("/metrics")).toMatch(/^200 /);
    progress.open = 3_400;
    expect(await get("/startup")).toBe("503 the node is starting");
    node.started = true;
    node.broker = { isReady: () => true, awaits: () => null };
    expect(await get("/startup")).toBe("200 started");
    expect(await get("/ready")).toBe("200 ready");
  });

  test("an admitted broker is ready once it has caught up", async () => {
    let awaits: string | null = "2 replicas of this broker are not in sync yet";
    const get = await serve({
      started: true,
      broker: { isReady: () => true, awaits: () => null },
      catchingUp: { awaits: () => awaits },
    });
    expect(await get("/ready")).toBe("503 not ready: 2 replicas of this broker are not in sync yet");
    awaits = null;
    expect(await get("/ready")).toBe("200 ready");
  });
});

test("a node waiting for peers that only a rolling update can restore reports ready for that update", async () => {
  let waitsInVain = false;
  const status = { leader: null, awaits: "2 of 3 voters are needed", behindMs: 0 };
  const thread = { ask: (what: string) => Promise.resolve(what === "status" ? { ...status, waitsInVain } : null) };
  for (const broker of [null, { isReady: () => false, awaits: () => null }]) {
    waitsInVain = false;
    const get = await serve({ started: true, thread: thread as never, broker });
    expect(await get("/ready")).toBe("503 not ready: 2 of 3 voters are needed");
    waitsInVain = true;
    expect(await get("/ready")).toBe(
      "200 ready for the rolling update to continue, but not for clients: 2 of 3 voters are needed",
    );
  }
});

test("a thread is stuck if one request gets no response for a minute, and an error counts as a response", async () => {
  let nowMs = 0;
  let answer: Promise<unknown> = Promise.reject(new Error("no handler for pulse"));
  const pulse = new Pulse({ ask: () => answer }, () => nowMs);
  expect(await pulse.silentMs()).toBe(0);
  let turn = (): void => undefined;
  answer = new Promise<void>((resolve) => (turn = resolve));
  expect(await pulse.silentMs()).toBe(0);
  nowMs = STUCK_MS;
  expect(await pulse.silentMs()).toBe(STUCK_MS);
  turn();
  expect(await pulse.silentMs()).toBe(0);
});

describe("catching up", () => {
  const ME = nodeId(1);

  function cluster(replicas: readonly (readonly number[])[]): Model {
    const model = new Model({ "min.insync.replicas": "1" });
    model.up(1, 2, 3, 4);
    const topic = {
      name: "t",
      partitions: -1,
      replicationFactor: -1,
      assignments: replicas.map((brokers, partition) => ({ partition, brokers: ids(...brokers) })),
      configs: [],
    };
    if (replicas.length > 0)
      expect(
        model.do(
          decideCreateTopics(
            model.image,
            { kind: "create-topics", topics: [topic], validateOnly: false },
            model.context,
          ),
        ).results[0]?.error,
      ).toBe("NONE");
    return model;
  }

  function comer(model: Model, maxMs = 1_000, fetched = () => 0) {
    const told: string[] = [];
    const broker = {
      get image() {
        return model.image;
      },
      get brokerEpoch() {
        return model.image.broker(ME)?.epoch ?? null;
      },
    };
    return { told, catching: new CatchUpReadiness(ME, broker, maxMs, (missing) => told.push(missing), fetched) };
  }

  test("a broker without replicas is caught up immediately", () =>
    expect(comer(cluster([])).catching.awaits(0)).toBeNull());

  test("only the broker's own out-of-sync replicas count, and only if their partition has a leader", () => {
    const model = cluster([
      [1, 2],
      [2, 1],
      [2, 3],
      [4, 1],
    ]);
    model.fence(1);
    model.up(1);
    expect(outOfSyncReplicas(model.image, ME)).toEqual({ count: 3, first: "t-0" });
    model.fence(4); // Broker 4 is the only in-sync replica of the last partition, which now has no leader.
    expect(outOfSyncReplicas(model.image, ME)).toEqual({ count: 2, first: "t-0" });
    expect(outOfSyncReplicas(model.image, nodeId(2))).toEqual({ count: 0, first: null });
  });

  test("a replica that a reassignment is adding does not delay readiness", () => {
    const model = cluster([[2, 3]]);
    model.do(
      decideReassignments(
        model.image,
        {
          kind: "reassign-partitions",
          partitions: [{ topic: "t", partition: 0, replicas: ids(2, 1) }],
          factorMayChange: true,
        },
        model.context,
      ),
    );
    expect(model.image.topic("t")?.partition(0)?.adding).toEqual([1]);
    expect(outOfSyncReplicas(model.image, ME).count).toBe(0);
  });

  test("a broker that keeps fetching is not ready, however long that takes", () => {
    const model = cluster([[2, 1]]);
    model.fence(1);
    model.up(1);
    let fetched = 0;
    const { catching } = comer(model, 1_000, () => fetched);
    for (let ms = 0; ms <= 10_000; ms += 2_000) {
      fetched++;
      expect(catching.awaits(ms)).not.toBeNull();
    }
    expect(catching.awaits(10_999)).not.toBeNull();
    expect(catching.awaits(11_000)).toBeNull();
  });

  test("the wait is limited by the setting, and happens once per registration", () => {
    const model = cluster([[2, 1]]);
    model.fence(1);
    model.up(1);
    const { catching, told } = comer(model);
    expect(catching.awaits(0)).toBe("a replica of this broker is not in sync yet: t-0");
    expect(catching.awaits(999)).not.toBeNull();
    expect(catching.awaits(1_000)).toBeNull();
    expect(told).toEqual(["a replica of this broker is not in sync yet: t-0"]);
    expect(catching.awaits(1_001)).toBeNull();
    model.register(1, {});
    model.up(1);
    expect(catching.awaits(2_000)).not.toBeNull();
  });
});
