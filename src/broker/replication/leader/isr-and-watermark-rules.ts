/**
 * The leader's view of its replicas, and the decisions based on it: the high watermark, and ISR expansion and shrinking
 * (KIP-101, 497, 841, 903 and 966). Each replica counts with its synced end offset, or its written end offset on
 * non-durable topics. A follower reports that offset as its fetch offset.
 */
import { assert, unreachable } from "../../../platform/base/assert.js";
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { IsrOutcome } from "../../../controller/coordination/broker-facing-interface.js";
import { replicationFactor, type PartitionImage } from "../../../controller/metadata/image-interfaces.js";
import { slowReplicas } from "../../../controller/metadata/replica-disk-condition.js";
import { hasEligibleOutsideIsr } from "../../../controller/metadata/replica-standing.js";
import { joinDeadlineMs, slowDeadlineMs, type CatchUpRound } from "./watermark-wait-for-joiners.js";

const NOT_FETCHED = -Infinity;

/**
 * How long a new high watermark waits to be sent together with records. A longer wait would save messages, but delay
 * consumers after the death of a leader whose ISR is at its minimum.
 */
export const HIGH_WATERMARK_WAIT_MS = 10;

export interface FollowerView {
  /** The follower's synced end offset, or -1 before its first fetch. */
  end: number;
  /** The follower's log start offset, or -1 before its first fetch. */
  logStart: number;
  /** The broker epoch of the follower's last fetch, or -1 before its first fetch. */
  brokerEpoch: bigint;
  /** The last time at which the follower was caught up with the leader. */
  caughtUpMs: number;
  /** The time of the last fetch, or NOT_FETCHED if the follower has not fetched since its removal from the ISR. */
  fetchedMs: number;
  /** The time of the first fetch in this leader epoch, or NOT_FETCHED. */
  firstFetchMs: number;
  /** The leader's log end offset at the follower's last fetch. */
  endAtFetch: number;
  /** The high watermark at the follower's last fetch. Infinity before the first fetch of this leader epoch. */
  committedAtFetch: number;
  /**
   * The catch-up round that an out-of-sync follower just completed by reaching the high watermark of its previous
   * fetch. Null if the follower is further behind or in the ISR.
   */
  round: CatchUpRound | null;
  /** The offset and time of the follower's latest fetch, synced or not. Used only to report progress. */
  copiedEnd: number;
  copiedMs: number;
}

export interface LeaderView {
  readonly self: NodeId;
  readonly epoch: number;
  /**
   * First offset of this leader epoch. ListOffsets returns no latest offset below it (KIP-207), and a replica needs it
   * to join the ISR (KAFKA-7128).
   */
  readonly epochStart: number;
  /** The version of the partition's metadata, which the controller compares before it applies an ISR proposal. */
  partitionEpoch: number;
  /** The assigned replicas. The list is constant, because every reassignment starts a new leader epoch. */
  readonly replicas: readonly NodeId[];
  readonly replicationFactor: number;
  /** The ISR that the controller has committed. */
  isr: readonly NodeId[];
  /**
   * A replica outside the ISR may be elected, so nothing is committed. If the ISR is large enough, the leader ends that
   * by proposing it unchanged.
   */
  hasEligibleOutsideIsr: boolean;
  /** The ISR that was proposed to the controller, until it is decided. */
  proposed: readonly NodeId[] | null;
  /** The pending proposal is a handover (leadership-handover.ts). Meaningless while `proposed` is null. */
  isResigning: boolean;
  /** When this slow leader started trying to hand over leadership (leadership-handover.ts), or null. */
  drainSinceMs: number | null;
  /** The end of the last batch with acks=1, which is acknowledged before any follower has it. */
  acknowledgedEnd: number;
  /**
   * Followers outside the ISR that the high watermark waits for, each with its deadline
   * (watermark-wait-for-joiners.ts).
   */
  joining: readonly { readonly id: NodeId; readonly untilMs: number }[];
  /** The replicas whose condition is "slow" in this partition epoch. */
  slow: readonly NodeId[];
  /** The effective min.insync.replicas. */
  minIsr: number;
  /** Records below this offset are committed. */
  highWatermark: number;
  readonly followers: Map<NodeId, FollowerView>;
  /** True after an unclean election, until the controller accepts an ISR proposal from this leader. */
  recovering: boolean;
  /** The earliest time for the next ISR proposal: a backoff after the controller rejected a proposal. */
  proposeAfterMs: number;
  /** The ISR must be re-evaluated, because something other than the time or the leader's log end has changed. */
  isrMayChange: boolean;
}

