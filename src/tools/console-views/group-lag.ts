/**
 * Computes every group's lag for the console and `kontiki top`, and the cause for the groups with the highest lag.
 * Committed offsets are read before end offsets, so lag is never underestimated.
 */
import { counted } from "../../platform/base/plurals.js";
import { groupBy } from "../../platform/base/group-by.js";
import type { GroupRow, GroupType } from "../../protocol/reports/group-view-types.js";
import type { LaggingGroup } from "../../protocol/reports/cluster-overview-types.js";
import type { GroupSummary } from "../../client/admin/describe-broker-activity.js";
import { describeGroup, listGroups } from "../../client/admin/groups.js";
import { nullOnError } from "../../client/cluster/errors.js";
import { concurrentFlatMap } from "../../client/cluster/concurrent-flat-map.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { partitionKey } from "../../client/cluster/topic-partition.js";
import { lagReasons } from "../explain/explain.js";
import { offsetsOfGroup } from "../groups/read-group-state.js";
import { progress } from "../groups/lag.js";
import { type Lagging, mayBeMarkers } from "../groups/lag-without-transaction-markers.js";
import type { Loaded } from "./activity/cost-cache.js";
import { loadLogs, type Logs } from "./activity/topic-logs.js";
import { lagsInView } from "./activity/lag-without-transaction-markers.js";
import type { GroupLag } from "./activity/view-cache.js";
import { responseWithin, COSTS, type ViewPoll } from "./activity/view-poll.js";

export const NAMED_TOPICS = 3;
/**
 * The maximum number of groups queried on a broker without DescribeActivity, where each group takes several requests.
 */
const ASKED_GROUPS_MAX = 200;
const REQUESTS_PER_GROUP = 3;
/** Diagnosing lag may require sampling offsets for one second. */
const REASONS_WAIT_MS = 1_500;
/** A view that has already taken this long, for example because of a frozen broker, uses the cached lag reasons. */
const LATE_MS = 600;
const REQUESTS_PER_REASON = 15;
const PARTITION_COST_MS = 0.05;

type GroupOffsets = Omit<GroupSummary, "progress" | "progressSinceMs">;

export async function groupLags(visit: ViewPoll): Promise<readonly GroupLag[]> {
  return visit.cached(visit.memory.lags, "consumer lag is", await visit.key(), () => load(visit));
}

/** The number of unprocessed records: the lag plus the discarded records. */
export const undoneOf = ({ lag, givenUp }: GroupRow): number | null =>
  givenUp === undefined ? lag : (lag ?? 0) + givenUp;

/** Sums the non-null values. Returns null if there are none. */
export function sumOfKnown(values: readonly (number | null)[]): number | null {
  return values.reduce<number | null>((sum, value) => (value === null ? sum : (sum ?? 0) + value), null);
}

async function load(visit: ViewPoll): Promise<Loaded<readonly GroupLag[]>> {
  const { answers: responses, others, costMs, isPartial } = await visit.ask({ wantsGroups: true });
  const listed = await concurrentFlatMap(others, async ([coordinator, one]) =>
    ((await visit.at(coordinator, summariesAt(visit, one))) ?? []).map((summary) => ({ coordinator, summary })),
  );
  const all = [
    ...listed,
    ...[...responses].flatMap(([coordinator, one]) => one.groups.map((summary) => ({ coordinator, summary }))),
  ];
  const logs = await loadLogs(visit, [
    ...new Set(all.flatMap(({ summary }) => summary.topics.map(({ name }) => name))),
  ]);
  // Brokers compute a share group's lag, and already exclude transaction markers.
  const consuming = all.filter(({ summary }) => summary.type !== null && summary.type !== "share");
  const short = consuming.flatMap(({ summary }) =>
    summary.topics.flatMap((one) => lagsOf(one, logs.value).filter(mayBeMarkers)),
  );
  const markers = await lagsInView(visit, short);
  const value = [...groupBy(all, ({ summary }) => summary.name)].flatMap(([name, parts]) => {
    const own = parts.find(({ summary }) => summary.type !== null);
    if (own === undefined) return [];
    const lagOf = own.summary.type === "share" ? ({ lag }: Lagging) => lag : markers.lagOf;
    const offsets = parts.flatMap(({ summary }) => summary.topics);
    const topics = Array.from(
      groupBy(offsets, (one) => one.name),
      ([topic, some]) => ({ name: topic, lag: sumOfKnown(some.flatMap((one) => lagsOf(one, logs.value).map(lagOf))) }),
    );
    const { coordinator, summary } = own;
    const givenUp = parts.reduce((sum, one) => sum + one.summary.givenUp, 0);
    const row: GroupRow = {
      name,
      type: summary.type as GroupType, // an unknown type from a newer broker is only displayed
      state: summary.state,
      coordinator,
      members: summary.members,
      topics: topics.slice(0, NAMED_TOPICS).map((one) => one.name),
      topicCount: topics.length,
      lag: sumOfKnown(topics.map(({ lag }) => lag)),
      ...(givenUp > 0 && { givenUp }),
    };
    return [{ row, topics, partitions: offsets.reduce((sum, one) => sum + one.partitions.length, 0) }];
  });
  return {
    value: value.sort((a, b) => (a.row.name < b.row.name ? -1 : 1)),
    costMs:
      costMs +
      logs.costMs +
      markers.costMs +
      all.length * COSTS.row +
      listed.length * REQUESTS_PER_GROUP * COSTS.request,
    isPartial: isPartial || logs.isPartial === true,
  };
}

