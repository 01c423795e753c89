/** What a cluster refuses to give to a backup's user. */
import { UserError } from "../../client/cluster/errors.js";

/** No ACL helps, so its message has no error code, to which the command line would add that advice. */
export class LoginNeeded extends UserError {}

export const isRefusal = (error: unknown): error is UserError =>
  error instanceof LoginNeeded || (error instanceof UserError && /_AUTHORIZATION_FAILED\b/.test(error.message));
