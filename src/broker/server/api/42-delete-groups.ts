/**
 * DeleteGroups, versions 0-3: deletes groups without members, with their offsets.
 *
 *   v3  error messages, which Kafka sends only if its topology description plugin fails (KIP-1331)
 *
 * Needs DELETE on each group. A group that is named twice has one result.
 */
import { errorCode } from "../../../protocol/wire/errors.js";
import { handler } from "../api-handler-wrapper.js";
import { eachGroupId } from "./multi-group-requests.js";

export const deleteGroups = handler("DeleteGroups", async (services, request, context) => {
  const remove = async (groupId: string) =>
    context.may("delete", "group", groupId) ? await services.groups.delete(groupId) : "GROUP_AUTHORIZATION_FAILED";
  const results = await eachGroupId(services, new Set(request.groupsNames), async (groupId) => ({
    groupId,
    errorCode: errorCode(await remove(groupId)),
  }));
  return { body: { results } };
});
