/**
 * Reads a new password from a file or standard input, or prompts for it twice. Passing it on the command line is a last
 * resort, because other users of the machine can read it there.
 */
import { decodeText } from "../platform/base/detect-text-encoding.js";
import { typedSecret } from "../platform/host/terminal/secret-input.js";
import { UserError } from "../client/cluster/errors.js";
import { openInput, readInput } from "./standard-input.js";
import { checkedPassword, PASSWORD_LENGTH_MAX } from "../tools/access/validate-password.js";
import { readFileOf } from "../tools/common/input-file.js";

export interface PasswordSource {
  readonly passwordFile?: string;
  readonly insecurePassword?: string;
}

/** @throws UsageError for an invalid file, or UserError if no password is entered */
export async function newPassword(user: string, { passwordFile, insecurePassword }: PasswordSource): Promise<string> {
  if (insecurePassword !== undefined) return checkedPassword(insecurePassword, "--insecure-password");
  if (passwordFile !== undefined && passwordFile !== "-")
    return checkedPassword(textOf(readFileOf("--password-file", passwordFile)), passwordFile);
  if (openInput().kind === "typed") return typedTwice(user, typedSecret);
  return checkedPassword(textOf(await readInput(PASSWORD_LENGTH_MAX * 4)), "standard input");
}

/** @param ask prompts for input, and returns null if the user interrupts the prompt */
export async function typedTwice(user: string, ask: (prompt: string) => Promise<string | null>): Promise<string> {
  const first = await ask(`New password for ${user}: `);
  const second = first === null || first === "" ? first : await ask("Repeat the password: ");
  if (first === null || second === null) throw new UserError("nothing was changed");
  if (first !== second) throw new UserError("the two passwords differ; nothing was changed");
  return checkedPassword(first, "the password");
}

/** Decodes the text and strips the trailing newline that editors and `echo` add. */
function textOf(bytes: Uint8Array): string {
  return decodeText(bytes).text.replace(/\r?\n$/, "");
}
