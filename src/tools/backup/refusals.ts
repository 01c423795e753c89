/** What a cluster refuses to give to a backup's user. */
import { CliError } from "../../client/cluster/errors.js";

/** No ACL helps, so its message has no error code, to which the command line would add that advice. */
export class LoginNeeded extends CliError {}

export const isRefusal = (error: unknown): error is CliError =>
  error instanceof LoginNeeded || (error instanceof CliError && /_AUTHORIZATION_FAILED\b/.test(error.message));
