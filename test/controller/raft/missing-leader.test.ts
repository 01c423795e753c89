/**
 * The status of a node without a leader: which nodes it waits for, their addresses, and the result of the last
 * connection attempt.
 */
import { expect, test } from "vitest";
import { nodeId, uuid } from "../../../src/platform/base/branded-id-types.js";
import { missingLeaderReason } from "../../../src/controller/raft/describe-quorum-status.js";
import type { Hello } from "../../../src/controller/raft/wire.js";
import type { MissingNode } from "../../../src/platform/world/unreachable-nodes-message.js";

const CLUSTER_LATER = "";
const disk = (id: number) => uuid(String(id).padStart(22, "d"));
const peers = [1, 2, 3].map((id) => ({ id: nodeId(id), host: `n${id}`, port: 9093 }));
const hello = (id: number): [ReturnType<typeof nodeId>, Hello] => [
  nodeId(id),
  {
    clusterId: CLUSTER_LATER,
    nodeId: nodeId(id),
    directoryId: disk(id),
    starts: 1,
    expected: "1,2,3",
    reads: 0,
    parts: true,
  },
];
const away = (id: number, end: MissingNode["end"], conflict: string | null = null): MissingNode => ({
  id,
  address: { host: `n${id}`, port: 9093 },
  end,
  conflict,
});

function seen(
  self: number,
  heard: readonly number[],
  absent: readonly MissingNode[],
  refusal: string | null = null,
  more: { readonly mayBootstrap?: boolean } = {},
) {
  const identity = { clusterId: "", nodeId: nodeId(self), directoryId: disk(self), starts: 1 };
  return missingLeaderReason({
    raft: null,
    identity,
    config: { peers, ...more },
    applied: 0,
    bootstrapConflict: refusal,
    heard: new Map(heard.map(hello)),
    gone: new Set(),
    absent,
    nowMs: 0,
    wallMs: 0,
  });
}

const NOT_ALL = "there is no cluster yet: bootstrapping requires all 3 voters to be connected; waiting for ";

test.each([
  [away(3, null), "no response"],
  [away(3, "timed-out"), "no response"],
  [away(3, "refused"), "connection refused"],
  [away(3, "unresolved"), "host name does not resolve"],
  [away(3, "unreachable"), "no route to host, or the node is not running as a controller yet"],
  [
    away(3, "hung-up"),
    "the peer closed the plaintext connection: if the other nodes use TLS, check this node's TLS settings and its --config option",
  ],
  [
    away(3, "closed", "it belongs to cluster abc, and the disk of this node to def"),
    "it belongs to cluster abc, and the disk of this node to def",
  ],
  [away(3, "closed", "node 7 answers there"), "node 7 answers there"],
  [away(3, "closed"), "the peer closed the connection: see its log"],
])("the status names a voter that was never reached: %o", (absent, why) => {
  expect(seen(1, [2], [absent])).toBe(`${NOT_ALL}node 3 at n3:9093 (${why})`);
});

test("the status lists all missing voters in order", () => {
  expect(seen(1, [], [away(3, "refused"), away(2, "unresolved")])).toBe(
    `${NOT_ALL}node 2 at n2:9093 (host name does not resolve), node 3 at n3:9093 (connection refused)`,
  );
});

test("the bootstrapping node is awaited even if it was reached before", () => {
  expect(seen(2, [1, 3], [])).toBe("there is no cluster yet: node 1 is bootstrapping it");
  expect(seen(2, [1, 3], [away(1, "refused")])).toBe(`${NOT_ALL}node 1 at n1:9093 (connection refused)`);
});

test("a node that may not bootstrap names the nodes that it would join, or gives advice if no node has a cluster", () => {
  const may = { mayBootstrap: false };
  const NOT_HERE =
    "there is no cluster on this node yet, and bootstrapping is disabled (kontiki.quorum.found is false): ";
  expect(seen(1, [2], [away(3, "refused")], null, may)).toBe(
    `${NOT_HERE}the node can only join an existing cluster; waiting for node 3 at n3:9093 (connection refused)`,
  );
  expect(seen(1, [2, 3], [], null, may)).toContain(
    `${NOT_HERE}no reachable node belongs to a cluster. For a new cluster, start with kontiki.quorum.found=true`,
  );
});

test("conflicting settings are reported first", () => {
  expect(seen(1, [2], [away(3, "refused")], "node 2 expects others")).toBe(
    "there is no cluster yet: node 2 expects others",
  );
});
