/**
 * DescribeQuorum, versions 0-2 (KIP-595): the active controller's view of voters and observers. The only partition is
 * __cluster_metadata-0.
 *
 *   v1  last fetch and last caught-up timestamps (KIP-836)
 *   v2  directory ids, messages, the voters' addresses (KIP-853)
 *
 * Needs DESCRIBE on the cluster.
 */
import type { QuorumMember } from "../../../controller/coordination/quorum-administration.js";
import { CLUSTER_METADATA_TOPIC } from "../../../controller/metadata/topic-name.js";
import { errorCode, errorFields } from "../../../protocol/wire/errors.js";
import { CLUSTER_DENIED } from "../shared-authorization-checks.js";
import { handler } from "../api-handler-wrapper.js";
import { NO_QUORUM } from "../raft-only-api-list.js";

/** Short, because the response matters most when the quorum has no leader. Version 2 then reports why. */
const DEADLINE_MS = 900;
const UNKNOWN_PARTITION = {
  errorCode: errorCode("UNKNOWN_TOPIC_OR_PARTITION"),
  leaderId: -1,
  leaderEpoch: -1,
  highWatermark: -1n,
};

export const describeQuorum = handler("DescribeQuorum", async (services, request, context) => {
  if (!context.may("describe", "cluster")) return { body: CLUSTER_DENIED };
  const administration = services.coordination.quorum;
  if (administration === null) return { body: NO_QUORUM };
  const requested = request.topics.flatMap(({ topicName, partitions }) =>
    partitions.map(({ partitionIndex }) => ({ topicName, partitionIndex })),
  );
  const isKnown = requested.every((one) => one.topicName === CLUSTER_METADATA_TOPIC && one.partitionIndex === 0);
  if (requested.length !== 1 || !isKnown) {
    const topics = requested.map(({ topicName, partitionIndex }) => ({
      topicName,
      partitions: [{ partitionIndex, ...UNKNOWN_PARTITION }],
    }));
    return { body: { topics } };
  }
  const quorum = await administration.describe(DEADLINE_MS);
  if (!quorum.ok) return { body: errorFields(quorum) };
  const partition = {
    partitionIndex: 0,
    leaderId: quorum.leader,
    leaderEpoch: quorum.term,
    highWatermark: quorum.highWatermark,
    currentVoters: quorum.voters.map(memberFields),
    observers: quorum.observers.map(memberFields),
  };
  const nodes = [...quorum.voters, ...quorum.observers].map(({ id, host, port }) => ({
    nodeId: id,
    listeners: [{ name: "CONTROLLER", host, port }],
  }));
  return { body: { topics: [{ topicName: CLUSTER_METADATA_TOPIC, partitions: [partition] }], nodes } };
});

function memberFields(member: QuorumMember) {
  return {
    replicaId: member.id,
    replicaDirectoryId: member.directoryId,
    logEndOffset: member.logEnd,
    lastFetchTimestamp: BigInt(Math.trunc(member.lastFetchMs)),
    lastCaughtUpTimestamp: BigInt(Math.trunc(member.lastCaughtUpMs)),
  };
}
