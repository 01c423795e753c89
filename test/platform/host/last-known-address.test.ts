/**
 * Sockets and RPC streams connect to a name's last known address while the name is resolved again. Loopback addresses
 * represent pods, and the DNS lookup is a mock that can stop responding.
 */
import type { LookupAddress } from "node:dns";
import * as net from "node:net";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { connectKnownFirst } from "../../../src/platform/host/network/connect-cached-address.js";
import { NameResolver } from "../../../src/platform/host/network/name-resolver.js";
import { RpcHub } from "../../../src/platform/host/rpc/rpc-hub.js";
import { DnsCache } from "../../../src/platform/world/dns-cache.js";
import { NetworkFault } from "../../../src/platform/world/network.js";
import { NO_HANDLERS } from "../../../src/platform/world/carrier-rpc.js";
import { faultOf } from "../conformance/world-factory.js";
import { hostWorldFactory, type HostWorldFactory } from "./world-factory.js";

vi.mock("../../../src/platform/host/real-timers.js", async (original) => ({
  ...(await original<object>()),
  ...(await import("./fakeable-timers.js")),
  sleep: (delayMs: number) => new Promise((resolve) => setTimeout(resolve, delayMs)),
}));

/**
 * From here on, no timer of a second or more fires, including gRPC's, so anything that depends on such a timer waits
 * forever.
 */
function stopLongTimers(): void {
  const start = globalThis.setTimeout;
  const spy = vi
    .spyOn(globalThis, "setTimeout")
    .mockImplementation((callback, delayMs = 0, ...rest) =>
      start(delayMs < 1_000 ? callback : () => undefined, delayMs, ...rest),
    );
  onTestFinished(() => spy.mockRestore());
}

const at = (address: string): LookupAddress => ({ address, family: 4 });
const [OLD, NEW] = [at("127.0.0.2"), at("127.0.0.3")];
/** The loopback interface of macOS has only 127.0.0.1. */
const testWithPods = test.skipIf(process.platform === "darwin");
const METHOD = "t.T/Who";

/** The DNS response for every name. With null, the lookup never completes. */
let says: readonly LookupAddress[] | null = null;
let delayMs = 0;
let names: NameResolver;
let worlds: HostWorldFactory;
const ends: (() => void)[] = [];

beforeEach(async () => {
  says = [OLD];
  delayMs = 0;
  names = new NameResolver(async () => {
    if (delayMs > 0) await new Promise((resolve) => setTimeout(resolve, delayMs));
    return says ?? new Promise(() => undefined);
  });
  worlds = await hostWorldFactory({ network: { names } });
});

afterEach(async () => {
  for (const end of ends.splice(0)) end();
  await worlds.end();
});

/** Starts a simulated pod, which responds to streams with its own address. */
async function pod({ address }: LookupAddress, port = 0): Promise<RpcHub> {
  const hub = await RpcHub.start({ listen: { host: address, port } });
  ends.push(() => hub.close());
  hub.serve(METHOD, (stream) => {
    stream.handlers = { ...NO_HANDLERS, message: () => stream.send(Buffer.from(address)) };
  });
  return hub;
}

async function dialler(): Promise<(port: number) => Promise<string>> {
  const hub = await RpcHub.start({ listen: null, names });
  ends.push(() => hub.close());
  return (port) =>
    new Promise((resolve) => {
      const stream = hub.open({ host: "pod", port }, METHOD);
      stream.handlers = {
        ...NO_HANDLERS,
        message(bytes) {
          resolve(Buffer.from(bytes).toString());
          stream.close();
        },
        ended: resolve,
      };
      stream.send(Buffer.from("who?"));
    });
}

testWithPods("a node that was found once is dialled within moments while no name server answers", async () => {
  const { port } = await pod(OLD);
  const { network } = await worlds.world();
  const who = await dialler();
  const dial = async () => {
    const connection = await network.connect({ host: "pod", port, timeoutMs: 1_000 });
    connection.destroy();
    return connection.remote.host;
  };
  expect([await dial(), await who(port)]).toEqual([OLD.address, OLD.address]);
  says = null;
  stopLongTimers();
  const another = await dialler(); // A new channel, as after a broken connection.
  expect([await dial(), await who(port), await another(port)]).toEqual([OLD.address, OLD.address, OLD.address]);
  const anew = await faultOf(network.connect({ host: "pod", port, timeoutMs: 100, forceNew: true }));
  expect(anew).toMatchObject({ code: "timed-out" });
});

testWithPods("a node that was never dialled is found, too, if its name was prepared", async () => {
  const { port } = await pod(OLD);
  const { network } = await worlds.world();
  network.prepare(["pod", "127.0.0.1", ""]);
  await expect.poll(() => names.known.of("pod")).toEqual([OLD]);
  says = null;
  (await network.connect({ host: "pod", port, timeoutMs: 1_000 })).destroy();
  expect(await (await dialler())(port)).toBe(OLD.address);
});

