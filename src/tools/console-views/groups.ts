/** The console's group list, and the detail view with members, per-partition lag and lag history. */
import { groupBy } from "../../platform/base/group-by.js";
import { SPANS } from "../../platform/base/counter-history.js";
import type {
  DeliveryRange,
  GroupPartitionRow,
  GroupPartitionSort,
  GroupQuery,
  GroupRow,
  GroupSort,
  GroupsView,
  GroupView,
  MemberRow,
  ShareDeliveries,
} from "../../protocol/reports/group-view-types.js";
import type { ListQuery, Series, Span } from "../../protocol/reports/common-view-types.js";
import { fetchOffsets } from "../../client/admin/committed-offsets.js";
import {
  describeGroup,
  type GroupDescription,
  type GroupMember,
  isAbsent,
  ownersOf,
} from "../../client/admin/groups.js";
import { describeHeld, describeShareGroupOffsets, type HeldPartition } from "../../client/admin/share-groups.js";
import { isRejectedWith, Retriable } from "../../client/cluster/errors.js";
import { concurrentFlatMap } from "../../client/cluster/concurrent-flat-map.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { coordinatorOf } from "../../client/cluster/cluster-and-coordinator-discovery.js";
import { byPartition, partitionKey, partitionOf } from "../../client/cluster/topic-partition.js";
import { offsetsByKey, UnknownGroup } from "../groups/read-group-state.js";
import { sumGivenUp } from "../groups/share-discarded-record-totals.js";
import { assumptionNotes, progress } from "../groups/lag.js";
import { loadLogs, type Logs } from "./activity/topic-logs.js";
import { lagsInView } from "./activity/lag-without-transaction-markers.js";
import type { ViewCache } from "./activity/view-cache.js";
import { stepsOf, sumOfSteps } from "./activity/traffic.js";
import { COSTS, type ViewPoll, withViewPoll } from "./activity/view-poll.js";
import { groupLags, NAMED_TOPICS, sumOfKnown, undoneOf } from "./group-lag.js";
import { lagSeries } from "./lag-samples.js";
import { largest, matcher, pageOf, ROW_COST_MS, type SortKey } from "./paging.js";

const LIMITS = { members: 200, held: 100, owners: 5, ranges: 50 } as const;
const HIDDEN_MS = 10 * 60_000;

export const GROUP_SORTS: { readonly [sort in GroupSort]: SortKey<GroupRow> } = {
  lag: (row) => largest(undoneOf(row)),
  name: ({ name }) => name,
  members: ({ members }) => -members,
  state: ({ state }) => state,
};

export function groupsView(
  client: KafkaClient,
  memory: ViewCache,
  query: ListQuery<GroupSort> = {},
): Promise<GroupsView> {
  return withViewPoll(client, memory, async (visit) => {
    const matches = matcher(query);
    const rows = (await groupLags(visit)).map(({ row }) => row).filter(({ name }) => matches(name));
    visit.spend(rows.length * ROW_COST_MS);
    return { groups: pageOf(rows, GROUP_SORTS[query.sort ?? "lag"], query) };
  });
}

export const GROUP_PARTITION_SORTS: { readonly [sort in GroupPartitionSort]: SortKey<GroupPartitionRow> } = {
  lag: ({ lag }) => largest(lag),
  partition: ({ topic, partition }) => `${topic} ${String(partition).padStart(10, "0")}`,
  member: ({ members }) => members[0] ?? null,
};

/**
 * @throws UnknownGroup; Retriable if the coordinator does not respond; UserError if the user may not describe the group
 */