function lagsOf({ name, partitions, offsets }: GroupOffsets["topics"][number], logs: Logs): readonly Lagging[] {
  const log = logs.get(name);
  return partitions.map((partition, i) => {
    const { end, lag } = progress(offsets[i] ?? null, log?.bounds(partition) ?? null);
    return { topic: name, partition, end, lag };
  });
}

/** Builds group summaries with standard Kafka APIs, for a broker without DescribeActivity. */
async function summariesAt(visit: ViewPoll, coordinator: KafkaClient): Promise<readonly GroupOffsets[]> {
  const groups = await listGroups(coordinator, "groups");
  if (groups.length > ASKED_GROUPS_MAX)
    visit.note(`members and lag are shown for at most ${ASKED_GROUPS_MAX} groups per non-Kontiki broker`);
  return Promise.all(
    groups.map(async ({ group: name, state, type }, i) => {
      const details = i < ASKED_GROUPS_MAX ? await nullOnError(detailsOf(coordinator, name, type)) : null;
      return { name, type, state, members: 0, givenUp: 0, topics: [], ...details };
    }),
  );
}

async function detailsOf(coordinator: KafkaClient, group: string, type: GroupType) {
  const committed = await offsetsOfGroup(coordinator, group, type);
  const members = (await nullOnError(describeGroup(coordinator, group)))?.members ?? [];
  const assigned = members.flatMap(({ partitions }) => partitions.map((one) => ({ ...one, offset: -1 })));
  const read = type === "share" ? committed.filter(({ offset }) => offset >= 0) : [...assigned, ...committed];
  const topics = Array.from(
    groupBy(new Map(read.map((one) => [partitionKey(one), one])).values(), ({ topic }) => topic),
    ([name, some]) => ({ name, partitions: some.map((one) => one.partition), offsets: some.map((one) => one.offset) }),
  );
  return { topics, members: members.length };
}

/** Adds the brief cause from `kontiki explain` to each group, if it is available in time. */
export async function withReasons(
  visit: ViewPoll,
  groups: readonly GroupLag[],
  { quick }: { readonly quick: boolean },
): Promise<readonly LaggingGroup[]> {
  const isLate = quick || visit.clock.nowMs() - visit.beganMs > LATE_MS;
  const reasons = groups.length === 0 || isLate ? visit.memory.reasons.last : await reasonsOf(visit, groups);
  return groups.map(({ row }) => {
    const found = reasons?.get(row.name);
    if (row.givenUp === undefined) return { ...row, reason: found?.brief ?? (row.members === 0 ? "no members" : null) };
    const other =
      found === undefined || ["healthy", "records-given-up"].includes(found.cause) ? "" : `; ${found.brief}`;
    return { ...row, reason: `${counted(row.givenUp, "record")} discarded${other}` };
  });
}

function reasonsOf(visit: ViewPoll, groups: readonly GroupLag[]) {
  const { client, clock, memory } = visit;
  return visit.cached(memory.reasons, null, "", async () => {
    const names = groups.map(({ row }) => row.name);
    const found = await responseWithin(clock, REASONS_WAIT_MS, nullOnError(lagReasons(client, names)));
    const partitions = groups.reduce((sum, one) => sum + one.partitions, 0);
    return {
      value: found ?? new Map(),
      costMs: groups.length * REQUESTS_PER_REASON * COSTS.request + partitions * PARTITION_COST_MS,
    };
  });
}
