/** The consumer group whose offsets record which of a share group's dead letters were redriven. */
import { UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { commandOn } from "../common/suggested-commands.js";
import { lookUpGroup } from "./read-group-state.js";

const PREFIX = "kontiki-redrive.";

export const progressGroup = (group: string): string => PREFIX + group;

/**
 * The progress group never has members, so it looks unused.
 * @param deleted the groups that the same command deletes
 * @throws UserError if the group stores the redrive progress of a share group that still exists
 */
export async function protectRedriveProgress(
  client: KafkaClient,
  group: string,
  deleted: readonly string[] = [],
): Promise<void> {
  const owner = group.slice(PREFIX.length);
  if (!group.startsWith(PREFIX) || owner === "" || deleted.includes(owner)) return;
  if ((await lookUpGroup(client, owner)).membership.type !== "share") return;
  throw new UserError(
    `group ${group} records which dead letters of ${owner} were redriven, and without it finished jobs would run again. Delete it together with ${owner}, or repeat the dead letters with "${commandOn("groups reset", group, "--to earliest")}"; nothing was deleted`,
  );
}