export async function groupView(
  client: KafkaClient,
  memory: ViewCache,
  name: string,
  query: GroupQuery = {},
): Promise<GroupView> {
  const { nodeId: coordinator } = await coordinatorOf(client, name);
  return withViewPoll(client, memory, async (visit) => {
    const at = (await visit.connections).clients.get(coordinator);
    const found = at === undefined ? null : await visit.at(coordinator, readGroup(visit, at, name));
    if (found === null)
      throw new Retriable(`broker ${coordinator}, the coordinator of group ${name}, does not respond or is loading`);
    const { membership, committed, share } = found;
    const owners = ownersOf(membership);
    const topicPartitions = [...new Set([...committed.keys(), ...owners.keys()])].map(partitionOf).sort(byPartition);
    if (topicPartitions.length === 0 && isAbsent(membership)) throw new UnknownGroup(`group ${name} does not exist`);
    const logs = await loadLogs(visit, [...new Set(topicPartitions.map(({ topic }) => topic))]);
    visit.spend(logs.costMs + 4 * COSTS.request + (topicPartitions.length + membership.members.length) * 3 * COSTS.row);
    // Member assignments can include topics that this user may not describe.
    const measured = topicPartitions
      .filter((partition) => committed.has(partitionKey(partition)) || logs.value.has(partition.topic))
      .map((partition): GroupPartitionRow => {
        const key = partitionKey(partition);
        const bounds = logs.value.get(partition.topic)?.bounds(partition.partition) ?? null;
        const state = progress(committed.get(key) ?? null, bounds, membership.type);
        const members = (owners.get(key) ?? []).slice(0, LIMITS.owners).map((one) => one.name);
        const undone = share?.lags.get(key) ?? null;
        return {
          ...partition,
          ...state,
          lag: undone === null ? state.lag : Math.min(undone, state.lag ?? undone),
          members,
        };
      });
    const { lagOf, costMs } = await lagsInView(visit, share === null ? measured : []);
    visit.spend(costMs);
    const rows = measured.map((one) => ({ ...one, lag: lagOf(one) }));
    for (const note of assumptionNotes(rows)) visit.note(note);
    const topics = [...new Set(rows.map(({ topic }) => topic))];
    const lag = sumOfKnown(rows.map((one) => one.lag));
    const matches = matcher(query);
    const listed = rows.filter(({ topic, members }) => matches(topic) || members.some(matches));
    return {
      group: {
        name,
        type: membership.type,
        state: isAbsent(membership) ? "Empty" : (membership.state ?? ""),
        coordinator,
        members: membership.members.length,
        topics: topics.slice(0, NAMED_TOPICS),
        topicCount: topics.length,
        lag,
        ...(share !== null && share.givenUp > 0 && { givenUp: share.givenUp }),
      },
      lagHistory: await lagHistory(visit, { name, rows, lag }, logs.value, query.span ?? "1h"),
      members: memberRows(membership.members, rows),
      partitions: pageOf(listed, GROUP_PARTITION_SORTS[query.sort ?? "lag"], query),
      share: share?.deliveries ?? null,
    };
  });
}

async function readGroup(visit: ViewPoll, coordinator: KafkaClient, name: string) {
  const membership = await visibleMembers(visit, coordinator, name);
  const share = membership.type === "share" ? await shareState(visit, coordinator, name) : null;
  return { membership, share, committed: share?.starts ?? offsetsByKey(await fetchOffsets(coordinator, name)) };
}

/** Brokers describe the members of a consumer, share or streams group only to users who may describe all its topics. */
async function visibleMembers(visit: ViewPoll, coordinator: KafkaClient, group: string): Promise<GroupDescription> {
  const { memory, clock } = visit;
  if (memory.hidden?.group !== group || memory.hidden.untilMs < clock.nowMs())
    try {
      return await describeGroup(coordinator, group);
    } catch (error) {
      if (!isRejectedWith(error, "TOPIC_AUTHORIZATION_FAILED")) throw error;
      memory.hidden = { group, untilMs: clock.nowMs() + HIDDEN_MS };
    }
  visit.note("the members are not shown: the group reads topics that this user is not authorized to describe");
  const [sent] = [...(await visit.ask({ wantsGroups: true, group })).answers.values()].flatMap(({ groups }) =>
    groups.filter(({ type }) => type !== null),
  );
  const type = (["share", "streams"] as const).find((one) => one === sent?.type) ?? "consumer";
  return { type, state: sent?.state ?? "Unknown", members: [] };
}

function memberRows(members: readonly GroupMember[], rows: readonly GroupPartitionRow[]): readonly MemberRow[] {
  const shown = new Map(rows.map((one) => [partitionKey(one), one]));
  const all = members.map(({ id, name, partitions, tasks = null }): MemberRow => {
    const held = partitions.flatMap((one) => shown.get(partitionKey(one)) ?? []).sort(byPartition);
    const holds = Array.from(
      groupBy(held.slice(0, LIMITS.held), ({ topic }) => topic),
      ([topic, some]) => ({ topic, partitions: some.map(({ partition }) => partition) }),
    );
    return { id, name, partitionCount: held.length, holds, lag: sumOfKnown(held.map(({ lag }) => lag)), tasks };
  });
  all.sort((a, b) => (`${a.name} ${a.id}` < `${b.name} ${b.id}` ? -1 : 1));
  return pageOf(all, ({ lag }) => largest(lag), { limit: LIMITS.members }).rows;
}

