/**
 * AlterUserScramCredentials, Kafka protocol key 51. Sets passwords of users, salted and hashed by the client, and
 * deletes them (KIP-554).
 */
import { array, bytes, int16, int32, int8, nullable, request, response, string, struct, type Infer } from "../message.js";

export const AlterUserScramCredentialsRequest = request({ key: 51, versions: [0, 0], flexibleSince: 0 }, {
  deletions: array(struct({
    name: string(),
    mechanism: int8(), // 1: SCRAM-SHA-256, 2: SCRAM-SHA-512
  })),
  upsertions: array(struct({
    name: string(),
    mechanism: int8(),
    iterations: int32(),
    salt: bytes(),
    saltedPassword: bytes(),
  })),
});
export type AlterUserScramCredentialsRequest = Infer<typeof AlterUserScramCredentialsRequest>;

export const AlterUserScramCredentialsResponse = response({ key: 51, versions: [0, 0], flexibleSince: 0 }, {
  throttleTimeMs: int32(),
  results: array(struct({
    user: string(),
    errorCode: int16(),
    errorMessage: nullable(string()),
  })),
});
