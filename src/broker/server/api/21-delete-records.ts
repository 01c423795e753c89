/**
 * DeleteRecords, versions 0-2: advances the log start offset on every live replica before it responds. The versions
 * differ in their encoding only.
 *
 * Needs DELETE on each topic.
 */
import { errorCode } from "../../../protocol/wire/errors.js";
import { adminDeadline } from "../admin-handler-helpers.js";
import { handler } from "../api-handler-wrapper.js";

export const deleteRecords = handler("DeleteRecords", async (services, request, context) => {
  const timeoutMs = adminDeadline(request.timeoutMs);
  const topics = await Promise.all(
    request.topics.map(async ({ name, partitions }) => {
      const allowed = context.may("delete", "topic", name);
      const results = partitions.map(async ({ partitionIndex, offset: before }) => {
        const { lowWatermark, error } = allowed
          ? await services.replicas.deleteRecords({ topic: name, partition: partitionIndex }, { before, timeoutMs })
          : DENIED_PARTITION;
        return { partitionIndex, lowWatermark, errorCode: errorCode(error) };
      });
      return { name, partitions: await Promise.all(results) };
    }),
  );
  return { body: { topics } };
});

const DENIED_PARTITION = { lowWatermark: -1n, error: "TOPIC_AUTHORIZATION_FAILED" } as const;
