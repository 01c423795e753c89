/**
 * Identifies the node of this cluster that opened a connection: its first request, ApiVersions, carries a session
 * token. This replaces authentication, so it is checked before any other request is served.
 */
import { nodeId, type NodeId } from "../../../platform/base/branded-id-types.js";
import type { Coordination } from "../../../controller/coordination/broker-facing-interface.js";
import { REPLICA_SOFTWARE, versionAsToken } from "../../replication/follower/replica-handshake.js";
import { NODE } from "../../../protocol/security/principal.js";
import type { ConnectionContext } from "../request-context.js";
import { claimOf, PEER_SOFTWARE } from "./peer-handshake.js";

export interface Shown {
  readonly clientId: string | null;
  readonly softwareName: string;
  readonly softwareVersion: string;
}

/**
 * Returns the node that the token identifies. Returns null for ordinary clients, and for a node whose registration is
 * not yet known here, which will reconnect.
 */
export function nodeThatShows(
  coordination: Pick<Coordination, "image" | "checkSessionToken">,
  shown: Shown,
): NodeId | null {
  const claim = claimIn(shown);
  if (claim === null) return null;
  const epoch = coordination.image.broker(claim.from)?.epoch;
  return epoch !== undefined && coordination.checkSessionToken(claim.from, epoch, claim.token) ? claim.from : null;
}

/**
 * A replica's fetch raises the high watermark, so no client may pose as one (CVE-2018-1288): the connection must
 * present a session token, which only this cluster's controller issues.
 */
export function provesReplica(
  coordination: Pick<Coordination, "checkSessionToken">,
  { softwareName, softwareVersion }: Pick<ConnectionContext, "softwareName" | "softwareVersion">,
  id: number,
  brokerEpoch: bigint,
): boolean {
  if (id < 0 || softwareName !== REPLICA_SOFTWARE) return false;
  return coordination.checkSessionToken(nodeId(id), brokerEpoch, versionAsToken(softwareVersion));
}

/** Marks the connection as an authenticated node for the rest of its lifetime. */
export function admitNode(connection: ConnectionContext): void {
  const { gate } = connection;
  connection.principal = NODE;
  connection.gate = null;
  gate?.pass(NODE);
  connection.onNode?.();
}

function claimIn(shown: Shown): { readonly from: NodeId; readonly token: string } | null {
  if (shown.softwareName === PEER_SOFTWARE) return claimOf(shown);
  if (shown.softwareName !== REPLICA_SOFTWARE) return null;
  // The node id comes from the client id, since the token lacks it. It is trusted only if the token matches.
  const id = Number(/^[a-z]+-(\d{1,10})$/.exec(shown.clientId ?? "")?.[1] ?? "-1");
  return id < 0 || id > 0x7fffffff ? null : { from: nodeId(id), token: versionAsToken(shown.softwareVersion) };
}
