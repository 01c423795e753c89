/** Which address each member is reached at, and what a lost stream implies about that member. */
import { expect, test, vi } from "vitest";
import { nodeId, uuid } from "../../../src/platform/base/branded-id-types.js";
import type { Message } from "../../../src/controller/raft/core/messages.js";
import { PART_BYTES } from "../../../src/controller/raft/envelope-reader.js";
import { PeerConnections } from "../../../src/controller/raft/peer-connections.js";
import { memberKey } from "../../../src/controller/raft/types.js";
import type { Hello } from "../../../src/controller/raft/wire.js";
import { TestNet } from "../quorum/world.js";

const CLUSTER = "c".repeat(22);
const disk = (id: number) => uuid(String(id).padStart(22, "d"));
const key = (id: number) => memberKey({ id: nodeId(id), directoryId: disk(id) });
const ask: Message = { kind: "timeout-now", term: 7 };

function member(net: TestNet, host: string, id: number, parts = true) {
  const node = net.node(host);
  const told: string[] = [];
  const heard: string[] = [];
  const messages: Message[] = [];
  const hello: Hello = {
    clusterId: CLUSTER,
    nodeId: nodeId(id),
    directoryId: disk(id),
    starts: 1,
    expected: "1,2",
    reads: 0,
    parts,
  };
  const peers = new PeerConnections(node.world, {
    hello: () => hello,
    clusterId: () => CLUSTER,
    isExpected: () => true,
    onHello: () => undefined,
    onMessage: (from, message) => {
      heard.push(`${from} ${message.kind}`);
      messages.push(message);
    },
    onConnected: () => void told.push("connected"),
    onDisconnected: (_, refused) => void told.push(refused ? "gone" : "lost"),
  });
  const reach = (other: number, ...hosts: readonly string[]) =>
    peers.keep(new Map([[nodeId(other), hosts.map((one) => ({ host: one, port: 1 }))]]));
  return { node, peers, told, heard, messages, reach };
}

test("a member is declared dead only at an address where it was reachable", async () => {
  const net = new TestNet();
  const [a, b] = [member(net, "a", 1), member(net, "b", 2)];
  a.reach(2, "old", "b"); // the settings and the log give different addresses
  await net.until(() => a.told.includes("connected"), 1_000, "connected");
  for (let reset = 0; reset < 5; reset++) {
    a.node.breakStreams();
    await net.run(1_000);
  }
  expect(a.told).not.toContain("gone");
  expect(a.told.at(-1)).toBe("connected");
  b.node.kill();
  await net.until(() => a.told.at(-1) === "gone", 50, "gone");
});

test("an unreachable member gets messages on its inbound stream, and its death is reported", async () => {
  const net = new TestNet();
  const [a, b] = [member(net, "a", 1), member(net, "b", 2)];
  a.reach(2, "not-published-yet");
  b.reach(1, "a");
  await net.until(() => a.told.includes("connected"), 1_000, "connected");
  a.peers.send(key(2), ask);
  b.peers.send(key(1), ask);
  await net.run(10);
  expect([a.heard, b.heard]).toEqual([[`${key(2)} timeout-now`], [`${key(1)} timeout-now`]]);

  a.reach(2, "b"); // the member's name finally resolves, and the outbound stream is preferred
  await net.run(2_000);
  expect(a.told).toEqual(["connected", "lost", "connected"]);
  a.peers.send(key(2), ask);
  await net.run(10);
  expect(b.heard).toHaveLength(2);
  b.node.kill();
  await net.until(() => a.told.at(-1) === "gone", 50, "gone");
});

test.each(["hung-up", "reset"] as const)(
  "a connection that an exiting process accepted (%s) does not hide its exit",
  async (end) => {
    const net = new TestNet();
    const [a, b] = [member(net, "a", 1), member(net, "b", 2)];
    a.reach(2, "b");
    await net.until(() => a.told.includes("connected"), 1_000, "connected");
    const { rpc } = a.node.world;
    const open = rpc.open.bind(rpc);
    vi.spyOn(rpc, "open").mockImplementationOnce((to, method) => {
      const stream = open(to, method);
      const onEnd = stream.onEnd.bind(stream);
      return Object.assign(stream, { onEnd: (callback: (how: typeof end) => void) => onEnd(() => callback(end)) });
    });
    b.node.kill();
    await net.until(() => a.told.at(-1) === "gone", 50, "gone");

    const dials = vi.mocked(rpc.open).mock.calls.length;
    await net.run(200);
    expect(rpc.open).toHaveBeenCalledTimes(dials); // no further connection attempts compete with the failover for CPU
  },
);

test("a member that still sends messages is alive, regardless of the state of its port", async () => {
  const net = new TestNet();
  const [a, b] = [member(net, "a", 1), member(net, "b", 2)];
  a.reach(2, "b");
  b.reach(1, "a");
  await net.run(100);
  b.node.served.clear(); // node b refuses connections from now on
  for (const stream of [...a.node.streams]) if (stream.remote.host === "b" && stream.remote.port === 1) stream.close();
  await net.run(5_000);
  expect(a.told).not.toContain("gone");
  b.heard.length = 0;
  a.peers.send(key(2), ask);
  await net.run(10);
  expect(b.heard).toHaveLength(1);
});

test.each([
  [
    "arrives complete, with liveness signals between its fragments",
    true,
    ["append 0", "append 0", "append 0", "append 1"],
  ],
  ["is sent unfragmented to an older build", false, ["append 1"]],
])("a long message %s", async (_, parts, expected) => {
  const net = new TestNet();
  const [a, b] = [member(net, "a", 1), member(net, "b", 2, parts)];
  a.reach(2, "b");
  await net.until(() => a.told.includes("connected"), 1_000, "connected");
  const append = (...payloads: readonly Uint8Array[]): Message => ({
    kind: "append",
    term: 7,
    previous: { index: 3, term: 7 },
    entries: payloads.map((payload, i) => ({ index: 4 + i, term: 7, kind: "data", payload })),
    commit: 3,
    round: 1,
  });
  const long = append(Uint8Array.from({ length: 3.5 * PART_BYTES }, (_, i) => i % 251));
  a.peers.send(key(2), long, () => append());
  await net.run(10);
  expect(b.messages.map((one) => (one.kind === "append" ? `append ${one.entries.length}` : one.kind))).toEqual(
    expected,
  );
  expect(b.messages.at(-1)).toEqual(long);
});
