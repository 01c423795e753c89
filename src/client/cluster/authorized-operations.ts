/** What a user may do with a topic or the cluster, as brokers report it in their responses (KIP-430). */
import { OPERATION_CODES, type Operation } from "../../protocol/security/acl/operation.js";

/** The broker does not report it, or was not asked. */
export const UNKNOWN_OPERATIONS = -(2 ** 31);

/** @param authorizedOperations bit n for operation n. True where they are unknown */
export function isAuthorized(authorizedOperations: number, operation: Operation): boolean {
  return (
    authorizedOperations === UNKNOWN_OPERATIONS || (authorizedOperations & (1 << OPERATION_CODES[operation])) !== 0
  );
}

/** @deprecated Use `UNKNOWN_OPERATIONS`. */
export const UNKNOWN_RIGHTS = UNKNOWN_OPERATIONS;
