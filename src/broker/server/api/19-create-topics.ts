/**
 * CreateTopics, versions 2-7.
 *
 *   v4  -1 for the default number of partitions and replicas (KIP-464)
 *   v5  the response has the topic's effective settings (KIP-525)
 *   v6  THROTTLING_QUOTA_EXCEEDED (KIP-599)
 *   v7  topic ids
 *
 * Needs CREATE on the cluster or on each topic. The settings are returned with DESCRIBE_CONFIGS on the topic.
 */
import { NO_UUID, type NodeId } from "../../../platform/base/branded-id-types.js";
import type { AdminResult } from "../../../controller/coordination/admin-command-types.js";
import { errorCode, errorFields } from "../../../protocol/wire/errors.js";
import type { Outcome } from "../admin-handler-helpers.js";
import type { BrokerServices } from "../api-handler-dependencies.js";
import { handler } from "../api-handler-wrapper.js";
import { CONFIG_SOURCE } from "../config-codes.js";
import { alterTopics } from "./create-topics-partitions-helpers.js";

const FIRST_BROKERS_MS = 10_000;
const POLL_MS = 100;

export const createTopics = handler("CreateTopics", async (services, request, context) => {
  const { validateOnly } = request;
  const defaultPartitions = services.settings.number("num.partitions");
  const mayCreateAll = context.could("create", "cluster");
  if (!validateOnly && request.topics.some((one) => one.replicationFactor === -1 && one.assignments.length === 0))
    await awaitFirstBrokers(services, Math.min(FIRST_BROKERS_MS, request.timeoutMs / 2));
  const { results, rejected, sharedConfigs } = await alterTopics(services, context, request, {
    isAllowed: (name) => mayCreateAll || context.may("create", "topic", name),
    strictSince: 6,
    partitions: ({ numPartitions, assignments }) =>
      validateOnly ? 0 : assignments.length || (numPartitions > 0 ? numPartitions : defaultPartitions),
    command: (topics) => ({
      kind: "create-topics",
      validateOnly,
      sharesConfigs: true,
      topics: topics.map((topic) => ({
        name: topic.name,
        partitions: topic.numPartitions,
        replicationFactor: topic.replicationFactor,
        assignments: topic.assignments.map((one) => ({
          partition: one.partitionIndex,
          brokers: one.brokerIds as readonly NodeId[],
        })), // the controller checks whether these brokers exist
        configs: topic.configs,
      })),
    }),
  });
  const decided = results.map((result) => ({
    name: result.name,
    topicId: result.topicId ?? NO_UUID,
    ...errorFields(result),
    ...(context.could("describe-configs", "topic", result.name) ? shapeOf(result, sharedConfigs) : HIDDEN),
  }));
  return { body: { topics: [...decided, ...rejected] } };
});

/** The nodes of a new cluster start within moments of each other, and clients do not retry this request's error. */
async function awaitFirstBrokers({ world, coordination, settings }: BrokerServices, waitMs: number): Promise<void> {
  const isWaiting = () => {
    const [factor] = settings.layers("default.replication.factor");
    return factor?.source === "default" && coordination.image.brokers().length < Number(factor.value);
  };
  for (let waitedMs = 0; waitedMs < waitMs && isWaiting(); waitedMs += POLL_MS) await world.clock.sleep(POLL_MS);
}

/** Omits the partition count and replication factor, which default to -1. */
const HIDDEN = { topicConfigErrorCode: errorCode("TOPIC_AUTHORIZATION_FAILED") };

function shapeOf(result: Outcome, shared: AdminResult["configs"] = []) {
  return {
    numPartitions: result.partitionCount ?? -1,
    replicationFactor: result.replicationFactor ?? -1,
    configs: (result.configs ?? (result.error === "NONE" ? shared : [])).map((config) => ({
      name: config.name,
      value: config.value,
      configSource: CONFIG_SOURCE[config.isDefault ? (config.source ?? "default") : "topic"],
    })),
  };
}
