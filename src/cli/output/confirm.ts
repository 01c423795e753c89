/** Asks for confirmation before something is destroyed. */
import { commandTarget } from "../../platform/host/process/command-target.js";
import { printError } from "../../platform/host/process/args-env-stdio.js";
import { standardInput } from "../../platform/host/terminal/stdin-type-detection.js";
import { UserError } from "../../client/cluster/errors.js";
import type { Ask } from "../../tools/common/prompts-and-progress.js";
import { printLine } from "./stderr-messages.js";

/** @param yes the --yes option, which skips the prompt */
export const confirmation = (yes: boolean | undefined): Ask => (yes === true ? () => Promise.resolve(true) : typedYes);

/** Prompts only on a terminal. For `topics delete`, whose name already says what a script wants. */
export const confirmationOnTerminal = (yes: boolean | undefined): Ask =>
  confirmation(yes === true || standardInput().kind !== "typed");

/** For an optional step: the answer is no if there is neither --yes nor a terminal. */
export const optionalConfirmation = (yes: boolean | undefined): Ask =>
  yes === true || standardInput().kind === "typed" ? confirmation(yes) : () => Promise.resolve(false);

/** @throws UserError if standard input is not a terminal */
export async function typedYes(text: string): Promise<boolean> {
  const input = standardInput();
  printLine(`${text}\n`); // printed separately, because an error's "kontiki: " prefix would misalign a table header
  if (input.kind !== "typed")
    throw new UserError("cannot ask for confirmation, because the input is not a terminal: add --yes to continue");
  const { label } = commandTarget();
  printError(`${label === null ? "" : `Using ${label}. `}Type "yes" to continue: `);
  for await (const bytes of input.bytes) return Buffer.from(bytes).toString("utf8").trim() === "yes";
  return false;
}
