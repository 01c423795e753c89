/** Errors that end a command with one line, and an exit code for scripts. */
import { isError } from "../../platform/base/realm.js";

/** An error that a user can act on. */
export class CliError extends Error {
  override readonly name: string = "CliError";
}

/** The command line, or a file that it names, is wrong: nothing was done. */
export class UsageError extends CliError {
  override readonly name = "UsageError";
}

/** For errors that only a developer can solve. */
export function traceOf(error: unknown): string {
  return isError(error) ? (error.stack ?? error.message) : String(error);
}
