/** Roles and jobs in threads of their own. */
import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { RpcHub } from "../../../src/platform/host/rpc/rpc-hub.js";
import { PortCarrier } from "../../../src/platform/host/rpc/port-carrier.js";
import { poolThreads } from "../../../src/platform/host/threads/worker-job-pool.js";
import { startThread } from "../../../src/platform/host/threads/thread.js";
import type { RpcEnd } from "../../../src/platform/world/rpc.js";
import type { OwnWorker } from "../../../src/platform/world/world.js";
import { later } from "../conformance/world-factory.js";
import { type Built, buildHost } from "./built.js";
import { hostWorldFactory } from "./world-factory.js";

let built: Built;
beforeAll(() => {
  built = buildHost();
});
afterAll(() => built.remove());

const JOBS = `
exports.jobs = {
  reverse: (input) => input.slice().reverse(),
  fill: async (input, { value }) => new Uint8Array(input.length).fill(value),
  fail: () => { throw Object.assign(new RangeError("too big"), { code: "TOO_BIG" }); },
  die: () => process.exit(3),
};
`;

const table = {
  reverse: (input: Uint8Array) => input.slice().reverse(),
  fill: async (input: Uint8Array, { value }: { readonly [name: string]: string | number | boolean }) =>
    new Uint8Array(input.length).fill(Number(value)),
  fail: () => {
    throw Object.assign(new RangeError("too big"), { code: "TOO_BIG" });
  },
};

for (const where of ["in threads", "in the caller's thread"] as const) {
  test(`jobs run ${where}, return bytes or their own error, and do not modify the input`, async () => {
    const worlds = await hostWorldFactory({
      jobs: where === "in threads" ? { module: built.script("jobs.cjs", JOBS) } : table,
    });
    try {
      const world = await worlds.world();
      const input = Uint8Array.of(9, 1, 2, 3, 9).subarray(1, 4);
      const outputs = await Promise.all(
        Array.from({ length: 20 }, (_, i) =>
          i % 2 === 0 ? world.offload("reverse", input, {}) : world.offload("fill", input, { value: i }),
        ),
      );
      expect(outputs.map((output) => [...output])).toEqual(
        outputs.map((_, i) => (i % 2 === 0 ? [3, 2, 1] : [i, i, i])),
      );
      expect([...input]).toEqual([1, 2, 3]);
      await expect(world.offload("fail", input, {})).rejects.toMatchObject({
        name: "RangeError",
        message: "too big",
        code: "TOO_BIG",
      });
      await expect(world.offload("unknown", input, {})).rejects.toThrow("unknown");
      await expect(world.offload("toString", input, {})).rejects.toThrow();
    } finally {
      await worlds.end();
    }
  });
}

test.each([
  ["fails while it loads", 'throw Object.assign(new Error("too many open files"), { code: "EMFILE" });'],
  ["cannot load a module for the job", 'exports.jobs = { reverse: () => require("./absent.cjs") };'],
])("a job whose thread %s fails with a retriable code, and the next one gets another thread", async (_, source) => {
  const module = built.script("broken.cjs", source);
  const worlds = await hostWorldFactory({ jobs: { module } });
  try {
    const world = await worlds.world();
    await expect(world.offload("reverse", Uint8Array.of(1, 2), {})).rejects.toMatchObject({ code: "worker-ended" });
    fs.writeFileSync(module, JOBS);
    expect([...(await world.offload("reverse", Uint8Array.of(1, 2), {}))]).toEqual([2, 1]);
  } finally {
    await worlds.end();
  }
});

test("a job that crashes its thread is rejected, and the next job gets a new thread", async () => {
  const worlds = await hostWorldFactory({ jobs: { module: built.script("jobs.cjs", JOBS) } });
  try {
    const worker = (await worlds.world()).worker(); // one thread
    const [dying, next] = [worker.run("die", new Uint8Array(1), {}), worker.run("reverse", Uint8Array.of(1, 2), {})];
    await expect(dying).rejects.toThrow();
    expect([...(await next)]).toEqual([2, 1]);
  } finally {
    await worlds.end();
  }
});

