/** Parses the HTTP Authorization header: Basic (RFC 7617), with the limits of SASL/PLAIN, and Bearer (RFC 6750). */
import { textOf } from "./server-mechanism-interface.js";
import { PlainExchange } from "./plain.js";

export type Credentials = { readonly user: string; readonly password: string } | { readonly token: string };

/** @returns null if the header is malformed or has no credentials */
export function readAuthorization(header: string): Credentials | null {
  const [, scheme = "", value = ""] = /^(Basic|Bearer) +([\w.~+/-]+=*)$/i.exec(header) ?? [];
  if (scheme.toLowerCase() === "bearer") return { token: value };
  const text = textOf(Buffer.from(value, "base64")) ?? "";
  if (text.includes("\0")) return null;
  const step = new PlainExchange().take(Buffer.from(`\0${text.replace(":", "\0")}`));
  return step.do === "check-password" ? { user: step.user, password: step.password } : null;
}
