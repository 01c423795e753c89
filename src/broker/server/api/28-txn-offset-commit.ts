/**
 * TxnOffsetCommit, versions 0-6: stores a group's offsets, which take effect when the producer's transaction commits
 * (KIP-98).
 *
 *   v2  leader epoch of the last record that was read (KIP-320)
 *   v3  member id and generation: a member of an earlier generation is fenced (KIP-447)
 *   v4  TRANSACTION_ABORTABLE (KIP-890)
 *   v5  adds the group to the transaction, without AddOffsetsToTxn (KIP-890)
 *   v6  topics by id; GROUP_ID_NOT_FOUND and STALE_MEMBER_EPOCH replace ILLEGAL_GENERATION (KIP-1319)
 *
 * Needs WRITE on the transactional id, READ on the group and on each topic.
 */
import type { ErrorName } from "../../../protocol/wire/errors.js";
import { handler } from "../api-handler-wrapper.js";
import { commitOffsets, commitResponse } from "./offset-commit-helpers.js";
import { namedTopic } from "./resolve-offset-request-topic.js";

export const txnOffsetCommit = handler("TxnOffsetCommit", async (services, request, context) => {
  const { transactionalId, producerId, producerEpoch, groupId, memberId, topics } = request;
  const { groupInstanceId: instanceId, generationIdOrMemberEpoch: generation } = request;
  if (!context.may("write", "transactional-id", transactionalId))
    return commitResponse(topics, () => "TRANSACTIONAL_ID_AUTHORIZATION_FAILED");
  if (!context.may("read", "group", groupId)) return commitResponse(topics, () => "GROUP_AUTHORIZATION_FAILED");
  const named = topics.map((topic) => namedTopic(services, context, "read", topic, 6));
  return await commitOffsets(topics, named, async (offsets) => {
    const errors = await services.groups.commitInTransaction(
      groupId,
      { memberId, instanceId, generation, sender: context.memoryClient },
      offsets,
      {
        producer: { transactionalId, producerId, producerEpoch },
        addsGroup: context.version >= 5,
        notFound: context.version >= 6 ? "GROUP_ID_NOT_FOUND" : "ILLEGAL_GENERATION",
      },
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
    case "STALE_MEMBER_EPOCH":
      return version < 6 ? "ILLEGAL_GENERATION" : error;
    default:
      return error;
  }
}
