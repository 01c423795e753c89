/**
 * Computes which records `kontiki topics give-up` keeps and loses, from the state that brokers and coordinators report.
 */
import {
  FIRST_NEW_OFFSET_MAX,
  type LostPartition,
  offsetAfterLoss,
  type ReplicaCopy,
} from "../../client/admin/topics.js";
import { UserError } from "../../client/cluster/errors.js";
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";

export interface Facts extends TopicPartition {
  readonly isInternal: boolean;
  readonly state: Pick<LostPartition, "partitionEpoch" | "leader" | "firstNewOffset" | "replicas" | "bucket">;
  /** The state of each replica, by broker id. */
  readonly copies: ReadonlyMap<number, ReplicaCopy>;
  /** Null if the groups could not be listed. */
  readonly groups: readonly { readonly group: string; readonly committed: number }[] | null;
  /** The transactional ids of open transactions that have written to this partition. */
  readonly transactions: readonly string[] | null;
  /** Names the lists that are incomplete because a coordinator is unavailable. */
  readonly incomplete?: readonly ("groups" | "transactions")[];
}

/** Plain data: `--json` prints it. */
export interface Plan extends TopicPartition, Pick<Facts, "isInternal" | "groups" | "transactions" | "incomplete"> {
  readonly partitionEpoch: number;
  readonly replicas: readonly {
    readonly broker: number;
    readonly state: string;
    readonly isComplete: boolean;
    readonly start: number | null;
    readonly end: number | null;
  }[];
  /** The broker whose replica becomes the leader, or null to start with an empty replica. */
  readonly keep: number | null;
  /**
   * The offset from which all records are lost. Null if the partition has a leader, and only the `damaged` ranges are
   * lost.
   */
  readonly lostFrom: number | null;
  /** The records before `lostFrom` come from tiered storage, because no surviving replica continues them. */
  readonly restartsFromBucket?: true;
  readonly damaged: readonly { readonly base: number; readonly next: number; readonly isKept: boolean }[];
  /** The offset of the first new record. If null, offsets continue from the end of the surviving log. */
  readonly firstNewOffset: number | null;
  /** The first offsets of transactions that have no commit or abort marker in the surviving log. */
  readonly openAt: readonly number[];
}

/** @param firstOffset the value of `--first-offset` @throws UserError */
export function planGiveUp(facts: Facts, firstOffset: number | null): Plan {
  const { topic, partition, isInternal, groups, transactions, state, copies } = facts;
  const giveUpError = (why: string) => new UserError(`cannot give up ${partitionKey(facts)}: ${why}`);
  const survivors = state.replicas.filter((replica) => replica.state === "up").map(({ broker }) => broker);
  const epochOf = (broker: number) => copies.get(broker)?.lastEpoch ?? -1;
  const endOf = (broker: number) => copies.get(broker)?.end ?? 0;
  const longest = survivors.sort((a, b) => epochOf(b) - epochOf(a) || endOf(b) - endOf(a))[0] ?? null;
  const keep = state.leader >= 0 ? state.leader : longest;
  const kept = keep === null ? undefined : copies.get(keep);
  const plan: Plan = {
    ...{ topic, partition, isInternal, groups, transactions, keep },
    ...(facts.incomplete === undefined ? {} : { incomplete: facts.incomplete }),
    partitionEpoch: state.partitionEpoch,
    replicas: state.replicas.map((replica) => {
      const copy = replica.state === "up" ? copies.get(replica.broker) : undefined;
      return { ...replica, start: copy?.start ?? null, end: copy?.end ?? null };
    }),
    lostFrom: null,
    damaged: kept?.corrupt ?? [],
    firstNewOffset: null,
    openAt: kept?.openTransactions ?? [],
  };
  if (state.leader >= 0) {
    const last = plan.damaged.at(-1);
    if (last === undefined) throw giveUpError(`broker ${keep} is its leader, and has not detected any corrupt records`);
    const other = survivors.find((id) => id !== keep && (copies.get(id)?.intactEnd ?? 0) >= last.next);
    if (other !== undefined)
      throw giveUpError(
        `broker ${other} has an intact copy of the corrupt records, and will repair them once it is in sync`,
      );
    if (firstOffset !== null)
      throw giveUpError("the partition has a leader, so its offsets do not change: omit --first-offset");
    return plan;
  }
  const loss = lossOf(kept, state.bucket);
  // Internal topics have no consumer positions to skip past.
  if (isInternal && firstOffset === null) return { ...plan, ...loss };
  const committed = (groups ?? [])
    .map((group) => group.committed)
    .filter((at) => offsetAfterLoss(at) <= FIRST_NEW_OFFSET_MAX);
  const known = Math.max(state.firstNewOffset, ...survivors.map(endOf), ...committed);
  if (firstOffset !== null && firstOffset < known)
    throw giveUpError(`offsets below ${known} were in use: --first-offset must be at least ${known}`);
  if (firstOffset === null && groups === null && keep === null)
    throw giveUpError(
      "the partition's last offset cannot be estimated, because the groups cannot be listed: specify --first-offset",
    );
  return { ...plan, ...loss, firstNewOffset: firstOffset ?? offsetAfterLoss(known) };
}

/** A leader that is shorter than the bucket, or diverges from it, restarts at its end and aborts open transactions. */
function lossOf(kept: ReplicaCopy | undefined, bucket: ReplicaCopy | undefined): Partial<Plan> {
  const { end = 0, lastEpoch = -1 } = kept ?? {};
  return bucket !== undefined && (end < bucket.end || lastEpoch < bucket.lastEpoch)
    ? { lostFrom: bucket.end, restartsFromBucket: true, openAt: [] }
    : { lostFrom: end };
}
