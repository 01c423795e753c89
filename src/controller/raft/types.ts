/**
 * Basic Raft types. A *term* has at most one leader. An *index* is an entry's position in the log, starting at 1. Index
 * 0 and term 0 precede all entries.
 */
import type { NodeId, Uuid } from "../../platform/base/branded-id-types.js";

export type Term = number;
export type Index = number;

/** A node together with its metadata directory. After its disk is wiped, the node is a different member. */
export interface Member {
  readonly id: NodeId;
  readonly directoryId: Uuid;
  readonly host: string;
  readonly port: number;
  /** For a learner that was a voter on another disk, the directory id that it replaces. */
  readonly replaces?: Uuid;
}

export interface Membership {
  readonly voters: readonly Member[];
  readonly learners: readonly Member[];
}

export const NO_MEMBERS: Membership = { voters: [], learners: [] };

/** `id/directoryId`: identifies a member in votes and counts. */
export type MemberKey = string;

export function memberKey(member: { readonly id: NodeId; readonly directoryId: Uuid }): MemberKey {
  return `${member.id}/${member.directoryId}`;
}

/**
 * "noop" opens a term, "members" holds a `Membership`, and "data" belongs to the state machine. Messages and files
 * encode a kind as its index in this list.
 */
export const ENTRY_KINDS = ["noop", "data", "members"] as const;

export interface Entry {
  readonly index: Index;
  readonly term: Term;
  readonly kind: (typeof ENTRY_KINDS)[number];
  readonly payload: Uint8Array;
}

/** An index and the term of its entry. By log matching it identifies everything before it too. */
export interface LogPoint {
  readonly index: Index;
  readonly term: Term;
}

export const ORIGIN: LogPoint = { index: 0, term: 0 };

/** Metadata of a snapshot; the store has its file. */
export interface Snapshot extends LogPoint {
  readonly members: Membership;
  /** Size of the file. */
  readonly bytes: number;
}

/** Term and vote: one record, durable before any message that relies on it. */
export interface HardState {
  readonly term: Term;
  readonly votedFor: MemberKey | null;
}

/** The maximum payload of an entry, from which the limits for messages and disk records are derived. */
export const PAYLOAD_MAX_BYTES = 16 << 20;
/**
 * An entry of this size, such as a broker failover, takes milliseconds to apply. Its commit is announced first, so that
 * all members apply it in parallel.
 */
export const SLOW_TO_APPLY_BYTES = 512;
