/**
 * LeaveGroup, versions 0-5: removes members from a group, which then rebalances.
 *
 *   v3  several members, with per-member errors; removal of a static member by instance id (KIP-345)
 *   v5  the members' reasons (KIP-800), shown in the rebalance history
 *
 * Needs READ on the group.
 */
import { errorCode } from "../../../protocol/wire/errors.js";
import { handler } from "../api-handler-wrapper.js";

export const leaveGroup = handler("LeaveGroup", (services, request, context) => {
  const { groupId } = request;
  if (!context.may("read", "group", groupId))
    return { body: { errorCode: errorCode("GROUP_AUTHORIZATION_FAILED"), members: [] } };
  if (context.version < 3) {
    const { error, each } = services.groups.leave(groupId, [{ memberId: request.memberId, instanceId: null }]);
    return { body: { errorCode: errorCode(each[0] ?? error), members: [] } };
  }
  const { error, each } = services.groups.leave(
    groupId,
    request.members.map(({ memberId, groupInstanceId: instanceId, reason }) => ({ memberId, instanceId, reason })),
  );
  const members = each.map((one, i) => ({
    memberId: request.members[i]?.memberId ?? "",
    groupInstanceId: request.members[i]?.groupInstanceId ?? null,
    errorCode: errorCode(one),
  }));
  return { body: { errorCode: errorCode(error), members } };
});
