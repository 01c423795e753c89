/** Terms of the quorum. A *term* has at most one leader, an *index* is an entry's position in the log, from 1 up; index 0 and term 0 come before all. */
import type { NodeId, Uuid } from "../../platform/base/ids.js";

export type Term = number;
export type Index = number;

/** A node with a certain disk: after a wipe it is another member. */
export interface Member {
  readonly id: NodeId;
  readonly directoryId: Uuid;
  readonly host: string;
  readonly port: number;
  /** For a learner that was a voter with another disk: the disk that it replaces. */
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

/** noop opens a term; members holds a Membership; data belongs to the state machine. In messages and files each is a number: its place here. */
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

/** Largest payload of an entry. Messages and records on disk have limits by it. */
export const PAYLOAD_MAX_BYTES = 16 << 20;
/** So much takes milliseconds to apply, as when the leaders of a dead broker move. All members do that side by side, not the leader first. */
export const SLOW_TO_APPLY_BYTES = 512;
