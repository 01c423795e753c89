/**
 * OffsetForLeaderEpoch, versions 2-4: the end offset of a leader epoch (KIP-101, KIP-279).
 *
 *   v2  the client's current leader epoch (KIP-320)
 *   v3  the follower's id, which is ignored
 *
 * Needs CLUSTER_ACTION, or DESCRIBE on each topic.
 * Not supported: versions 0 and 1, which Kafka 4 also removed (KIP-896).
 */
import { errorCode } from "../../../protocol/wire/errors.js";
import { handler } from "../api-handler-wrapper.js";

export const offsetForLeaderEpoch = handler("OffsetForLeaderEpoch", (services, request, context) => {
  const isBroker = context.could("cluster-action", "cluster");
  const topics = request.topics.map(({ topic, partitions }) => {
    const allowed = isBroker || context.may("describe", "topic", topic);
    return {
      topic,
      partitions: partitions.map(({ partition, currentLeaderEpoch: currentEpoch, leaderEpoch: epoch }) => {
        if (!allowed) return { partition, errorCode: errorCode("TOPIC_AUTHORIZATION_FAILED") };
        const found = services.replicas.endOfEpoch({ topic, partition }, { currentEpoch, epoch });
        return {
          partition,
          errorCode: errorCode(found.error),
          leaderEpoch: found.epoch,
          endOffset: found.end,
        };
      }),
    };
  });
  return { body: { topics } };
});
