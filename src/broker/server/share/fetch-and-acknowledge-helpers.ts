/** Shared by ShareFetch and ShareAcknowledge: authorization, partition validation and the response layout. */
import { groupBy } from "../../../platform/base/group-by.js";
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import type { MetadataImage } from "../../../controller/metadata/image-interfaces.js";
import { SHARE_GROUPS_LEVEL } from "../../../controller/metadata/records.js";
import { rejection, type Rejection } from "../../share/request-error-type.js";
import type { Member, TopicPartition } from "../../share/sessions.js";
import { DENIED } from "../shared-authorization-checks.js";
import { leaderEndpoints } from "../metadata-response-fields.js";
import type { RequestContext } from "../request-context.js";
import type { BrokerServices } from "../api-handler-dependencies.js";

/** The length of a UUID, as in Kafka. */
const MEMBER_ID_MAX_CHARACTERS = 36;

export function memberOf(
  { coordination }: BrokerServices,
  { groupId, memberId }: { readonly groupId: string | null; readonly memberId: string | null },
  context: RequestContext,
): Member | Rejection {
  if (groupId === null) return rejection("INVALID_REQUEST", "A group id is required.");
  if (!context.may("read", "group", groupId)) return DENIED.group;
  if (coordination.image.featureLevel < SHARE_GROUPS_LEVEL)
    return rejection(
      "UNSUPPORTED_VERSION",
      "Share groups are not enabled in this cluster until the first member joins a share group.",
    );
  if (memberId === null || memberId === "" || memberId.length > MEMBER_ID_MAX_CHARACTERS)
    return rejection("INVALID_REQUEST", `A member id must have 1 to ${MEMBER_ID_MAX_CHARACTERS} characters.`);
  return { groupId, memberId };
}

/** Why the client cannot use a partition; null if it can. The permission for each topic is checked once. */
export function partitionCheck(
  image: MetadataImage,
  context: RequestContext,
): (of: TopicPartition) => Rejection | null {
  const allowed = new Map<Uuid, boolean>();
  return ({ topicId, partition }) => {
    const topic = image.topicById(topicId);
    if (topic === null) return rejection("UNKNOWN_TOPIC_ID");
    if (!allowed.has(topicId)) allowed.set(topicId, context.may("read", "topic", topic.name));
    if (allowed.get(topicId) !== true) return DENIED.topic;
    return partition >= 0 && partition < topic.partitionCount ? null : rejection("UNKNOWN_TOPIC_OR_PARTITION");
  };
}

/**
 * Groups partitions by topic. NOT_LEADER_OR_FOLLOWER results include the current leader, which saves the client a
 * Metadata request (KIP-951).
 */
export function listPartitions<Row extends TopicPartition, Fields>(
  { coordination: { image } }: BrokerServices,
  { connection }: RequestContext,
  rows: readonly Row[],
  describe: (row: Row) => { readonly fields: Fields; readonly rejections: readonly (Rejection | null)[] },
) {
  const leaders: number[] = [];
  const listed = (row: Row) => {
    const { fields, rejections } = describe(row);
    if (!rejections.some((one) => one?.error === "NOT_LEADER_OR_FOLLOWER"))
      return { partitionIndex: row.partition, ...fields };
    const partition = image.topicById(row.topicId)?.partition(row.partition);
    const currentLeader = { leaderId: partition?.leader ?? -1, leaderEpoch: partition?.leaderEpoch ?? -1 };
    leaders.push(currentLeader.leaderId);
    return { partitionIndex: row.partition, ...fields, currentLeader };
  };
  const responses = Array.from(
    groupBy(rows, ({ topicId }) => topicId),
    ([topicId, some]) => ({ topicId, partitions: some.map(listed) }),
  );
  return { responses, nodeEndpoints: leaderEndpoints(image, leaders, connection) };
}

export const NO_ERROR = rejection("NONE");
