/** Reads a user's new password from a file or standard input, or has it typed twice. The command line, which other users of the machine can read, is the last resort. */
import { decodeText } from "../platform/base/text-file.js";
import { typedSecret } from "../platform/host/terminal/secret-input.js";
import { UserError } from "../client/cluster/errors.js";
import { openInput, readInput } from "./input.js";
import { checkedPassword, PASSWORD_LENGTH_MAX } from "../tools/access/password.js";
import { readFileOf } from "../tools/common/input-file.js";

export interface PasswordSource {
  readonly passwordFile?: string;
  readonly insecurePassword?: string;
}

/** @throws UsageError for a wrong file, UserError where no password is typed */
export async function newPassword(user: string, { passwordFile, insecurePassword }: PasswordSource): Promise<string> {
  if (insecurePassword !== undefined) return checkedPassword(insecurePassword, "--insecure-password");
  if (passwordFile !== undefined && passwordFile !== "-")
    return checkedPassword(textOf(readFileOf("--password-file", passwordFile)), passwordFile);
  if (openInput().kind === "typed") return typedTwice(user, typedSecret);
  return checkedPassword(textOf(await readInput(PASSWORD_LENGTH_MAX * 4)), "standard input");
}

/** @param ask returns null if the user interrupts it */
export async function typedTwice(user: string, ask: (prompt: string) => Promise<string | null>): Promise<string> {
  const first = await ask(`New password for ${user}: `);
  const second = first === null || first === "" ? first : await ask("Repeat the password: ");
  if (first === null || second === null) throw new UserError("nothing was changed");
  if (first !== second) throw new UserError("the two passwords differ; nothing was changed");
  return checkedPassword(first, "the password");
}

/** Without the line end that editors and `echo` add. */
function textOf(bytes: Uint8Array): string {
  return decodeText(bytes).text.replace(/\r?\n$/, "");
}
