/** Errors that a user can act on. The class determines whether a retry may help, and `fault` holds the cause. */
import { isError } from "../../platform/base/cross-realm-type-checks.js";
import type { ErrorName } from "../../protocol/wire/errors.js";
import type { Fault, RejectionFault } from "./request-failure-causes.js";

export class UserError extends Error {
  override readonly name: string = "UserError";
  /** The cluster that caused the error, such as "source", if the command uses several clusters. */
  cluster: string | null = null;

  /** @param fault null for an error that no broker or connection has caused */
  constructor(
    message: string,
    readonly fault: Fault | null = null,
    options?: ErrorOptions,
  ) {
    super(message, options);
  }

  /** Prefixes the message, and preserves the error's class and fault. */
  prepend(text: string): this {
    this.message = text + this.message;
    return this;
  }

  append(text: string): this {
    this.message += text;
    return this;
  }

  /** Prefixes the message with the cluster's name, unless the error already has a cluster. */
  inCluster(name: string | null): this {
    if (name === null || this.cluster !== null) return this;
    this.cluster = name;
    return this.prepend(`${name}: `);
  }
}

/** The command line, or a file that it names, is invalid. The command has changed nothing. */
export class UsageError extends UserError {
  override readonly name = "UsageError";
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
