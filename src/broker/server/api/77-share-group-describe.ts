/**
 * ShareGroupDescribe, version 1: describes share groups, and their members' assignments (KIP-932).
 *
 * Needs DESCRIBE on each group, and on all topics that its members read. Groups of other kinds are not found. A group
 * that is named twice is described once.
 */
import { NO_GROUP_ID } from "../../groups/member.js";
import type { ShareGroupDescription } from "../../groups/share/describe.js";
import { errorFields } from "../../../protocol/wire/errors.js";
import { authorizedOperations, DENIED } from "../shared-authorization-checks.js";
import { handler } from "../api-handler-wrapper.js";
import type { RequestContext } from "../request-context.js";
import type { BrokerServices } from "../api-handler-dependencies.js";
import { eachGroupId } from "./multi-group-requests.js";

const HIDDEN = {
  error: DENIED.topic.error,
  message: "The group subscribes to topics that the client is not authorized to describe.",
};

export const shareGroupDescribe = handler("ShareGroupDescribe", async (services, request, context) => ({
  body: {
    groups: await eachGroupId(services, new Set(request.groupIds), async (groupId) => {
      const group = await describe(services, context, groupId);
      if (!request.includeAuthorizedOperations || "errorCode" in group) return group;
      return { ...group, authorizedOperations: authorizedOperations(context, "group", groupId) };
    }),
  },
}));

async function describe(services: BrokerServices, context: RequestContext, groupId: string) {
  if (!context.may("describe", "group", groupId)) return { groupId, ...errorFields(DENIED.group) };
  if (groupId === "") return { groupId, ...errorFields(NO_GROUP_ID) };
  const group = await services.groups.share.describe(groupId);
  if (!group.ok) return { groupId, ...errorFields(group) };
  if (topicsOf(group).some((topic) => !context.may("describe", "topic", topic)))
    return { groupId, ...errorFields(HIDDEN) };
  return {
    groupId,
    groupState: group.state,
    groupEpoch: group.epoch,
    assignmentEpoch: group.targetEpoch,
    assignorName: group.assignor,
    members: group.members.map((member) => ({
      memberId: member.memberId,
      rackId: member.rackId,
      memberEpoch: member.epoch,
      clientId: member.clientId,
      clientHost: member.clientHost,
      subscribedTopicNames: member.topicNames,
      assignment: { topicPartitions: member.assigned },
    })),
  };
}

function topicsOf({ members }: ShareGroupDescription): readonly string[] {
  const names = members.flatMap(({ topicNames, assigned }) => [...topicNames, ...assigned.map((one) => one.topicName)]);
  return [...new Set(names)];
}
