/**
 * Shared by OffsetCommit and TxnOffsetCommit: commits the offsets of the topics that the client may use, and returns an
 * error for each partition.
 */
import type { GroupCoordinator } from "../../groups/coordinator.js";
import { errorCode, type ErrorName } from "../../../protocol/wire/errors.js";
import type { Input } from "../../../protocol/wire/message.js";
import type {
  TxnOffsetCommitRequest,
  TxnOffsetCommitResponse,
} from "../../../protocol/wire/messages/28-txn-offset-commit.js";
import type { NamedTopic } from "./resolve-offset-request-topic.js";

type Topics = TxnOffsetCommitRequest["topics"];
type Response = { readonly body: Input<typeof TxnOffsetCommitResponse> };

export async function commitOffsets(
  topics: Topics,
  named: readonly NamedTopic[],
  commit: (offsets: Parameters<GroupCoordinator["commitOffsets"]>[2]) => Promise<readonly ErrorName[]>,
): Promise<Response> {
  const offsets = topics.flatMap(({ partitions }, i) => {
    const topic = named[i];
    if (topic === undefined || topic.error !== null) return [];
    return partitions.map((one) => ({
      topic: topic.name,
      partition: one.partitionIndex,
      offset: one.committedOffset,
      leaderEpoch: one.committedLeaderEpoch,
      metadata: one.committedMetadata ?? "",
    }));
  });
  const errors = (await commit(offsets)).values(); // one per entry of `offsets`, in order
  return commitResponse(topics, (topic) => named[topic]?.error ?? errors.next().value ?? "NONE");
}

export function commitResponse(topics: Topics, errorOf: (topic: number) => ErrorName): Response {
  return {
    body: {
      topics: topics.map((topic, i) => ({
        ...topic, // the topic's name or id
        partitions: topic.partitions.map(({ partitionIndex }) => ({
          partitionIndex,
          errorCode: errorCode(errorOf(i)),
        })),
      })),
    },
  };
}
