/**
 * Decides what a replica does about the corrupt ranges that no other replica has supplied. No step discards a record
 * that may be the last intact copy.
 */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { Answer } from "./assess-reply.js";

/** A leader hands over if an in-sync replica has not answered for this long. */
export const HANDOVER_AFTER_MS = 10_000;

/** Offsets that no replica has supplied. */
export interface Gap {
  readonly base: number;
  readonly next: number;
  /** Whether it begins at the log start offset, and its file is missing. */
  readonly isMissingOldest: boolean;
  readonly answers: ReadonlyMap<NodeId, Answer>;
}

export interface RepairFacts {
  readonly self: NodeId;
  /** Null while this replica is neither leader nor follower. */
  readonly leader: NodeId | null;
  readonly isr: readonly NodeId[];
  /** Oldest first. */
  readonly gaps: readonly Gap[];
  /** Why this replica cannot replace its batches, whatever the others have. */
  readonly failure: "no-space" | "unreadable" | "unlocated" | null;
  readonly highWatermark: number;
  /** A hole below this offset is no torn write: the records were committed, and this replica had synced them. */
  readonly syncedEnd: number;
  /** The compaction mark. Only committed offsets lie below it. */
  readonly compactedTo: number;
  /** The bucket has the offsets below this one. */
  readonly tieredEnd: number;
  /** Whether the last attempt to read a gap from the bucket has failed. */
  readonly hasBucketFailed?: boolean;
  /** The first corrupt offset that may be a torn write. An elected replica does not lead until there is none. */
  readonly tornFrom: number | null;
  /** Whether the batch at `tornFrom` may have a valid checksum, with only its leader epoch in doubt. */
  readonly isTornDoubted?: boolean;
  /** The replicas that may have all committed records. */
  readonly eligible: readonly NodeId[];
  /** The replicas that have all committed records, and whose recovery has discarded nothing. */
  readonly complete: readonly NodeId[];
  /** Those of them that have not crashed since their logs were last compared. */
  readonly checked: readonly NodeId[];
  /** The ELR members that have fetched up to the high watermark, and every record that this leader can still read. */
  readonly caughtUpElr: readonly NodeId[];
  readonly isOnlyReplica: boolean;
  /** Whether the topic enables unclean leader election. */
  readonly acceptsLoss: boolean;
  /** For how long `awaitsAnswer` has held. */
  readonly waitedMs: number;
}

export type RepairStep =
  /** `isExpected`: a replica may still supply the records. */
  | { readonly do: "wait"; readonly isExpected: boolean }
  /** Leave the ISR, and keep the log. A leader hands over. */
  | { readonly do: "report-loss" }
  /** Verify the leader's log, leave the ISR, and fetch everything from the first corrupt range on again. */
  | { readonly do: "refetch" }
  /** Truncate a torn write. `resigns`: another replica may then have the longer log, so the election is repeated. */
  | { readonly do: "truncate"; readonly to: number; readonly resigns: boolean }
  /** Keep a torn write and repeat the election, once another replica has verified its copy from there on. */
  | { readonly do: "hand-over"; readonly from: number }
  /** The hole that ends at `to` may be committed. Lead with it, as with any other corrupt range. */
  | { readonly do: "keep"; readonly to: number }
  /** Only the bucket has the offsets [from, to). Deleting the local log up to there sends their reads to it. */
  | { readonly do: "use-bucket"; readonly from: number; readonly to: number }
  /** The records below `to` are deleted on the leader or on a peer, or are on no replica. */
  | { readonly do: "raise-start"; readonly to: number; readonly cause: "leader" | "peer" | "missing-files" };

const WAIT: RepairStep = { do: "wait", isExpected: true };

export function decideRepair(facts: RepairFacts): RepairStep {
  if (facts.leader === null) return WAIT;
  if (facts.leader !== facts.self) return asFollower(facts, facts.leader);
  return facts.tornFrom === null ? asLeader(facts) : asElected(facts, facts.tornFrom);
}

/** Whether a leader's decision depends on a replica that has not answered conclusively. */
export function awaitsAnswer({ gaps, isr }: Pick<RepairFacts, "gaps" | "isr">): boolean {
  const isAwaited = ([id, { is }]: readonly [NodeId, Answer]) =>
    isr.includes(id) && (is === "silent" || is === "uncommitted");
  return gaps.some(({ answers }) => [...answers].some(isAwaited));
}

/**
 * A crash may have cost this replica a log start offset that the others have saved. Nobody supplies the gap then, and
 * truncating at it would remove records that were not deleted.
 */
function skipDeleted({ next, answers }: Gap): RepairStep | null {
  const all = [...answers.values()];
  const isDeleted = all.every(isLost) && all.some((answer) => answer.is === "deleted" && answer.start >= next);
  return isDeleted ? { do: "raise-start", to: next, cause: "peer" } : null;
}

function isLost({ is }: Answer): boolean {
  return is === "corrupt" || is === "deleted" || is === "absent";
}

/**
 * A truncation also discards the intact batches after the hole. Either the hole is not committed, and then neither are
 * they, or another replica must have them. As in the election, no timer decides. A replica that is down and need not be
 * awaited counts as one that lacks the records (`isDispensable`).
 */
