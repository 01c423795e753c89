/**
 * AppendCopied, version 0 (Kontiki-specific): appends batches from another cluster at their original offsets, for
 * `kontiki copy`.
 *
 * Needs WRITE and ALTER on each topic: the batches keep their timestamps and compression regardless of the topic's
 * settings, and may skip offsets. They count against the client's producer_byte_rate. The next request of the
 * connection begins after the response.
 */
import { errorCode } from "../../../protocol/wire/errors.js";
import { adminDeadline } from "../admin-handler-helpers.js";
import { handler } from "../api-handler-wrapper.js";

/** From this feature level on, every replica can hold batches with fewer records than offsets. */
const COPY_LEVEL = 2;
const DENIED = { error: "TOPIC_AUTHORIZATION_FAILED", message: null, start: -1, end: -1 } as const;

export const appendCopied = handler("AppendCopied", async ({ coordination, replicas }, request, context) => {
  const { image } = coordination;
  if (image.featureLevel < COPY_LEVEL) {
    const errorMessage = `copying requires feature level ${COPY_LEVEL}, but the cluster is at level ${image.featureLevel}: finish upgrading the cluster`;
    return { body: { errorCode: errorCode("UNSUPPORTED_VERSION"), errorMessage } };
  }
  const timeoutMs = adminDeadline(request.timeoutMs);
  const outcomes = await Promise.all(
    request.partitions.map(async ({ topicId, partition, records }) => {
      const topic = image.topicById(topicId);
      if (topic == null) return { ...DENIED, error: "UNKNOWN_TOPIC_ID" } as const;
      if (!context.may("write", "topic", topic.name) || !context.may("alter", "topic", topic.name)) return DENIED;
      return replicas.appendCopied({ ref: { topicId, partition }, records }, timeoutMs);
    }),
  );
  const partitions = outcomes.map(({ error, message, start, end }) => ({
    errorCode: errorCode(error),
    errorMessage: message,
    logStartOffset: BigInt(start),
    logEndOffset: BigInt(end),
  }));
  return { body: { partitions } };
});
