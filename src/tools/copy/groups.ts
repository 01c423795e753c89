/** Copies the offsets that groups have committed in the copied partitions, and the start offsets of share groups. They need no translation. */
import { Semaphore } from "../../platform/base/semaphore.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { isRefusedWith, Retriable, UserError } from "../../client/cluster/errors.js";
import { quoted } from "../../platform/format/shell.js";
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";
import { awaitCoordinator } from "./await-coordinator.js";
import type { Sides } from "./partition.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import { GROUPS, listAtCoordinators } from "../../client/cluster/coordinator-lists.js";
import { describeGroup, type GroupDescription, isAbsent, listGroups } from "../../client/admin/groups.js";
import { alterShareGroupOffsets, fetchStartOffsets } from "../../client/admin/share-groups.js";
import { commitOffsets, type CommittedOffset, fetchOffsets } from "../../client/admin/committed-offsets.js";

const GROUPS_AT_ONCE = 8;

export interface GroupOffset extends TopicPartition {
  readonly source: number;
  /** After the copy; null: none. */
  readonly target: number | null;
}

export interface CopiedGroup {
  readonly group: string;
  /** Left out for the types that commit offsets. */
  readonly type?: "share";
  /**
   * moved: it has members in the target, or is further there after it may have read there. ahead: it is further there, and nothing shows that it has.
   * behind: the source has a later offset. active: it has members in the source.
   */
  readonly state: "copied" | "moved" | "ahead" | "behind" | "active";
  readonly offsets: readonly GroupOffset[];
}

/** Never beyond the copied records, where a consumer would be reset, and never back, which would repeat records. @returns null: nothing to commit */
export function offsetFor(source: number, { target, end }: { readonly target: number | null; readonly end: number }) {
  const wanted = Math.min(source, end);
  return target !== null && target >= wanted ? null : wanted;
}

/** A group's offset in the target, before and after --rewind; null: none. */
export interface OffsetChange extends TopicPartition {
  readonly group: string;
  readonly old: number | null;
  readonly new: number | null;
}

export const isSetBack = (change: OffsetChange): boolean => (change.new ?? Infinity) < (change.old ?? -1);

export interface CopiedGroups {
  readonly groups: readonly CopiedGroup[];
  /** Empty without --rewind. */
  readonly rewind: readonly OffsetChange[];
  /** Listed by the source, whose user may not describe them: they may or may not read the copied topics. */
  readonly hidden: readonly string[];
}

interface Wanted {
  /** Null: all that have offsets there. */
  readonly names: readonly string[] | null;
  /** Of the copied partitions, by `partitionKey`. */
  readonly ends: ReadonlyMap<string, number>;
  /** Offsets also go back. */
  readonly rewind: boolean;
  /** Nothing is committed. */
  readonly dryRun?: boolean;
}

type Both = Pick<Sides, "source" | "target" | "warn">;

/** With DESCRIBE on the cluster, ListGroups also names the groups of others. */
const isHidden = (error: unknown) => isRefusedWith(error, "GROUP_AUTHORIZATION_FAILED") && error.cluster === "source";

export async function copyGroups(sides: Both, wanted: Wanted): Promise<CopiedGroups> {
  const { names, rewind, dryRun = false } = wanted;
  if (rewind && !dryRun) await copyGroups(sides, { ...wanted, dryRun: true }); // a refusal comes before any group is set back
  const turns = new Semaphore(GROUPS_AT_ONCE);
  const all = [...new Set(names ?? (await allGroups(sides.source)))].sort();
  const orHidden = (error: unknown) => (names === null && isHidden(error) ? null : Promise.reject(error as Error));
  let ready: Promise<void> | undefined; // one wait and one warning for all groups
  const whenReady = (group: string) => (ready ??= requireCoordinator(sides, group));
  const found = await Promise.all(
    all.map((group) => turns.run(() => copyGroup(sides, group, wanted, whenReady).catch(orHidden))),
  );
  const copied = found.flatMap((one) => one?.copied ?? []);
  const without = names === null ? undefined : copied.find(({ offsets }) => offsets.length === 0);
  if (without !== undefined)
    throw new UserError(`group ${without.group} has no offsets in the copied topics`).inCluster("source");
  return {
    groups: copied.filter(({ offsets }) => offsets.length > 0),
    rewind: rewind ? found.flatMap((one) => one?.changes ?? []) : [],
    hidden: all.filter((_, i) => found[i] === null),
  };
}

async function requireCoordinator({ target, warn }: Both, group: string): Promise<void> {
  const advice = {
    warn: (text: string) => warn(`target: ${text}`),
    wayOut: "use --no-groups to copy only the records",
  };
  const cause = await awaitCoordinator(target, group, advice);
  if (cause !== null) throw new UserError(cause).inCluster("target");
}

function allGroups(source: ClusterClient): Promise<readonly string[]> {
  return source.anyBroker(async () => {
    await source.lookUp([], 0);
    const clients = await Promise.all(source.brokers.map(async (id) => [id, await source.connection(id)] as const));
    const { found, offline } = await listAtCoordinators(new Map(clients), GROUPS, (client, broker) =>
      listGroups(client, `groups of broker ${broker}`),
    );
    if (offline !== null) throw new Retriable(`${offline}, or use --no-groups to copy only the records`);
    return found.map(({ group }) => group);
  });
}

