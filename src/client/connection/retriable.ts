/**
 * Classifies error codes as retriable, and by the lookup needed before a retry. Kafka's clients classify them
 * similarly.
 */
import type { ErrorName } from "../../protocol/wire/errors.js";

/** The action before a retry. With `wait`, the same broker may accept the request after a backoff. */
type Remedy = "find-leader" | "find-coordinator" | "find-controller" | "wait";

const REMEDIES: { readonly [name in ErrorName]?: Remedy } = {
  UNKNOWN_TOPIC_OR_PARTITION: "find-leader", // A new topic may not have reached every broker yet.
  UNKNOWN_TOPIC_ID: "find-leader",
  INCONSISTENT_TOPIC_ID: "find-leader",
  LEADER_NOT_AVAILABLE: "find-leader",
  NOT_LEADER_OR_FOLLOWER: "find-leader",
  REPLICA_NOT_AVAILABLE: "find-leader",
  FENCED_LEADER_EPOCH: "find-leader",
  UNKNOWN_LEADER_EPOCH: "find-leader",
  KAFKA_STORAGE_ERROR: "find-leader",
  LISTENER_NOT_FOUND: "find-leader",
  NETWORK_EXCEPTION: "find-leader",
  NOT_COORDINATOR: "find-coordinator",
  COORDINATOR_NOT_AVAILABLE: "find-coordinator",
  NOT_CONTROLLER: "find-controller",
  COORDINATOR_LOAD_IN_PROGRESS: "wait",
  REQUEST_TIMED_OUT: "wait",
  BROKER_NOT_AVAILABLE: "wait",
  NOT_ENOUGH_REPLICAS: "wait",
  NOT_ENOUGH_REPLICAS_AFTER_APPEND: "wait",
  OFFSET_NOT_AVAILABLE: "wait",
  UNSTABLE_OFFSET_COMMIT: "wait",
  CONCURRENT_TRANSACTIONS: "wait",
  THROTTLING_QUOTA_EXCEEDED: "wait",
  CORRUPT_MESSAGE: "wait",
};

/** Returns null if the error is not retriable. */
export function remedyFor(error: ErrorName): Remedy | null {
  return REMEDIES[error] ?? null;
}

export const isRetriable = (error: ErrorName): boolean => remedyFor(error) !== null;
