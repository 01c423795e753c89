/** Reads fields from a request's JSON body. An invalid field throws a `UsageError` that names it. */
import { UsageError } from "../../client/cluster/errors.js";
import type { ChangeCall } from "./route-types.js";

export type Body = ChangeCall["body"];

/** Returns a text field, or "" if it is absent. */
export function text(body: Body, name: string): string {
  const value = body[name] ?? "";
  if (typeof value === "string" || typeof value === "number") return String(value);
  throw new UsageError(`${name}: must be text`);
}

export function required(body: Body, name: string): string {
  const value = text(body, name);
  if (value === "") throw new UsageError(`${name} is missing`);
  return value;
}

export function texts<Name extends string>(body: Body, ...names: readonly Name[]): Record<Name, string> {
  // The cast is safe, because every name has an entry.
  return Object.fromEntries(names.map((name) => [name, text(body, name)])) as Record<Name, string>;
}
