/**
 * Takes a backup's consistent point: the offsets of groups and the end offset of each partition.
 *
 *   hold commits on all brokers ──▶ group offsets ──▶ topics ──▶ end offsets ──▶ release, verify the hold was unbroken
 *
 * While transaction commits are held and none is in progress, no commit marker is written. Each transaction therefore
 * has either all or none of its markers and offset commits below the end offsets. Group offsets are read before topics
 * and end offsets, so everything that a group had read or written before its commit is also below the end offsets. The
 * algorithm does not depend on clocks.
 */
import type { Uuid } from "../../platform/base/branded-id-types.js";
import { errorName } from "../../protocol/wire/errors.js";
import { SCHEMAS_TOPIC } from "../../protocol/schemas/schemas-topic-name.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { UserError, Retriable } from "../../client/cluster/errors.js";
import { didYouMeanTopic } from "../../client/cluster/similar-names.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import {
  compareMetadata,
  requireCurrentMetadata,
  requireCurrentTopics,
} from "../../client/cluster/stale-metadata-checks.js";
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";
import { type Position, positionOf, positions } from "./partition-offsets.js";
import { LONG, retryFor } from "../../client/cluster/retry.js";
import { errorOf, permissionOn, permissionFor } from "../../client/cluster/error-responses.js";
import { holdCommits } from "../../client/admin/transactions.js";
import { hasFailed } from "../../client/admin/results.js";
import { listGroups } from "../../client/admin/groups.js";
import { fetchStartOffsets } from "../../client/admin/share-groups.js";
import { fetchOffsetsOfGroups } from "../../client/admin/committed-offsets.js";
import { OFFSETS_TOPIC, type StoredGroup } from "./manifest.js";
import { isAccessError } from "./include-exclude-options.js";

const HOLD_MS = 5_000;
/** The delay between attempts, which lets the held commits complete. */
const RETRY_MS = 2_000;
/** Selects a dedicated connection, because a commit hold is tied to its connection. */
const HOLD_CONNECTION = -1;

export interface Scope {
  /** The topics to back up, or null for all. */
  readonly topics: readonly string[] | null;
  readonly groups: boolean;
  /** Whether to skip a group that the user may not describe, instead of failing the backup. */
  readonly skipsDeniedGroups: boolean;
}

export interface TopicEndOffsets {
  readonly topics: readonly { name: string; id: Uuid; partitions: number; replicas: number }[];
  readonly ends: ReadonlyMap<string, Position>;
}

export interface Point extends TopicEndOffsets {
  readonly pointMs: number;
  readonly heldMs: number;
  readonly groups: readonly StoredGroup[];
  /** The groups that are left out, since the user may not describe them. */
  readonly deniedGroups: readonly string[];
}

export const partitionsOf = (topics: readonly { name: string; partitions: number }[]): readonly TopicPartition[] =>
  topics.flatMap(({ name: topic, partitions }) =>
    Array.from({ length: partitions }, (_, i) => ({ topic, partition: i })),
  );

/** Reads topics and end offsets without holding commits, so the result is not consistent. @throws Retriable */
export async function readEndOffsets(side: ClusterClient, scope: Scope): Promise<TopicEndOffsets> {
  const topics = await topicsOf(side, scope);
  await compareMetadata(side, []);
  return { topics, ends: await positions(side, partitionsOf(topics), "end") };
}

