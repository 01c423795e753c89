/**
 * CreatePartitions, versions 0-3: adds partitions to topics. The versions differ in their encoding only, except for
 * THROTTLING_QUOTA_EXCEEDED in v3 (KIP-599).
 *
 * Needs ALTER on each topic.
 */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import { errorFields } from "../../../protocol/wire/errors.js";
import { handler } from "../api-handler-wrapper.js";
import { alterTopics } from "./create-topics-partitions-helpers.js";

export const createPartitions = handler("CreatePartitions", async (services, request, context) => {
  const { validateOnly } = request;
  const { image } = services.coordination;
  const { results, rejected } = await alterTopics(services, context, request, {
    isAllowed: (name) => context.may("alter", "topic", name),
    strictSince: 3,
    partitions: ({ name, count }) =>
      validateOnly ? 0 : Math.max(0, count - (image.topic(name)?.partitionCount ?? count)),
    command: (topics) => ({
      kind: "create-partitions",
      validateOnly,
      topics: topics.map(({ name, count, assignments }) => ({
        name,
        count,
        // The controller checks whether these brokers exist.
        assignments: assignments?.map((one) => one.brokerIds as readonly NodeId[]) ?? null,
      })),
    }),
  });
  return { body: { results: [...results.map((one) => ({ name: one.name, ...errorFields(one) })), ...rejected] } };
});
