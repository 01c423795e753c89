/** The operations that a user is authorized to perform on a topic or the cluster, as brokers report them (KIP-430). */
import { OPERATION_CODES, type Operation } from "../../protocol/security/acl/operation-and-resource-codes.js";

/** The value that means that authorized operations were not requested or are not reported by the broker. */
export const UNKNOWN_OPERATIONS = -(2 ** 31);

/** Whether the bit field, in which bit n represents operation n, allows the operation. True if it is unknown. */
export function isAuthorized(authorizedOperations: number, operation: Operation): boolean {
  return (
    authorizedOperations === UNKNOWN_OPERATIONS || (authorizedOperations & (1 << OPERATION_CODES[operation])) !== 0
  );
}
