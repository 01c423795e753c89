/** Shared helpers for console forms: parsing fields like command-line options, and building authorization errors. */
import { UsageError, UserError } from "../../client/cluster/errors.js";
import type { Permission } from "../../client/cluster/request-failure-causes.js";
import { grantAdvice } from "../../client/cluster/error-responses.js";

/** @returns null for an empty field. @throws UsageError that names the field */
export function typed<T>(field: string, text: string, read: (text: string) => T): T | null {
  try {
    return text.trim() === "" ? null : read(text.trim());
  } catch (error) {
    throw error instanceof UsageError ? error.prepend(`${field}: `) : error;
  }
}

/** @param sentence describes the denied operation */
export function denial(sentence: string, right: Permission): UserError {
  const error = DENIALS[right.resource];
  return new UserError(`${sentence} (${error})${grantAdvice(right)}`, { code: "refused", error, detail: null, right });
}

const DENIALS = {
  topic: "TOPIC_AUTHORIZATION_FAILED",
  group: "GROUP_AUTHORIZATION_FAILED",
  cluster: "CLUSTER_AUTHORIZATION_FAILED",
} as const;
