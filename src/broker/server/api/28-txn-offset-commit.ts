/**
 * TxnOffsetCommit, versions 0-5: stores a group's offsets, which take effect when the producer's transaction commits
 * (KIP-98).
 *
 *   v2  leader epoch of the last record that was read (KIP-320)
 *   v3  member id and generation: a member of an earlier generation is fenced (KIP-447)
 *   v4  TRANSACTION_ABORTABLE (KIP-890)
 *   v5  adds the group to the transaction, without AddOffsetsToTxn (KIP-890)
 *
 * Needs WRITE on the transactional id, READ on the group and on each topic.
 */
import type { ErrorName } from "../../../protocol/wire/errors.js";
import { handler } from "../api-handler-wrapper.js";
import { commitOffsets, commitResponse } from "./offset-commit-helpers.js";
import { allowedTopic } from "./resolve-offset-request-topic.js";

export const txnOffsetCommit = handler("TxnOffsetCommit", async (services, request, context) => {
  const { transactionalId, producerId, producerEpoch, groupId, memberId, generationId: generation, topics } = request;
  if (!context.may("write", "transactional-id", transactionalId))
    return commitResponse(topics, () => "TRANSACTIONAL_ID_AUTHORIZATION_FAILED");
  if (!context.may("read", "group", groupId)) return commitResponse(topics, () => "GROUP_AUTHORIZATION_FAILED");
  const named = topics.map(({ name }) => allowedTopic(context, "read", name));
  return await commitOffsets(topics, named, async (offsets) => {
    const errors = await services.groups.commitInTransaction(
      groupId,
      { memberId, instanceId: request.groupInstanceId, generation, sender: context.memoryClient },
      offsets,
      { producer: { transactionalId, producerId, producerEpoch }, addsGroup: context.version >= 5 },
    );
    return errors.map((error) => inVersion(error, context.version));
  });
});

/** Clients before version 2 treat COORDINATOR_LOAD_IN_PROGRESS as fatal (KAFKA-7296). */
function inVersion(error: ErrorName, version: number): ErrorName {
  switch (error) {
    case "COORDINATOR_LOAD_IN_PROGRESS":
      return version < 2 ? "COORDINATOR_NOT_AVAILABLE" : error;
    case "INVALID_TXN_STATE":
    case "TRANSACTION_ABORTABLE":
      return version < 4 ? "INVALID_TXN_STATE" : "TRANSACTION_ABORTABLE";
    default:
      return error;
  }
}
