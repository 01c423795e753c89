/**
 * AddOffsetsToTxn, versions 0-4: adds the partition of __consumer_offsets that has a group's offsets to a transaction.
 *
 *   v2  PRODUCER_FENCED; before that INVALID_PRODUCER_EPOCH
 *
 * Needs WRITE on the transactional id and READ on the group. Clients with EndTxn 5 or later do not send it: the group
 * coordinator adds the partition (KIP-890).
 */
import { coordinatorPartition } from "../../../protocol/wire/partitioning-hashes.js";
import type { AddOffsetsToTxnRequest } from "../../../protocol/wire/messages/25-add-offsets-to-txn.js";
import { OFFSETS_TOPIC } from "../../groups/offsets-topic.js";
import { handler } from "../api-handler-wrapper.js";
import type { RequestContext } from "../request-context.js";
import type { BrokerServices } from "../api-handler-dependencies.js";
import { codeOf, type AllowedError } from "./transaction-errors.js";

export const addOffsetsToTxn = handler("AddOffsetsToTxn", async (services, request, context) => {
  const error = await addOffsets(services, request, context);
  return { body: { errorCode: codeOf("addOffsetsToTxn", error, context.version) } };
});

async function addOffsets(
  { groups, transactions, coordination }: BrokerServices,
  { transactionalId, producerId, producerEpoch, groupId }: AddOffsetsToTxnRequest,
  context: RequestContext,
): Promise<"NONE" | AllowedError<"addOffsetsToTxn">> {
  if (!context.may("write", "transactional-id", transactionalId)) return "TRANSACTIONAL_ID_AUTHORIZATION_FAILED";
  if (!context.may("read", "group", groupId)) return "GROUP_AUTHORIZATION_FAILED";
  const offsets = coordination.image.topic(OFFSETS_TOPIC);
  if (offsets === null) {
    groups.find(groupId, context.connection.listener); // this creates the topic
    return "COORDINATOR_NOT_AVAILABLE";
  }
  const partition = coordinatorPartition(groupId, offsets.partitionCount);
  return await transactions.addPartitions({ transactionalId, producerId, producerEpoch }, [
    { topic: OFFSETS_TOPIC, partition },
  ]);
}
