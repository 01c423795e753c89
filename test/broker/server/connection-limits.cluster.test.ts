/** Per-connection limits, and the isolation of connections from each other. */
import { connect, type Socket } from "node:net";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { startCluster, type Cluster } from "../../../src/node/in-process-cluster.js";
import { FrameSplitter, ProtocolError } from "../../../src/protocol/wire/frame.js";
import { listTopics } from "../../../src/tools/cluster/topics.js";
import { portOf, withClient } from "./client.js";

const PER_IP = 8;
let cluster: Cluster;
let port = 0;
const sockets = new Set<Socket>();

beforeAll(async () => {
  cluster = await startCluster({
    nodes: 1,
    settings: { "max.connections.per.ip": String(PER_IP), "socket.request.max.bytes": "1048576" },
  });
  port = portOf(cluster);
});
afterAll(async () => {
  for (const socket of sockets) socket.destroy();
  await cluster.close();
});

function dial(): { readonly socket: Socket; readonly ended: Promise<void> } {
  const socket = connect({ host: "127.0.0.1", port });
  sockets.add(socket);
  socket.on("error", () => undefined).resume();
  return {
    socket,
    ended: new Promise((resolve) => socket.once("close", () => resolve())),
  };
}

const length = (n: number) => {
  const head = Buffer.alloc(4);
  head.writeInt32BE(n);
  return head;
};

/** Resolves once the broker has answered an ApiVersions request on a new connection. */
function dialServed(): Promise<ReturnType<typeof dial>> {
  const one = dial();
  one.socket.write(Buffer.concat([length(10), Buffer.from([0, 18, 0, 0, 0, 0, 0, 1, 0, 0])]));
  return new Promise((resolve, reject) => {
    one.socket.once("data", () => resolve(one));
    one.socket.once("close", () => reject(new Error("the connection was rejected")));
  });
}

test("a frame longer than socket.request.max.bytes closes the connection, one of that length does not", async () => {
  const tooLong = dial();
  tooLong.socket.write(length(1_048_577));
  await tooLong.ended;
  const allowed = dial();
  allowed.socket.write(length(1_048_576));
  // this later request is served only after the broker has read the frame
  await withClient(port, (client) => listTopics(client, { internal: false }));
  expect(allowed.socket.readyState).toBe("open");
  allowed.socket.destroy();
  await allowed.ended;
});

test("a frame's length is checked before allocation, and a partial frame holds memory only for the received bytes", () => {
  const splitter = new FrameSplitter(100 << 20);
  expect(() => [...splitter.push(length((100 << 20) + 1))]).toThrow(ProtocolError);
  const before = process.memoryUsage().arrayBuffers;
  const slow = Array.from({ length: 50 }, () => new FrameSplitter(100 << 20));
  for (const one of slow) expect([...one.push(Buffer.concat([length(100 << 20), Buffer.alloc(1000)]))]).toEqual([]);
  expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(50 * 256 * 1024);
});

test("hostile connections do not disturb another one", async () => {
  await withClient(port, async (client) => {
    for (let round = 0; round < 20; round++) {
      const bad = dial();
      bad.socket.write(Buffer.concat([length(round - 10), Buffer.alloc(40, round)]));
      if (round - 10 > 0) bad.socket.write(length(-1));
      await bad.ended;
      expect((await listTopics(client, { internal: false })).text).toBe("no topics");
    }
  });
});

test("max.connections.per.ip rejects further connections until a connection closes", async () => {
  // The broker may still count the connections of earlier tests, until it has seen them close.
  const held = await Promise.all(Array.from({ length: PER_IP }, () => vi.waitFor(dialServed, 10_000)));
  const refused = dial();
  await refused.ended;
  for (const one of held) expect(one.socket.readyState).toBe("open");
  held[0]?.socket.destroy();
  await held[0]?.ended;
  let served = false;
  for (let tries = 0; tries < 50 && !served; tries++)
    served = await withClient(port, (client) => listTopics(client, { internal: false })).then(
      () => true,
      () => false,
    );
  expect(served).toBe(true);
  for (const one of held) one.socket.destroy();
});
