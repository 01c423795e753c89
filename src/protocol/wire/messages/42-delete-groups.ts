/**
 * DeleteGroups, Kafka protocol key 42. Deletes groups that have no members.
 *
 *   v1  throttling after the response
 *   v2  flexible
 *   v3  error messages (KIP-1331)
 */
import { array, defaults, ignorable, int16, int32, nullable, request, response, since, string, struct } from "../message.js";

export const DeleteGroupsRequest = request({ key: 42, versions: [0, 3], flexibleSince: 2 }, {
  groupsNames: array(string()),
});

export const DeleteGroupsResponse = response({ key: 42, versions: [0, 3], flexibleSince: 2 }, {
  throttleTimeMs: int32(),
  results: array(struct({
    groupId: string(),
    errorCode: int16(),
    errorMessage: ignorable(since(3, defaults(null, nullable(string())))),
  })),
});
