/** Reads the committed offsets of all groups for one topic. */
import { type CommittedOffset, fetchOffsetsOfGroups } from "../../client/admin/committed-offsets.js";
import { listGroups } from "../../client/admin/groups.js";
import { fetchStartOffsets } from "../../client/admin/share-groups.js";
import { withAllBrokers } from "../../client/cluster/cluster-client.js";
import { GROUPS, listAtCoordinators } from "../../client/cluster/list-across-coordinators.js";
import { nullOnError, UserError } from "../../client/cluster/errors.js";
import { silenceText } from "../../client/cluster/connection-error-messages.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";

export interface OffsetsInTopic {
  /** Offsets by group and partition, sorted by group name. Includes only groups that this user may describe. */
  readonly offsets: ReadonlyMap<string, ReadonlyMap<number, number>>;
  /** False if any coordinator did not respond. */
  readonly isComplete: boolean;
}

export async function offsetsInTopic(client: KafkaClient, topic: string): Promise<OffsetsInTopic> {
  const asking = withAllBrokers(client, async (connections) => {
    const { found, offline } = await listAtCoordinators(connections.clients, GROUPS, async (broker) => [
      await nullOnError(offsetsAt(broker)),
    ]);
    const all = found.flatMap((ofBroker) => ofBroker ?? []).sort(([a], [b]) => (a < b ? -1 : 1));
    const offsets = all.flatMap(([group, committed]) => {
      const own = committed?.filter((one) => one.topic === topic && one.offset >= 0) ?? [];
      return own.length === 0 ? [] : [[group, new Map(own.map((one) => [one.partition, one.offset]))] as const];
    });
    const isComplete =
      (silenceText(connections) ?? offline) === null && !found.includes(null) && all.every(([, some]) => some);
    return { offsets: new Map(offsets), isComplete };
  });
  return (await nullOnError(asking)) ?? { offsets: new Map(), isComplete: false };
}

/** Returns the offsets of each group on this coordinator, with null for groups whose offsets cannot be read. */
async function offsetsAt(coordinator: KafkaClient) {
  const groups = await listGroups(coordinator);
  const names = groups.filter(({ type }) => type !== "share").map(({ group }) => group);
  const found: (readonly [group: string, offsets: readonly CommittedOffset[] | null])[] = [];
  for (const [group, offsets] of await fetchOffsetsOfGroups(coordinator, names))
    found.push([group, offsets instanceof UserError ? null : offsets]);
  for (const { group, type } of groups)
    if (type === "share") found.push([group, await nullOnError(fetchStartOffsets(coordinator, group))]);
  return found;
}
