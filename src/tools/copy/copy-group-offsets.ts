/**
 * Copies the offsets that groups have committed in the copied partitions, and the start offsets of share groups. They
 * need no translation.
 */
import { Semaphore } from "../../platform/base/semaphore.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { isRejectedWith, Retriable, UserError } from "../../client/cluster/errors.js";
import { quoted } from "../../platform/format/shell-quoting.js";
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";
import { awaitCoordinator } from "./await-coordinator.js";
import type { Sides } from "./partition-copy.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import { GROUPS, listAtCoordinators } from "../../client/cluster/list-across-coordinators.js";
import { describeGroup, type GroupDescription, isAbsent, listGroups } from "../../client/admin/groups.js";
import { alterShareGroupOffsets, fetchStartOffsets } from "../../client/admin/share-groups.js";
import { commitOffsets, type CommittedOffset, fetchOffsets } from "../../client/admin/committed-offsets.js";

const GROUPS_AT_ONCE = 8;

export interface GroupOffset extends TopicPartition {
  readonly source: number;
  /** The offset in the target after the copy, or null if there is none. */
  readonly target: number | null;
}

export interface CopiedGroup {
  readonly group: string;
  /** Omitted for all other group types. */
  readonly type?: "share";
  /**
   * - moved: the group has members in the target, or is ahead there and may have consumed from it
   * - ahead: the group is ahead in the target, with no sign that it has consumed from it
   * - behind: the source has a later offset
   * - active: the group has members in the source
   */
  readonly state: "copied" | "moved" | "ahead" | "behind" | "active";
  readonly offsets: readonly GroupOffset[];
}

/**
 * Chooses the offset to commit in the target. It never exceeds the copied records, which would reset the consumer, and
 * never moves backwards, which would redeliver records.
 * @returns null if there is nothing to commit
 */
export function offsetFor(source: number, { target, end }: { readonly target: number | null; readonly end: number }) {
  const wanted = Math.min(source, end);
  return target !== null && target >= wanted ? null : wanted;
}

/** A group's offset in the target before and after --rewind. Null means no committed offset. */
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
  /** Groups that the source lists but the user may not describe. It is unknown whether they read the copied topics. */
  readonly hidden: readonly string[];
}

interface Wanted {
  /** The groups to copy, or null for all groups with offsets in the copied partitions. */
  readonly names: readonly string[] | null;
  /** The end offsets of the copied partitions, by `partitionKey`. */
  readonly ends: ReadonlyMap<string, number>;
  /** Whether offsets may move backwards. */
  readonly rewind: boolean;
  /** Nothing is committed. */
  readonly dryRun?: boolean;
}

type Both = Pick<Sides, "source" | "target" | "warn">;

/** With DESCRIBE on the cluster, ListGroups also returns groups that the user may not describe. */
const isHidden = (error: unknown) => isRejectedWith(error, "GROUP_AUTHORIZATION_FAILED") && error.cluster === "source";

export async function copyGroups(sides: Both, wanted: Wanted): Promise<CopiedGroups> {
  const { names, rewind, dryRun = false } = wanted;
  if (rewind && !dryRun) await copyGroups(sides, { ...wanted, dryRun: true }); // fail before any group is rewound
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
    const membership = await describeGroup(coordinator, group); // before the offsets: a leaving member commits
    const all = await offsetsOf(membership).read(coordinator, group);
    return { membership, committed: all.filter((one) => ends.has(partitionKey(one))) };
  });
  if (committed.length === 0) return { copied: { group, state: "copied", offsets: [] }, changes: [] };
  await whenReady(group);
  const { read, write } = offsetsOf(membership);
  let before: ReadonlyMap<string, number> | undefined; // from the first attempt, because a retry may see its own commit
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
    // Warn before committing, because a failed copy prints no report.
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

/**
 * An admin commit creates a classic group without a protocol type. A share group has no such sign, so it is assumed to
 * have had members.
 */
const hadMembers = ({ type, protocolType }: GroupDescription): boolean => type !== "classic" || Boolean(protocolType);

/** How a group of this type has its offsets read and written. */
export function offsetsOf({ type }: { readonly type?: string }) {
  return type === "share"
    ? { read: fetchStartOffsets, write: alterShareGroupOffsets }
    : { read: committedOf, write: commit };
}

/** Whether the target's group has an incompatible type: exactly one of the two is a share group. */
export function isOtherType({ type }: { readonly type?: string }, there: GroupDescription): boolean {
  return !isAbsent(there) && (type === "share") !== (there.type === "share");
}

/** Fetches the committed offsets, waiting for pending transactional commits. */
async function committedOf(coordinator: KafkaClient, group: string): Promise<readonly CommittedOffset[]> {
  return (await fetchOffsets(coordinator, group, { requireStable: true })).filter(({ offset }) => offset >= 0);
}

/** Omits the source's leader epochs, which would make a consumer conclude that the target's log was truncated. */
export function commit(coordinator: KafkaClient, group: string, changes: readonly CommittedOffset[]): Promise<void> {
  return commitOffsets(coordinator, group, changes).catch((error: unknown) => {
    throw isRejectedWith(error, "UNKNOWN_MEMBER_ID")
      ? new Retriable(`a member has joined ${group}`, error.fault)
      : error;
  });
}
