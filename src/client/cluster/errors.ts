/** Errors that a user can act on. The class determines whether a retry may help, and `fault` holds the cause. */
import { isError } from "../../platform/base/cross-realm-type-checks.js";
import { UserError } from "../../platform/base/user-error.js";
import type { ErrorName } from "../../protocol/wire/errors.js";
import type { Fault, RejectionFault } from "./request-failure-causes.js";

export { UsageError, UserError } from "../../platform/base/user-error.js";

declare module "../../platform/base/user-error.js" {
  interface FaultTypes {
    readonly request: Fault;
  }
}

/** A transient failure, such as a timeout. The request may have been executed. A retry may succeed. */
export class Retriable extends UserError {}

/** The connection was accepted and then closed without a response. The listener may require TLS or SASL. */
export class ClosedWithoutResponse extends Retriable {}

/** One side rejected the other's certificate, credentials or protocol. Retries fail until a setting is changed. */
export class AccessRejected extends UserError {}

/** The broker does not accept this password or token. */
export class BadCredentials extends AccessRejected {}

export class UnknownTopic extends UserError {}

/** A topic was deleted while a tool worked on it. */
export class TopicGone extends UserError {}

/** Adds the cluster's name to errors thrown by `work`. @param name null if the command uses only one cluster */
export async function inCluster<T>(name: string | null, work: () => T | Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    throw error instanceof UserError ? error.inCluster(name) : error;
  }
}

/** Returns the broker's error response that caused a thrown value, or null if it had another cause. */
export const rejectionIn = (error: unknown): RejectionFault | null =>
  error instanceof UserError && error.fault?.code === "refused" ? error.fault : null;

export const isRejectedWith = (error: unknown, ...names: readonly ErrorName[]): error is UserError =>
  names.some((name) => name === rejectionIn(error)?.error);

/** Whether the error is an authorization failure, on any type of resource. */
export const isDenied = (error: unknown): boolean =>
  rejectionIn(error)?.error.endsWith("_AUTHORIZATION_FAILED") ?? false;

/** Returns the result of a request, or null if the request fails with an error of class `kind`. */
export function nullOnError<T>(work: Promise<T>, kind: typeof UserError = UserError): Promise<T | null> {
  return work.catch((error: unknown) => {
    if (!(error instanceof kind)) throw error;
    return null;
  });
}

/** Formats an unexpected error with its stack trace, for a bug report. */
export function traceOf(error: unknown): string {
  return isError(error) ? (error.stack ?? error.message) : String(error);
}
