/**
 * Name resolution for sockets and RPC streams: one lookup per name at a time, with a deadline. The lookup is a mock, so
 * no name server is queried.
 */
import type { LookupAddress } from "node:dns";
import { expect, test } from "vitest";
import { NameResolver } from "../../../src/platform/host/network/name-resolver.js";
import { RpcHub } from "../../../src/platform/host/rpc/rpc-hub.js";
import { NoSuchName } from "../../../src/platform/world/network.js";
import type { RpcEnd } from "../../../src/platform/world/rpc.js";
import { NO_HANDLERS } from "../../../src/platform/world/carrier-rpc.js";
import { faultOf } from "../conformance/world-factory.js";
import { hostWorldFactory } from "./world-factory.js";

const HERE: LookupAddress = { address: "127.0.0.1", family: 4 };

/** A table-driven lookup. An entry of `null` hangs until the test responds. */
function mocked(table: { readonly [name: string]: readonly LookupAddress[] | Error | null }) {
  const asked: string[] = [];
  const hanging = new Map<string, (found: readonly LookupAddress[]) => void>();
  const names = new NameResolver((name) => {
    asked.push(name);
    const found = table[name];
    if (found instanceof Error) return Promise.reject(found);
    if (found === null) return new Promise((resolve) => hanging.set(name, resolve));
    return Promise.resolve(found ?? []);
  });
  return { names, asked, hanging };
}

async function endOf(hub: RpcHub, host: string, port: number): Promise<RpcEnd> {
  return new Promise((ended) => (hub.open({ host, port }, "t.T/None").handlers = { ...NO_HANDLERS, ended }));
}

test("concurrent requests for a hanging name share one lookup, and each of them times out", async () => {
  const { names, asked, hanging } = mocked({ gone: null });
  const faults = await Promise.all(Array.from({ length: 50 }, () => faultOf(names.resolve("gone", 20))));
  for (const fault of faults)
    expect(fault).toMatchObject({
      code: "unresolved",
      message: expect.stringContaining("gone was not resolved within 20 ms"),
    });
  expect(await faultOf(names.resolve("gone", 20))).toMatchObject({ code: "unresolved" });
  expect(asked).toEqual(["gone"]);
  const late = names.resolve("gone", 5_000);
  hanging.get("gone")?.([HERE]);
  expect(await late).toEqual([HERE]);
});

test("a nonexistent name is distinguished from a name server failure", async () => {
  const failing = (code: string) => Object.assign(new Error(code), { code });
  const { names } = mocked({ none: failing("ENOTFOUND"), later: failing("EAI_AGAIN"), silent: null });
  const found = await Promise.all(["none", "later", "silent"].map((name) => faultOf(names.resolve(name, 20))));
  expect(found.map((fault) => fault instanceof NoSuchName)).toEqual([true, false, false]);
});

test("every resolution makes a new lookup", async () => {
  const table: { moving: readonly LookupAddress[] | Error } = {
    moving: Object.assign(new Error("ENOTFOUND"), { code: "ENOTFOUND" }),
  };
  const { names, asked } = mocked(table);
  expect(await faultOf(names.resolve("moving"))).toMatchObject({ code: "unresolved" });
  for (const address of ["127.0.0.1", "127.0.0.2"]) {
    table.moving = [{ address, family: 4 }];
    expect(await names.resolve("moving")).toEqual([{ address, family: 4 }]);
  }
  expect(asked).toHaveLength(3);
});

test("names that never resolve do not occupy the threads that other names need", async () => {
  const gone = Array.from({ length: 12 }, (_, i) => `gone-${i}`);
  let [now, most] = [0, 0];
  let round = 0;
  const names = new NameResolver(async (name) => {
    if (name === "here") return [HERE];
    most = Math.max(most, ++now);
    await new Promise((resolve) => setTimeout(resolve, round === 0 ? 1_100 : 20));
    now--;
    return [];
  });
  await Promise.all(gone.map((name) => faultOf(names.resolve(name))));
  expect(most).toBe(12); // In the first round, the resolver does not know yet that these names are slow.
  [most, round] = [0, 1];
  const again = Promise.all(gone.map((name) => faultOf(names.resolve(name))));
  expect(await names.resolve("here")).toEqual([HERE]);
  await again;
  expect(most).toBe(3);
});

test("sockets and streams resolve at each connect; a hanging name costs one lookup and blocks no other", async () => {
  const { names, asked, hanging } = mocked({
    hangs: null,
    there: [HERE],
    lost: Object.assign(new Error("ENOTFOUND"), { code: "ENOTFOUND" }),
  });
  const worlds = await hostWorldFactory({ network: { names } });
  const server = await RpcHub.start({ listen: { host: "127.0.0.1", port: 0 } });
  const hub = await RpcHub.start({ listen: null, names });
  try {
    const { network } = await worlds.world();
    const listener = await network.listen({ host: "127.0.0.1", port: 0 }, (connection) => connection.finish());
    const dial = (host: string, timeoutMs = 5_000) => network.connect({ host, port: listener.port, timeoutMs });
    const sockets = Array.from({ length: 20 }, () => faultOf(dial("hangs", 50)));
    const streams = Array.from({ length: 5 }, () => endOf(hub, "hangs", server.port));
    for (let i = 0; i < 3; i++) {
      (await dial("there")).destroy();
      // The server was reached, but does not serve that method.
      expect(await endOf(hub, "there", server.port)).toBe("unreachable");
    }
    for (const fault of await Promise.all(sockets)) expect(fault).toMatchObject({ code: "timed-out" });
    expect(new Set(await Promise.all(streams))).toEqual(new Set(["unresolved"]));
    expect(await faultOf(dial("lost"))).toMatchObject({ code: "unresolved" });
    expect(await endOf(hub, "lost", server.port)).toBe("unresolved");
    const count = (name: string) => asked.filter((one) => one === name).length;
    expect([count("hangs"), count("there"), count("lost")]).toEqual([1, 6, 2]);
    hanging.get("hangs")?.([HERE]);
    await new Promise((resolve) => setImmediate(resolve));
    const again = dial("hangs");
    await new Promise((resolve) => setImmediate(resolve));
    hanging.get("hangs")?.([HERE]);
    (await again).destroy();
    expect(count("hangs")).toBe(2);
  } finally {
    await worlds.end();
    hub.close();
    server.close();
  }
});
