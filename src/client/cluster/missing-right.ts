/** The right that a refused user lacks, as text. refusals.ts replaces this. */
import { quoted } from "../../platform/format/shell.js";
import { errorName } from "../../protocol/wire/errors.js";
import type { UserError } from "./errors.js";
import * as refusals from "./refusals.js";
import { type Refusal, RIGHTS } from "./refusals.js";

/** Follows an error message; empty where the error is no missing right. @param name  of the topic or group */
export function missingRight(api: keyof typeof RIGHTS, errorCode: number, name = ""): string {
  const [operation, type = ""] = RIGHTS[api].split(" ");
  if (errorName(errorCode) !== `${type.toUpperCase()}_AUTHORIZATION_FAILED`) return "";
  return allowedBy(`--${type}${type === "cluster" ? "" : ` ${quoted(name)}`} --operation ${operation}`);
}

export function refusalOf(
  what: string,
  refusal: Refusal & { readonly errorCode: number },
  api: keyof typeof RIGHTS | null = null,
  name = "",
): UserError {
  return refusals.refusalOf(what, refusal).append(api === null ? "" : missingRight(api, refusal.errorCode, name));
}

export const errorOf = (what: string, refusal: Refusal, advice = ""): UserError =>
  refusals.errorOf(what, refusal).append(advice);

const ALLOW = '"kontiki acls add --allow ';

/** @param rights  options of "kontiki acls add" */
export function allowedBy(rights: string): string {
  return `; an administrator can allow it with ${ALLOW}USER ${rights}"`;
}

/** Puts the name of the user into such advice, quoted for a shell. */
export function adviceFor(user: string, message: string): string {
  return message.replaceAll(`${ALLOW}USER `, () => `${ALLOW}${quoted(user)} `);
}