export function takePoint(side: ClusterClient, scope: Scope): Promise<Point> {
  const { clock } = side;
  // Comparing the topics of all brokers prolongs the hold, so it normally follows the point. That fails if a topic was
  // created meanwhile, and the next attempt then compares them during the hold.
  let hasComparisonFailed = false;
  return retryFor(clock, { ...LONG, everyMs: RETRY_MS }, async () => {
    const comparesDuringHold = hasComparisonFailed;
    hasComparisonFailed = false;
    const before = await readEndOffsets(side, scope); // avoids holding commits while a partition is unavailable
    const { brokers } = side;
    await Promise.all(brokers.map((broker) => checkBuild(side, broker)));
    const holders = await Promise.all(brokers.map((id) => side.connection(id, HOLD_CONNECTION)));
    try {
      await hold(holders, -HOLD_MS); // avoids holding commits while any broker has a stuck transaction
      const beganMs = clock.nowMs();
      const held = await hold(holders, HOLD_MS);
      const pointMs = clock.wallMs();
      const read = (id: number) => side.atBroker(id, (coordinator) => groupsAt(coordinator, scope));
      const found = scope.groups ? await Promise.all(brokers.map(read)) : [];
      const topics = await (comparesDuringHold ? currentTopics : topicsOf)(side, scope);
      requireSameIds(before.topics, topics);
      const ends = await endsOf(side, partitionsOf(topics));
      if ((await hold(holders, 0)) !== held) throw new Retriable("a transaction coordinator has moved");
      const heldMs = clock.nowMs() - beganMs;
      // This check must follow the point: a leader that had been replaced by then returned an outdated end offset.
      const names = topics.map(({ name }) => name);
      await requireCurrentMetadata(side, names);
      if (!comparesDuringHold && brokers.length > 1)
        await requireAllPartitions(side, scope, topics).catch((error: unknown) => {
          hasComparisonFailed = true;
          throw error;
        });
      for (const one of partitionsOf(topics.filter(({ name }) => name === OFFSETS_TOPIC)))
        if (positionOf(before.ends, one).epoch !== positionOf(ends, one).epoch)
          throw new Retriable("a group coordinator has moved"); // its groups may be missing from all listings
      const groups = within(
        found.flatMap((one) => one.groups),
        ends,
      );
      const deniedGroups = [...new Set(found.flatMap((one) => one.rejected))].sort();
      return { pointMs, heldMs, topics, ends, groups, deniedGroups };
    } finally {
      for (const one of holders) one.close();
    }
  });
}

/** @throws Retriable if a topic was recreated: group offsets identify it only by name, and may be the old topic's */
function requireSameIds(before: TopicEndOffsets["topics"], after: TopicEndOffsets["topics"]): void {
  const ids = new Map(before.map(({ name, id }) => [name, id]));
  const recreated = after.find(({ name, id }) => (ids.get(name) ?? id) !== id);
  if (recreated !== undefined) throw new Retriable(`topic ${recreated.name} was recreated`);
}

/** The topics, including all that any broker knows. @throws Retriable */
async function currentTopics(side: ClusterClient, scope: Scope): Promise<TopicEndOffsets["topics"]> {
  const verified = await requireCurrentTopics(side, scope.topics);
  // After a lost connection, another broker than the verified one may respond.
  const topics = await topicsOf(side, scope);
  const counts = new Map(topics.map(({ id, partitions }) => [id, partitions]));
  const missing = verified.find((one) => !one.isInternal && one.partitions.length > (counts.get(one.topicId) ?? 0));
  if (missing !== undefined) throw new Retriable(`the brokers disagree about topic ${missing.name}`);
  return topics;
}

/** @throws Retriable if a broker knows a partition that is not listed, which may hold part of a transaction */
async function requireAllPartitions(
  side: ClusterClient,
  scope: Scope,
  listed: TopicEndOffsets["topics"],
): Promise<void> {
  const counts = new Map(listed.map(({ id, partitions }) => [id, partitions]));
  const added = (await currentTopics(side, scope)).find(({ id, partitions }) => partitions > (counts.get(id) ?? 0));
  if (added !== undefined) throw new Retriable(`topic ${added.name} has new partitions`);
}

/**
 * Reads the schemas topic's end offset last, so that the backup contains the schema of each of its records and a
 * restored registry does not reuse that schema's id.
 */
async function endsOf(side: ClusterClient, partitions: readonly TopicPartition[]): Promise<TopicEndOffsets["ends"]> {
  const schemas = partitions.filter(({ topic }) => topic === SCHEMAS_TOPIC);
  const ends = await positions(side, partitions, "end");
  return schemas.length === 0 ? ends : new Map([...ends, ...(await positions(side, schemas, "end"))]);
}

/** A broker that closes the connection on the hold request twice in a row does not support that request. */
async function checkBuild(side: ClusterClient, broker: number): Promise<void> {
  const ask = () => side.atBroker(broker, (client) => holdCommits(client, 0));
  if ((await ask()) === null && (await ask()) === null)
    throw new UserError(
      `broker ${broker} is not Kontiki, or runs a version that does not support backups: upgrade it first`,
    );
}

/**
 * Holds transaction commits on all brokers.
 * @param forMs 0 releases the hold, and a negative value only waits for pending markers
 * @returns the coordinator assignment, serialized for comparison
 */