describe("a role in a thread", () => {
  const ROLE = `
    const { threadSide } = require("./host/threads/thread.js");
    const { makeWorld } = require("./host/create-real-world.js");
    const { RpcHub } = require("./host/rpc/rpc-hub.js");
    const { openLog } = require("./host/logging/logger.js");
    (async () => {
      const side = threadSide();
      try {
        const hub = await RpcHub.start({ listen: side.data.listen });
        hub.attach(side.rpcPort);
        const world = makeWorld({
          root: side.data.root, syncClass: "raft", rpc: hub, log: openLog({ level: "silent" }), meterLabels: { role: "controller" },
          onHalt: ({ reason }) => side.send({ halted: reason }),
        });
        world.meter.observe("k_total", "help", () => 4);
        world.rpc.serve("t.T/Echo", (stream) => stream.onMessage((message) => stream.send(message)));
        side.handle("metrics", () => world.metrics());
        side.handle("fail", () => { throw Object.assign(new Error("no"), { code: "NO" }); });
        side.handle("halt", () => world.halt("asked to"));
        side.handle("die", () => { setImmediate(() => { throw new Error("a stray") }); });
        side.ready({ port: hub.port });
      } catch (error) { side.failed(error); }
    })();
  `;

  test("serves local and remote RPC streams, answers queries, and reports when it halts", async () => {
    const worlds = await hostWorldFactory();
    const thread = startThread({
      module: built.script("role.cjs", ROLE),
      name: "controller",
      data: { root: worlds.root, listen: { host: "127.0.0.1", port: 0 } },
    });
    const carrier = new PortCarrier(thread.rpcPort);
    const elsewhere = await RpcHub.start({ listen: null });
    try {
      const { port } = (await thread.started) as { port: number };
      const to = { host: "127.0.0.1", port };
      for (const rpc of [carrier, elsewhere]) {
        const world = await worlds.world({ rpc });
        const answer = later<Uint8Array>();
        const stream = world.rpc.open(to, "t.T/Echo");
        stream.onMessage(answer.resolve);
        stream.send(Uint8Array.of(1, 2, 3));
        expect([...(await answer.promise)]).toEqual([1, 2, 3]);
      }
      // The thread's hub also carries the main thread's services.
      const main = await worlds.world({ rpc: carrier });
      main.rpc.serve("t.T/Main", (stream) => stream.onMessage((message) => stream.send(message)));
      const other = await worlds.world({ rpc: elsewhere });
      let end = later<RpcEnd>();
      for (let answer: Uint8Array | RpcEnd = "unreachable"; answer === "unreachable";) {
        // Retry until the service is registered with the hub.
        end = later<RpcEnd>();
        const heard = later<Uint8Array>();
        const stream = other.rpc.open(to, "t.T/Main");
        stream.onMessage(heard.resolve);
        stream.onEnd(end.resolve);
        stream.send(Uint8Array.of(7));
        answer = await Promise.race([heard.promise, end.promise]);
        if (answer !== "unreachable") expect(answer).toEqual(Uint8Array.of(7));
      }

      expect(await thread.ask("metrics")).toMatchObject([
        { name: "kontiki_disk_syncs_total" }, // every World has this metric
        { name: "k_total", labels: ['{role="controller"}'], values: [4] },
      ]);
      await expect(thread.ask("fail")).rejects.toMatchObject({ message: "no", code: "NO" });
      await expect(thread.ask("unknown")).rejects.toMatchObject({ message: "no handler for unknown" });
      const told = later<unknown>();
      thread.onMessage(told.resolve);
      await thread.ask("halt");
      expect(await told.promise).toEqual({ halted: "asked to" });

      const mainEnd = later<RpcEnd>();
      main.rpc.open({ host: "127.0.0.1", port }, "t.T/Main").onEnd(mainEnd.resolve);
      const gone = later<unknown>();
      thread.onExit(gone.resolve);
      await thread.ask("die");
      expect(await gone.promise).toMatchObject({ message: "a stray" });
      expect(await end.promise).toBe("reset"); // the hub died with its thread
      expect(await mainEnd.promise).toBe("reset");
      const late = later<RpcEnd>();
      main.rpc.open(to, "t.T/Echo").onEnd(late.resolve);
      expect(await late.promise).toBe("unreachable");
      await expect(thread.ask("metrics")).rejects.toThrow("ended");
    } finally {
      await thread.terminate();
      carrier.close();
      elsewhere.close();
      await worlds.end();
    }
  });

  test("reports why it cannot start", async () => {
    const hub = await RpcHub.start({ listen: { host: "127.0.0.1", port: 0 } });
    try {
      const start = startThread({
        module: built.script("role.cjs", ROLE),
        name: "controller",
        data: { root: built.folder, listen: { host: "127.0.0.1", port: hub.port } },
      });
      await expect(start.started).rejects.toMatchObject({ name: "NetworkFault", code: "address-in-use" });
    } finally {
      hub.close();
    }
    await expect(
      startThread({ module: built.script("broken.cjs", "throw new Error('at load')"), name: "x", data: null }).started,
    ).rejects.toThrow("at load");
    expect(fs.existsSync(built.folder)).toBe(true);
  });
});

const COUNTING = `
exports.jobs = {
  add: (input, _, memory) => {
    memory.set("sum", (memory.get("sum") ?? 0) + input[0]);
    return Uint8Array.of(memory.get("sum"));
  },
};
`;
const counting = {
  add: (input: Uint8Array, _: object, memory: Map<string, unknown>) => {
    memory.set("sum", Number(memory.get("sum") ?? 0) + (input[0] ?? 0));
    return Uint8Array.of(Number(memory.get("sum")));
  },
};

