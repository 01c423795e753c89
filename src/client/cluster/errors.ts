/** Errors that a user can act on. The class says whether a retry may help, and `fault` says what has happened. */
import { isError } from "../../platform/base/realm.js";
import type { ErrorName } from "../../protocol/wire/errors.js";
import type { Fault, RefusalFault } from "./faults.js";

export class UserError extends Error {
  override readonly name: string = "UserError";
  /** Which of several clusters it comes from, such as a copy's "source". */
  cluster: string | null = null;

  /** @param fault null for an error that no broker or connection has caused */
  constructor(
    message: string,
    readonly fault: Fault | null = null,
    options?: ErrorOptions,
  ) {
    super(message, options);
  }

  /** Puts text in front of the message. The class and the fault stay. */
  prepend(text: string): this {
    this.message = text + this.message;
    return this;
  }

  append(text: string): this {
    this.message += text;
    return this;
  }

  /** Names the cluster, unless one is named already. */
  inCluster(name: string | null): this {
    if (name === null || this.cluster !== null) return this;
    this.cluster = name;
    return this.prepend(`${name}: `);
  }
}

/** The command line, or a file that it names, is wrong: nothing was done. */
export class UsageError extends UserError {
  override readonly name = "UsageError";
}

/** No broker there, or no response: the request may have been carried out. A retry may help, also at another broker. */
export class Retriable extends UserError {}

/** The connection was accepted and closed without a response: the listener may require TLS or a login. */
export class Unanswered extends Retriable {}

/** One side refuses the other's certificate, login or protocol. A retry does not help until a setting is changed. */
export class AccessRefused extends UserError {}

/** The broker does not accept this password or token. */
export class BadCredentials extends AccessRefused {}

export class UnknownTopic extends UserError {}

/** A topic was deleted while a tool worked on it. */
export class TopicGone extends UserError {}

/** Names the cluster in the errors of `work`. @param name null where a command has only one */
export async function inCluster<T>(name: string | null, work: () => T | Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    throw error instanceof UserError ? error.inCluster(name) : error;
  }
}

/** @returns the broker's refusal behind any thrown value; null if there is none */
export const refusalIn = (error: unknown): RefusalFault | null =>
  error instanceof UserError && error.fault?.code === "refused" ? error.fault : null;

export const isRefusedWith = (error: unknown, ...names: readonly ErrorName[]): error is UserError =>
  names.some((name) => name === refusalIn(error)?.error);

/** Whether the user lacks a right, on a resource of any kind. */
export const isDenied = (error: unknown): boolean => refusalIn(error)?.error.endsWith("_AUTHORIZATION_FAILED") ?? false;

/** What a broker answers; null where it does not, or refuses. @param kind of errors that count as no answer */
export function answered<T>(work: Promise<T>, kind: typeof UserError = UserError): Promise<T | null> {
  return work.catch((error: unknown) => {
    if (!(error instanceof kind)) throw error;
    return null;
  });
}

/** For errors that only a developer can solve. */
export function traceOf(error: unknown): string {
  return isError(error) ? (error.stack ?? error.message) : String(error);
}
