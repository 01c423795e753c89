/**
 * Maps error codes to outcomes. `fail` means that the operation did not and will not happen, and `info` that it may
 * have happened or may still happen. The mapping follows the protocol and the behavior of Kafka's brokers (Produce:
 * KIP-98, KIP-679, KIP-966; groups: KIP-345). Unlisted codes leave the outcome unknown, as do connection failures and
 * timeouts after a request was sent.
 */
import { errorName, type ErrorName } from "../../../protocol/wire/errors.js";
import type { Completion } from "./client-operation-types.js";

export type Subject = "produce" | "commit" | "end" | "acknowledge" | "admin";

/**
 * Errors that are returned before anything is appended. NOT_LEADER_OR_FOLLOWER is not one of them: a leader that is
 * replaced while a batch waits for its followers returns it too, and the batch may survive. Nor are
 * UNKNOWN_TOPIC_OR_PARTITION and KAFKA_STORAGE_ERROR: the topic may have been deleted, or the disk have failed, after
 * the append.
 */
const REJECTIONS: { readonly [subject in Subject]: ReadonlySet<ErrorName> } = {
  produce: new Set<ErrorName>([
    "CORRUPT_MESSAGE",
    "MESSAGE_TOO_LARGE",
    "RECORD_LIST_TOO_LARGE",
    "NOT_ENOUGH_REPLICAS",
    "INVALID_REQUIRED_ACKS",
    "INVALID_TOPIC_EXCEPTION",
    "TOPIC_AUTHORIZATION_FAILED",
    "CLUSTER_AUTHORIZATION_FAILED",
    "TRANSACTIONAL_ID_AUTHORIZATION_FAILED",
    "INVALID_TIMESTAMP",
    "INVALID_RECORD",
    "UNSUPPORTED_FOR_MESSAGE_FORMAT",
    "UNSUPPORTED_COMPRESSION_TYPE",
    "POLICY_VIOLATION",
    "OUT_OF_ORDER_SEQUENCE_NUMBER",
    "INVALID_PRODUCER_EPOCH",
    "INVALID_TXN_STATE",
    "PRODUCER_FENCED",
    "INVALID_PRODUCER_ID_MAPPING",
    "TRANSACTION_ABORTABLE",
    "CONCURRENT_TRANSACTIONS",
    "THROTTLING_QUOTA_EXCEEDED",
  ]),
  // The transaction will not end as requested.
  end: new Set<ErrorName>([
    "INVALID_TXN_STATE",
    "PRODUCER_FENCED",
    "INVALID_PRODUCER_EPOCH",
    "INVALID_PRODUCER_ID_MAPPING",
    "TRANSACTIONAL_ID_NOT_FOUND",
    "TRANSACTIONAL_ID_AUTHORIZATION_FAILED",
    "TRANSACTION_ABORTABLE",
    "UNKNOWN_MEMBER_ID",
    "ILLEGAL_GENERATION",
    "FENCED_INSTANCE_ID",
    "STALE_MEMBER_EPOCH",
  ]),
  // NOT_COORDINATOR is omitted, because a deposed coordinator returns it even for commits that it has appended. A
  // loading coordinator has appended nothing.
  commit: new Set<ErrorName>([
    "COORDINATOR_LOAD_IN_PROGRESS",
    "ILLEGAL_GENERATION",
    "UNKNOWN_MEMBER_ID",
    "FENCED_INSTANCE_ID",
    "REBALANCE_IN_PROGRESS",
    "GROUP_ID_NOT_FOUND",
    "INVALID_GROUP_ID",
    "OFFSET_METADATA_TOO_LARGE",
    "INVALID_COMMIT_OFFSET_SIZE",
    "GROUP_AUTHORIZATION_FAILED",
    "TOPIC_AUTHORIZATION_FAILED",
    "STALE_MEMBER_EPOCH",
    "FENCED_MEMBER_EPOCH",
  ]),
  acknowledge: new Set<ErrorName>([
    "INVALID_RECORD_STATE",
    "INVALID_REQUEST",
    "SHARE_SESSION_NOT_FOUND",
    "INVALID_SHARE_SESSION_EPOCH",
  ]),
  admin: new Set<ErrorName>([
    "TOPIC_ALREADY_EXISTS",
    "INVALID_TOPIC_EXCEPTION",
    "INVALID_PARTITIONS",
    "INVALID_REPLICATION_FACTOR",
    "INVALID_REPLICA_ASSIGNMENT",
    "INVALID_CONFIG",
    "INVALID_REQUEST",
    "POLICY_VIOLATION",
    "OFFSET_OUT_OF_RANGE",
    "UNKNOWN_TOPIC_OR_PARTITION",
    "UNKNOWN_TOPIC_ID",
    "TOPIC_DELETION_DISABLED",
    "ELECTION_NOT_NEEDED",
    "PREFERRED_LEADER_NOT_AVAILABLE",
    "ELIGIBLE_LEADERS_NOT_AVAILABLE",
    "CLUSTER_AUTHORIZATION_FAILED",
    "TOPIC_AUTHORIZATION_FAILED",
    "REASSIGNMENT_IN_PROGRESS",
    "NO_REASSIGNMENT_IN_PROGRESS",
    "THROTTLING_QUOTA_EXCEEDED",
  ]),
};

export function outcomeOf(subject: Subject, code: number): Completion {
  if (code === 0) return "ok";
  return REJECTIONS[subject].has(errorName(code)) ? "fail" : "info";
}

export function isRejection(subject: Subject, error: ErrorName): boolean {
  return REJECTIONS[subject].has(error);
}

/** Outcome of an operation after several attempts: it failed only if every attempt did. */
export function outcomeOfAll(tries: { readonly attempts: number; readonly unknowns: number }): "fail" | "info" {
  return tries.unknowns === 0 ? "fail" : "info";
}
