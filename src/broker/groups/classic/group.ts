/**
 * The state of a classic group, and helpers for its state machine in join.ts, sync.ts, heartbeat-leave-and-timeout.ts
 * and rebalance.ts. Each handler takes the group and one event, updates the volatile state, and appends effects to
 * `turn.effects`. Persistent state changes only through `replay`, after its record is appended (stored-group.ts).
 *
 *   Empty ──join──▶ PreparingRebalance ──all joined──▶ CompletingRebalance ──assignment committed──▶ Stable
 *     ▲                 │       ▲        or timeout             │                                      │
 *     └───no members────┘       └───────────────────────────────┴───member joins, leaves or expires────┘
 *
 * As in Kafka, a rebalance is not persisted until the leader has sent the assignments, so a new coordinator resumes
 * from the previous generation.
 *
 * A group becomes Stable only after its record is committed, so a coordinator that has lost its partition cannot send
 * an assignment that its successor does not know. Otherwise two members could own one partition.
 */
import { assert } from "../../../platform/base/assert.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import type { Client, Waiter } from "../member.js";
import { heapBytes, SESSION_BYTES, SizedMap, weightless } from "../sized-map.js";

export type GroupState = "Empty" | "PreparingRebalance" | "CompletingRebalance" | "Stable";

export interface Generation {
  readonly protocolType: string; // Empty until the first member joins.
  readonly generation: number;
  readonly protocol: string | null;
  readonly leader: string | null;
  readonly currentStateTimestamp: number; // Wall-clock time, or -1 if unknown. Offset retention starts here.
}

/** The value of a group metadata record, with the field names of Kafka's GroupMetadataValue. */
export interface StoredGroup extends Generation {
  readonly members: ReadonlyMap<string, StoredMember>; // by id, in order of joining
}

export interface StoredMember extends Client {
  readonly memberId: string;
  readonly groupInstanceId: string | null;
  readonly rebalanceTimeout: number;
  readonly sessionTimeout: number;
  readonly subscription: Uint8Array;
  readonly assignment: Uint8Array;
}

export interface Protocol {
  readonly name: string;
  readonly metadata: Uint8Array;
}

/** The member metadata from a JoinGroup request. */
export interface Profile extends Client {
  readonly sessionTimeoutMs: number;
  readonly rebalanceTimeoutMs: number;
  readonly protocols: readonly Protocol[]; // in order of preference
}

export interface Member {
  readonly id: string;
  readonly instanceId: string | null; // static membership, KIP-345
  profile: Profile;
  joining: Waiter | null;
  syncing: Waiter | null;
  isNew: boolean; // The member has not completed a rebalance yet.
  deadlineMs: number; // The session deadline, on the monotonic clock.
  armedMs: number; // When the member's timer fires, or Infinity if no timer is set.
}

export interface Group {
  readonly kind: "classic";
  readonly id: string;
  readonly stored: StoredGroup; // The group's latest record, or NO_RECORD. Only `replay` sets it.
  readonly storedBytes: number;

  // The remaining fields are volatile: a new coordinator loads only `stored`.
  current: Generation; // Equal to `stored`, unless a rebalance has changed the generation since.
  state: GroupState;
  members: SizedMap<string, Member>; // in order of joining
  readonly instances: SizedMap<string, string>; // instance id to member id
  /** The deadlines of member ids that were issued but not used yet (KIP-394). */
  readonly pending: SizedMap<string, number>;
  readonly unsynced: Set<string>; // members that have joined this generation and not sent SyncGroup
  joinDeadlineMs: number; // The deadline for JoinGroup requests during PreparingRebalance.
  common: ReadonlySet<string> | null; // The protocols that all members support, or null if not cached.
  awaited: Member | null; // A member that had not rejoined at the last scan of all members.
  /** Set during the initial rebalance delay, in which a previously empty group waits for more members (KIP-134). */
  delay: { remainingMs: number; joined: boolean } | null;
  syncDeadlineMs: number; // The deadline for SyncGroup requests from the members in `unsynced`.
  subscribed: ReadonlySet<string> | null; // The subscribed topics, or null if unknown.
  subscribedBytes: number;
}

export interface GroupLimits {
  readonly membersMax: number;
  readonly initialDelayMs: number;
}

/** The context for handling one event, and the effects that the handler produces. */
export interface Turn {
  readonly nowMs: number;
  readonly wallMs: number;
  readonly limits: GroupLimits;
  readonly effects: Effect[];
}

export type Effect =
  | { readonly do: "respond"; readonly to: Waiter; readonly response: GroupResponse }
  /** Call onWake at `atMs`, for this member or, with null, for the group itself. */
  | { readonly do: "wake"; readonly atMs: number; readonly memberId: string | null }
  /** Append the group's record, replay it, and call onWritten with each outcome. */
  | { readonly do: "write"; readonly value: StoredGroup; readonly then: Continuation };

export type Continuation =
  | { readonly kind: "emptied" }
  | { readonly kind: "assigned"; readonly generation: number }
  /** A static member rejoined with a new member id. */
  | {
      readonly kind: "replaced";
      readonly before: Member;
      readonly after: Member;
      readonly waiter: Waiter;
      readonly response: JoinResponse;
    };

export type GroupResponse = JoinResponse | SyncResponse;

export interface JoinResponse {
  readonly api: "join";
  readonly error: ErrorName;
  readonly memberId: string; // with MEMBER_ID_REQUIRED: the id to rejoin with
  readonly generation: number;
  readonly protocolType: string | null;
  readonly protocolName: string | null;
  readonly leader: string;
  readonly skipAssignment: boolean; // KIP-814
  /** For the leader only. */
  readonly members: readonly {
    readonly memberId: string;
    readonly groupInstanceId: string | null;
    readonly metadata: Uint8Array;
  }[];
}

