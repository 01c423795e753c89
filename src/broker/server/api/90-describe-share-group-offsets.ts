/**
 * DescribeShareGroupOffsets, versions 0-1: the start offsets of share groups, below which every record is done
 * (KIP-932).
 *
 *   v1  the lag (KIP-1226)
 *
 * A Kontiki-specific tagged field requests the counts of records whose delivery was given up.
 *
 * Needs DESCRIBE on each group and topic. A client that asks for all topics of a group gets those that it may describe.
 */
import { NO_UUID } from "../../../platform/base/branded-id-types.js";
import type { ShareTopicOffsets } from "../../groups/share/describe-group-offsets.js";
import { errorFields } from "../../../protocol/wire/errors.js";
import { givenUpToWire, NONE_GIVEN_UP } from "../../../protocol/wire/internal/undeliverable-share-record-counts.js";
import type { DescribeShareGroupOffsetsRequest } from "../../../protocol/wire/messages/90-describe-share-group-offsets.js";
import { DENIED } from "../shared-authorization-checks.js";
import { handler } from "../api-handler-wrapper.js";
import type { RequestContext } from "../request-context.js";
import type { BrokerServices } from "../api-handler-dependencies.js";
import { eachGroup } from "./multi-group-requests.js";

type AskedGroup = DescribeShareGroupOffsetsRequest["groups"][number];

/** Duplicates are rejected. Otherwise a small request could ask for all of a group's partitions a million times. */
const REPEATED = { error: "INVALID_REQUEST", message: "The request contains this group more than once." } as const;

export const describeShareGroupOffsets = handler("DescribeShareGroupOffsets", async (services, request, context) => {
  const seen = new Set<string>();
  const serve = async (group: AskedGroup) => {
    if (seen.has(group.groupId)) return { groupId: group.groupId, ...errorFields(REPEATED) };
    seen.add(group.groupId);
    return await describe(services, context, group, request);
  };
  return { body: { groups: await eachGroup(services, request.groups, { idOf: ({ groupId }) => groupId, serve }) } };
});

async function describe(
  services: BrokerServices,
  context: RequestContext,
  { groupId, topics }: AskedGroup,
  { asksGivenUp }: DescribeShareGroupOffsetsRequest,
) {
  if (!context.may("describe", "group", groupId)) return { groupId, ...errorFields(DENIED.group) };
  const denied = new Set(topics?.filter(({ topicName }) => !context.may("describe", "topic", topicName)));
  const asked = topics
    ?.filter((one) => !denied.has(one))
    .map(({ topicName: topic, partitions }) => ({ topic, partitions }));
  const found = await services.groups.share.describeOffsets(groupId, asked ?? null);
  if (!found.ok) return { groupId, ...errorFields(found) };
  const rejected = [...denied].map(({ topicName, partitions }) => ({
    topicName,
    partitions: partitions.map((partitionIndex) => ({
      partitionIndex,
      startOffset: -1n,
      ...errorFields(DENIED.topic),
    })),
  }));
  const shown = found.topics.filter(({ topic }) => topics !== null || context.could("describe", "topic", topic));
  return { groupId, topics: [...shown.map((one) => topicResponse(one, { asksGivenUp })), ...rejected] };
}

function topicResponse(
  { topic, topicId, offsets }: ShareTopicOffsets,
  { asksGivenUp }: { readonly asksGivenUp: boolean },
) {
  return {
    topicName: topic,
    topicId: topicId ?? NO_UUID,
    partitions: offsets.map(({ partition, startOffset, leaderEpoch, lag, givenUp = NONE_GIVEN_UP, failure }) => ({
      partitionIndex: partition,
      startOffset: BigInt(startOffset),
      leaderEpoch,
      lag: BigInt(lag),
      givenUp: asksGivenUp ? givenUpToWire(givenUp) : [],
      ...(failure && errorFields(failure)),
    })),
  };
}
