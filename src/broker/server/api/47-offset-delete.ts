/**
 * OffsetDelete, version 0: deletes a group's offsets of partitions that it no longer reads (KIP-496).
 *
 * Needs DELETE on the group and READ on each topic.
 */
import { errorCode, type ErrorName } from "../../../protocol/wire/errors.js";
import { handler } from "../api-handler-wrapper.js";

export const offsetDelete = handler("OffsetDelete", async (services, request, context) => {
  const { groupId } = request;
  const reject = (error: ErrorName) => ({ body: { errorCode: errorCode(error), topics: [] } });
  if (!context.may("delete", "group", groupId)) return reject("GROUP_AUTHORIZATION_FAILED");

  const topics = request.topics.map((topic) => ({ ...topic, allowed: context.may("read", "topic", topic.name) }));
  const partitions = topics
    .filter(({ allowed }) => allowed)
    .flatMap((topic) => topic.partitions.map((one) => ({ topic: topic.name, partition: one.partitionIndex })));
  const { error, each } = await services.groups.deleteOffsets(groupId, partitions);
  if (error !== "NONE") return reject(error);

  const errors = each.values(); // one per entry of `partitions`, in order
  const errorOf = (allowed: boolean) => (allowed ? (errors.next().value ?? "NONE") : "TOPIC_AUTHORIZATION_FAILED");
  return {
    body: {
      errorCode: errorCode("NONE"),
      topics: topics.map(({ name, partitions: asked, allowed }) => ({
        name,
        partitions: asked.map(({ partitionIndex }) => ({ partitionIndex, errorCode: errorCode(errorOf(allowed)) })),
      })),
    },
  };
});