export function makeLeaderView(
  self: NodeId,
  image: PartitionImage,
  known: {
    readonly epochStart: number;
    readonly highWatermark: number;
    readonly acknowledgedEnd?: number;
    readonly minIsr: number;
    readonly nowMs: number;
  },
): LeaderView {
  const followers = new Map<NodeId, FollowerView>();
  for (const id of image.replicas) {
    if (id !== self)
      followers.set(id, {
        end: -1,
        logStart: -1,
        brokerEpoch: -1n,
        caughtUpMs: known.nowMs,
        fetchedMs: known.nowMs,
        firstFetchMs: NOT_FETCHED,
        endAtFetch: -1,
        committedAtFetch: Infinity,
        round: null,
        copiedEnd: -1,
        copiedMs: known.nowMs,
      });
  }
  const view: LeaderView = {
    self,
    epoch: image.leaderEpoch,
    epochStart: known.epochStart,
    partitionEpoch: image.partitionEpoch,
    replicas: image.replicas,
    replicationFactor: replicationFactor(image),
    isr: image.isr,
    hasEligibleOutsideIsr: hasEligibleOutsideIsr(image),
    proposed: null,
    isResigning: false,
    drainSinceMs: null,
    acknowledgedEnd: known.acknowledgedEnd ?? 0,
    joining: [],
    slow: slowReplicas(image),
    minIsr: known.minIsr,
    highWatermark: known.highWatermark,
    followers,
    recovering: image.recovering,
    proposeAfterMs: 0,
    isrMayChange: true,
  };
  awaitSecondCopy(view);
  return view;
}

/** Blocks commits of a leader that is now alone in the ISR, until `updateJoining` has checked the slow followers. */
function awaitSecondCopy(view: LeaderView): void {
  if (view.isr.length > 1) return;
  const added = view.slow.filter((id) => !isAwaited(view, id));
  view.joining = [...view.joining, ...added.map((id) => ({ id, untilMs: -Infinity }))];
}

/**
 * The union of the current ISR and the proposed one. A record is committed once all of these have it, so it is safe
 * whichever the controller decides on.
 */
export function maximalIsr(view: LeaderView): readonly NodeId[] {
  return view.proposed === null ? view.isr : [...new Set([...view.isr, ...view.proposed])];
}

/** Whether an eligible follower has every batch that this leader, or an earlier one, may have acknowledged. */
export function hasAcknowledged(view: LeaderView, id: NodeId): boolean {
  return (
    Math.max(view.acknowledgedEnd, view.epochStart) <= Math.max(view.highWatermark, view.followers.get(id)?.end ?? -1)
  );
}

/** Whether commits wait for this follower. */
export function isAwaited(view: LeaderView, id: NodeId): boolean {
  return maximalIsr(view).includes(id) || view.joining.some((joiner) => joiner.id === id);
}

/**
 * Whether a follower is outside the ISR and behind the high watermark. No commit waits for such a follower, so it may
 * be throttled.
 */
export function isCatchingUp(view: LeaderView, id: NodeId): boolean {
  return !isAwaited(view, id) && (view.followers.get(id)?.end ?? -1) < view.highWatermark;
}

/** Advances the high watermark to the lowest end offset in the ISR. The high watermark never decreases. */
export function advanceHighWatermark(view: LeaderView, ownEnd: number): void {
  if (view.isr.length < view.minIsr || view.hasEligibleOutsideIsr) return; // KIP-966
  let mark = ownEnd;
  for (const id of maximalIsr(view)) if (id !== view.self) mark = Math.min(mark, view.followers.get(id)?.end ?? -1);
  for (const { id } of view.joining) mark = Math.min(mark, view.followers.get(id)?.end ?? -1);
  view.highWatermark = Math.max(mark, view.highWatermark);
}

/**
 * The follower that fetches. `registered` is its broker epoch in the metadata: a fetch of an old connection may arrive
 * after those of a newer one.
 */
