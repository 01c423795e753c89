import * as fs from "node:fs";
import * as os from "node:os";
import { expect, test, vi } from "vitest";
import { describeNetwork } from "../conformance/network.js";
import { NameResolver } from "../../../src/platform/host/network/name-resolver.js";
import { nextDescriptor } from "../../../src/platform/host/disk/file-descriptor-budget.js";
import { hostWorldFactory } from "./world-factory.js";

/** No name server is queried. */
const names = new NameResolver((name) =>
  Promise.reject(Object.assign(new Error(`getaddrinfo ENOTFOUND ${name}`), { code: "ENOTFOUND" })),
);

describeNetwork("Node", () => hostWorldFactory({ network: { names } }));

/** On Windows, sockets do not use file descriptors. */
const testOnUnix = test.skipIf(process.platform === "win32");

testOnUnix("the last descriptors are not for clients, who are refused, and people are told once", async () => {
  // This process already has more files open than this limit.
  const worlds = await hostWorldFactory({ network: { openFilesMax: 8 } });
  try {
    const { network } = await worlds.world();
    let accepted = 0;
    const { port } = await network.listen({ host: "127.0.0.1", port: 0 }, () => accepted++);
    for (let i = 0; i < 3; i++) {
      const closed = vi.fn();
      (await network.connect({ host: "127.0.0.1", port, timeoutMs: 5_000 })).onFinish(closed);
      await vi.waitFor(() => expect(closed).toHaveBeenCalled());
    }
    expect([accepted, worlds.lines.filter((line) => line.includes("rejecting connections")).length]).toEqual([0, 1]);
    expect(worlds.lines.join()).toContain("ulimit -n");
  } finally {
    await worlds.end();
  }
});

testOnUnix("files that can be opened again give way to a client", async () => {
  const next = nextDescriptor();
  const worlds = await hostWorldFactory({
    network: { openFilesMax: next + 60, giveWay: () => files.splice(0).forEach(fs.closeSync) },
  }); // Of these 60 descriptors, 32 are for files and 28 for clients.
  const files = Array.from({ length: 50 }, () => fs.openSync(os.devNull, "r"));
  try {
    const { network } = await worlds.world();
    const onConnection = vi.fn();
    const { port } = await network.listen({ host: "127.0.0.1", port: 0 }, onConnection);
    await network.connect({ host: "127.0.0.1", port, timeoutMs: 5_000 });
    await vi.waitFor(() => expect(onConnection).toHaveBeenCalled());
    expect(files).toEqual([]);
  } finally {
    files.splice(0).forEach(fs.closeSync);
    await worlds.end();
  }
});