testWithPods(
  "a node that has moved is found where its name leads now, though its old address refuses, or another node answers there",
  async () => {
    const { port } = await pod(NEW);
    const { network } = await worlds.world();
    const who = await dialler();
    await names.resolve("pod");
    says = [NEW];
    const connection = await network.connect({ host: "pod", port, timeoutMs: 1_000 });
    expect(connection.remote.host).toBe(NEW.address);
    connection.destroy();

    says = [OLD];
    await names.resolve("pod");
    expect(await who(port)).toBe("refused");
    says = [NEW];
    await expect.poll(() => who(port)).toBe(NEW.address);

    await pod(OLD, port);
    says = [OLD];
    // This uses the channel that is still open to the new address.
    await expect.poll(() => who(port)).toBe(OLD.address);
  },
);

testWithPods("a stream that is open stays so when its name leads elsewhere", async () => {
  const { port } = await pod(OLD);
  await pod(NEW, port);
  const hub = await RpcHub.start({ listen: null, names });
  ends.push(() => hub.close());
  const heard: string[] = [];
  const open = () => {
    const stream = hub.open({ host: "pod", port }, METHOD);
    stream.handlers = {
      ...NO_HANDLERS,
      message: (bytes) => heard.push(Buffer.from(bytes).toString()),
      ended: (end) => heard.push(end),
    };
    return () => stream.send(Buffer.from("who?"));
  };
  const first = open();
  first();
  await expect.poll(() => heard).toEqual([OLD.address]);
  says = [NEW];
  await expect
    .poll(async () => {
      open()();
      await new Promise((resolve) => setTimeout(resolve, 50));
      return heard.at(-1);
    })
    .toBe(NEW.address);
  first();
  await expect.poll(() => heard.at(-1)).toBe(OLD.address);
  expect(heard.filter((one) => !one.startsWith("127."))).toEqual([]);
});

testWithPods("streams do not wait for an address that is silent once the name leads elsewhere", async () => {
  const { port } = await pod(NEW);
  const silent = net.createServer(() => undefined).listen(port, OLD.address);
  ends.push(() => silent.close());
  await names.resolve("pod");
  [says, delayMs] = [[NEW], 200];
  const who = await dialler();
  stopLongTimers();
  expect(await who(port)).toBe(NEW.address);
});

/** Connects with outcomes from a table. An address that is not in the table never responds. */
async function dialled(table: { readonly [address: string]: "connects" | "refuses" }, answerMs: number) {
  const tried: string[] = [];
  await names.resolve("pod");
  [says, delayMs] = [[NEW], answerMs];
  const result = connectKnownFirst(
    names,
    "pod",
    async (lookup) => {
      const found = await new Promise<string>((resolve) =>
        lookup("pod", { all: false }, (_error, address) => resolve(String(address))),
      );
      tried.push(found);
      if (table[found] === "connects") return found;
      if (table[found] === "refuses") throw new NetworkFault("refused", found);
      return new Promise<string>(() => undefined);
    },
    () => undefined,
  );
  return { tried, result: await result.catch((error: Error) => error.message) };
}

test.each([
  [0, { "127.0.0.2": "connects", "127.0.0.3": "connects" }, ["127.0.0.3"], "127.0.0.3"],
  [100, { "127.0.0.2": "connects", "127.0.0.3": "connects" }, ["127.0.0.2"], "127.0.0.2"],
  [100, { "127.0.0.3": "connects" }, ["127.0.0.2", "127.0.0.3"], "127.0.0.3"],
  [100, { "127.0.0.2": "refuses", "127.0.0.3": "connects" }, ["127.0.0.2", "127.0.0.3"], "127.0.0.3"],
  [100, { "127.0.0.2": "refuses", "127.0.0.3": "refuses" }, ["127.0.0.2", "127.0.0.3"], "refused: 127.0.0.3"],
] as const)(
  "a DNS response after %i ms with a new address, and outcomes %j: tries %j, and ends with %s",
  async (ms, table, tried, result) => {
    expect(await dialled(table, ms)).toEqual({ tried, result });
  },
);

test("a refused connection is reported promptly while no name server responds", async () => {
  await names.resolve("pod");
  says = null;
  const { network } = await worlds.world();
  stopLongTimers();
  expect(await faultOf(network.connect({ host: "pod", port: 1, timeoutMs: 2_000 }))).toMatchObject({ code: "refused" });
});

test("the DNS cache drops a name that no longer exists, and evicts its oldest entries", () => {
  const known = new DnsCache<string>(2);
  for (const name of ["a", "b", "a", "c"]) known.note(name, [name]);
  expect(["a", "b", "c"].map((name) => known.of(name))).toEqual([["a"], [], ["c"]]);
  known.note("a", []);
  expect(known.of("a")).toEqual([]);
});
