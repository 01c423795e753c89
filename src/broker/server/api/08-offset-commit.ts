/**
 * OffsetCommit, versions 2-10: stores the offsets up to which a group has read.
 *
 *   v2-4  the client may set the offsets' retention; later the broker does (KIP-211)
 *   v6    leader epoch of the last record that was read (KIP-320)
 *   v7    static members (KIP-345)
 *   v9    members of the consumer protocol; GROUP_ID_NOT_FOUND replaces ILLEGAL_GENERATION (KIP-848)
 *   v10   topics by id (KIP-848)
 *
 * Needs READ on the group and on each topic.
 * Not supported: versions 0 and 1, which Kafka 4 also removed (KIP-896).
 */
import type { ErrorName } from "../../../protocol/wire/errors.js";
import { handler } from "../api-handler-wrapper.js";
import { commitOffsets, commitResponse } from "./offset-commit-helpers.js";
import { namedTopic } from "./resolve-offset-request-topic.js";

export const offsetCommit = handler("OffsetCommit", async (services, request, context) => {
  const { groupId, memberId, groupInstanceId: instanceId, generationIdOrMemberEpoch: generation, topics } = request;
  if (!context.may("read", "group", groupId)) return commitResponse(topics, () => "GROUP_AUTHORIZATION_FAILED");
  const named = topics.map((topic) => namedTopic(services, context, "read", topic, 10));
  const retentionMs = context.version <= 4 && request.retentionTimeMs >= 0n ? Number(request.retentionTimeMs) : null;
  return await commitOffsets(topics, named, async (offsets) => {
    const member = { memberId, instanceId, generation, sender: context.memoryClient };
    const notFound = context.version >= 9 ? "GROUP_ID_NOT_FOUND" : "ILLEGAL_GENERATION";
    const errors = await services.groups.commitOffsets(groupId, member, offsets, { retentionMs, notFound });
    return errors.map((error) => inVersion(error, context.version));
  });
});

function inVersion(error: ErrorName, version: number): ErrorName {
  // Members of the consumer protocol need a version with member epochs.
  return version < 9 && error === "STALE_MEMBER_EPOCH" ? "UNSUPPORTED_VERSION" : error;
}
