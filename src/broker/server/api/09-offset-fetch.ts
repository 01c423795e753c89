/**
 * OffsetFetch, versions 1-10: returns a group's committed offsets.
 *
 *   v2   null means all topics; a group-level error replaces per-partition errors
 *   v5   leader epochs (KIP-320)
 *   v7   UNSTABLE_OFFSET_COMMIT, if the client asks for it: an open transaction may still change the offset (KIP-447)
 *   v8   several groups (KIP-709)
 *   v9   member id and epoch for the consumer protocol; the epoch must be current (KIP-848)
 *   v10  topics by id (KIP-848)
 *
 * Needs DESCRIBE on each group and topic. A list of all topics omits those that the client may not describe.
 * Not supported: version 0, which Kafka 4 also removed (KIP-896).
 */
import { NO_UUID } from "../../../platform/base/branded-id-types.js";
import { noOffset, type FetchedOffset } from "../../groups/read-offsets.js";
import { errorCode, type ErrorName } from "../../../protocol/wire/errors.js";
import { LongList } from "../../../protocol/wire/long-list.js";
import { OffsetFetchResponse, type OffsetFetchRequest } from "../../../protocol/wire/messages/09-offset-fetch.js";
import type { Input } from "../../../protocol/wire/message.js";
import { handler } from "../api-handler-wrapper.js";
import type { RequestContext } from "../request-context.js";
import type { BrokerServices } from "../api-handler-dependencies.js";
import { ASK_AGAIN, eachGroup } from "./multi-group-requests.js";
import { namedTopic } from "./resolve-offset-request-topic.js";

type RequestedGroup = OffsetFetchRequest["groups"][number];
type ResponseGroup = NonNullable<Input<typeof OffsetFetchResponse>["groups"]>[number];

export const offsetFetch = handler("OffsetFetch", async (services, request, context) => {
  const { requireStable } = request;
  const fetch = (group: RequestedGroup) => fetchGroup(services, context, group, requireStable);
  if (context.version >= 8) {
    if (request.groups.length === 1) return { body: { groups: await Promise.all(request.groups.map(fetch)) } };
    const groups = new LongList<ResponseGroup>(OffsetFetchResponse, "groups", context.version);
    await eachGroup(services, request.groups, {
      idOf: ({ groupId }) => groupId,
      listsOffsets: ({ topics }) => topics === null,
      serve: async (group, fits) =>
        fits ? await fetch(group) : { groupId: group.groupId, topics: [], errorCode: errorCode(ASK_AGAIN) },
      take: (group) =>
        groups.push(
          group,
          group.topics.reduce((sum, { partitions = [] }) => sum + partitions.length, 1),
        ),
    });
    return { body: { groups: groups.finish() } };
  }
  const topics = request.topics?.map((topic) => ({ ...topic, topicId: NO_UUID })) ?? null;
  const group = await fetch({ groupId: request.groupId, topics, memberId: null, memberEpoch: -1 });
  return { body: { topics: group.topics, errorCode: group.errorCode } };
});

async function fetchGroup(
  services: BrokerServices,
  context: RequestContext,
  { groupId, topics: requested, memberId, memberEpoch }: RequestedGroup,
  requireStable: boolean,
) {
  const options = { requireStable, member: { memberId, epoch: memberEpoch } };
  const response = (error: ErrorName, topics: NonNullable<ResponseGroup["topics"]>) => ({
    groupId,
    topics,
    errorCode: errorCode(error),
  });
  const reject = (error: ErrorName) =>
    response(error, context.version >= 2 ? [] : (requested ?? []).map((topic) => withoutOffsets(topic, error)));
  if (!context.may("describe", "group", groupId)) return reject("GROUP_AUTHORIZATION_FAILED");

  if (requested === null) {
    const all = await services.groups.fetchOffsets(groupId, null, options);
    if (!all.ok) return reject(toClientError(all.error));
    const seen = all.value.filter(
      ({ topic, topicId }) =>
        (context.version < 10 || topicId !== null) && // version 10 names topics by id only
        context.could("describe", "topic", topic),
    );
    const topics = seen.map(({ topic, topicId, offsets }) => ({
      name: topic,
      topicId: topicId ?? NO_UUID,
      partitions: offsets.map(partitionResponse),
    }));
    return response("NONE", topics);
  }

  const topics = requested.map((topic) => ({ topic, ...namedTopic(services, context, "describe", topic, 10) }));
  const allowed = topics.filter(({ error }) => error === null);
  const fetched = await services.groups.fetchOffsets(
    groupId,
    allowed.map(({ name, topic }) => ({ topic: name, partitions: topic.partitionIndexes })),
    options,
  );
  if (!fetched.ok) return reject(toClientError(fetched.error));
  const found = fetched.value.values(); // one per entry of `allowed`, in order
  return response(
    "NONE",
    topics.map(({ topic, error }) => {
      if (error !== null) return withoutOffsets(topic, error);
      const partitions = found.next().value?.offsets.map(partitionResponse) ?? [];
      return { name: topic.name, topicId: topic.topicId, partitions };
    }),
  );
}

/**
 * Java consumers before 3.9 do not retry COORDINATOR_NOT_AVAILABLE here. After NOT_COORDINATOR, all versions rediscover
 * the coordinator and retry.
 */
function toClientError(error: ErrorName): ErrorName {
  return error === "COORDINATOR_NOT_AVAILABLE" ? "NOT_COORDINATOR" : error;
}

function withoutOffsets(
  { name, topicId, partitionIndexes }: NonNullable<RequestedGroup["topics"]>[number],
  error: ErrorName,
) {
  return { name, topicId, partitions: partitionIndexes.map((index) => partitionResponse(noOffset(index, error))) };
}

function partitionResponse({ partition, offset, leaderEpoch, metadata, error }: FetchedOffset) {
  return {
    partitionIndex: partition,
    committedOffset: offset,
    committedLeaderEpoch: leaderEpoch,
    metadata,
    errorCode: errorCode(error),
  };
}
