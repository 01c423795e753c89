/**
 * DescribeTier and CheckBucket, Kontiki APIs for the state of tiered storage. They are not listed in ApiVersions.
 * Clients send them only if the broker's ApiVersions response sets `hasTierReport` or `hasBucket`, respectively.
 *
 *   DescribeTier v1  the records that are not in the bucket; requires `tierReportVersion` in ApiVersions
 */
import { array, defaults, float64, ignorable, int16, int32, int64, nullable, request, response, since, string, struct, type Infer } from "../message.js";

const DESCRIBE_TIER = { key: 31_034, versions: [0, 1], flexibleSince: null } as const;
const CHECK_BUCKET = { key: 31_035, versions: [0, 0], flexibleSince: null } as const;

const sizes = () => ({
  localBytes: float64(),
  remoteBytes: float64(),
  lagBytes: float64(), // closed segments whose upload is due
  lagMs: float64(), // the time since the last append to the oldest of them
  pendingBytes: ignorable(since(1, defaults(-1, float64()))), // all segments that are not in the bucket
  pendingMs: ignorable(since(1, defaults(-1, float64()))), // the age of their oldest record
});

export const DescribeTierRequest = request(DESCRIBE_TIER, {
  topics: defaults(null, nullable(array(string()))), // null for all topics, without their `partitions`
});

export const DescribeTierResponse = response(DESCRIBE_TIER, {
  throttleTimeMs: int32(),
  topics: array(struct({ // only partitions that this broker leads
    name: string(),
    ...sizes(),
    partitions: array(struct({ partition: int32(), localStart: float64(), remoteEnd: float64(), ...sizes() })),
  })),
  problems: array(struct({
    code: string(), // a TierProblemCode
    topic: defaults(null, nullable(string())), // null for the whole broker, or if the client may not describe the topic
    partition: defaults(-1, int32()),
    detail: string(),
    lostEnd: defaults(-1, float64()), // the offset after the records of a lost or unreadable object
  })),
});
export type DescribeTierResponse = Infer<typeof DescribeTierResponse>;

export const CheckBucketRequest = request(CHECK_BUCKET, {
  operation: string(), // put, get, list or delete
  checkId: int64(), // the same for all operations and brokers of one check
});

export const CheckBucketResponse = response(CHECK_BUCKET, {
  throttleTimeMs: int32(),
  errorCode: int16(),
  errorMessage: defaults(null, nullable(string())),
  brokers: array(int32()), // for list: the brokers whose test objects are in this broker's bucket
});
