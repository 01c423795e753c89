/** All groups with their lag: offsets from the coordinators first, then the ends from the leaders, so that no lag is too small. */
import { groupBy } from "../../../platform/base/group-by.js";
import type { DescribeActivityResponse } from "../../../protocol/wire/internal/describe-activity.js";
import { ListGroupsRequest, ListGroupsResponse } from "../../../protocol/wire/messages/16-list-groups.js";
import type { GroupRow, GroupType } from "../../../protocol/reports/groups.js";
import { errorOf } from "../../../client/cluster/missing-right.js";
import { answered } from "../../../client/cluster/errors.js";
import type { KafkaClient } from "../../../client/cluster/kafka-client.js";
import { gather } from "../../../client/cluster/gather.js";
import { committedOffsets } from "../../groups/coordinator.js";
import { membershipOf } from "../../groups/members.js";
import { startOffsets } from "../../groups/share-offsets.js";
import { progress, typeOf } from "../../groups/show.js";
import { partitionOf } from "../../../client/cluster/topic-partition.js";
import type { Loaded } from "./kept.js";
import { loadLogs, type Logs } from "./logs.js";
import { COSTS, type Visit } from "./visit.js";

export const NAMED_TOPICS = 3;
/** Of a broker that has no summary, where each group takes several requests. */
const ASKED_GROUPS_MAX = 200;
const REQUESTS_PER_GROUP = 3;

type Sent = Omit<DescribeActivityResponse["groups"][number], "progress" | "progressSinceMs">;

export interface GroupLag {
  readonly row: GroupRow;
  readonly partitions: number;
  readonly topics: readonly { readonly name: string; readonly lag: number | null }[];
}

export async function groupLags(visit: Visit): Promise<readonly GroupLag[]> {
  return visit.kept(visit.memory.lags, "the lags are", await visit.key(), () => load(visit));
}

/** Records that the group has not done: those that wait, and those that it has given up on. */
export const undoneOf = ({ lag, givenUp }: GroupRow): number | null =>
  givenUp === undefined ? lag : (lag ?? 0) + givenUp;

/** Null if none is known. */
export function sumOfKnown(values: readonly (number | null)[]): number | null {
  return values.reduce<number | null>((sum, value) => (value === null ? sum : (sum ?? 0) + value), null);
}

async function load(visit: Visit): Promise<Loaded<readonly GroupLag[]>> {
  const { answers, others, costMs, isPartial } = await visit.ask({ wantsGroups: true });
  const listed = await gather(others, async ([coordinator, one]) =>
    ((await visit.at(coordinator, listGroups(visit, one))) ?? []).map((sent) => ({ coordinator, sent })),
  );
  const all = [
    ...listed,
    ...[...answers].flatMap(([coordinator, one]) => one.groups.map((sent) => ({ coordinator, sent }))),
  ];
  const logs = await loadLogs(visit, [...new Set(all.flatMap(({ sent }) => sent.topics.map(({ name }) => name)))]);
  const value = [...groupBy(all, ({ sent }) => sent.name)].flatMap(([name, parts]) => {
    const own = parts.find(({ sent }) => sent.type !== "");
    if (own === undefined) return [];
    const offsets = parts.flatMap(({ sent }) => sent.topics);
    const topics = Array.from(
      groupBy(offsets, (one) => one.name),
      ([topic, some]) => ({ name: topic, lag: sumOfKnown(some.map((one) => lagOf(one, logs.value))) }),
    );
    const { coordinator, sent } = own;
    const givenUp = parts.reduce((sum, one) => sum + (one.sent.type === "" ? one.sent.members : 0), 0); // see the declaration
    const row: GroupRow = {
      name,
      type: sent.type as GroupType, // or that of a newer broker, which is only shown
      state: sent.state,
      coordinator,
      members: sent.members,
      topics: topics.slice(0, NAMED_TOPICS).map((one) => one.name),
      topicCount: topics.length,
      lag: sumOfKnown(topics.map(({ lag }) => lag)),
      ...(givenUp > 0 && { givenUp }),
    };
    return [{ row, topics, partitions: offsets.reduce((sum, one) => sum + one.partitions.length, 0) }];
  });
  return {
    value: value.sort((a, b) => (a.row.name < b.row.name ? -1 : 1)),
    costMs: costMs + logs.costMs + all.length * COSTS.row + listed.length * REQUESTS_PER_GROUP * COSTS.request,
    isPartial: isPartial || logs.isPartial === true,
  };
}

function lagOf({ name, partitions, offsets }: Sent["topics"][number], logs: Logs): number | null {
  const log = logs.get(name);
  return sumOfKnown(
    partitions.map((partition, i) => {
      const offset = offsets[i] ?? -1;
      return progress(offset < 0 ? null : offset, log?.bounds(partition) ?? null).lag;
    }),
  );
}

/** By Kafka's APIs. */
async function listGroups(visit: Visit, coordinator: KafkaClient): Promise<readonly Sent[]> {
  const answer = await coordinator.ask(ListGroupsRequest, ListGroupsResponse, {});
  if (answer.errorCode !== 0) throw errorOf("groups", answer);
  if (answer.groups.length > ASKED_GROUPS_MAX)
    visit.note(`members and lag are known only for ${ASKED_GROUPS_MAX} groups of each broker that is not Kontiki`);
  return Promise.all(
    answer.groups.map(async ({ groupId: name, groupState: state, groupType }, i) => {
      const type = typeOf(groupType);
      const details = i < ASKED_GROUPS_MAX ? await answered(detailsOf(coordinator, name, type)) : null;
      return { name, type, state, members: 0, topics: [], ...details };
    }),
  );
}

async function detailsOf(coordinator: KafkaClient, group: string, type: string) {
  const committed =
    type === "share"
      ? await startOffsets(coordinator, group)
      : Array.from(await committedOffsets(coordinator, group), ([key, offset]) => ({ ...partitionOf(key), offset }));
  const topics = Array.from(
    groupBy(committed, ({ topic }) => topic),
    ([name, some]) => ({ name, partitions: some.map((one) => one.partition), offsets: some.map((one) => one.offset) }),
  );
  return { topics, members: (await answered(membershipOf(coordinator, group)))?.members.length ?? 0 };
}
