/** `kontiki groups delete --topic`: deletes the offsets of topics that a group no longer reads (KIP-496). */
import { counted } from "../../platform/base/plurals.js";
import { groupBy } from "../../platform/base/group-by.js";
import { table } from "../../platform/base/terminal-table.js";
import { someNames } from "../../platform/format/lists.js";
import { deleteOffsets } from "../../client/admin/committed-offsets.js";
import { isAbsent } from "../../client/admin/groups.js";
import { deleteShareGroupOffsets } from "../../client/admin/share-groups.js";
import { withCoordinator } from "../../client/cluster/cluster-client.js";
import { isRejectedWith, UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { byPartition, partitionKey, partitionOf } from "../../client/cluster/topic-partition.js";
import { commandOn } from "../common/suggested-commands.js";
import type { CommandResult } from "../common/command-result.js";
import { lookUpGroup } from "./read-group-state.js";
import { protectRedriveProgress } from "./redrive-progress-group.js";
import { requireEmptyGroup } from "./reset.js";
import type { Change, TopicChoice } from "./reset-plan.js";
import { unknownGroup } from "./list-and-describe.js";

const NOTHING = "nothing was deleted";

export interface OffsetDeletion {
  readonly group: string;
  readonly isShare: boolean;
  /** Uses the format of an offset reset, so that `groups reset --undo` can restore the offsets. */
  readonly partitions: readonly Change[];
}

export async function deleteGroupOffsets(
  client: KafkaClient,
  group: string,
  topics: readonly TopicChoice[],
  { dryRun }: { readonly dryRun: boolean },
): Promise<CommandResult> {
  const plan = await planOffsetDeletion(client, group, topics);
  const { partitions } = plan;
  const rows = partitions.map(({ topic, partition, before }) => [topic, partition, before ?? "-", "-"]);
  const shown = table(["TOPIC", "PARTITION", "BEFORE", "AFTER"], rows);
  const offsets = `the offsets of ${group} in ${counted(partitions.length, "partition")}`;
  const data = { group, partitions, deleted: !dryRun };
  if (dryRun) return { text: `${shown}\n${offsets} would be deleted; ${NOTHING}`, data };
  await applyOffsetDeletion(client, plan);
  const undo = commandOn("groups reset", group, "--undo FILE", ...(plan.isShare ? ["--share"] : []));
  return { text: `${shown}\ndeleted ${offsets}; to restore them, save this output as FILE and run "${undo}"`, data };
}

/** Validates all topics first, so that nothing is deleted if a name is wrong. @throws UserError */
export async function planOffsetDeletion(
  client: KafkaClient,
  group: string,
  topics: readonly TopicChoice[],
): Promise<OffsetDeletion> {
  const { membership, committed } = await lookUpGroup(client, group);
  if (isAbsent(membership) && committed.size === 0) throw await unknownGroup(client, group);
  await protectRedriveProgress(client, group);
  const isShare = membership.type === "share";
  // A coordinator knows the subscriptions only of members that use the consumer protocol.
  if (isShare || (membership.protocolType ?? "consumer") !== "consumer")
    requireEmptyGroup(group, membership, `; ${NOTHING}`);
  const all = [...committed].map(([key, before]): Change => ({ ...partitionOf(key), before, after: null }));
  const byTopic = groupBy(all, ({ topic }) => topic);
  const chosen = topics.flatMap(({ topic, partitions }) => {
    const ofTopic = byTopic.get(topic);
    if (ofTopic === undefined) {
      const others = byTopic.size === 0 ? "" : `, only in ${someNames([...byTopic.keys()])}`;
      throw new UserError(`group ${group} has no offsets in topic ${topic}${others}; ${NOTHING}`);
    }
    if (membership.members.some((member) => member.partitions.some((one) => one.topic === topic)))
      throw stillSubscribed(group, topic).append(`; ${NOTHING}`);
    if (partitions === null) return ofTopic;
    if (isShare) throw new UserError(`a share group's offsets can only be deleted for a whole topic; ${NOTHING}`);
    const missing = partitions.find((partition) => !committed.has(partitionKey({ topic, partition })));
    if (missing !== undefined)
      throw new UserError(`group ${group} has no offset in partition ${missing} of ${topic}; ${NOTHING}`);
    return ofTopic.filter(({ partition }) => partitions.includes(partition));
  });
  return { group, isShare, partitions: [...new Set(chosen)].sort(byPartition) };
}

/** Sends one request per topic, so that an error can list the topics whose offsets were already deleted. */
export async function applyOffsetDeletion(client: KafkaClient, plan: OffsetDeletion): Promise<void> {
  const { group, isShare } = plan;
  const done: string[] = [];
  for (const [topic, partitions] of groupBy(plan.partitions, (one) => one.topic)) {
    try {
      await withCoordinator(client, group, (coordinator) =>
        isShare
          ? deleteShareGroupOffsets(coordinator, group, [topic])
          : deleteOffsets(coordinator, group, partitions, (name) => `cannot delete the offsets of ${name}`),
      );
    } catch (error) {
      const cause = isRejectedWith(error, "GROUP_SUBSCRIBED_TO_TOPIC") ? stillSubscribed(group, topic) : error;
      if (!(cause instanceof UserError) || done.length === 0) throw cause;
      throw cause.append(`; the offsets in ${someNames(done)} were deleted`);
    }
    done.push(topic);
  }
}

const stillSubscribed = (group: string, topic: string): UserError =>
  new UserError(`members of group ${group} are subscribed to ${topic}: unsubscribe or stop them first`);
