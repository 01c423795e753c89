/** Reads a user's new password from a file or standard input, or has it typed twice. The command line, which other users of the machine can read, is the last resort. */
import { decodeText } from "../platform/base/text-file.js";
import { typedSecret } from "../platform/host/terminal/secret-input.js";
import { UserError, UsageError } from "../client/cluster/errors.js";
import { openInput, readInput } from "./input.js";
import { readFileOf } from "../tools/common/input-file.js";

export interface PasswordSource {
  readonly passwordFile?: string;
  readonly insecurePassword?: string;
}

/** A limit, since the wrong file or stream may be endless. */
const BYTES_MAX = 4_096;

/** @throws UsageError for a wrong file, UserError where no password is typed */
export async function newPassword(user: string, { passwordFile, insecurePassword }: PasswordSource): Promise<string> {
  if (insecurePassword !== undefined) return checked(insecurePassword, "--insecure-password");
  if (passwordFile !== undefined && passwordFile !== "-")
    return checked(textOf(readFileOf("--password-file", passwordFile)), passwordFile);
  if (openInput().kind === "typed") return typedTwice(user, typedSecret);
  return checked(textOf(await readInput(BYTES_MAX * 4)), "standard input");
}

/** @param ask returns null if the user interrupts it */
export async function typedTwice(user: string, ask: (prompt: string) => Promise<string | null>): Promise<string> {
  const first = await ask(`New password for ${user}: `);
  const second = first === null || first === "" ? first : await ask("Repeat the password: ");
  if (first === null || second === null) throw new UserError("nothing was changed");
  if (first !== second) throw new UserError("the two passwords differ; nothing was changed");
  return checked(first, "the password");
}

function checked(password: string, from: string): string {
  if (password === "") throw new UsageError(`${from} is empty; a password has at least one character`);
  if (password.length > BYTES_MAX) throw new UsageError(`${from} is longer than any password`);
  if (/[\r\n\0]/.test(password)) throw new UsageError(`${from} has several lines; a password is one`);
  return password;
}

/** Without the line end that editors and `echo` add. */
function textOf(bytes: Uint8Array): string {
  return decodeText(bytes).text.replace(/\r?\n$/, "");
}