export interface FetchingReplica {
  readonly id: NodeId;
  readonly brokerEpoch: bigint;
  readonly registered: bigint | null;
}

/** Records a follower's fetch offset as its synced end. @returns true if anything but timestamps changed */
export function onFollowerFetch(
  view: LeaderView,
  from: FetchingReplica,
  at: { readonly offset: number; readonly logStart: number; readonly leaderEnd: number; readonly nowMs: number },
): boolean {
  const follower = view.followers.get(from.id);
  if (follower === undefined || from.brokerEpoch !== from.registered) return false;
  const changed =
    follower.end !== at.offset ||
    follower.logStart !== at.logStart ||
    follower.brokerEpoch !== from.brokerEpoch ||
    follower.fetchedMs === NOT_FETCHED;
  if (follower.brokerEpoch !== from.brokerEpoch || view.isr.includes(from.id)) follower.round = null;
  else if (follower.end !== at.offset) follower.round = completedRound(follower, at);
  if (at.offset >= at.leaderEnd) follower.caughtUpMs = at.nowMs;
  else if (follower.endAtFetch >= 0 && at.offset >= follower.endAtFetch)
    follower.caughtUpMs = Math.max(follower.caughtUpMs, follower.fetchedMs);
  if (follower.firstFetchMs === NOT_FETCHED) follower.firstFetchMs = at.nowMs;
  follower.end = at.offset;
  follower.logStart = at.logStart;
  follower.brokerEpoch = from.brokerEpoch;
  follower.fetchedMs = at.nowMs;
  follower.endAtFetch = at.leaderEnd;
  follower.committedAtFetch = view.highWatermark;
  follower.copiedEnd = at.offset;
  follower.copiedMs = at.nowMs;
  // A fetch can only expand the ISR, so a complete ISR requires no check unless a handover waits for this follower.
  if (changed && (view.isr.length < view.replicas.length || view.drainSinceMs !== null)) view.isrMayChange = true;
  return changed;
}

function completedRound(
  { committedAtFetch, fetchedMs, round }: FollowerView,
  { offset, nowMs }: { readonly offset: number; readonly nowMs: number },
): CatchUpRound | null {
  if (offset < committedAtFetch) return null;
  return { endMs: nowMs, tookMs: nowMs - fetchedMs, previousMs: round?.tookMs ?? Infinity };
}

/** A fetch without a leader epoch shows progress, but its offset may not be synced: no decision uses it. */
export function onUnsyncedFetch(view: LeaderView, id: NodeId, offset: number, nowMs: number): void {
  const follower = view.followers.get(id);
  if (follower === undefined) return;
  follower.copiedEnd = offset;
  follower.copiedMs = nowMs;
}

/**
 * The leader has appended records after `before`. A follower that had everything was caught up until now, though it may
 * not have fetched for a while.
 */
export function onOwnAppend(view: LeaderView, before: number, nowMs: number): void {
  for (const follower of view.followers.values())
    if (follower.end === before) follower.caughtUpMs = Math.max(follower.caughtUpMs, nowMs);
}

export interface Divergence {
  readonly epoch: number;
  readonly end: number;
}

/**
 * Finds where a fetcher's log diverges from the leader's log (KIP-595), or returns null. `reader.epoch` is the epoch of
 * the fetcher's last record, or -1 if it has none. The result has epoch -1 if the fetcher's epoch is newer than all of
 * the leader's epochs.
 */
export function divergence(
  endOfEpoch: (epoch: number) => Divergence,
  reader: { readonly offset: number; readonly epoch: number },
  compactedTo = 0,
): Divergence | null {
  if (reader.epoch < 0) return null;
  const ours = endOfEpoch(reader.epoch);
  if (ours.epoch < 0) return { epoch: -1, end: -1 };
  // Compaction may remove all batches of an epoch once no follower needs it, and recovery then forgets that epoch.
  const isKnown = ours.epoch === reader.epoch || (compactedTo > 0 && reader.offset <= compactedTo);
  return isKnown && ours.end >= reader.offset ? null : { epoch: ours.epoch, end: ours.end };
}

