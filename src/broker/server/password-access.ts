/**
 * Protects password hashes in a cluster without ACLs, where every client has ALTER on the cluster. Only super users may
 * read the hashes, so other users must not be able to become one by setting its password.
 */
import { ANONYMOUS, principalTexts, type Principal } from "../../protocol/security/principal.js";
import type { Outcome } from "./admin-handler-helpers.js";
import type { Authorizer } from "./authorizer.js";

export const SUPER_USERS = "kontiki.admin.user or one of super.users";
export const SUPER_PASSWORD_DENIED: Outcome = {
  error: "CLUSTER_AUTHORIZATION_FAILED",
  message: `without an authorizer, only a super user can change a super user's password: authenticate as ${SUPER_USERS}`,
};

export function mayReadHashes({ isSuperUser }: Authorizer, principal: Principal): boolean {
  return principal !== ANONYMOUS && (isSuperUser === undefined || principalTexts(principal).some(isSuperUser));
}

/** As in Kafka, an anonymous client may set any password: that is how an open cluster gets its first super user. */
export function maySetPassword(authorizer: Authorizer, principal: Principal, user: string): boolean {
  return (
    principal === ANONYMOUS || authorizer.isSuperUser?.(`User:${user}`) !== true || mayReadHashes(authorizer, principal)
  );
}