function asElected(facts: RepairFacts, tornFrom: number): RepairStep {
  const { acceptsLoss, tieredEnd, syncedEnd } = facts;
  const truncate = (resigns: boolean): RepairStep =>
    tornFrom < syncedEnd && !acceptsLoss ? { do: "keep", to: syncedEnd } : { do: "truncate", to: tornFrom, resigns };
  const isNowhere = facts.isOnlyReplica && facts.isTornDoubted !== true;
  if (facts.failure !== null) return isNowhere || acceptsLoss ? truncate(true) : { do: "hand-over", from: tornFrom };
  const gap = facts.gaps.find(({ base }) => base === tornFrom);
  if (gap === undefined) return WAIT;
  const skip = skipDeleted(gap);
  if (skip !== null) return skip;
  const answers = [...gap.answers.values()];
  const lacks = ({ is }: Answer) => is === "absent" || is === "corrupt";
  if (gap.base < tieredEnd && !(acceptsLoss && facts.hasBucketFailed === true))
    return { do: "use-bucket", from: gap.base, to: Math.min(gap.next, tieredEnd) };
  if (answers.some((answer) => answer.is === "silent" && answer.isDown !== true)) return WAIT;
  // An eligible replica that has other batches there may be right, because a flipped bit may have raised our epoch.
  const differs = (answer: Answer | undefined) => answer?.is === "absent" && answer.isBehind !== true;
  if (answers.every(lacks)) return truncate(facts.eligible.some((id) => differs(gap.answers.get(id))));
  if (acceptsLoss || isUncommitted(facts, gap))
    return truncate(!answers.every((answer) => lacks(answer) || answer.is === "silent"));
  const ends = answers.flatMap((answer) => (answer.is === "compacted" ? [answer.end] : []));
  if (ends.length === 0 || !answers.every((answer) => isLost(answer) || answer.is === "compacted")) return WAIT;
  // A compacted log supplies no parts, but it can fetch our later batches, and then take over. If none reaches the end
  // of the hole, that end is not committed, unless our own compaction has removed it.
  const mayBeCommitted = Math.max(facts.compactedTo, ...ends) >= gap.next;
  return mayBeCommitted ? { do: "keep", to: gap.next } : truncate(true);
}

/**
 * Whether a replica that has all committed records ends before the hole. A crash may have shortened a log unnoticed, so
 * such a log needs a second one to confirm it.
 */
function isUncommitted({ complete, checked, syncedEnd }: RepairFacts, { base, answers }: Gap): boolean {
  const behind = complete.filter((id) => {
    const answer = answers.get(id);
    return answer?.is === "absent" && answer.isBehind === true;
  });
  return base >= syncedEnd && (behind.length > 1 || behind.some((id) => checked.includes(id)));
}

/**
 * Whether a replica that has all committed records ends before the end of the gap. It can never fetch past the gap to
 * rejoin the ISR, so it must be elected from the ELR. A crash may have shortened its log unnoticed, so in that case
 * no other replica may have the records. If its recovery has discarded data, it must also have all our intact records.
 */
function blocksEligible(facts: RepairFacts, { base, next, answers }: Gap): boolean {
  const { complete, checked, isr, caughtUpElr, highWatermark } = facts;
  const checkedElr = checked.filter((id) => !isr.includes(id));
  const isBlocked = (answer: Answer | undefined) =>
    answer?.is === "compacted"
      ? answer.isIntact && answer.end >= highWatermark && answer.end < next
      : answer?.is === "absent" && base >= highWatermark;
  const isNowhere = [...answers.values()].every((answer) => isLost(answer) || isBlocked(answer));
  return (isNowhere ? [...complete, ...caughtUpElr] : checkedElr).some((id) => isBlocked(answers.get(id)));
}

function asLeader(facts: RepairFacts): RepairStep {
  const { isr, gaps, failure, tieredEnd, waitedMs } = facts;
  if (failure !== null)
    return isr.length > 1 ? { do: "report-loss" } : { do: "wait", isExpected: failure !== "unlocated" };
  const [first] = gaps;
  if (first === undefined) return WAIT;
  const mayServe = (answer: Answer | undefined) =>
    answer?.is === "absent" || // the batch is not committed, and this replica can never replicate it
    (answer?.is === "compacted" && answer.isIntact) ||
    ((answer?.is === "silent" || answer?.is === "uncommitted") && waitedMs >= HANDOVER_AFTER_MS);
  if (gaps.some(({ answers }) => isr.some((id) => mayServe(answers.get(id))))) return { do: "report-loss" };
  if (first.base < tieredEnd) return { do: "use-bucket", from: first.base, to: Math.min(first.next, tieredEnd) };
  const skip = skipDeleted(first);
  if (skip !== null) return skip;
  if (gaps.some((gap) => blocksEligible(facts, gap))) return { do: "report-loss" };
  // This also raises the high watermark, so a handover comes first: an ELR member that ends before the gap could later
  // be elected, and would write new records at offsets that consumers have already skipped.
  if (first.isMissingOldest && [...first.answers.values()].every(isLost))
    return { do: "raise-start", to: first.next, cause: "missing-files" };
  const maySupply = (answer: Answer) => (answer.is === "compacted" ? answer.isIntact : !isLost(answer));
  const isExpected = gaps.some(({ answers }) => [...answers.values()].some(maySupply));
  return { do: "wait", isExpected };
}

function asFollower({ gaps, failure, tieredEnd, highWatermark }: RepairFacts, leader: NodeId): RepairStep {
  if (failure !== null) return { do: failure === "unlocated" ? "refetch" : "report-loss" };
  // Only the first gap counts: a refetch for a later one would also discard the intact batches between them.
  const [gap] = gaps;
  const answer = gap?.answers.get(leader);
  if (gap === undefined || answer === undefined || answer.is === "silent" || answer.is === "corrupt") return WAIT;
  if (answer.is !== "deleted") return { do: "refetch" };
  const deleted = Math.min(answer.start, highWatermark);
  if (deleted > gap.base) return { do: "raise-start", to: deleted, cause: "leader" };
  const tiered = Math.min(gap.next, tieredEnd, highWatermark);
  return tiered > gap.base ? { do: "use-bucket", from: gap.base, to: tiered } : { do: "refetch" };
}
