/** DescribeTier and CheckBucket, Kontiki-specific APIs for the state of tiered storage. */
import type { TierSizes } from "../../platform/base/tier-report.js";
import { errorName } from "../../protocol/wire/errors.js";
import {
  CheckBucketRequest,
  CheckBucketResponse,
  DescribeTierRequest,
  DescribeTierResponse,
} from "../../protocol/wire/internal/describe-tier.js";
import { Retriable } from "../cluster/errors.js";
import type { KafkaClient } from "../cluster/kafka-client.js";

/** Longer than a broker's own retries, so that its error arrives. */
const CHECK_MS = 60_000;

export interface TierReport {
  readonly topics: readonly (TierSizes & {
    readonly name: string;
    readonly partitions: readonly (TierSizes & Readonly<Record<"partition" | "localStart" | "remoteEnd", number>>)[];
  })[];
  readonly problems: DescribeTierResponse["problems"];
}

export type BucketOperation = "put" | "get" | "list" | "delete";

/** Requires `hasTierReport` in the broker's state. @param topics null for only the totals of each topic */
export async function describeTier(broker: KafkaClient, topics: readonly string[] | null): Promise<TierReport> {
  const version = Math.min(DescribeTierRequest.versions[1], broker.broker.greeting.state?.tierReportVersion ?? 0);
  const response = await broker.askOwn(DescribeTierRequest, DescribeTierResponse, { topics }, undefined, version);
  if (response === null) throw new Retriable("the broker closed the connection instead of describing tiered storage");
  const sized = <T extends TierSizes>(one: T) => (version > 0 ? one : { ...one, pendingBytes: null, pendingMs: null });
  return {
    topics: response.topics.map((topic) => ({ ...sized(topic), partitions: topic.partitions.map(sized) })),
    problems: response.problems,
  };
}

/** Requires `hasBucket` in the broker's state. */
export async function testBucket(broker: KafkaClient, operation: BucketOperation, checkId: bigint) {
  const response = await broker.askOwn(CheckBucketRequest, CheckBucketResponse, { operation, checkId }, CHECK_MS);
  if (response === null) throw new Retriable("the broker closed the connection instead of checking the bucket");
  const { errorCode, errorMessage, brokers } = response;
  return { failure: errorCode === 0 ? null : (errorMessage ?? errorName(errorCode)), brokers };
}
