/**
 * DescribeUserScramCredentials, Kafka protocol key 50. Lists users' SCRAM mechanisms and iteration counts, but never
 * the hashes (KIP-554).
 */
import { array, int16, int32, int8, nullable, request, response, string, struct } from "../message.js";

export const DescribeUserScramCredentialsRequest = request({ key: 50, versions: [0, 0], flexibleSince: 0 }, {
  users: nullable(array(struct({ name: string() }))), // null or empty: all users
});

export const DescribeUserScramCredentialsResponse = response({ key: 50, versions: [0, 0], flexibleSince: 0 }, {
  throttleTimeMs: int32(),
  errorCode: int16(),
  errorMessage: nullable(string()),
  results: array(struct({
    user: string(),
    errorCode: int16(),
    errorMessage: nullable(string()),
    credentialInfos: array(struct({
      mechanism: int8(), // 1: SCRAM-SHA-256, 2: SCRAM-SHA-512
      iterations: int32(),
    })),
  })),
});
