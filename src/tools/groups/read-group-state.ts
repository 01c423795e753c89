/** Reads the description and offsets of a group of any type from its coordinator. */
import { type CommittedOffset, fetchOffsets } from "../../client/admin/committed-offsets.js";
import { describeGroup, type GroupDescription } from "../../client/admin/groups.js";
import { fetchStartOffsets } from "../../client/admin/share-groups.js";
import { withCoordinator } from "../../client/cluster/cluster-client.js";
import { UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { partitionKey } from "../../client/cluster/topic-partition.js";

export class UnknownGroup extends UserError {}

export interface GroupState {
  readonly membership: GroupDescription;
  /** The committed offsets, or a share group's start offsets, by `partitionKey`. */
  readonly committed: ReadonlyMap<string, number>;
}

export function lookUpGroup(client: KafkaClient, group: string): Promise<GroupState> {
  return withCoordinator(client, group, (coordinator) => readGroup(coordinator, group));
}

export async function readGroup(coordinator: KafkaClient, group: string): Promise<GroupState> {
  const membership = await describeGroup(coordinator, group);
  return { membership, committed: offsetsByKey(await offsetsOfGroup(coordinator, group, membership.type)) };
}

export const offsetsOfGroup = (coordinator: KafkaClient, group: string, type: GroupDescription["type"]) =>
  type === "share" ? fetchStartOffsets(coordinator, group) : fetchOffsets(coordinator, group);

export const offsetsByKey = (offsets: readonly CommittedOffset[]): ReadonlyMap<string, number> =>
  new Map(offsets.map((committed) => [partitionKey(committed), committed.offset]));
