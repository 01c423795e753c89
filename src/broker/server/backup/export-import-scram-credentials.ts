/**
 * ExportCredentials and ImportCredentials, version 0 (Kontiki-specific): transfer stored SCRAM credentials, so that
 * passwords work after a restore.
 *
 * Stored credentials are not enough to authenticate, but they allow offline password guessing. The export therefore
 * needs ALTER and DESCRIBE_CONFIGS on the cluster, and an authenticated client: without an authorizer, a super user.
 * The import needs the same permissions as AlterUserScramCredentials.
 */
import { groupBy } from "../../../platform/base/group-by.js";
import { errorFields } from "../../../protocol/wire/errors.js";
import { NAME_MAX_LENGTH } from "../../../protocol/security/sasl/server-mechanism-interface.js";
import { SALT_SECRET } from "../../../protocol/security/sasl/credential-lookup.js";
import { isAcceptableCredential, SCRAM_MECHANISMS } from "../../../protocol/security/scram.js";
import { LOGGED_IN } from "../../../platform/base/stable-error-message-phrases.js";
import { CLUSTER_DENIED } from "../shared-authorization-checks.js";
import { alterSecurity } from "../alter-security.js";
import { ANONYMOUS } from "../authorizer.js";
import { SUPER_PASSWORD_DENIED, SUPER_USERS } from "../password-access.js";
import { handler } from "../api-handler-wrapper.js";

const SECRET_BYTES = 32;
const NO_LOGIN = errorFields({
  error: "CLUSTER_AUTHORIZATION_FAILED",
  message: `credentials can be exported only by a client that has ${LOGGED_IN}`,
});
const NOT_SUPER = errorFields({
  error: "CLUSTER_AUTHORIZATION_FAILED",
  message: `without an authorizer, credentials can be exported only by a client that has ${LOGGED_IN} as ${SUPER_USERS}`,
});

export const exportCredentials = handler("ExportCredentials", ({ coordination }, _, context) => {
  if (!context.may("alter", "cluster") || !context.may("describe-configs", "cluster")) return { body: CLUSTER_DENIED };
  const { image } = coordination;
  const credentials = image.configured("user").flatMap((user) =>
    SCRAM_MECHANISMS.flatMap((mechanism) => {
      const credential = image.config("user", user).get(mechanism);
      return credential === undefined ? [] : [{ user, mechanism, credential }];
    }),
  );
  if (credentials.length === 0 || context.mayReadHashes()) return { body: { credentials } };
  return { body: context.connection.principal === ANONYMOUS ? NO_LOGIN : NOT_SUPER };
});

export const importCredentials = handler("ImportCredentials", async ({ coordination, world }, request, context) => {
  if (!context.may("alter", "cluster")) return { body: CLUSTER_DENIED };
  if (!request.credentials.every(({ user }) => context.maySetPassword(user)))
    return { body: errorFields(SUPER_PASSWORD_DENIED) };
  const wrong = request.credentials.findIndex((one) => !isAcceptable(one));
  if (wrong >= 0)
    return { body: errorFields({ error: "UNACCEPTABLE_CREDENTIAL", message: `credential ${wrong + 1} is not valid` }) };
  const users = [...groupBy(request.credentials, ({ user }) => user)].map(([name, ones]) => {
    const changes = [...new Map(ones.map((one) => [one.mechanism, one.credential]))];
    return { type: "user", name, changes: changes.map(([mechanism, value]) => ({ name: mechanism, value })) } as const;
  });
  if (users.length > 0 && !coordination.image.config("user", "").has(SALT_SECRET)) {
    const value = Buffer.from(world.random.bytes(SECRET_BYTES)).toString("base64");
    users.push({ type: "user", name: "", changes: [{ name: SALT_SECRET, value }] });
  }
  const failed = (await alterSecurity(coordination, users)).find(({ error }) => error !== "NONE");
  return { body: failed === undefined ? {} : errorFields(failed) };
});

function isAcceptable(one: { readonly user: string; readonly mechanism: string; readonly credential: string }) {
  const { user, mechanism, credential } = one;
  return user !== "" && user.length <= NAME_MAX_LENGTH && isAcceptableCredential(mechanism, credential);
}
