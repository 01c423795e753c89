/** Messages between members, and the core's events and effects. */
import type { LeaderLossCause } from "../../../platform/base/cluster-event-types.js";
import type { Entry, HardState, Index, LogPoint, MemberKey, Snapshot, Term } from "../types.js";

export type Message =
  /** `term` is the term of the prospective election. A granted pre-vote is not binding and changes no term. */
  | { readonly kind: "pre-vote"; readonly term: Term; readonly last: LogPoint }
  | { readonly kind: "pre-vote-answer"; readonly term: Term; readonly granted: boolean }
  /** `transfer`: the leader itself started this election. */
  | { readonly kind: "vote"; readonly term: Term; readonly last: LogPoint; readonly transfer: boolean }
  /** `renewalMs` is how much longer an earlier leader may renew leases, based on this voter's acknowledgements. */
  | { readonly kind: "vote-answer"; readonly term: Term; readonly granted: boolean; readonly renewalMs?: number }
  | {
      readonly kind: "append";
      readonly term: Term;
      readonly previous: LogPoint;
      readonly entries: readonly Entry[];
      readonly commit: Index;
      readonly round: number;
      /** Set in heartbeats: how long the leader renews leases after sending a round that a majority acknowledges. */
      readonly renewalMs?: number;
    }
  /**
   * ok: the logs agree up to `previous`, and the follower's disk has them up to `match`. Not ok: they differ at
   * `previous`, and `hint` is the last point where they may agree.
   */
  | {
      readonly kind: "append-answer";
      readonly term: Term;
      readonly ok: boolean;
      readonly previous: Index;
      readonly match: Index;
      readonly hint: LogPoint;
      readonly round: number;
    }
  | {
      readonly kind: "snapshot";
      readonly term: Term;
      readonly point: LogPoint;
      readonly position: number;
      readonly total: number;
      readonly chunk: Uint8Array;
      readonly round: number;
    }
  /** `next`: the position of the next chunk; `done`: the snapshot is installed, durably. */
  | {
      readonly kind: "snapshot-answer";
      readonly term: Term;
      readonly index: Index;
      readonly next: number;
      readonly done: boolean;
      readonly round: number;
    }
  | { readonly kind: "timeout-now"; readonly term: Term };

export type MessageOf<Kind extends Message["kind"]> = Extract<Message, { kind: Kind }>;

export type Event =
  | { readonly kind: "message"; readonly from: MemberKey; readonly message: Message }
  | { readonly kind: "tick" }
  /** The process was paused: a timer fired `forMs` late. */
  | { readonly kind: "held-up"; readonly forMs: number }
  /** All write effects up to this count are on the disk. */
  | { readonly kind: "synced"; readonly writes: number }
  | { readonly kind: "propose"; readonly entry: { readonly kind: "data" | "members"; readonly payload: Uint8Array } }
  | { readonly kind: "read"; readonly id: number }
  | { readonly kind: "transfer"; readonly to: MemberKey | null }
  /** A new stream to the peer is open. Messages sent on earlier streams will get no response. */
  | { readonly kind: "connected"; readonly peer: MemberKey }
  /** `refused`: a new connection was refused, so the process has ended. */
  | { readonly kind: "disconnected"; readonly peer: MemberKey; readonly refused: boolean }
  /** Stalled: a sync takes much longer than recent ones (store/group-commit-queue.ts). */
  | { readonly kind: "disk"; readonly stalled: boolean }
  /** This member's disk is an older copy, so it may lack acknowledged entries. */
  | { readonly kind: "older-copy" }
  /** This member's own snapshot is durable. */
  | { readonly kind: "compacted"; readonly snapshot: Snapshot }
  /** A leader's snapshot is complete, verified and durable. */
  | { readonly kind: "installed"; readonly snapshot: Snapshot }
  /** The leader's snapshot could not be stored or was corrupt. */
  | { readonly kind: "install-failed"; readonly point: LogPoint };