async function hold(brokers: readonly KafkaClient[], forMs: number): Promise<string> {
  const responses = await Promise.all(
    brokers.map(async (broker) => {
      const response = await holdCommits(broker, forMs);
      if (response === null) throw new Retriable("a broker has closed the connection");
      if (hasFailed(response))
        throw errorOf("cannot find a consistent point", response, permissionOn(broker, "cluster", "alter"));
      return response;
    }),
  );
  const led = responses.flatMap(({ coordinated }) => coordinated);
  const covered = new Set(led.filter(({ leaderEpoch }) => leaderEpoch >= 0).map(({ partition }) => partition));
  if (responses.some(({ partitionCount }) => partitionCount !== covered.size || partitionCount !== led.length))
    throw new Retriable("cannot find a consistent point: a partition of __transaction_state has no coordinator");
  return JSON.stringify(responses.map(({ coordinated }) => coordinated));
}

async function topicsOf(side: ClusterClient, scope: Scope): Promise<TopicEndOffsets["topics"]> {
  const listed = await side.lookUp(scope.topics, 0);
  const offsets = scope.groups ? await side.lookUp([OFFSETS_TOPIC], 0) : [];
  const found: TopicEndOffsets["topics"][number][] = [];
  for (const one of [...listed.filter(({ isInternal }) => !isInternal), ...offsets]) {
    const { errorCode, topicId: id, partitions } = one;
    const name = one.name ?? "";
    if (errorName(errorCode) === "UNKNOWN_TOPIC_OR_PARTITION") {
      if (name === OFFSETS_TOPIC) continue; // no group has committed yet
      throw new UserError(
        `topic ${name} does not exist${await side.anyBroker((client) => didYouMeanTopic(client, name))}`,
      );
    }
    if (errorCode !== 0) throw errorOf(`topic ${name}`, one, permissionFor(side, "Fetch", name));
    const replicas = partitions.reduce((min, { replicaNodes }) => Math.min(min, replicaNodes.length), Infinity);
    found.push({ name, id, partitions: partitions.length, replicas });
  }
  return found.sort((a, b) => (a.name < b.name ? -1 : 1));
}

/**
 * Reads the offsets of a coordinator's groups, excluding those in open transactions. Only with DESCRIBE on the
 * cluster does ListGroups also return the groups that the user may not describe.
 */
async function groupsAt(coordinator: KafkaClient, { skipsDeniedGroups }: Scope) {
  const denied: string[] = [];
  const skip = (group: string, error: unknown): [] => {
    if (!isAccessError(error)) throw error;
    if (!skipsDeniedGroups) throw error.append("; use --if-allowed groups to skip such groups");
    denied.push(group);
    return [];
  };
  if (!(await coordinator.may("describe"))) {
    const right = permissionOn(coordinator, "cluster", "describe");
    skip("*", errorOf("cannot list all groups", { error: "CLUSTER_AUTHORIZATION_FAILED" }, right));
  }
  const listed = await listGroups(coordinator);
  const namesOf = (isShare: boolean) =>
    listed.flatMap(({ group, type }) => ((type === "share") === isShare ? [group] : []));
  const found: StoredGroup[] = await Promise.all(
    namesOf(true).map(async (group) => ({
      group,
      type: "share" as const,
      offsets: await fetchStartOffsets(coordinator, group).catch((error: unknown) => skip(group, error)),
    })),
  );
  for (const [group, offsets] of await fetchOffsetsOfGroups(coordinator, namesOf(false)))
    if (offsets instanceof UserError) skip(group, offsets);
    else found.push({ group, offsets });
  return { groups: found, rejected: denied };
}

/** Keeps only offsets of the given partitions, capped at the end offset, because a client can commit any number. */
export function within(groups: readonly StoredGroup[], ends: ReadonlyMap<string, { readonly offset: number }>) {
  return groups
    .map(({ offsets, ...group }) => ({
      ...group,
      offsets: offsets.flatMap((one) => {
        const end = ends.get(partitionKey(one))?.offset;
        return end === undefined || one.offset < 0 ? [] : [{ ...one, offset: Math.min(one.offset, end) }];
      }),
    }))
    .filter(({ offsets }) => offsets.length > 0)
    .sort((a, b) => (a.group < b.group ? -1 : 1));
}
