/**
 * `kontiki dead-letters dismiss`, also the last step of a redrive: acknowledges a share group's discarded records, so
 * that they no longer count against its health.
 */
import { groupBy } from "../../platform/base/group-by.js";
import { isAbsent } from "../../client/admin/groups.js";
import {
  describeShareGroupOffsets,
  dismissGivenUp as dismissAt,
  type GivenUp,
  openGivenUp,
  type ShareOffset,
} from "../../client/admin/share-groups.js";
import { withCoordinator } from "../../client/cluster/cluster-client.js";
import { UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import type { CommandResult } from "../common/command-result.js";
import { lookUpGroup } from "../groups/read-group-state.js";
import { givenUpText, sumGivenUp } from "../groups/share-discarded-record-totals.js";
import { unknownGroup } from "../groups/list-and-describe.js";

const NOT_COUNTED = "discarded records are counted only if all brokers run a recent version of Kontiki";

export async function dismissGivenUp(client: KafkaClient, group: string): Promise<CommandResult> {
  const { membership, committed } = await lookUpGroup(client, group);
  if (isAbsent(membership) && committed.size === 0) throw await unknownGroup(client, group);
  if (membership.type !== "share")
    throw new UserError(`group ${group} is not a share group, so it has no discarded records`);
  const positions = await withCoordinator(client, group, (at) => describeShareGroupOffsets(at, group));
  if (positions.some(({ givenUp }) => givenUp === null)) throw new UserError(NOT_COUNTED);
  await dismiss(client, group, positions, (_, open) => open);
  const dismissed = sumGivenUp(positions);
  const text =
    dismissed.count === 0
      ? `group ${group} has nothing to dismiss`
      : `dismissed ${givenUpText(dismissed)}; no record or dead letter was deleted`;
  return { text, data: { group, dismissed } };
}

type Counts = Pick<GivenUp, "lettered" | "dropped">;

/**
 * @param positions the group's offsets and counters, read before the records were shown to the user
 * @param choose returns how many of a partition's records to dismiss
 */
export async function dismiss(
  client: KafkaClient,
  group: string,
  positions: readonly ShareOffset[],
  choose: (where: ShareOffset, open: Counts) => Counts,
): Promise<void> {
  const dismissals = positions.flatMap((position) => {
    const { topic, partition, givenUp } = position;
    if (givenUp === null) return [];
    const { lettered, dropped } = choose(position, openGivenUp(givenUp));
    const letteredDismissed = givenUp.letteredDismissed + lettered;
    const droppedDismissed = givenUp.droppedDismissed + dropped;
    return lettered + dropped === 0 ? [] : [{ topic, partition, letteredDismissed, droppedDismissed }];
  });
  for (const [topic, ofTopic] of groupBy(dismissals, ({ topic }) => topic))
    if (!(await withCoordinator(client, group, (coordinator) => dismissAt(coordinator, group, topic, ofTopic))))
      throw new UserError(NOT_COUNTED);
}
