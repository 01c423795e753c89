/**
 * How another broker identifies itself, which replaces Kafka's CLUSTER_ACTION: as a replica does (replica-handshake.ts), together with its id and the number of
 * the link. Requests may still arrive on a link that was replaced, and these must be ignored.
 */
import { nodeId, type NodeId } from "../../../platform/base/ids.js";
import { versionAsToken } from "../../replication/follower/replica-handshake.js";
import type { ConnectionContext } from "../request-context.js";

export const PEER_SOFTWARE = "kontiki-broker";

/** The purpose of a link. Links are numbered for each purpose. */
export type Purpose =
  | "markers"
  | "questions"
  | "lookups"
  | "shares"
  | "groups"
  | "letters"
  | "events"
  | "schemas"
  | "registrations"
  | "registries";

export interface PeerClaim {
  readonly from: NodeId;
  readonly brokerEpoch: bigint;
  readonly purpose: Purpose;
  readonly link: number;
  readonly token: string;
}

export function claimAsText({ from, brokerEpoch, purpose, link, token }: PeerClaim): string {
  return [from, brokerEpoch, purpose, link, token].join("/");
}

/** Null for other clients. */
export function claimOf(connection: Pick<ConnectionContext, "softwareName" | "softwareVersion">): PeerClaim | null {
  if (connection.softwareName !== PEER_SOFTWARE) return null;
  const found =
    /^(\d{1,10})\/(\d{1,19})\/(markers|questions|lookups|shares|groups|letters|events|schemas|registrations|registries)\/(\d{1,15})\/([\w-]+)$/.exec(
      versionAsToken(connection.softwareVersion),
    );
  if (found === null) return null;
  const [, from = "", brokerEpoch = "", purpose, link, token = ""] = found;
  if (Number(from) > 0x7fffffff) return null;
  return {
    from: nodeId(Number(from)),
    brokerEpoch: BigInt(brokerEpoch),
    purpose: purpose as Purpose, // ensured by the regular expression
    link: Number(link),
    token,
  };
}
