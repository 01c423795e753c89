/** DescribeTier and CheckBucket, Kontiki-specific APIs for the state of tiered storage. */
import { errorName } from "../../protocol/wire/errors.js";
import {
  CheckBucketRequest,
  CheckBucketResponse,
  DescribeTierRequest,
  DescribeTierResponse,
} from "../../protocol/wire/internal/describe-tier.js";
import { Retriable } from "../cluster/errors.js";
import type { KafkaClient } from "../cluster/single-broker-client.js";

/** Longer than a broker's own retries, so that its error arrives. */
const CHECK_MS = 60_000;

export type TierReport = Omit<DescribeTierResponse, "throttleTimeMs">;
export type BucketOperation = "put" | "get" | "list" | "delete";

/** Requires `hasTierReport` in the broker's state. @param topics null for only the totals of each topic */
export async function describeTier(broker: KafkaClient, topics: readonly string[] | null): Promise<TierReport> {
  const response = await broker.askOwn(DescribeTierRequest, DescribeTierResponse, { topics });
  if (response === null) throw new Retriable("the broker closed the connection instead of describing tiered storage");
  return response;
}

/** Requires `hasBucket` in the broker's state. */
export async function testBucket(broker: KafkaClient, operation: BucketOperation, checkId: bigint) {
  const response = await broker.askOwn(CheckBucketRequest, CheckBucketResponse, { operation, checkId }, CHECK_MS);
  if (response === null) throw new Retriable("the broker closed the connection instead of checking the bucket");
  const { errorCode, errorMessage, brokers } = response;
  return { failure: errorCode === 0 ? null : (errorMessage ?? errorName(errorCode)), brokers };
}
