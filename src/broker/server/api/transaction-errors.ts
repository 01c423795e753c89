/**
 * The errors that each transactional API may return, as in Apache Kafka 4.3. Its clients can handle these; any other
 * error is fatal to the producer.
 */
import { errorCode, type ErrorName } from "../../../protocol/wire/errors.js";

/** Clients retry after these errors, rediscovering the coordinator if necessary. */
const UNAVAILABLE = ["NOT_COORDINATOR", "COORDINATOR_NOT_AVAILABLE", "COORDINATOR_LOAD_IN_PROGRESS"] as const;
const CHANGE = [
  ...UNAVAILABLE,
  "TRANSACTIONAL_ID_AUTHORIZATION_FAILED",
  "INVALID_REQUEST",
  "PRODUCER_FENCED",
  "CONCURRENT_TRANSACTIONS",
  "UNKNOWN_SERVER_ERROR",
] as const;

export const ALLOWED_ERRORS = {
  findCoordinator: ["COORDINATOR_NOT_AVAILABLE", "INVALID_REQUEST", "TRANSACTIONAL_ID_AUTHORIZATION_FAILED"],
  initProducerId: [...CHANGE, "CLUSTER_AUTHORIZATION_FAILED", "INVALID_TRANSACTION_TIMEOUT"],
  addPartitionsToTxn: [
    ...CHANGE,
    "CLUSTER_AUTHORIZATION_FAILED",
    "TOPIC_AUTHORIZATION_FAILED",
    "UNKNOWN_TOPIC_OR_PARTITION",
    "OPERATION_NOT_ATTEMPTED",
    "INVALID_PRODUCER_ID_MAPPING",
    "TRANSACTION_ABORTABLE",
  ],
  addOffsetsToTxn: [...CHANGE, "GROUP_AUTHORIZATION_FAILED", "INVALID_PRODUCER_ID_MAPPING"],
  endTxn: [...CHANGE, "INVALID_PRODUCER_ID_MAPPING", "INVALID_TXN_STATE"],
  describeTransactions: [
    ...UNAVAILABLE,
    "TRANSACTIONAL_ID_AUTHORIZATION_FAILED",
    "INVALID_REQUEST",
    "TRANSACTIONAL_ID_NOT_FOUND",
  ],
  listTransactions: [...UNAVAILABLE, "INVALID_REGULAR_EXPRESSION"],
} as const satisfies { readonly [api: string]: readonly ErrorName[] };
export type TransactionApi = keyof typeof ALLOWED_ERRORS;
export type AllowedError<Api extends TransactionApi> = (typeof ALLOWED_ERRORS)[Api][number];

/** Errors that earlier versions of an API do not have, and what they return instead. */
const FENCED = { error: "PRODUCER_FENCED", before: "INVALID_PRODUCER_EPOCH" } as const;
const ABORTABLE = { error: "TRANSACTION_ABORTABLE", before: "INVALID_TXN_STATE" } as const;
const RENAMED: {
  readonly [api in TransactionApi]?: readonly { error: ErrorName; before: ErrorName; since: number }[];
} = {
  initProducerId: [{ ...FENCED, since: 4 }],
  addPartitionsToTxn: [
    { ...FENCED, since: 2 },
    { ...ABORTABLE, since: 5 },
  ],
  addOffsetsToTxn: [{ ...FENCED, since: 2 }],
  endTxn: [{ ...FENCED, since: 2 }],
};

/** The error code in this version. An error that the API may not return does not compile. */
export function codeOf<Api extends TransactionApi>(
  api: Api,
  error: "NONE" | AllowedError<Api>,
  version: number,
): number {
  const renamed = RENAMED[api]?.find((one) => one.error === error && version < one.since);
  return errorCode(renamed?.before ?? error);
}
