/**
 * Reconciles a member with its target: it keeps the partitions that are in both, revokes the others first, and gets new
 * ones once their owners have revoked them. So a partition never has two owners, and a slow member delays only those
 * that get its partitions.
 */
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import { NOTHING, type MemberState, type CurrentAssignment } from "./group.js";
import {
  epochsOf,
  heldTopic,
  holdsNone,
  sameHeld,
  type Held,
  type HeldTopic,
  type Partitions,
} from "./partition-sets.js";

export interface ReconcileContext {
  readonly memberId: string;
  readonly target: Partitions;
  readonly targetEpoch: number;
  /** The partitions that the member reports as owned, or null if the request omits them. */
  readonly owned: Partitions | null;
  /** Is the member subscribed to this topic? A target may be older than its subscription. */
  isSubscribedTo(topicId: Uuid): boolean;
  readonly subscriptionChanged: boolean;
  owner(topicId: Uuid, partition: number): string | undefined;
}

/** @returns the same object if nothing changes */
export function reconcile(current: CurrentAssignment, context: ReconcileContext): CurrentAssignment {
  const after = step(current, context);
  const same =
    after.epoch === current.epoch &&
    after.state === current.state &&
    sameHeld(after.assigned, current.assigned) &&
    sameHeld(after.revoking, current.revoking);
  return same ? current : after;
}

function step(current: CurrentAssignment, context: ReconcileContext): CurrentAssignment {
  switch (current.state) {
    case "stable":
      if (current.epoch !== context.targetEpoch) return advance(current, current.epoch, context);
      return context.subscriptionChanged ? dropUnwanted(current, context) : current;
    case "unrevoked":
      if (context.owned === null || !holdsNone(current.revoking, context.owned))
        return context.subscriptionChanged ? dropUnwanted(current, context) : current;
      // The member has completed its revocation. If only its subscription changed, there may be no newer target yet.
      return advance(current, Math.min(current.epoch + 1, context.targetEpoch), context);
    case "unreleased":
      return advance(current, current.epoch, context);
    case "unknown":
      return advance(current, context.targetEpoch, context); // heartbeat.ts has checked that the member owns nothing
  }
}

/** Moves to the newest target, as far as possible now. With partitions to revoke, the member stays at `epoch`. */
function advance(current: CurrentAssignment, epoch: number, context: ReconcileContext): CurrentAssignment {
  const kept = new Map<Uuid, HeldTopic>();
  const revoking = new Map<Uuid, HeldTopic>();
  for (const [topicId, held] of current.assigned) {
    const [stays, goes] = part(held, context.isSubscribedTo(topicId) ? (context.target.get(topicId) ?? []) : []);
    if (stays.partitions.length > 0) kept.set(topicId, stays);
    if (goes.partitions.length > 0) revoking.set(topicId, goes);
  }
  if (revoking.size > 0 && (context.owned === null || !holdsNone(revoking, context.owned)))
    return next(current, { state: "unrevoked", epoch, assigned: kept, revoking });

  let unreleased = false;
  const assigned = new Map<Uuid, HeldTopic>(kept);
  for (const [topicId, partitions] of context.target) {
    if (!context.isSubscribedTo(topicId)) continue;
    const has = new Map(epochsOf(kept.get(topicId) ?? { partitions: [], epochs: [] }));
    const free = partitions.filter((partition) => {
      const owner = has.has(partition) ? null : context.owner(topicId, partition);
      return owner === undefined || owner === context.memberId;
    });
    if (has.size + free.length < partitions.length) unreleased = true;
    const given = free.map((partition) => [partition, context.targetEpoch] as const);
    if (free.length > 0) assigned.set(topicId, heldTopic([...has, ...given]));
  }
  const state: MemberState = unreleased ? "unreleased" : "stable";
  return next(current, { state, epoch: context.targetEpoch, assigned, revoking: NOTHING });
}

/** There is no new target yet, but the member revokes partitions of topics that it has unsubscribed from. */
function dropUnwanted(current: CurrentAssignment, context: ReconcileContext): CurrentAssignment {
  const assigned = new Map(current.assigned);
  const revoking = new Map(current.revoking);
  for (const [topicId, held] of current.assigned) {
    if (context.isSubscribedTo(topicId)) continue;
    assigned.delete(topicId);
    const before = revoking.get(topicId);
    revoking.set(topicId, before === undefined ? held : heldTopic([...epochsOf(before), ...epochsOf(held)]));
  }
  if (assigned.size === current.assigned.size) return current;
  const { epoch } = current;
  if (context.owned === null || !holdsNone(revoking, context.owned))
    return next(current, { state: "unrevoked", epoch, assigned, revoking });
  return next(current, { state: current.state, epoch, assigned, revoking: current.revoking });
}

function next(before: CurrentAssignment, after: Omit<CurrentAssignment, "previousEpoch">): CurrentAssignment {
  // Several responses may be lost within one epoch, so the epoch before it stays valid meanwhile.
  return { ...after, previousEpoch: after.epoch === before.epoch ? before.previousEpoch : before.epoch };
}

/** Splits `held` into partitions that are in `target`, and others. */
function part(held: HeldTopic, target: readonly number[]): readonly [HeldTopic, HeldTopic] {
  const wanted = new Set(target);
  const stays = epochsOf(held).filter(([partition]) => wanted.has(partition));
  const goes = epochsOf(held).filter(([partition]) => !wanted.has(partition));
  return [heldTopic(stays), heldTopic(goes)];
}

/** The assignment as it is sent to the member. */
export function assignmentOf({ assigned }: { readonly assigned: Held }): Partitions {
  return new Map([...assigned].map(([topicId, { partitions }]) => [topicId, partitions]));
}
