/** How the first request of a connection authenticates it as a node of the cluster. */
import { expect, test } from "vitest";
import { type NodeId, nodeId } from "../../../src/platform/base/branded-id-types.js";
import { nodeThatShows } from "../../../src/broker/server/peers/node-authentication.js";
import { claimAsText, PEER_SOFTWARE } from "../../../src/broker/server/peers/peer-handshake.js";
import type { ClusterImage } from "../../../src/controller/metadata/image-implementation.js";
import { sessionToken, SessionTokenVerifier } from "../../../src/controller/metadata/session-token.js";
import { REPLICA_SOFTWARE, tokenAsVersion } from "../../../src/broker/replication/follower/replica-handshake.js";

const SELF = nodeId(1);
const OTHER = nodeId(2);

function coordinationOf(secrets: ReadonlyMap<number, string>) {
  const broker = (id: NodeId) => {
    const secret = secrets.get(id);
    return secret === undefined ? null : { id, epoch: 7n, secret };
  };
  const image = { broker } as unknown as ClusterImage;
  return {
    image,
    checkSessionToken: (from: NodeId, brokerEpoch: bigint, token: string) =>
      new SessionTokenVerifier().check(image, { from, brokerEpoch, to: SELF }, token),
  };
}

const coordination = coordinationOf(
  new Map([
    [1, "one"],
    [2, "two"],
  ]),
);
const token = sessionToken(coordination.image, OTHER, SELF) ?? "";
const replica = (shown: string, clientId: string | null) => ({
  clientId,
  softwareName: REPLICA_SOFTWARE,
  softwareVersion: tokenAsVersion(shown),
});

test("a replica is authenticated by its token", () => {
  expect(nodeThatShows(coordination, replica(token, "replica-2"))).toBe(OTHER);
});

test("an inter-broker connection is authenticated by its claim, regardless of its client id", () => {
  const claim = claimAsText({ from: OTHER, brokerEpoch: 7n, purpose: "markers", link: 1, token });
  const shown = { clientId: "", softwareName: PEER_SOFTWARE, softwareVersion: tokenAsVersion(claim) };
  expect(nodeThatShows(coordination, shown)).toBe(OTHER);
});

test.each([
  ["another node's name", replica(token, "replica-1")],
  ["a node that has not registered", replica(token, "replica-3")],
  ["no name", replica(token, null)],
  ["a name without a number", replica(token, "replica-x")],
  ["an invalid node id", replica(token, "replica-9999999999")],
  ["no token", replica("", "replica-2")],
  ["a token for another broker", replica(sessionToken(coordination.image, OTHER, OTHER) ?? "", "replica-2")],
  [
    "a token of another cluster",
    replica(sessionToken(coordinationOf(new Map([[2, "else"]])).image, OTHER, SELF) ?? "", "replica-2"),
  ],
  ["a client's software name", { ...replica(token, "replica-2"), softwareName: "librdkafka" }],
])("%s does not authenticate a node", (_, shown) => {
  expect(nodeThatShows(coordination, shown)).toBeNull();
});
