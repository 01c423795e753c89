/**
 * Collects a group's facts: members, offsets and rebalance history from its coordinator, and partition state from the
 * leaders.
 */
import { counted } from "../../platform/base/plurals.js";
import type { EventFilter } from "../../platform/base/cluster-event-types.js";
import { groupBy } from "../../platform/base/group-by.js";
import { coordinatorPartition } from "../../protocol/wire/partitioning-hashes.js";
import { fetchOffsets } from "../../client/admin/committed-offsets.js";
import { describeGroup, type GroupMember, isAbsent, ownersOf } from "../../client/admin/groups.js";
import { listKnownOffsets } from "../../client/admin/list-offsets.js";
import { describeHeld, describeShareGroupOffsets, type ShareOffset } from "../../client/admin/share-groups.js";
import { isAuthorized } from "../../client/cluster/authorized-operations.js";
import { Retriable } from "../../client/cluster/errors.js";
import { concurrentFlatMap } from "../../client/cluster/concurrent-flat-map.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { coordinatorOf } from "../../client/cluster/cluster-and-coordinator-discovery.js";
import { retryFor } from "../../client/cluster/retry.js";
import { visibleTopics } from "../../client/cluster/similar-names.js";
import { partitionKey, partitionOf } from "../../client/cluster/topic-partition.js";
import { UnknownGroup } from "../groups/read-group-state.js";
import { assumptionNotes, isAssumed, progress } from "../groups/lag.js";
import { lagWithoutMarkers } from "../groups/lag-without-transaction-markers.js";
import { describeMetadata } from "../../client/admin/topics.js";
import { type GroupFacts, type LocatedPartition, GRACE_PERIOD_MS, type Reading } from "./diagnosis-input-types.js";
import { inspect, locate } from "./collect-partition-facts.js";
import { rebalancesAt } from "./read-rebalance-history.js";
import type { ClusterProbe } from "./cluster-probe.js";

const OFFSETS_TOPIC = "__consumer_offsets";
/** Retries while the coordinator fails over. */
const RETRY = { forMs: 1_000, everyMs: 200 };
/**
 * Limits on lagging or leaderless partitions: `TIMED_MAX` get offset lookups by timestamp, and `INSPECTED_MAX` get a
 * full inspection.
 */
const TIMED_MAX = 1_000;
const INSPECTED_MAX = 100;
const EVENT_TOPICS_MAX = 3;
const WATCH_MS = 1_000;

export interface GroupOptions {
  /** If false, events are read only for partitions without a responsive leader. */
  readonly withTimeline: boolean;
}

