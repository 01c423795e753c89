/** Members and committed offsets of a group, from its coordinator. */
import { OffsetFetchRequest, OffsetFetchResponse } from "../../protocol/wire/messages/09-offset-fetch.js";
import { errorOf, missingRight } from "../../client/cluster/missing-right.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { withCoordinator } from "../../client/cluster/cluster-client.js";
import { partitionKey } from "../../client/cluster/topic-partition.js";
import { type Membership, membershipOf } from "./members.js";
import { startOffsets } from "./share-offsets.js";

const SEVERAL_GROUPS = 8; // since this version a request can name several groups
const TOPICS_BY_NAME = 9; // the last version that has names

/** Members and committed offsets of a group; of a share group, its start offsets. */
export function lookUpGroup(
  client: KafkaClient,
  group: string,
): Promise<{ readonly membership: Membership; readonly committed: ReadonlyMap<string, number> }> {
  return withCoordinator(client, group, async (coordinator) => {
    const membership = await membershipOf(coordinator, group);
    if (membership.type !== "share") return { membership, committed: await committedOffsets(coordinator, group) };
    const offsets = await startOffsets(coordinator, group);
    return { membership, committed: new Map(offsets.map((one) => [partitionKey(one), one.offset])) };
  });
}

export async function committedOffsets(coordinator: KafkaClient, group: string): Promise<ReadonlyMap<string, number>> {
  const question = (version: number) =>
    version >= SEVERAL_GROUPS ? { groups: [{ groupId: group, topics: null }] } : { groupId: group, topics: null };
  const answer = await coordinator.ask(OffsetFetchRequest, OffsetFetchResponse, question, TOPICS_BY_NAME);
  const found = answer.groups[0] ?? answer;
  if (found.errorCode !== 0)
    throw errorOf(`offsets of ${group}`, found, missingRight("OffsetFetch", found.errorCode, group));
  const offsets = new Map<string, number>();
  for (const { name: topic, partitions } of found.topics)
    for (const { partitionIndex: partition, committedOffset } of partitions)
      offsets.set(partitionKey({ topic, partition }), Number(committedOffset));
  return offsets;
}
