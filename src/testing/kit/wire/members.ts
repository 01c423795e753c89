/** When the client of each group member was last heard, and on which connection. */
import type { Request } from "./request.js";
import type { Facts } from "./verdict.js";

/** One connection. */
export interface Peer {
  readonly broker: number;
  isClosedByClient: boolean;
}

interface Member {
  peer: Peer;
  clientId: string;
  heardMs: number;
  /** Its JoinGroup and SyncGroup requests without a response. */
  readonly pending: Set<Request>;
  heartbeat: Pick<Facts, "api" | "version">;
}

const HEARTBEATS: readonly string[] = [
  "Heartbeat",
  "ConsumerGroupHeartbeat",
  "ShareGroupHeartbeat",
  "StreamsGroupHeartbeat",
];
const OF_MEMBERS: ReadonlySet<string> = new Set(["JoinGroup", "SyncGroup", "OffsetCommit", ...HEARTBEATS]);

export class Members {
  readonly #members = new Map<string, Member>();

  /** The request is on its way to the broker, where it may be held up. */
  onRequest(request: Request, peer: Peer): void {
    if (request.api === "JoinGroup" || request.api === "SyncGroup") this.#note(request, peer)?.pending.add(request);
  }

  onForwarded(request: Request, peer: Peer, nowMs: number): void {
    const member = this.#note(request, peer);
    if (member !== null) member.heardMs = nowMs;
  }

  /** The broker has responded: a member's session begins anew, and a new member has its id. */
  onResponse(request: Request, response: Uint8Array, peer: Peer, nowMs: number): void {
    const joined = request.responseAs("JoinGroup", response) ?? request.responseAs("ConsumerGroupHeartbeat", response);
    if (joined === null && request.api !== "SyncGroup") return;
    const member = this.#note(request, peer, joined?.memberId ?? undefined);
    if (member !== null) member.heardMs = nowMs;
  }

  onDone(request: Request): void {
    if (request.api === "JoinGroup" || request.api === "SyncGroup")
      this.#members.get(keyOf(request) ?? "")?.pending.delete(request);
  }

  /** The heartbeat that this member's client will send; null if that client is gone. */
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

  #note(request: Request, peer: Peer, memberId?: string): Member | null {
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
    if (!peer.isClosedByClient) member.peer = peer; // a late response says nothing about a client that has reconnected
    if (HEARTBEATS.includes(api)) member.heartbeat = { api, version };
    this.#members.set(key, member);
    return member;
  }
}

/** Null without a member id. */
export function keyOf({ body }: Request, memberId: unknown = body?.["memberId"]): string | null {
  return body === null || memberId === "" ? null : JSON.stringify([body["groupId"], memberId]);
}