async function copyGroup(
  { source, target, warn }: Both,
  group: string,
  { ends, rewind, dryRun = false }: Wanted,
  whenReady: (group: string) => Promise<void>,
): Promise<{ readonly copied: CopiedGroup; readonly changes: readonly OffsetChange[] }> {
  const { membership, committed } = await source.atCoordinator(group, async (coordinator) => {
    const membership = await describeGroup(coordinator, group); // first: a member commits as it leaves
    const all = await offsetsOf(membership).read(coordinator, group);
    return { membership, committed: all.filter((one) => ends.has(partitionKey(one))) };
  });
  if (committed.length === 0) return { copied: { group, state: "copied", offsets: [] }, changes: [] };
  await whenReady(group);
  const { read, write } = offsetsOf(membership);
  let before: ReadonlyMap<string, number> | undefined; // of the first attempt, whose commit a retry may find
  return target.atCoordinator(group, async (coordinator) => {
    const there = await describeGroup(coordinator, group);
    if (isOtherType(membership, there))
      throw new UserError(
        `group ${group} is a share group in only one of the clusters: delete it in the target, or select other groups with --group`,
      );
    const [isActive, isMoved] = [membership.members.length > 0, there.members.length > 0];
    const own = new Map((await read(coordinator, group)).map((one) => [partitionKey(one), one.offset]));
    if (rewind && isMoved)
      throw new UserError(
        `group ${group} has active members in the target, so its offsets cannot be rewound: stop the consumers first`,
      );
    const commits = committed.flatMap((one) => {
      const key = partitionKey(one);
      const offset = offsetFor(one.offset, { target: rewind ? null : (own.get(key) ?? null), end: ends.get(key) ?? 0 });
      return offset === null || offset === own.get(key) || isMoved ? [] : [{ ...one, offset }];
    });
    const isRetry = before !== undefined;
    const old = (before ??= new Map(own));
    for (const one of commits) own.set(partitionKey(one), one.offset);
    const changes = committed.map(({ topic, partition }): OffsetChange => {
      const key = partitionKey({ topic, partition });
      return { group, topic, partition, old: old.get(key) ?? null, new: own.get(key) ?? null };
    });
    const back = changes.filter(isSetBack).map((one) => `${partitionKey(one)} from ${one.old} to ${one.new}`);
    // This comes before the commit, since a copy that fails has no report.
    if (back.length > 0 && !dryRun && !isRetry) warn(`rewinding group ${group}: ${back.join(", ")}`);
    if (commits.length > 0 && !dryRun) await write(coordinator, group, commits);
    const offsets = committed.map(({ topic, partition, offset }): GroupOffset => {
      return { topic, partition, source: offset, target: own.get(partitionKey({ topic, partition })) ?? null };
    });
    const isBehind = offsets.some((one) => one.source > (one.target ?? -1));
    const further = offsets.filter((one) => one.source < (one.target ?? -1));
    const isBeyondCopy = further.some((one) => (one.target ?? -1) > (ends.get(partitionKey(one)) ?? 0));
    const mayHaveRead = isMoved || (further.length > 0 && (isBeyondCopy || hadMembers(there)));
    const [first] = further;
    const advice = mayHaveRead
      ? "The group may have consumed from the target, so its offsets there are kept"
      : `If the group was rewound in the source, run this command again with --group ${quoted(group)} --rewind`;
    if (first !== undefined && !isMoved)
      warn(
        `group ${group} is ahead in the target: its offset in ${partitionKey(first)} is ${first.target}, compared with ${first.source} in the source. ${advice}`,
      );
    const state = isActive ? "active" : isBehind ? "behind" : mayHaveRead ? "moved" : first ? "ahead" : "copied";
    return { copied: { group, ...(membership.type === "share" && { type: "share" }), state, offsets }, changes };
  });
}

/** A commit from outside makes a classic group without a protocol. A share group does not show it, so its own consumers are assumed. */
const hadMembers = ({ type, protocolType }: GroupDescription): boolean => type !== "classic" || Boolean(protocolType);

/** How a group of this type has its offsets read and written. */
export function offsetsOf({ type }: { readonly type?: string }) {
  return type === "share"
    ? { read: fetchStartOffsets, write: alterShareGroupOffsets }
    : { read: committedOf, write: commit };
}

/** Whether the group that is there cannot take the offsets of this one. */
export function isOtherType({ type }: { readonly type?: string }, there: GroupDescription): boolean {
  return !isAbsent(there) && (type === "share") !== (there.type === "share");
}

/** Waits for transactions that are about to change them. */
async function committedOf(coordinator: KafkaClient, group: string): Promise<readonly CommittedOffset[]> {
  return (await fetchOffsets(coordinator, group, { requireStable: true })).filter(({ offset }) => offset >= 0);
}

/** It sends none of the source's leader epochs, by which a consumer would take the target's log for truncated. */
export function commit(coordinator: KafkaClient, group: string, changes: readonly CommittedOffset[]): Promise<void> {
  return commitOffsets(coordinator, group, changes).catch((error: unknown) => {
    throw isRefusedWith(error, "UNKNOWN_MEMBER_ID")
      ? new Retriable(`a member has joined ${group}`, error.fault)
      : error;
  });
}
