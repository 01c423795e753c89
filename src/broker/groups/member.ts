/** Members of groups of any kind, and their pending requests. */
import type { ErrorName } from "../../protocol/wire/errors.js";
import type { MemoryClient } from "../../platform/world/memory-budget.js";

/** The id of a pending request, which the driver maps to its reply callback. */
export type Waiter = number;

/** Identifies a member's client. */
export interface Client {
  readonly clientId: string;
  readonly clientHost: string;
}

/** A request that may increase its group's memory usage. */
export interface Charged {
  /** The client to report if the memory budget is exhausted. */
  readonly sender?: MemoryClient;
}

export interface MemberName {
  readonly memberId: string; // Empty until the coordinator has assigned an id.
  readonly instanceId: string | null; // static membership, KIP-345
}

/** The member that sent a request, with its generation or member epoch (-1 if it has none). */
export interface Caller extends MemberName, Charged {
  readonly generation: number;
}

export interface Rejection {
  readonly ok: false;
  readonly error: ErrorName;
  readonly message: string;
}

export function reject(error: ErrorName, message: string): Rejection {
  return { ok: false, error, message };
}

export const NO_GROUP_ID = reject("INVALID_GROUP_ID", "A group id cannot be empty.");

/** Clients retry this error without looking for another coordinator. */
export const NO_MEMORY = reject(
  "COORDINATOR_LOAD_IN_PROGRESS",
  "The coordinator has reached its memory limit for groups. Delete unused groups, or give the brokers more memory.",
);

/**
 * The response delay for a heartbeat that is rejected with NO_MEMORY. A joining Java consumer retries without backoff.
 */
export const NO_MEMORY_DELAY_MS = 500;

/** Error messages for a client that must rediscover the coordinator or wait for it. */
export const NOT_HERE = "This broker is not the coordinator of the group, or is still loading it.";
export const NO_LONGER_HERE = "This broker may no longer be the coordinator of the group.";
export const NOT_WRITTEN = "The change could not be written to the group's log.";

export type Found<Member> = Rejection | { readonly ok: true; readonly member: Member };

/** A group of any kind with static members. */
interface Members<Member> {
  readonly members: ReadonlyMap<string, Member>;
  readonly instances: ReadonlyMap<string, string>; // static members: instance id to member id
}

/**
 * Finds the member that has sent a request. A static member whose instance id belongs to another process by now is
 * fenced (KIP-345).
 */
export function findMember<Member>(group: Members<Member>, { memberId, instanceId }: MemberName): Found<Member> {
  const holder = instanceId === null ? memberId : group.instances.get(instanceId);
  if (holder === undefined)
    return reject("UNKNOWN_MEMBER_ID", `The group has no member with instance id ${instanceId}.`);
  if (holder !== memberId)
    return reject("FENCED_INSTANCE_ID", `Instance id ${instanceId} belongs to member ${holder}.`);
  const member = group.members.get(holder);
  return member === undefined
    ? reject("UNKNOWN_MEMBER_ID", `The group has no member ${memberId}.`)
    : { ok: true, member };
}

/**
 * The member that LeaveGroup removes. An instance id without a member id comes from an admin client that removes a
 * static member.
 */
export function findLeaving<Member>(group: Members<Member>, { memberId, instanceId }: MemberName): Found<Member> {
  const holder = memberId === "" && instanceId !== null ? group.instances.get(instanceId) : memberId;
  return findMember(group, { memberId: holder ?? "", instanceId });
}

/**
 * The outcome of a write. It is either rejected, which leaves the log unchanged, or appended and then committed. "late"
 * means that the commit timed out, although it may still succeed.
 */
export type Written =
  | { readonly outcome: "refused"; readonly error: ErrorName }
  | { readonly outcome: "appended"; readonly base: number } // offset of the first record
  | { readonly outcome: "late" }
  | { readonly outcome: "committed" };