/** The driver performs effects in sequence. Each save, append, truncate, reset or compact counts as one write. */
export type Effect =
  | { readonly do: "save"; readonly state: HardState }
  | { readonly do: "append"; readonly entries: readonly Entry[] }
  /** `term` is the term of the entry before `from`. */
  | { readonly do: "truncate"; readonly from: Index; readonly term: Term }
  /** The log restarts after a snapshot that is durable already. */
  | { readonly do: "reset"; readonly to: LogPoint }
  /** Entries up to `to` may be removed. */
  | { readonly do: "compact"; readonly to: LogPoint }
  | { readonly do: "send"; readonly to: MemberKey; readonly message: Message }
  /** Sends a "snapshot" message with these bytes of its file. */
  | {
      readonly do: "send-chunk";
      readonly to: MemberKey;
      readonly snapshot: Snapshot;
      readonly position: number;
      readonly bytes: number;
      readonly term: Term;
      readonly round: number;
    }
  /** Stores a chunk of an incoming snapshot. Position 0 starts a new file. */
  | { readonly do: "store-chunk"; readonly point: LogPoint; readonly position: number; readonly chunk: Uint8Array }
  /** Verifies the stored chunks and makes them durable. Leads to "installed" or "install-failed". */
  | { readonly do: "install"; readonly point: LogPoint; readonly total: number }
  | { readonly do: "apply"; readonly entries: readonly Entry[] }
  | { readonly do: "restore"; readonly snapshot: Snapshot }
  | {
      readonly do: "lead";
      readonly leader: MemberKey | null;
      readonly term: Term;
      readonly self: boolean;
      readonly ready: boolean;
      /** Why this member no longer recognises the previous leader. */
      readonly cause?: LeaderLossCause;
    }
  | { readonly do: "read-ready"; readonly id: number; readonly index: Index }
  | { readonly do: "read-failed"; readonly id: number }
  /** The log has recovered all entries that corruption may have removed, so this member may vote again. */
  | { readonly do: "repaired" };

export interface Timing {
  /**
   * The base election timeout. The effective timeout is between half and twice this value
   * (adaptive-election-timeouts.ts).
   */
  readonly electionMs: number;
  readonly heartbeatMs: number;
  /** The maximum number of unacknowledged appends per follower. */
  readonly inflightMax: number;
  readonly inflightMaxBytes: number;
  readonly batchMaxBytes: number;
  readonly chunkBytes: number;
  /** Proposals are rejected if uncommitted payloads would exceed this size. */
  readonly uncommittedMaxBytes: number;
  readonly readsMax: number;
  /**
   * How long a voter's old disk must be silent before its new disk replaces it. The delay keeps a second process with
   * the same node id from taking the vote of a running voter.
   */
  readonly replaceAfterMs: number;
}

export const TIMING: Timing = {
  electionMs: 1000,
  heartbeatMs: 250,
  inflightMax: 64,
  inflightMaxBytes: 8 << 20,
  batchMaxBytes: 256 << 10,
  chunkBytes: 256 << 10,
  uncommittedMaxBytes: 64 << 20,
  readsMax: 10_000,
  replaceAfterMs: 2_000,
};

const LEADER_TIMEOUT_MIN_MS = 750;

/** The minimum time without a message from the leader before followers replace it. */
export function minLeaderTimeoutMs({ electionMs }: Pick<Timing, "electionMs">): number {
  return Math.max(electionMs / 2, Math.min(electionMs, LEADER_TIMEOUT_MIN_MS));
}

/** Fills in defaults. At least three heartbeats fit in the minimum leader timeout, so two in a row may be lost. */
export function timingOf({
  electionMs = TIMING.electionMs,
  heartbeatMs = Math.min(electionMs / 4, minLeaderTimeoutMs({ electionMs }) / 3),
  replaceAfterMs = 2 * electionMs,
}: Partial<Timing>): Timing {
  return { ...TIMING, electionMs, heartbeatMs, replaceAfterMs };
}