export interface IsrRules {
  readonly nowMs: number;
  readonly lagMaxMs: number;
  /** The leader's log start offset. Records below it may have been reported to clients as deleted. */
  readonly leaderStart: number;
  readonly leaderEnd: number;
  /**
   * Returns the broker epoch of a broker that is eligible for the ISR. Returns null if the broker is fenced, shutting
   * down or unknown, or if the state of its disk makes it ineligible (`mayJoin`).
   */
  readonly eligible: (id: NodeId) => bigint | null;
  /** Neither fenced nor shutting down. */
  readonly isAlive: (id: NodeId) => boolean;
  /** The leader is shutting down, so a follower that joins the ISR is elected at once. */
  readonly isLeaving?: boolean;
  /** The leaving leader has given up on the followers that lack acknowledged records. */
  readonly isDrainStalled?: boolean;
}

/** Decides which followers outside the ISR the high watermark waits for. @returns true if a wait has ended */
export function updateJoining(view: LeaderView, rules: IsrRules): boolean {
  const before = view.joining;
  if (before.length === 0 && view.isr.length === view.replicas.length) return false;
  view.joining = [...view.followers].flatMap(([id, { round, brokerEpoch, caughtUpMs, firstFetchMs, end }]) => {
    if (view.isr.includes(id)) return [];
    if (view.slow.includes(id) && rules.isAlive(id)) {
      const slow = {
        caughtUpMs,
        firstFetchMs,
        hasEpochStart: end >= view.epochStart,
        isSecondCopy: view.isr.length === 1,
      };
      const untilMs = slowDeadlineMs(slow, rules.nowMs, rules.lagMaxMs);
      if (rules.nowMs < untilMs) return [{ id, untilMs }];
    }
    // A wait always runs to its deadline. The catch-up round that reaches the paused high watermark is shorter than
    // earlier rounds, and must not shorten the wait.
    const runningMs = before.find((joiner) => joiner.id === id)?.untilMs ?? -Infinity;
    const untilMs = Math.max(runningMs, joinDeadlineMs(round, rules.lagMaxMs));
    return rules.nowMs < untilMs && rules.eligible(id) === brokerEpoch ? [{ id, untilMs }] : [];
  });
  return before.some(({ id }) => !view.joining.some((joiner) => joiner.id === id));
}

/** The ISR to propose; null if the current one is right, or a proposal is pending. */
export function wantedIsr(view: LeaderView, rules: IsrRules): readonly NodeId[] | null {
  if (view.proposed !== null || rules.nowMs < view.proposeAfterMs) return null;
  const isSuccessor = (id: NodeId) => id !== view.self && rules.isAlive(id) && hasAcknowledged(view, id);
  const stays = (id: NodeId) => {
    if (id === view.self) return true;
    if (rules.isDrainStalled === true && !hasAcknowledged(view, id) && view.isr.some(isSuccessor)) return false;
    const follower = view.followers.get(id);
    return (
      follower !== undefined && (follower.end >= rules.leaderEnd || rules.nowMs - follower.caughtUpMs <= rules.lagMaxMs)
    );
  };
  const joins = (id: NodeId) => {
    const follower = view.followers.get(id);
    if (follower === undefined || follower.end < 0 || follower.fetchedMs === NOT_FETCHED) return false;
    // If this follower became leader, deleted records would reappear.
    if (follower.logStart < rules.leaderStart) return false;
    if (rules.isLeaving === true && !hasAcknowledged(view, id)) return false;
    return (
      follower.end >= view.highWatermark &&
      follower.end >= view.epochStart &&
      rules.eligible(id) === follower.brokerEpoch
    );
  };
  const wanted = view.replicas.filter((id) => (view.isr.includes(id) ? stays(id) : joins(id)));
  if (wanted.length === view.isr.length && wanted.every((id) => view.isr.includes(id)))
    return view.recovering || (view.hasEligibleOutsideIsr && wanted.length >= view.minIsr) ? wanted : null;
  // Removals and additions are separate proposals, removals first: then the union is always the larger of the two sets.
  const shrunk = view.isr.filter((id) => wanted.includes(id));
  return shrunk.length < view.isr.length ? shrunk : wanted;
}

/**
 * Records an ISR proposal. Commits now wait for both the current and the proposed ISR. A new member has all committed
 * records but may be behind the log end, so its lag timer restarts. Otherwise it could be removed again immediately.
 */