export interface SyncResponse {
  readonly api: "sync";
  readonly error: ErrorName;
  readonly protocolType: string | null;
  readonly protocolName: string | null;
  readonly assignment: Uint8Array;
}

export const NO_BYTES = new Uint8Array(0);

export const NO_RECORD: StoredGroup = {
  protocolType: "",
  generation: 0,
  protocol: null,
  leader: null,
  currentStateTimestamp: -1,
  members: new Map(),
};

export function newGroup(id: string): Group {
  return {
    kind: "classic",
    id,
    stored: NO_RECORD,
    storedBytes: 0,
    current: NO_RECORD,
    state: "Empty",
    members: new SizedMap(memberBytes),
    instances: new SizedMap(weightless),
    pending: new SizedMap(pendingBytes),
    unsynced: new Set(),
    joinDeadlineMs: Infinity,
    common: null,
    awaited: null,
    delay: null,
    syncDeadlineMs: Infinity,
    subscribed: null,
    subscribedBytes: 0,
  };
}

const EMPTY_GROUP_BYTES = 420;

export function classicBytes({ members, instances, pending, storedBytes, subscribedBytes }: Group): number {
  return EMPTY_GROUP_BYTES + members.bytes + instances.bytes + pending.bytes + storedBytes + subscribedBytes;
}

export function memberBytes({ profile }: Pick<Member, "profile">, id: string): number {
  return SESSION_BYTES + heapBytes(id) + heapBytes(profile);
}

function pendingBytes(_deadlineMs: number, id: string): number {
  return SESSION_BYTES / 2 + heapBytes(id);
}

export function newMember(id: string, from: Profile & Pick<Member, "instanceId">): Member {
  return {
    id,
    instanceId: from.instanceId,
    profile: from,
    joining: null,
    syncing: null,
    isNew: false,
    deadlineMs: Infinity,
    armedMs: Infinity,
  };
}

/** Whether the group has no state and can be removed from memory. */
export function isVacant(group: Group): boolean {
  return group.members.size === 0 && group.pending.size === 0 && group.state === "Empty" && group.stored === NO_RECORD;
}

export function addMember(group: Group, member: Member): void {
  assert(!group.members.has(member.id), "a member joins once");
  for (const name of group.common ?? [])
    if (!member.profile.protocols.some((protocol) => protocol.name === name)) group.common = null;
  group.members.set(member.id, member);
  if (member.instanceId !== null) group.instances.set(member.instanceId, member.id);
}

/** Removes a member without responding to its pending requests. */
export function dropMember(group: Group, { id, instanceId }: Member): void {
  group.common = null;
  group.members.delete(id);
  group.unsynced.delete(id);
  if (instanceId !== null && group.instances.get(instanceId) === id) group.instances.delete(instanceId);
}

export function rebalanceTimeoutMs(group: Group): number {
  let longest = 0;
  for (const { profile } of group.members.values()) longest = Math.max(longest, profile.rebalanceTimeoutMs);
  return longest;
}

/** Restarts the session timeout, and its timer. */
export function extendSession(member: Member, turn: Turn, timeoutMs: number = member.profile.sessionTimeoutMs): void {
  member.deadlineMs = turn.nowMs + timeoutMs;
  arm(member, turn);
}

export function arm(member: Member, turn: Turn): void {
  if (member.armedMs <= member.deadlineMs) return; // An earlier timer is set, and reschedules itself when it fires.
  member.armedMs = member.deadlineMs;
  turn.effects.push({ do: "wake", atMs: member.deadlineMs, memberId: member.id });
}

export function respond(to: Waiter, response: GroupResponse, turn: Turn): void {
  turn.effects.push({ do: "respond", to, response });
}

export function joinError(error: ErrorName, memberId: string): JoinResponse {
  return {
    api: "join",
    error,
    memberId,
    generation: -1,
    protocolType: null,
    protocolName: null,
    leader: "",
    skipAssignment: false,
    members: [],
  };
}

export function syncError(error: ErrorName): SyncResponse {
  return { api: "sync", error, protocolType: null, protocolName: null, assignment: NO_BYTES };
}

/** Asserts the group's invariants, which hold between events. */
export function checkGroup(group: Group): void {
  const { state, stored, current, members, unsynced } = group;
  const [preparing, completing] = [state === "PreparingRebalance", state === "CompletingRebalance"];
  const says = (what: string) => `group ${group.id}: ${what}`;
  assert(state !== "Empty" || members.size === 0, says("Empty has no members"));
  assert(state === "Empty" || preparing || members.size > 0, says(`${state} has members`));
  assert(!preparing || group.joinDeadlineMs < Infinity, says("a rebalance has a deadline"));
  assert(!completing || members.has(current.leader ?? ""), says("its leader is one of its members"));
  const isStored = current === stored && members.size === stored.members.size;
  assert(state !== "Stable" || isStored, says("a stable generation is in the log"));
  for (const [instanceId, id] of group.instances)
    assert(members.get(id)?.instanceId === instanceId, says("an instance id belongs to a member"));
  const [joins, syncs] = [
    says("a joining member waits for a rebalance"),
    says("a syncing member waits for the leader"),
  ];
  for (const { joining, syncing } of members.values()) {
    assert(joining === null || preparing, joins);
    assert(syncing === null || completing, syncs);
  }
  for (const id of unsynced) assert(members.has(id), says("unsynced members are members"));
}