/** @throws UnknownGroup, or UserError if the user may not describe the group */
export async function groupFacts(probe: ClusterProbe, group: string, options: GroupOptions): Promise<GroupFacts> {
  const asked = retryFor(probe.first.connectOptions.clock, RETRY, () => fromCoordinator(probe, group)).catch(
    (error: unknown) => {
      if (error instanceof Retriable) return error;
      throw error;
    },
  );
  const [found] = await Promise.all([asked, probe.noQuorum()]);
  if (found instanceof Retriable) return withoutCoordinator(probe, group, found.message);
  const { membership, positions, history } = found;
  const owners = ownersOf(membership);
  const keys = new Set([...positions.keys(), ...owners.keys()]);
  if (keys.size === 0 && isAbsent(membership)) throw new UnknownGroup(`group ${group} does not exist`);
  if (history === null && probe.metadataBroker.state !== null)
    probe.unknown.add("the coordinator does not report rebalances, heartbeats or commits: it may run an older build");

  const metadata = await probe.ask("metadata", async (broker) => {
    // Member assignments can include topics that this user may not describe.
    const [stored, all] = [topicsOf(positions.keys()), topicsOf(keys)];
    const visible = all.size === stored.size ? [...all] : (await visibleTopics(broker)).filter((name) => all.has(name));
    return describeMetadata(broker, visible, "with-rights");
  });
  const located = await locate(probe, metadata, (partition) => keys.has(partitionKey(partition)));
  const inLog = (one: LocatedPartition) => ({
    ...{ topic: one.topic, partition: one.partition },
    ...progress(positions.get(partitionKey(one))?.offset ?? null, one.offsets, membership.type),
  });
  const consumed = membership.type === "share" ? [] : located.map(inLog);
  const lagOf = await probe.ask("metadata", (broker) =>
    lagWithoutMarkers(broker, consumed, (id, requests) => probe.at(id, requests)),
  );
  const progressOf = (one: LocatedPartition) => {
    const { offset = null, lag = null } = positions.get(partitionKey(one)) ?? {};
    const logLag = lagOf(inLog(one));
    return { committed: offset, lag: logLag === null ? null : Math.min(logLag, lag ?? logLag) };
  };
  const weight = (one: LocatedPartition) => {
    const { committed, lag } = progressOf(one);
    if (one.offsets === null) return Number.MAX_SAFE_INTEGER;
    return committed === null
      ? Math.max(lag ?? 0, one.offsets.end - one.offsets.stable)
      : (lag ?? 0) + Math.max(0, one.offsets.start - committed);
  };
  const troubled = located.filter((one) => weight(one) > 0).sort((a, b) => weight(b) - weight(a));
  if (troubled.length > INSPECTED_MAX && options.withTimeline)
    probe.unknown.add(
      `of ${counted(troubled.length, "partition")} that lag, only the worst ${INSPECTED_MAX} were inspected`,
    );

  const withEvents = troubled.filter((one) => options.withTimeline || one.offsets === null);
  const events = [...new Set(withEvents.map((one) => one.topic))]
    .slice(0, EVENT_TOPICS_MAX)
    .map((topic) => ({ topic }));
  const hasRates = history?.members.some(({ recordsPerSecond }) => recordsPerSecond !== null) === true;
  const nowMs = history?.nowMs ?? probe.first.connectOptions.clock.wallMs();
  const joinedMs = history?.members.reduce((first, { sinceMs }) => Math.min(first, sinceMs), nowMs) ?? null;
  const [inspected, read] = await Promise.all([
    inspect(probe, { metadata, partitions: troubled.slice(0, INSPECTED_MAX), events }),
    concurrentFlatMap(
      groupBy(troubled.slice(0, TIMED_MAX), (one) => one.leader),
      async ([leader, led]) => {
        const shared = membership.type === "share" ? group : null;
        const assumed = led.filter((one) => isAssumed(progressOf(one)));
        return (
          (await probe.at(leader, (at) => fromLeader(at, led, { nowMs, shared, hasRates, assumed, joinedMs }))) ?? []
        );
      },
    ),
  ]);
  const details = new Map(inspected.partitions.map((one) => [partitionKey(one), one]));
  const ofLeaders = new Map(read);
  const untimed = new Set(troubled.slice(TIMED_MAX)); // without a timestamp lookup, records count as recent
  const readings = located.map((one): Reading => {
    const key = partitionKey(one);
    return {
      ...(details.get(key) ?? one),
      ...progressOf(one),
      givenUp: positions.get(key)?.givenUp ?? null,
      mayHaveMarkers: !isAuthorized(one.rights, "read"),
      owner: owners.get(key)?.at(-1) ?? null,
      ...(ofLeaders.get(key) ?? {
        recentFrom: untimed.has(one) ? 0 : null,
        maybeSkipped: 0,
        arriving: 0,
        inFlight: null,
      }),
    };
  });
  for (const note of assumptionNotes(readings)) probe.unknown.add(note);
  return { group, cluster: { ...inspected.cluster, nowMs }, membership, noCoordinator: null, history, readings };
}

const topicsOf = (keys: Iterable<string>) => new Set(Array.from(keys, (key) => partitionOf(key).topic));

