/**
 * SyncGroup, versions 0-5: the group's leader sends all assignments, and each member receives its own.
 *
 *   v3  static members (KIP-345)
 *   v5  the member sends the expected protocol; a mismatch is an error (KIP-559)
 *
 * Needs READ on the group.
 */
import { syncError } from "../../groups/classic/group.js";
import { errorCode } from "../../../protocol/wire/errors.js";
import { handler } from "../api-handler-wrapper.js";

export const syncGroup = handler("SyncGroup", async (services, request, context) => {
  const { groupId, protocolType, protocolName } = request;
  const member = {
    memberId: request.memberId,
    instanceId: request.groupInstanceId,
    generation: request.generationId,
    sender: context.memoryClient,
    protocolType,
    protocolName,
    assignments: new Map(request.assignments.map(({ memberId, assignment }) => [memberId, assignment])),
  };
  const synced = context.may("read", "group", groupId)
    ? await services.groups.sync(groupId, member)
    : syncError("GROUP_AUTHORIZATION_FAILED");
  return {
    body: {
      errorCode: errorCode(synced.error),
      protocolType: synced.protocolType,
      protocolName: synced.protocolName,
      assignment: synced.assignment,
    },
  };
});
