/**
 * ShareGroupHeartbeat, version 1: a member of a share group joins (epoch 0), keeps its session alive, and leaves (epoch
 * -1). The response has its assignment (KIP-932). Version 0 was for early access, and Kafka has dropped it.
 *
 * Needs READ on the group, and DESCRIBE on the topics that it names.
 */
import { listed } from "../../groups/consumer/partition-sets.js";
import { reject, type Rejection } from "../../groups/member.js";
import { JOINS, LEAVES } from "../../groups/share/heartbeat.js";
import { errorFields } from "../../../protocol/wire/errors.js";
import type { ShareGroupHeartbeatRequest } from "../../../protocol/wire/messages/76-share-group-heartbeat.js";
import { DENIED } from "../shared-authorization-checks.js";
import { handler } from "../api-handler-wrapper.js";
import type { RequestContext } from "../request-context.js";

/** The length of a UUID as text. */
const MEMBER_ID_MAX_LENGTH = 36;

export const shareGroupHeartbeat = handler("ShareGroupHeartbeat", async (services, request, context) => {
  const { groupId, memberId } = request;
  const outcome =
    checkRequest(request, context) ??
    (await services.groups.share.heartbeat(groupId, {
      memberId,
      epoch: request.memberEpoch,
      clientId: context.clientId ?? "",
      clientHost: `/${context.connection.remoteHost}`,
      sender: context.memoryClient,
      rackId: request.rackId,
      topicNames: request.subscribedTopicNames,
    }));
  if (!outcome.ok) return { body: errorFields(outcome) };
  const { epoch, heartbeatIntervalMs, assignment } = outcome;
  return {
    body: {
      memberId,
      memberEpoch: epoch,
      heartbeatIntervalMs,
      assignment: assignment && { topicPartitions: listed(assignment) },
    },
  };
});

function checkRequest(request: ShareGroupHeartbeatRequest, context: RequestContext): Rejection | null {
  if (!context.may("read", "group", request.groupId)) return reject(DENIED.group.error, DENIED.group.message);
  if (request.subscribedTopicNames?.some((name) => !context.may("describe", "topic", name)) === true)
    return reject(DENIED.topic.error, DENIED.topic.message);
  const wrong = whatIsWrong(request);
  return wrong === null ? null : reject("INVALID_REQUEST", wrong);
}

/** Performs Kafka's request validation. Returns the error message, or null if the request is valid. */
function whatIsWrong(request: ShareGroupHeartbeatRequest): string | null {
  const { groupId, memberId, memberEpoch: epoch, rackId, subscribedTopicNames } = request;
  if (groupId.trim() === "") return "A group id cannot be empty.";
  if (memberId.trim() === "") return "A member id cannot be empty.";
  if (memberId.length > MEMBER_ID_MAX_LENGTH) return `A member id can have at most ${MEMBER_ID_MAX_LENGTH} characters.`;
  if (rackId?.trim() === "") return "A rack id cannot be empty.";
  if (epoch < LEAVES) return `Invalid member epoch ${epoch}.`;
  if (epoch === JOINS && (subscribedTopicNames ?? []).length === 0)
    return "A joining member must specify a subscription.";
  return null;
}
