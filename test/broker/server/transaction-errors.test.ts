/**
 * The error codes that transaction requests may return in each version, as in Apache Kafka 4.3. Kafka's clients treat
 * any other error as fatal for the producer.
 */
import { expect, test } from "vitest";
import {
  codeOf,
  ALLOWED_ERRORS,
  type AllowedError,
  type TransactionApi,
} from "../../../src/broker/server/api/transaction-errors.js";
import { errorName } from "../../../src/protocol/wire/errors.js";

const UNAVAILABLE = "NOT_COORDINATOR COORDINATOR_NOT_AVAILABLE COORDINATOR_LOAD_IN_PROGRESS";
const CHANGE = `${UNAVAILABLE} TRANSACTIONAL_ID_AUTHORIZATION_FAILED INVALID_REQUEST CONCURRENT_TRANSACTIONS UNKNOWN_SERVER_ERROR`;
const ADD = `${CHANGE} CLUSTER_AUTHORIZATION_FAILED TOPIC_AUTHORIZATION_FAILED UNKNOWN_TOPIC_OR_PARTITION OPERATION_NOT_ATTEMPTED INVALID_PRODUCER_ID_MAPPING`;
const BEGIN = `${CHANGE} CLUSTER_AUTHORIZATION_FAILED INVALID_TRANSACTION_TIMEOUT`;
const OFFSETS = `${CHANGE} GROUP_AUTHORIZATION_FAILED INVALID_PRODUCER_ID_MAPPING`;
const END = `${CHANGE} INVALID_PRODUCER_ID_MAPPING INVALID_TXN_STATE`;

const TOLD: readonly (readonly [TransactionApi, readonly [first: number, last: number], string])[] = [
  ["findCoordinator", [1, 6], "COORDINATOR_NOT_AVAILABLE INVALID_REQUEST TRANSACTIONAL_ID_AUTHORIZATION_FAILED"],
  ["initProducerId", [0, 3], `${BEGIN} INVALID_PRODUCER_EPOCH`],
  ["initProducerId", [4, 5], `${BEGIN} PRODUCER_FENCED`],
  ["addPartitionsToTxn", [0, 1], `${ADD} INVALID_PRODUCER_EPOCH INVALID_TXN_STATE`],
  ["addPartitionsToTxn", [2, 4], `${ADD} PRODUCER_FENCED INVALID_TXN_STATE`],
  ["addPartitionsToTxn", [5, 5], `${ADD} PRODUCER_FENCED TRANSACTION_ABORTABLE`],
  ["addOffsetsToTxn", [0, 1], `${OFFSETS} INVALID_PRODUCER_EPOCH`],
  ["addOffsetsToTxn", [2, 4], `${OFFSETS} PRODUCER_FENCED`],
  ["endTxn", [0, 1], `${END} INVALID_PRODUCER_EPOCH`],
  ["endTxn", [2, 5], `${END} PRODUCER_FENCED`],
  [
    "describeTransactions",
    [0, 0],
    `${UNAVAILABLE} TRANSACTIONAL_ID_AUTHORIZATION_FAILED INVALID_REQUEST TRANSACTIONAL_ID_NOT_FOUND`,
  ],
  ["listTransactions", [0, 2], `${UNAVAILABLE} INVALID_REGULAR_EXPRESSION`],
];

function told<Api extends TransactionApi>(api: Api, version: number): readonly string[] {
  return ALLOWED_ERRORS[api].map((error) => errorName(codeOf(api, error as AllowedError<Api>, version)));
}

test.each(TOLD)("%s, versions %j, is rejected only with error codes that Kafka uses", (api, [first, last], errors) => {
  for (let version = first; version <= last; version++)
    expect([...told(api, version)].sort(), `version ${version}`).toEqual(errors.split(" ").sort());
});
