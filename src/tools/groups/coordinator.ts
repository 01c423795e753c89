/** Members and committed offsets of a group, from its coordinator. */
import { errorName } from "../../protocol/wire/errors.js";
import { OffsetFetchRequest, OffsetFetchResponse } from "../../protocol/wire/messages/09-offset-fetch.js";
import { FindCoordinatorRequest, FindCoordinatorResponse } from "../../protocol/wire/messages/10-find-coordinator.js";
import { errorOf, missingRight } from "../../client/cluster/missing-right.js";
import { connectAdvertised } from "../../client/cluster/advertised.js";
import type { Address, KafkaClient } from "../../client/cluster/kafka-client.js";
import { Retriable } from "../../client/cluster/errors.js";
import { retryWhileMoving } from "../../client/cluster/retry.js";
import { partitionKey } from "../../client/cluster/topic-partition.js";
import { type Membership, membershipOf } from "./members.js";
import { startOffsets } from "./share-offsets.js";

const SEVERAL_KEYS = 4; // since these versions a request can name several groups
const SEVERAL_GROUPS = 8;
const TOPICS_BY_NAME = 9; // the last version that has names

/** Runs requests on the coordinator of the group, and runs them again for a while if that moves: they must be idempotent. */
export function withCoordinator<T>(
  client: KafkaClient,
  group: string,
  run: (coordinator: KafkaClient) => Promise<T>,
): Promise<T> {
  return retryWhileMoving(client, async () => {
    const address = await coordinatorOf(client, group);
    const coordinator = await connectAdvertised(client, address, client.timeoutMs).catch((error: unknown) => {
      throw error instanceof Retriable
        ? new Retriable(`the coordinator of group ${group} does not answer: ${error.message}`)
        : error;
    });
    try {
      return await run(coordinator);
    } finally {
      coordinator.close();
    }
  });
}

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

export async function coordinatorOf(
  client: KafkaClient,
  group: string,
): Promise<Address & { readonly nodeId: number }> {
  const answer = await client.ask(FindCoordinatorRequest, FindCoordinatorResponse, (version) =>
    version >= SEVERAL_KEYS ? { coordinatorKeys: [group] } : { key: group },
  );
  const found = answer.coordinators[0] ?? answer;
  if (errorName(found.errorCode) === "COORDINATOR_NOT_AVAILABLE")
    throw new Retriable(
      `group ${group} has no coordinator now; if this lasts, "kontiki status" shows why${found.errorMessage ? ` (${found.errorMessage})` : ""}`,
    );
  if (found.errorCode !== 0)
    throw errorOf(`the coordinator of ${group}`, found, missingRight("FindCoordinator", found.errorCode, group));
  return found;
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
