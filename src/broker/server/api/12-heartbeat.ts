/**
 * Heartbeat, versions 0-4: keeps a member's session alive, and informs it of a rebalance. v3 added static members
 * (KIP-345).
 *
 * Needs READ on the group.
 */
import { errorCode } from "../../../protocol/wire/errors.js";
import { handler } from "../api-handler-wrapper.js";

export const heartbeat = handler("Heartbeat", (services, request, context) => {
  const { groupId, memberId, groupInstanceId: instanceId, generationId: generation } = request;
  const error = context.may("read", "group", groupId)
    ? services.groups.heartbeat(groupId, { memberId, instanceId, generation })
    : "GROUP_AUTHORIZATION_FAILED";
  return { body: { errorCode: errorCode(error) } };
});