export function propose(view: LeaderView, isr: readonly NodeId[], nowMs: number): void {
  view.proposed = isr;
  view.isResigning = false;
  for (const id of isr) {
    const follower = view.followers.get(id);
    if (follower !== undefined && !view.isr.includes(id)) follower.caughtUpMs = nowMs;
  }
  // A removed follower must fetch again before it can rejoin.
  for (const [id, follower] of view.followers)
    if (view.isr.includes(id) && !isr.includes(id)) follower.fetchedMs = NOT_FETCHED;
}

/** Records a handover. Until it is decided, commits also wait for the successor, and acks=1 writes are held. */
export function proposeSuccessor(view: LeaderView, successor: NodeId): void {
  view.proposed = [...new Set([...view.isr, successor])];
  view.isResigning = true;
}

/** When the first ISR member that is behind reaches replica.lag.time.max.ms; null if none is behind. */
export function lagDeadlineMs(
  view: LeaderView,
  rules: { readonly leaderEnd: number; readonly lagMaxMs: () => number },
): number | null {
  let first: number | null = null;
  for (const id of view.isr) {
    const follower = view.followers.get(id);
    if (follower === undefined || follower.end >= rules.leaderEnd) continue;
    first = Math.min(first ?? Infinity, follower.caughtUpMs);
  }
  // Usually no member is behind, and the setting is not read.
  return first === null ? null : first + rules.lagMaxMs() + 1;
}

/**
 * Applies an ISR that the controller has committed. An older or equal partition epoch is ignored: the metadata feed may
 * repeat an earlier change while the next proposal is pending, and that proposal must stay in effect. A newer partition
 * epoch ends the pending proposal, which either was applied or can no longer pass its compare-and-set.
 */
export function settleIsr(
  view: LeaderView,
  settled: { readonly isr: readonly NodeId[]; readonly partitionEpoch: number; readonly recovering: boolean },
  slow = view.slow,
): void {
  if (settled.partitionEpoch <= view.partitionEpoch) return;
  view.partitionEpoch = settled.partitionEpoch;
  view.isr = settled.isr;
  // A response does not list the ELR. The metadata feed corrects this estimate.
  view.hasEligibleOutsideIsr = settled.isr.length < view.minIsr;
  view.recovering = settled.recovering;
  view.slow = slow;
  view.proposed = null;
  view.isrMayChange = true;
  awaitSecondCopy(view);
}

/** Applies a partition state from the metadata feed, which may repeat what a response has already delivered. */
export function onPartitionState(view: LeaderView, image: PartitionImage): void {
  settleIsr(view, image, slowReplicas(image));
  if (image.partitionEpoch === view.partitionEpoch) view.hasEligibleOutsideIsr = hasEligibleOutsideIsr(image);
}

/**
 * Handles an error response to an ISR proposal. The proposal is dropped only if it was certainly not applied. Otherwise
 * it stays in effect until the metadata shows the outcome, because an earlier attempt whose response was lost may have
 * succeeded.
 * @returns the caller's next action
 */
export function onProposalRejected(
  view: LeaderView,
  partitionEpoch: number,
  error: IsrRejection,
): "retry" | "dropped" | "await-metadata" | "over" {
  // The metadata feed has already delivered the outcome.
  if (view.partitionEpoch !== partitionEpoch || view.proposed === null) return "over";
  switch (error) {
    case "REQUEST_TIMED_OUT":
    case "NOT_CONTROLLER":
    case "STALE_BROKER_EPOCH":
      return "retry";
    // The controller returns these two errors only after checking the epochs, so no earlier attempt was applied.
    case "INELIGIBLE_REPLICA":
    case "INVALID_REQUEST":
      view.proposed = null;
      return "dropped";
    case "FENCED_LEADER_EPOCH":
    case "INVALID_UPDATE_VERSION":
    case "UNKNOWN_TOPIC_ID":
      return "await-metadata";
    default:
      return unreachable(error);
  }
}

type IsrRejection = Extract<IsrOutcome, { readonly ok: false }>["error"];

/** Asserts the invariants that hold between any two events. */
export function checkLeader(
  view: LeaderView,
  log: { readonly start: number; readonly durableEnd: number; readonly end: number },
  durable: boolean,
): void {
  assert(view.isr.includes(view.self), "a leader is in its ISR");
  assert(view.highWatermark <= (durable ? log.durableEnd : log.end), "what is committed is held by the leader");
}
