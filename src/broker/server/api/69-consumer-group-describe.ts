/**
 * ConsumerGroupDescribe, versions 0-1: describes groups of the consumer protocol, and their members' current and target
 * assignments (KIP-848).
 *
 *   v1  each member's protocol (KIP-1099)
 *
 * Needs DESCRIBE on each group, and on all topics that its members read. Classic groups are not found: use
 * DescribeGroups for them.
 */
import type { ConsumerGroupDescription, NamedPartitions } from "../../groups/consumer/describe.js";
import { errorCode, type ErrorName } from "../../../protocol/wire/errors.js";
import { authorizedOperations, DENIED } from "../shared-authorization-checks.js";
import { handler } from "../api-handler-wrapper.js";
import type { RequestContext } from "../request-context.js";
import type { BrokerServices } from "../api-handler-dependencies.js";
import { CONSUMER_GROUPS_LEVEL } from "./68-consumer-group-heartbeat.js";
import { ASK_AGAIN, eachGroupId } from "./multi-group-requests.js";

const MEMBER_TYPES = { classic: 0, consumer: 1 };

export const consumerGroupDescribe = handler("ConsumerGroupDescribe", async (services, request, context) => ({
  body: {
    groups: await eachGroupId(services, request.groupIds, async (groupId, fits) => {
      if (!fits) return { groupId, errorCode: errorCode(ASK_AGAIN) };
      const group = await describe(services, context, groupId);
      if (!request.includeAuthorizedOperations || "errorCode" in group) return group;
      return { ...group, authorizedOperations: authorizedOperations(context, "group", groupId) };
    }),
  },
}));

async function describe(services: BrokerServices, context: RequestContext, groupId: string) {
  const reject = (error: ErrorName, errorMessage: string | null) => ({
    groupId,
    errorCode: errorCode(error),
    errorMessage,
  });
  if (services.coordination.image.featureLevel < CONSUMER_GROUPS_LEVEL) return reject("UNSUPPORTED_VERSION", null);
  if (!context.may("describe", "group", groupId)) return reject(DENIED.group.error, DENIED.group.message);
  const described = await services.groups.describeConsumer(groupId);
  if (!described.ok) return reject(described.error, null);
  const group = described.value;
  if (group === null) return reject("GROUP_ID_NOT_FOUND", `Group ${groupId} not found.`);
  const isHidden = topicsOf(group).some((topic) => !context.may("describe", "topic", topic));
  if (isHidden)
    return reject(DENIED.topic.error, "The group subscribes to topics that the client is not authorized to describe.");
  return {
    groupId,
    groupState: group.state,
    groupEpoch: group.epoch,
    assignmentEpoch: group.targetEpoch,
    assignorName: group.assignor,
    members: group.members.map((member) => ({
      memberId: member.memberId,
      instanceId: member.instanceId,
      rackId: member.rackId,
      memberEpoch: member.epoch,
      clientId: member.clientId,
      clientHost: member.clientHost,
      subscribedTopicNames: member.topicNames,
      subscribedTopicRegex: member.pattern === "" ? null : member.pattern,
      assignment: { topicPartitions: member.assigned },
      targetAssignment: { topicPartitions: member.target },
      memberType: MEMBER_TYPES[member.protocol],
    })),
  };
}

function topicsOf({ members }: ConsumerGroupDescription): readonly string[] {
  const named = (partitions: readonly NamedPartitions[]) => partitions.map(({ topicName }) => topicName);
  return members.flatMap(({ topicNames, assigned, target }) => [...topicNames, ...named(assigned), ...named(target)]);
}