for (const where of ["in threads", "in the caller's thread"] as const) {
  test(`a dedicated worker keeps private memory between its jobs ${where}`, async () => {
    const worlds = await hostWorldFactory({
      jobs: where === "in threads" ? { module: built.script("counting.cjs", COUNTING) } : counting,
    });
    try {
      const world = await worlds.world();
      const [one, other] = [world.worker(), world.worker()];
      const sums = [1, 2, 3].map((n) => one.run("add", Uint8Array.of(n), {}));
      expect((await Promise.all(sums)).map(([sum]) => sum)).toEqual([1, 3, 6]);
      expect([...(await other.run("add", Uint8Array.of(5), {}))]).toEqual([5]);
      expect([...(await world.offload("add", Uint8Array.of(5), {}))]).toEqual([5]);
      expect([...(await world.offload("add", Uint8Array.of(5), {}))]).toEqual([5]);
      one.end();
      other.end();
    } finally {
      await worlds.end();
    }
  });
}

test("consecutive workers share a thread but no memory, unless one ends during a job", async () => {
  const script = `let previous;
    exports.jobs = {
      spin() { for (;;); },
      state(input, parameters, memory) {
        const state = [require("node:worker_threads").threadId, memory.size, previous?.deref() === undefined];
        previous = new WeakRef(memory.set("keys", {}).get("keys"));
        return Buffer.from(JSON.stringify(state));
      },
    };`;
  const worlds = await hostWorldFactory({ jobs: { module: built.script("reused.cjs", script) } });
  const stateOf = async (worker: OwnWorker) =>
    JSON.parse(Buffer.from(await worker.run("state", Uint8Array.of(), {})).toString()) as [number, number, boolean];
  try {
    const world = await worlds.world();
    const first = world.worker();
    const [thread] = await stateOf(first);
    first.end();
    const second = world.worker();
    void first.run("spin", Uint8Array.of(), {});
    first.end();
    expect(await stateOf(second)).toEqual([thread, 0, true]);
    void second.run("spin", Uint8Array.of(), {});
    second.end();
    expect(await stateOf(world.worker())).toEqual([thread + 1, 0, true]);
  } finally {
    await worlds.end();
  }
});

test("a job that needs more than its worker's heap is rejected, and the next one runs", async () => {
  const script = `${COUNTING} exports.jobs.hoard = () => { for (const all = []; ; ) all.push({ at: all.length }); };`;
  const worlds = await hostWorldFactory({ jobs: { module: built.script("hoarding.cjs", script) } });
  try {
    const worker = (await worlds.world()).worker({ heapMaxMb: 16 });
    await expect(worker.run("hoard", Uint8Array.of(), {})).rejects.toMatchObject({ code: "ERR_WORKER_OUT_OF_MEMORY" });
    expect([...(await worker.run("add", Uint8Array.of(5), {}))]).toEqual([5]);
    worker.end();
  } finally {
    await worlds.end();
  }
});

test("a host name resolved by one thread is cached for all threads of the process", () => {
  const script = built.script(
    "shared-names.js",
    `
    const { Worker, isMainThread } = require("node:worker_threads");
    const { nameResolver } = require("./host/network/name-resolver.js");
    if (!isMainThread) return void nameResolver.resolve("localhost");
    new Worker(__filename);
    const look = () => (nameResolver.known.of("localhost").length > 0 ? console.log("known") : setTimeout(look, 10));
    look();
    `,
  );
  expect(execFileSync(process.execPath, [script], { encoding: "utf8", timeout: 20_000 })).toBe("known\n");
});

const HEAP_LIMIT_MB = `require("node:v8").getHeapStatistics().heap_size_limit / 2 ** 20 -
  require("node:worker_threads").resourceLimits.maxYoungGenerationSizeMb`;

test.each(["an argument", "NODE_OPTIONS"])("--max-old-space-size in %s does not raise a thread's limit", (place) => {
  built.script("limit.cjs", `require("./host/threads/thread.js").threadSide().ready(${HEAP_LIMIT_MB});`);
  built.script("limit-job.cjs", `exports.jobs = { limit: () => Buffer.from(String(${HEAP_LIMIT_MB})) };`);
  const script = built.script(
    "limits.cjs",
    `(async () => {
      const { startThread } = require("./host/threads/thread.js");
      const { makeOffload } = require("./host/threads/worker-job-pool.js");
      const life = { keep() {}, living: (work) => work() };
      const worker = makeOffload(life, { module: __dirname + "/limit-job.cjs" }).worker({ heapMaxMb: 80 });
      const limits = [Buffer.from(await worker.run("limit", new Uint8Array(1), {})).toString()];
      for (const heapMaxMb of [64, undefined, 900])
        limits.push(await startThread({ module: __dirname + "/limit.cjs", name: "x", data: null, heapMaxMb }).started);
      process.stdout.write(limits.join(), () => process.exit());
    })();`,
  );
  const flag = "--max-old-space-size=700";
  const [args, NODE_OPTIONS] = place === "NODE_OPTIONS" ? [[script], flag] : [[flag, script], ""];
  expect(execFileSync(process.execPath, args, { encoding: "utf8", env: { NODE_OPTIONS } })).toBe("80,64,700,700");
});

test("a node with less than 1 GiB decompresses one large batch at a time", () => {
  expect([512, 1023, 1024, 4096].map((mib) => poolThreads(mib * 2 ** 20))).toEqual([1, 1, 2, 2]);
});
