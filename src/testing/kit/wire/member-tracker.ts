/** Tracks each group member's connection and the time of its last request. */
import type { LazyRequest } from "./lazy-request.js";
import type { Facts } from "./fault-matching.js";

/** One client connection. */
export interface Peer {
  readonly broker: number;
  isClosedByClient: boolean;
}

interface Member {
  peer: Peer;
  clientId: string;
  heardMs: number;
  /** The member's in-flight JoinGroup and SyncGroup requests. */
  readonly pending: Set<LazyRequest>;
  heartbeat: Pick<Facts, "api" | "version">;
}

const HEARTBEATS: readonly string[] = [
  "Heartbeat",
  "ConsumerGroupHeartbeat",
  "ShareGroupHeartbeat",
  "StreamsGroupHeartbeat",
];
const OF_MEMBERS: ReadonlySet<string> = new Set(["JoinGroup", "SyncGroup", "OffsetCommit", ...HEARTBEATS]);

export class MemberTracker {
  readonly #members = new Map<string, Member>();

  /** Called when a request is queued for the broker. A fault may still hold it back. */
  onRequest(request: LazyRequest, peer: Peer): void {
    if (request.api === "JoinGroup" || request.api === "SyncGroup") this.#note(request, peer)?.pending.add(request);
  }

  onForwarded(request: LazyRequest, peer: Peer, nowMs: number): void {
    const member = this.#note(request, peer);
    if (member !== null) member.heardMs = nowMs;
  }

  /** Called on the broker's response, which restarts the member's session and gives a new member its id. */
  onResponse(request: LazyRequest, response: Uint8Array, peer: Peer, nowMs: number): void {
    const joined = request.responseAs("JoinGroup", response) ?? request.responseAs("ConsumerGroupHeartbeat", response);
    if (joined === null && request.api !== "SyncGroup") return;
    const member = this.#note(request, peer, joined?.memberId ?? undefined);
    if (member !== null) member.heardMs = nowMs;
  }

  onDone(request: LazyRequest): void {
    if (request.api === "JoinGroup" || request.api === "SyncGroup")
      this.#members.get(keyOf(request) ?? "")?.pending.delete(request);
  }

  /** Describes the member's next expected heartbeat. Returns null if its client has disconnected or is inactive. */
  nextHeartbeat(group: string, memberId: string, sinceMs: number): Facts | null {
    const member = this.#members.get(JSON.stringify([group, memberId]));
    if (member === undefined || member.peer.isClosedByClient) return null;
    if (member.pending.size === 0 && member.heardMs < sinceMs) return null;
    const { heartbeat, peer, clientId } = member;
    return { ...heartbeat, broker: peer.broker, clientId, hasResponse: true, targets: () => [{ depth: 0, group }] };
  }

  forget(): void {
    this.#members.clear();
  }

  #note(request: LazyRequest, peer: Peer, memberId?: string): Member | null {
    const key = OF_MEMBERS.has(request.api) ? keyOf(request, memberId) : null;
    if (key === null) return null;
    const { api, version } = request;
    const clientId = request.header.clientId ?? "";
    const known = this.#members.get(key);
    const member: Member = known ?? {
      peer,
      clientId,
      heardMs: -Infinity,
      pending: new Set(),
      heartbeat: { api: "Heartbeat", version: null },
    };
    // A late response must not replace the connection of a client that has reconnected.
    if (!peer.isClosedByClient) member.peer = peer;
    if (HEARTBEATS.includes(api)) member.heartbeat = { api, version };
    this.#members.set(key, member);
    return member;
  }
}

/** Returns the map key for the request's group and member, or null without a member id. */
export function keyOf({ body }: LazyRequest, memberId: unknown = body?.["memberId"]): string | null {
  return body === null || memberId === "" ? null : JSON.stringify([body["groupId"], memberId]);
}
