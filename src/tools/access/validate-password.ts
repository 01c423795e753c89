/** Validation of new passwords. */
import { UsageError } from "../../client/cluster/errors.js";

/** Bounds the input, because a file or stream given by mistake may be endless. */
export const PASSWORD_LENGTH_MAX = 4_096;

/** @param from the password's source, for error messages @throws UsageError, which never contains the password */
export function checkedPassword(password: string, from: string): string {
  if (password === "") throw new UsageError(`${from} is empty; a password must have at least one character`);
  if (password.length > PASSWORD_LENGTH_MAX) throw new UsageError(`${from} exceeds the maximum password length`);
  if (/[\r\n\0]/.test(password)) throw new UsageError(`${from} has several lines; a password must be a single line`);
  return password;
}
