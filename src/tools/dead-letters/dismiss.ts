/** `kontiki dead-letters dismiss`, and the end of a redrive: records that were given up no longer count against their group's health. */
import { groupBy } from "../../platform/base/group-by.js";
import {
  DismissGivenUpRequest,
  DismissGivenUpResponse,
  type GivenUp,
  openGivenUp,
} from "../../protocol/wire/internal/given-up.js";
import { errorOf, missingRight } from "../../client/cluster/missing-right.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { UserError } from "../../client/cluster/errors.js";
import { lookUpGroup } from "../groups/coordinator.js";
import { withCoordinator } from "../../client/cluster/cluster-client.js";
import { givenUpText, sumGivenUp } from "../groups/given-up.js";
import { isAbsent } from "../groups/members.js";
import { type SharePosition, sharePositions } from "../groups/share-offsets.js";
import { unknownGroup } from "../groups/show.js";
import type { CommandResult } from "../common/result.js";

const NOT_COUNTED = "what is given up is counted only where all brokers run a current Kontiki";

export async function dismissGivenUp(client: KafkaClient, group: string): Promise<CommandResult> {
  const { membership, committed } = await lookUpGroup(client, group);
  if (isAbsent(membership) && committed.size === 0) throw await unknownGroup(client, group);
  if (membership.type !== "share") throw new UserError(`group ${group} is no share group: it gives up on no records`);
  const positions = await withCoordinator(client, group, (at) => sharePositions(at, group));
  if (positions.some(({ givenUp }) => givenUp === null)) throw new UserError(NOT_COUNTED);
  await dismiss(client, group, positions, (_, open) => open);
  const dismissed = sumGivenUp(positions);
  const text =
    dismissed.count === 0
      ? `group ${group} has nothing to dismiss`
      : `dismissed ${givenUpText(dismissed)}; no record or letter was deleted`;
  return { text, data: { group, dismissed } };
}

type Counts = Pick<GivenUp, "lettered" | "dropped">;

/** @param positions as they were before the user saw the records. @param choose how many of a partition's. @throws UserError */
export async function dismiss(
  client: KafkaClient,
  groupId: string,
  positions: readonly SharePosition[],
  choose: (where: SharePosition, open: Counts) => Counts,
): Promise<void> {
  const partitions = positions.flatMap((one) => {
    const { topic, partition, givenUp } = one;
    if (givenUp === null) return [];
    const { lettered, dropped } = choose(one, openGivenUp(givenUp));
    const letteredDismissed = BigInt(givenUp.letteredDismissed + lettered);
    const droppedDismissed = BigInt(givenUp.droppedDismissed + dropped);
    return lettered + dropped === 0 ? [] : [{ topic, partition, letteredDismissed, droppedDismissed }];
  });
  // By topic, so that a refusal names the right that is missing.
  for (const [topic, some] of groupBy(partitions, (one) => one.topic))
    await withCoordinator(client, groupId, async (at) => {
      const answer = await at.askOwn(DismissGivenUpRequest, DismissGivenUpResponse, { groupId, partitions: some });
      if (answer === null) throw new UserError(NOT_COUNTED);
      const { errorCode } = answer;
      const right = missingRight("Fetch", errorCode, topic) + missingRight("OffsetCommit", errorCode, groupId); // at most one of them
      if (errorCode !== 0)
        throw errorOf(`cannot dismiss what group ${groupId} has given up on in ${topic}`, answer, right);
    });
}
