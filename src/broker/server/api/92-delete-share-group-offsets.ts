/**
 * DeleteShareGroupOffsets, version 0: deletes an empty share group's offsets for the given topics, so that
 * `share.auto.offset.reset` applies again (KIP-932).
 *
 * Needs DELETE on the group, and READ on each topic.
 */
import { NO_UUID } from "../../../platform/base/branded-id-types.js";
import { NO_GROUP_ID } from "../../groups/member.js";
import { errorFields } from "../../../protocol/wire/errors.js";
import { DENIED } from "../shared-authorization-checks.js";
import { handler } from "../api-handler-wrapper.js";
import { NO_TOPIC, TOPIC_DENIED } from "./91-alter-share-group-offsets.js";

export const deleteShareGroupOffsets = handler("DeleteShareGroupOffsets", async (services, request, context) => {
  const { groupId } = request;
  if (!context.may("delete", "group", groupId)) return { body: errorFields(DENIED.group) };
  if (groupId === "") return { body: errorFields(NO_GROUP_ID) };
  const topics = request.topics.map(({ topicName }) => {
    if (!context.may("read", "topic", topicName)) return { topicName, topicId: NO_UUID, rejection: TOPIC_DENIED };
    const topic = services.coordination.image.topic(topicName);
    return { topicName, topicId: topic?.id ?? NO_UUID, rejection: topic === null ? NO_TOPIC : null };
  });
  const topicIds = topics.filter(({ rejection }) => rejection === null).map(({ topicId }) => topicId);
  const deleted = await services.groups.share.deleteOffsets(groupId, topicIds);
  if (!deleted.ok) return { body: errorFields(deleted) };
  const failures = deleted.each.values();
  const responses = topics.map(({ topicName, topicId, rejection }) => {
    const failure = rejection ?? failures.next().value;
    return failure ? { topicName, ...errorFields(failure) } : { topicName, topicId };
  });
  return { body: { responses } };
});
