/**
 * DescribeGroups, versions 0-6: describes groups and their members.
 *
 *   v3  the client's authorized operations (KIP-430)
 *   v4  instance ids of static members (KIP-345)
 *   v6  GROUP_ID_NOT_FOUND and a message for an unknown group, instead of the state Dead (KIP-1043)
 *
 * Needs DESCRIBE on each group.
 */
import { errorCode, type ErrorName } from "../../../protocol/wire/errors.js";
import { authorizedOperations } from "../shared-authorization-checks.js";
import { handler } from "../api-handler-wrapper.js";
import type { RequestContext } from "../request-context.js";
import type { BrokerServices } from "../api-handler-dependencies.js";
import { ASK_AGAIN, eachGroupId } from "./multi-group-requests.js";

export const describeGroups = handler("DescribeGroups", async (services, request, context) => ({
  body: {
    groups: await eachGroupId(services, request.groups, async (groupId, fits) => {
      if (!fits) return { groupId, errorCode: errorCode(ASK_AGAIN) };
      const group = await describe(services, context, groupId);
      if (!request.includeAuthorizedOperations || "errorCode" in group) return group;
      return { ...group, authorizedOperations: authorizedOperations(context, "group", groupId) };
    }),
  },
}));

async function describe(services: BrokerServices, context: RequestContext, groupId: string) {
  const reject = (error: ErrorName) => ({ groupId, errorCode: errorCode(error) });
  if (!context.may("describe", "group", groupId)) return reject("GROUP_AUTHORIZATION_FAILED");
  const described = await services.groups.describe(groupId);
  if (!described.ok) return reject(described.error);
  const group = described.value;
  if (group === null) {
    const none = { groupId, groupState: "Dead" };
    if (context.version < 6) return none;
    return { ...none, errorCode: errorCode("GROUP_ID_NOT_FOUND"), errorMessage: `Group ${groupId} not found.` };
  }
  return {
    groupId,
    groupState: group.state,
    protocolType: group.protocolType,
    protocolData: group.protocolName,
    members: group.members.map((member) => ({
      memberId: member.memberId,
      groupInstanceId: member.instanceId,
      clientId: member.clientId,
      clientHost: member.clientHost,
      memberMetadata: member.metadata,
      memberAssignment: member.assignment,
    })),
  };
}