async function fromCoordinator(probe: ClusterProbe, group: string) {
  const { nodeId } = await probe.ask("metadata", (broker) => coordinatorOf(broker, group));
  return probe.ask(nodeId, async (at) => {
    const membership = await describeGroup(at, group);
    const offsets: readonly (Pick<ShareOffset, "topic" | "partition" | "offset"> & Partial<ShareOffset>)[] =
      membership.type === "share"
        ? await describeShareGroupOffsets(at, group)
        : (await fetchOffsets(at, group)).map((one) => ({ ...one, offset: one.offset < 0 ? null : one.offset }));
    const positions = new Map(offsets.map((position) => [partitionKey(position), position]));
    const history = await rebalancesAt(at, group);
    const nameOf = distinctNames(membership.members);
    return {
      positions,
      membership: {
        ...membership,
        members: membership.members.map((one) => ({ ...one, name: nameOf(one.id, one.name) })),
      },
      history: history && {
        ...history,
        members: history.members.map((one) => ({ ...one, member: nameOf(one.memberId, one.member) })),
      },
    };
  });
}

/** Distinguishes members that share a client id and host by the end of the member id, which appears in their logs. */
function distinctNames(members: readonly GroupMember[]): (memberId: string, name: string) => string {
  const alike = groupBy(members, ({ name }) => name);
  return (memberId, name) => ((alike.get(name)?.length ?? 0) > 1 ? `${name} (…${memberId.slice(-6)})` : name);
}

async function withoutCoordinator(probe: ClusterProbe, group: string, why: string): Promise<GroupFacts> {
  const names = probe.maySeeCluster ? [OFFSETS_TOPIC] : [];
  const metadata = await probe.ask("metadata", (broker) => describeMetadata(broker, names, "with-rights"));
  const count = metadata.topics[0]?.partitions.length ?? 0;
  const partitions = await locate(probe, metadata, (one) => one.partition === coordinatorPartition(group, count));
  const events = partitions.map(({ topic, partition }): EventFilter => ({ topic, partition }));
  const { cluster, partitions: inspected } = await inspect(probe, { metadata, partitions, events });
  const partition = inspected[0] ?? null;
  return { group, cluster, membership: null, noCoordinator: { why, partition }, history: null, readings: [] };
}

interface LeaderQuestion {
  readonly nowMs: number;
  /** The group, if it is a share group. */
  readonly shared: string | null;
  /** Whether the members' consumption rates are known. Produce rates are sampled only in that case. */
  readonly hasRates: boolean;
  /** The partitions with records and no committed offset. */
  readonly assumed: readonly LocatedPartition[];
  /** When the oldest member joined. */
  readonly joinedMs: number | null;
}

async function fromLeader(
  leader: KafkaClient,
  led: readonly LocatedPartition[],
  { nowMs, shared, hasRates, assumed, joinedMs }: LeaderQuestion,
) {
  const recent = await listKnownOffsets(leader, led, nowMs - GRACE_PERIOD_MS);
  const joined = joinedMs === null || assumed.length === 0 ? null : await listKnownOffsets(leader, assumed, joinedMs);
  const old = led.filter((one) => hasRates && recent.get(partitionKey(one)) === -1);
  const watched = old.length === 0 ? null : await growthOf(leader, old);
  const inFlight = shared === null ? null : await describeHeld(leader, shared);
  const held = new Map(inFlight?.map((partition) => [partitionKey(partition), partition]));
  return led.map((one) => {
    const key = partitionKey(one);
    const { start = 0, end } = one.offsets ?? {};
    const inLog = (from?: number) =>
      from === undefined || end === undefined ? null : from < 0 ? end : Math.min(from, end);
    const recentFrom = inLog(recent.get(key));
    const maybeSkipped = (inLog(joined?.get(key)) ?? start) - start;
    const arriving = watched?.get(key) ?? (((end ?? 0) - (recentFrom ?? end ?? 0)) * 1_000) / GRACE_PERIOD_MS;
    return [key, { recentFrom, maybeSkipped, arriving, inFlight: held.get(key) ?? null }] as const;
  });
}

/**
 * Measures records per second by sampling the end offsets. Needed when producers write old timestamps, as in a replay.
 */
async function growthOf(
  leader: KafkaClient,
  partitions: readonly LocatedPartition[],
): Promise<ReadonlyMap<string, number>> {
  const before = await listKnownOffsets(leader, partitions, "latest");
  await leader.connectOptions.clock.sleep(WATCH_MS);
  const after = await listKnownOffsets(leader, partitions, "latest");
  return new Map([...after].map(([key, end]) => [key, ((end - (before.get(key) ?? end)) * 1_000) / WATCH_MS]));
}
