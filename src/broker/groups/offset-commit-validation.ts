/** Validates the individual offsets of a commit. Each group type validates the committing member separately. */
import type { MetadataImage } from "../../controller/metadata/image-interfaces.js";
import type { ErrorName } from "../../protocol/wire/errors.js";
import type { CommitItem } from "./group-store.js";
import type { TopicPartition } from "./offsets.js";

export interface OffsetToCommit extends TopicPartition {
  readonly offset: bigint;
  readonly leaderEpoch: number; // The leader epoch of the last consumed record, or -1 if unknown.
  readonly metadata: string;
}

export interface CommitPlan {
  readonly items: readonly CommitItem[];
  /** The error of each offset, in the order of the request; null for those in `items`. */
  readonly errors: readonly (ErrorName | null)[];
}

export interface CommitOptions {
  readonly wallMs: number;
  readonly expireMs: number; // -1 for the broker's own retention
  /** Kafka's setting is named for bytes, but Kafka counts UTF-16 code units, and so does Kontiki. */
  readonly metadataMaxLength: number;
}

/** Each offset is checked by itself: an error does not affect the others. */
export function planCommit(
  offsets: readonly OffsetToCommit[],
  image: MetadataImage,
  options: CommitOptions,
): CommitPlan {
  const items: CommitItem[] = [];
  const errors = offsets.map(({ topic: name, partition, offset, leaderEpoch, metadata }): ErrorName | null => {
    const topic = image.topic(name);
    if (topic === null || topic.partition(partition) === null) return "UNKNOWN_TOPIC_OR_PARTITION";
    if (metadata.length > options.metadataMaxLength) return "OFFSET_METADATA_TOO_LARGE";
    const { wallMs: commitMs, expireMs } = options;
    items.push({
      topic: topic.name, // Shares the metadata image's string to save memory.
      partition,
      value: { offset, leaderEpoch, metadata, commitMs, expireMs, topicId: topic.id },
    });
    return null;
  });
  return { items, errors };
}

/** The error for a client whose transaction could not be verified, as in Kafka. */
export function verificationError(error: ErrorName, { addsGroup }: { readonly addsGroup: boolean }): ErrorName {
  switch (error) {
    case "PRODUCER_FENCED":
      return "INVALID_PRODUCER_EPOCH";
    case "CONCURRENT_TRANSACTIONS":
      return addsGroup ? error : "COORDINATOR_NOT_AVAILABLE";
    case "COORDINATOR_LOAD_IN_PROGRESS":
    case "NOT_COORDINATOR":
    case "NOT_ENOUGH_REPLICAS":
    case "NETWORK_EXCEPTION":
    case "REQUEST_TIMED_OUT":
      return "COORDINATOR_NOT_AVAILABLE";
    default:
      return error;
  }
}