interface Measured {
  readonly name: string;
  readonly rows: readonly GroupPartitionRow[];
  readonly lag: number | null;
}

/** Queries all brokers, because a share group's progress is spread over the brokers that store its state. */
async function lagHistory(visit: ViewPoll, group: Measured, logs: Logs, spanName: Span): Promise<Series> {
  const { name, lag } = group;
  const span = SPANS[spanName];
  const read = group.rows.filter((one) => one.committed !== null || one.lag !== null);
  const topics = [...new Set(read.map(({ topic }) => topic))];
  const asked = await visit.ask({ wantsTraffic: true, wantsGroups: true, group: name, topics, span: spanName });
  visit.spend(asked.costMs);
  const times = Array.from(asked.answers.values(), (one) => one.nowMs);
  const nowMs = times.length === 0 ? visit.clock.wallMs() : Math.max(...times);
  const isWhole = read.every((one) => one.lag !== null);
  const parts = [...asked.answers.values()].flatMap((response) =>
    response.groups.filter((one) => one.topics.length > 0).map((one) => ({ ...one, nowMs: response.nowMs })),
  );
  const covered = parts.flatMap((one) => (one.progress.length > 0 ? one.topics : [])).flatMap((one) => one.partitions);
  const since = [...parts.map((one) => one.progressSinceMs), ...topics.map((one) => logs.get(one)?.ledSinceMs ?? 0)];
  const moves = {
    sinceMs: since.reduce((a, b) => Math.max(a, b), 0),
    appended: sumOfSteps([...stepsOf(asked, "recordsIn"), ...stepsOf(asked, "markers")], span, nowMs),
    committed: sumOfSteps(
      parts.map((one) => ({ nowMs: one.nowMs, values: one.progress })),
      span,
      nowMs,
    ),
  };
  const isCounted = isWhole && !asked.isPartial && covered.length >= read.length;
  return lagSeries(
    { lag, nowMs },
    span,
    isCounted ? moves : null,
    visit.memory.lagSamples.add(name, nowMs, isWhole ? lag : null),
  );
}

/** Reads a share group's offsets and in-flight records. `starts` and `lags` are keyed by `partitionKey`. */
async function shareState(visit: ViewPoll, coordinator: KafkaClient, group: string) {
  const stored = await describeShareGroupOffsets(coordinator, group);
  const { clients } = await visit.connections;
  const own = [...clients].filter(([, { broker }]) => broker.greeting.state !== null);
  if (own.length === 0) visit.note("only Kontiki brokers report in-flight records");
  const held = await concurrentFlatMap(
    own,
    async ([id, leader]) => (await visit.at(id, describeHeld(leader, group))) ?? [],
  );
  const starts = new Map(stored.map((one) => [partitionKey(one), one.offset ?? -1]));
  const lags = new Map(stored.map((one) => [partitionKey(one), one.lag]));
  for (const one of held) {
    starts.set(partitionKey(one), one.startOffset);
    lags.set(partitionKey(one), one.lag);
    if (one.deadLetterObstacle !== null) visit.note(`dead letters are not written: ${one.deadLetterObstacle}`);
  }
  const loaded = new Set(held.map(partitionKey));
  if (own.length > 0 && stored.some((one) => (one.lag ?? 0) > 0 && !loaded.has(partitionKey(one))))
    visit.note("failed deliveries in a partition are unknown until a member fetches from the partition");
  return { starts, lags, givenUp: sumGivenUp(stored).count, deliveries: own.length === 0 ? null : deliveriesOf(held) };
}

function deliveriesOf(partitions: readonly HeldPartition[]): ShareDeliveries {
  const ranges = partitions.flatMap(({ topic, partition, deliveryLimit, ranges: some }) =>
    some.map(({ first, last, state, failures, member, heldMs, lockLeftMs }): DeliveryRange => {
      return { topic, partition, first, last, state, failures, deliveryLimit, member, heldMs, lockLeftMs };
    }),
  );
  const records = (isHeld: boolean) =>
    ranges.reduce((sum, one) => sum + ((one.state === "held") === isHeld ? one.last - one.first + 1 : 0), 0);
  ranges.sort((a, b) => b.failures - a.failures || (b.heldMs ?? 0) - (a.heldMs ?? 0));
  return { held: records(true), failed: records(false), ranges: ranges.slice(0, LIMITS.ranges) };
}
