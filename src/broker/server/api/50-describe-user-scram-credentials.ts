/**
 * DescribeUserScramCredentials, version 0: lists users with passwords, their mechanisms and iterations (KIP-554).
 * Hashes and salts are never returned.
 *
 * Needs DESCRIBE on the cluster.
 */
import { errorCode } from "../../../protocol/wire/errors.js";
import { readCredential, SCRAM_MECHANISMS } from "../../../protocol/security/scram.js";
import { CLUSTER_DENIED } from "../shared-authorization-checks.js";
import { handler } from "../api-handler-wrapper.js";

export const describeUserScramCredentials = handler("DescribeUserScramCredentials", (services, request, context) => {
  if (!context.may("describe", "cluster")) return { body: CLUSTER_DENIED };
  const { image } = services.coordination;
  const { users } = request;
  const infosOf = (user: string) => {
    const kept = image.config("user", user);
    return SCRAM_MECHANISMS.flatMap((mechanism, i) => {
      const credential = readCredential(kept.get(mechanism) ?? "");
      return credential === null ? [] : [{ mechanism: i + 1, iterations: credential.iterations }];
    });
  };
  if (users === null || users.length === 0) {
    const all = image.configured("user").map((user) => ({ user, credentialInfos: infosOf(user) }));
    return { body: { results: all.filter((one) => one.credentialInfos.length > 0) } };
  }
  const names = users.map((one) => one.name);
  const results = [...new Set(names)].map((user) => {
    if (names.indexOf(user) !== names.lastIndexOf(user))
      return errorResult(user, "DUPLICATE_RESOURCE", DUPLICATE(user));
    const credentialInfos = infosOf(user);
    return credentialInfos.length > 0
      ? { user, credentialInfos }
      : errorResult(user, "RESOURCE_NOT_FOUND", UNKNOWN(user));
  });
  return { body: { results } };
});

/** The same messages as Kafka's. */
const DUPLICATE = (user: string) =>
  `Cannot describe SCRAM credentials for the same user twice in a single request: ${user}`;
const UNKNOWN = (user: string) => `Attempt to describe a user credential that does not exist: ${user}`;

function errorResult(user: string, error: "DUPLICATE_RESOURCE" | "RESOURCE_NOT_FOUND", errorMessage: string) {
  return { user, errorCode: errorCode(error), errorMessage, credentialInfos: [] };
}
