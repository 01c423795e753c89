/**
 * JoinGroup, versions 0-9: a member joins its group's next generation. The response is sent when the join phase
 * completes.
 *
 *   v1  a separate rebalance timeout; before that the session timeout applies
 *   v4  a new member first receives its member id, and then joins with it (KIP-394)
 *   v5  static members (KIP-345)
 *   v7  the response has the protocol type, and may have no protocol
 *   v8  the member's reason (KIP-800), shown in the rebalance history
 *   v9  a static leader that restarts may skip the assignment (KIP-814)
 *
 * Needs READ on the group.
 */
import { joinError, type JoinResponse } from "../../groups/classic/group.js";
import { errorCode } from "../../../protocol/wire/errors.js";
import type { JoinGroupRequest } from "../../../protocol/wire/messages/11-join-group.js";
import { handler } from "../api-handler-wrapper.js";
import type { RequestContext } from "../request-context.js";
import type { BrokerServices } from "../api-handler-dependencies.js";

const NO_BYTES = new Uint8Array(0);

export const joinGroup = handler("JoinGroup", async (services, request, context) => {
  const joined = await join(services, request, context);
  return {
    body: {
      errorCode: errorCode(joined.error),
      generationId: joined.generation,
      protocolType: joined.protocolType,
      protocolName: context.version >= 7 ? joined.protocolName : (joined.protocolName ?? ""), // not nullable before v7
      leader: joined.leader,
      skipAssignment: joined.skipAssignment,
      memberId: joined.memberId,
      members: joined.members,
    },
  };
});

async function join(
  services: BrokerServices,
  request: JoinGroupRequest,
  context: RequestContext,
): Promise<JoinResponse> {
  const { groupId, memberId, groupInstanceId: instanceId, sessionTimeoutMs, protocolType, protocols } = request;
  if (!context.may("read", "group", groupId)) return joinError("GROUP_AUTHORIZATION_FAILED", "");
  const member = {
    memberId,
    instanceId,
    sessionTimeoutMs,
    rebalanceTimeoutMs: request.rebalanceTimeoutMs < 0 ? sessionTimeoutMs : request.rebalanceTimeoutMs,
    protocolType,
    protocols,
    needsId: context.version >= 4,
    maySkipAssignment: context.version >= 9,
    reason: request.reason,
    sender: context.memoryClient,
  };
  const client = { clientId: context.clientId ?? "", clientHost: `/${context.connection.remoteHost}` };
  const joined = services.groups.join(groupId, member, client);
  // The group has copied the metadata and accounted for it. Release the request's memory, which the remaining members
  // need in order to join.
  for (const protocol of protocols) Object.assign(protocol, { metadata: NO_BYTES });
  context.held?.recycle();
  context.held?.release();
  return await joined;
}
