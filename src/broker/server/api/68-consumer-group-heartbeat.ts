/**
 * ConsumerGroupHeartbeat, versions 0-1: a member of the consumer protocol joins (epoch 0), keeps its session alive,
 * reports its partitions, and leaves (epoch -1; -2 for a static member that will come back). The response has its
 * assignment (KIP-848).
 *
 *   v1  subscription by regular expression; the client generates its member id (KIP-1082)
 *
 * Needs READ on the group, and DESCRIBE on the topics that it names. With a regular expression the member gets the
 * topics that it may describe.
 */
import { listed, partitionsOf } from "../../groups/consumer/partition-sets.js";
import { reject, type Rejection } from "../../groups/member.js";
import { errorCode } from "../../../protocol/wire/errors.js";
import type { ConsumerGroupHeartbeatRequest } from "../../../protocol/wire/messages/68-consumer-group-heartbeat.js";
import { DENIED } from "../shared-authorization-checks.js";
import { handler } from "../api-handler-wrapper.js";
import type { RequestContext } from "../request-context.js";
import type { BrokerServices } from "../api-handler-dependencies.js";

/** The first feature level at which all nodes can read the records of these groups. */
export const CONSUMER_GROUPS_LEVEL = 2;
const LEAVES_TEMPORARILY = -2;

export const consumerGroupHeartbeat = handler("ConsumerGroupHeartbeat", async (services, request, context) => {
  const outcome = checkRequest(services, request, context) ?? (await heartbeat(services, request, context));
  if (!outcome.ok) return { body: { errorCode: errorCode(outcome.error), errorMessage: outcome.message } };
  const { memberId, epoch, heartbeatIntervalMs, assignment } = outcome;
  return {
    body: {
      memberId,
      memberEpoch: epoch,
      heartbeatIntervalMs,
      assignment: assignment && { topicPartitions: listed(assignment) },
    },
  };
});

async function heartbeat(services: BrokerServices, request: ConsumerGroupHeartbeatRequest, context: RequestContext) {
  const member = {
    memberId: request.memberId,
    instanceId: request.instanceId,
    clientId: context.clientId ?? "",
    clientHost: `/${context.connection.remoteHost}`,
    sender: context.memoryClient,
    epoch: request.memberEpoch,
    rackId: request.rackId,
    rebalanceTimeoutMs: request.rebalanceTimeoutMs < 0 ? null : request.rebalanceTimeoutMs,
    topicNames: request.subscribedTopicNames,
    pattern: request.subscribedTopicRegex,
    assignor: request.serverAssignor,
    owned: request.topicPartitions && partitionsOf(request.topicPartitions),
    connection: context.connection.number,
  };
  return await services.groups.consumerHeartbeat(request.groupId, member, (topic) =>
    context.could("describe", "topic", topic),
  );
}

function checkRequest(
  services: BrokerServices,
  request: ConsumerGroupHeartbeatRequest,
  context: RequestContext,
): Rejection | null {
  if (services.coordination.image.featureLevel < CONSUMER_GROUPS_LEVEL)
    return reject("UNSUPPORTED_VERSION", "Not all nodes of the cluster support the consumer protocol yet.");
  const { groupId, subscribedTopicNames } = request;
  if (!context.may("read", "group", groupId)) return reject(DENIED.group.error, DENIED.group.message);
  if (subscribedTopicNames?.some((name) => !context.may("describe", "topic", name)) === true)
    return reject(DENIED.topic.error, DENIED.topic.message);
  const wrong = whatIsWrong(request, context.version);
  return wrong === null ? null : reject("INVALID_REQUEST", wrong);
}

/** Performs Kafka's request validation. Returns the error message, or null if the request is valid. */
function whatIsWrong(request: ConsumerGroupHeartbeatRequest, version: number): string | null {
  const { memberEpoch: epoch, instanceId, topicPartitions, subscribedTopicNames, subscribedTopicRegex } = request;
  if (request.groupId === "") return "A group id cannot be empty.";
  if (request.memberId === "" && (version >= 1 || epoch !== 0)) return "A member id cannot be empty.";
  if (instanceId === "") return "An instance id cannot be empty.";
  if (request.rackId === "") return "A rack id cannot be empty.";
  if (epoch < LEAVES_TEMPORARILY) return `Invalid member epoch ${epoch}.`;
  if (epoch === LEAVES_TEMPORARILY && instanceId === null)
    return "Only a static member can leave temporarily: an instance id is required.";
  if (epoch !== 0) return null;
  if (request.rebalanceTimeoutMs < 0) return "A joining member must specify a rebalance timeout.";
  if (topicPartitions === null || topicPartitions.length > 0)
    return "A joining member must send an empty list of partitions.";
  if (subscribedTopicNames === null && subscribedTopicRegex === null)
    return "A joining member must specify a subscription.";
  return null;
}
