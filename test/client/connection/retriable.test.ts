import { expect, test } from "vitest";
import type { ErrorName } from "../../../src/protocol/wire/errors.js";
import { isRetriable, remedyFor } from "../../../src/client/connection/retriable.js";

/**
 * Errors after which Apache Kafka 4.3 clients refresh their metadata. Election errors are omitted, because only one
 * command receives them.
 */
const REFRESH: readonly ErrorName[] = [
  "UNKNOWN_TOPIC_OR_PARTITION",
  "LEADER_NOT_AVAILABLE",
  "NOT_LEADER_OR_FOLLOWER",
  "REPLICA_NOT_AVAILABLE",
  "NETWORK_EXCEPTION",
  "KAFKA_STORAGE_ERROR",
  "LISTENER_NOT_FOUND",
  "FENCED_LEADER_EPOCH",
  "UNKNOWN_TOPIC_ID",
  "INCONSISTENT_TOPIC_ID",
];
const FINAL: readonly ErrorName[] = [
  "OFFSET_OUT_OF_RANGE",
  "MESSAGE_TOO_LARGE",
  "TOPIC_AUTHORIZATION_FAILED",
  "INVALID_PRODUCER_EPOCH",
  "OUT_OF_ORDER_SEQUENCE_NUMBER",
  "UNSUPPORTED_VERSION",
  "UNKNOWN_SERVER_ERROR",
];

test("errors are retried as Kafka's clients retry them", () => {
  expect(REFRESH.filter((error) => remedyFor(error) !== "find-leader")).toEqual([]);
  expect((["NOT_COORDINATOR", "COORDINATOR_NOT_AVAILABLE"] as const).map(remedyFor)).toEqual([
    "find-coordinator",
    "find-coordinator",
  ]);
  expect(FINAL.filter(isRetriable)).toEqual([]);
});
