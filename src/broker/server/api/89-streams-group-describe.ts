/**
 * StreamsGroupDescribe, versions 0-1: describes streams groups, their topologies, and their members' current and
 * target tasks (KIP-1071).
 *
 *   v1  the assignor's name (KIP-1357)
 *
 * Needs DESCRIBE on each group, and on all topics of its topology. Groups of other kinds are not found.
 * Not supported: topology descriptions (v1, KIP-1331), which require a plugin in Kafka.
 */
import { toLists } from "../../groups/streams/task-sets.js";
import { topicsOf } from "../../groups/streams/topology.js";
import { errorCode, type ErrorName } from "../../../protocol/wire/errors.js";
import { authorizedOperations, DENIED } from "../shared-authorization-checks.js";
import { handler } from "../api-handler-wrapper.js";
import type { RequestContext } from "../request-context.js";
import type { BrokerServices } from "../api-handler-dependencies.js";
import { eachGroupId } from "./multi-group-requests.js";

const DESCRIPTION_NOT_STORED = 1;

export const streamsGroupDescribe = handler("StreamsGroupDescribe", async (services, request, context) => ({
  body: {
    groups: await eachGroupId(
      services,
      // A group that is named more than once is returned once. This bounds the size of the response.
      new Set(request.groupIds),
      async (groupId) => {
        const group = await describe(services, context, groupId);
        if ("errorCode" in group) return group;
        return {
          ...group,
          ...(request.includeTopologyDescription && { topologyDescriptionStatus: DESCRIPTION_NOT_STORED }),
          ...(request.includeAuthorizedOperations && {
            authorizedOperations: authorizedOperations(context, "group", groupId),
          }),
        };
      },
    ),
  },
}));

async function describe(services: BrokerServices, context: RequestContext, groupId: string) {
  const reject = (error: ErrorName, errorMessage: string | null) => ({
    groupId,
    errorCode: errorCode(error),
    errorMessage,
  });
  if (!context.may("describe", "group", groupId)) return reject(DENIED.group.error, DENIED.group.message);
  if (groupId === "") return reject("INVALID_GROUP_ID", null);
  const described = await services.groups.streams.describe(groupId);
  if (!described.ok) return reject(described.error, null);
  if (described.value === null) return reject("GROUP_ID_NOT_FOUND", `Streams group ${groupId} not found.`);
  const { state, epoch, targetEpoch, topology, members } = described.value;
  const isHidden = topology !== null && topicsOf(topology).some((topic) => !context.may("describe", "topic", topic));
  if (isHidden)
    return reject(DENIED.topic.error, "The group uses topics that the client is not authorized to describe.");
  return {
    groupId,
    groupState: state,
    groupEpoch: epoch,
    assignmentEpoch: targetEpoch,
    assignorName: "sticky",
    topology,
    members: members.map(({ id, profile: { endpoint, ...profile }, current, target }) => ({
      ...profile,
      memberId: id,
      memberEpoch: current.epoch,
      userEndpoint: endpoint,
      assignment: toLists(current.assigned),
      targetAssignment: toLists(target),
    })),
  };
}
