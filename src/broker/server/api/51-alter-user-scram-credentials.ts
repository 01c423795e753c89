/**
 * AlterUserScramCredentials, version 0: sets and removes users' passwords, which the client has salted and hashed
 * (KIP-554). A user's changes are atomic. Unlike in Kafka, both mechanisms of a user may change in one request, as
 * `kafka-configs.sh` sends them.
 *
 * Needs ALTER on the cluster. Without an authorizer, ordinary users cannot change a super user. Authenticated
 * connections stay open, for up to connections.max.reauth.ms.
 */
import type { SecurityAlteration } from "../../../controller/coordination/admin-command-types.js";
import { errorFields } from "../../../protocol/wire/errors.js";
import type { AlterUserScramCredentialsRequest } from "../../../protocol/wire/messages/51-alter-user-scram-credentials.js";
import { NAME_MAX_LENGTH } from "../../../protocol/security/sasl/server-mechanism-interface.js";
import { SALT_SECRET } from "../../../protocol/security/sasl/credential-lookup.js";
import {
  credentialOf,
  credentialText,
  hashBytes,
  ITERATIONS,
  SCRAM_MECHANISMS,
  type ScramMechanism,
} from "../../../protocol/security/scram.js";
import { DENIED } from "../shared-authorization-checks.js";
import type { Outcome } from "../admin-handler-helpers.js";
import { handler } from "../api-handler-wrapper.js";
import { alterSecurity } from "../alter-security.js";
import { SUPER_PASSWORD_DENIED } from "../password-access.js";

const SALT_MAX_BYTES = 1_024;
const SECRET_BYTES = 32;
const DUPLICATE: Outcome = {
  error: "DUPLICATE_RESOURCE",
  message: "A user credential cannot be altered twice in the same request",
};
const NOT_FOUND: Outcome = {
  error: "RESOURCE_NOT_FOUND",
  message: "Attempt to delete a user credential that does not exist",
};

type Change = SecurityAlteration["changes"][number];

export const alterUserScramCredentials = handler("AlterUserScramCredentials", async (services, request, context) => {
  const { coordination, world } = services;
  const changes = changesByUser(request);
  const results = new Map<string, Outcome>();
  if (!context.may("alter", "cluster")) for (const user of changes.keys()) results.set(user, DENIED.cluster);
  for (const user of changes.keys()) if (!context.maySetPassword(user)) results.set(user, SUPER_PASSWORD_DENIED);
  const wanted = [...changes].flatMap(([name, requested]): SecurityAlteration[] => {
    const rejection = requested.find(isRejection);
    if (rejection !== undefined && !results.has(name)) results.set(name, rejection);
    return results.has(name)
      ? []
      : [{ type: "user", name, changes: requested.filter((one): one is Change => !isRejection(one)), strict: true }];
  });
  if (wanted.length > 0) {
    const isFirst = !coordination.image.config("user", "").has(SALT_SECRET);
    const value = Buffer.from(world.random.bytes(SECRET_BYTES)).toString("base64");
    const secret = { type: "user", name: "", changes: [{ name: SALT_SECRET, value }] } as const;
    const outcomes = await alterSecurity(coordination, isFirst ? [...wanted, secret] : wanted);
    for (const [i, one] of outcomes.slice(0, wanted.length).entries())
      results.set(wanted[i]?.name ?? "", one.error === "RESOURCE_NOT_FOUND" ? NOT_FOUND : one);
  }
  return { body: { results: Array.from(results, ([user, outcome]) => ({ user, ...errorFields(outcome) })) } };
});

function changesByUser(request: AlterUserScramCredentialsRequest): ReadonlyMap<string, readonly (Change | Outcome)[]> {
  const changes = new Map<string, (Change | Outcome)[]>();
  const add = (name: string, type: number, value: (mechanism: ScramMechanism) => string | null | Outcome) => {
    const of = changes.get(name) ?? [];
    changes.set(name, of);
    const mechanism = SCRAM_MECHANISMS[type - 1];
    if (name === "") of.push(unacceptable("Username must not be empty"));
    else if (name.length > NAME_MAX_LENGTH) of.push(unacceptable("Username is too long"));
    else if (mechanism === undefined)
      of.push({ error: "UNSUPPORTED_SASL_MECHANISM", message: "Unknown SCRAM mechanism" });
    else if (of.some((one) => !isRejection(one) && one.name === mechanism)) of.push(DUPLICATE);
    else {
      const wanted = value(mechanism);
      of.push(isRejection(wanted) ? wanted : { name: mechanism, value: wanted });
    }
  };
  for (const { name, mechanism } of request.deletions) add(name, mechanism, () => null);
  for (const { name, mechanism: type, iterations, salt, saltedPassword } of request.upsertions)
    add(name, type, (mechanism) => {
      if (iterations < ITERATIONS.min) return unacceptable("Too few iterations");
      if (iterations > ITERATIONS.max) return unacceptable("Too many iterations");
      if (salt.length === 0 || salt.length > SALT_MAX_BYTES) return unacceptable("The salt is missing or too long");
      if (saltedPassword.length !== hashBytes(mechanism))
        return unacceptable("The salted password does not have the length of the mechanism's hash");
      return credentialText(credentialOf(mechanism, { salt, iterations, saltedPassword }));
    });
  return changes;
}

function isRejection(one: Change | Outcome | string | null): one is Outcome {
  return one !== null && typeof one !== "string" && "error" in one;
}

function unacceptable(message: string): Outcome {
  return { error: "UNACCEPTABLE_CREDENTIAL", message };
}
