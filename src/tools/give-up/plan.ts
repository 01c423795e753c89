/** What giving up a partition keeps and loses, from what its brokers and coordinators have said. */
import { FIRST_NEW_OFFSET_MAX, type LostPartition, type ReplicaCopy } from "../../client/admin/topics.js";
import { UserError } from "../../client/cluster/errors.js";
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";

/**
 * Nobody knows where a lost log ended: consumers may have read beyond what they committed. New offsets begin at least this far above all that is known, at a number that
 * people recognise.
 */
const MARGIN = 1_000_000_000;

export interface Facts extends TopicPartition {
  readonly isInternal: boolean;
  readonly state: Pick<LostPartition, "partitionEpoch" | "leader" | "firstNewOffset" | "replicas">;
  /** By broker. */
  readonly copies: ReadonlyMap<number, ReplicaCopy>;
  /** Null where they could not be listed. */
  readonly groups: readonly { readonly group: string; readonly committed: number }[] | null;
  /** Ids of open transactions that have written here. */
  readonly transactions: readonly string[] | null;
  /** Set for a list that lacks the entries of an unavailable coordinator. */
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
  /** The broker whose replica leads from now on; null: a new, empty one. */
  readonly keep: number | null;
  /** Everything from there on is lost; null where the partition has a leader, and only `damaged` is. */
  readonly lostFrom: number | null;
  readonly damaged: readonly { readonly base: number; readonly next: number; readonly isKept: boolean }[];
  /** Null: offsets go on where the kept log ends. */
  readonly firstNewOffset: number | null;
  /** Where transactions begin that the kept log has no marker for. */
  readonly openAt: readonly number[];
}

/** @param firstOffset the operator's choice. @throws UserError */
export function planGiveUp(facts: Facts, firstOffset: number | null): Plan {
  const { topic, partition, isInternal, groups, transactions, state, copies } = facts;
  const refuse = (why: string) => new UserError(`cannot give up ${partitionKey(facts)}: ${why}`);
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
    damaged: kept?.damaged ?? [],
    firstNewOffset: null,
    openAt: kept?.openTransactions ?? [],
  };
  if (state.leader >= 0) {
    const last = plan.damaged.at(-1);
    if (last === undefined) throw refuse(`broker ${keep} is its leader, and has not detected any corrupt records`);
    const other = survivors.find((id) => id !== keep && (copies.get(id)?.intactEnd ?? 0) >= last.next);
    if (other !== undefined)
      throw refuse(
        `broker ${other} has an intact copy of the corrupt records, and will repair them once it is in sync`,
      );
    if (firstOffset !== null)
      throw refuse("the partition has a leader, so its offsets do not change: omit --first-offset");
    return plan;
  }
  const lostFrom = kept?.end ?? 0;
  if (isInternal && firstOffset === null) return { ...plan, lostFrom }; // no consumer has a position in it
  const committed = (groups ?? [])
    .map((group) => group.committed)
    .filter((at) => at + 2 * MARGIN <= FIRST_NEW_OFFSET_MAX);
  const known = Math.max(state.firstNewOffset, ...survivors.map(endOf), ...committed);
  if (firstOffset !== null && firstOffset < known)
    throw refuse(`offsets below ${known} were in use: --first-offset must be at least ${known}`);
  if (firstOffset === null && groups === null && keep === null)
    throw refuse(
      "the partition's last offset cannot be estimated, because the groups cannot be listed: specify --first-offset",
    );
  return { ...plan, lostFrom, firstNewOffset: firstOffset ?? (Math.ceil(known / MARGIN) + 1) * MARGIN };
}
