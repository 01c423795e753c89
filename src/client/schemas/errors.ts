/** The errors of the schema registry client. */
import { UserError } from "../cluster/errors.js";

/** The Confluent error codes that callers check for. */
export const REGISTRY_CODES = {
  noSubject: 40401,
  noVersion: 40402,
  noSchema: 40403,
  subjectSoftDeleted: 40404,
  versionSoftDeleted: 40406,
  noLevel: 40408,
  noMode: 40409,
  invalidSchema: 42201,
  notPermitted: 42205,
  referenced: 42206,
} as const;

/** An error response from the registry. */
export class RegistryResponseError extends UserError {
  /**
   * @param code the Confluent error code, or the HTTP status if the response has none
   * @param detail the registry's own message
   */
  constructor(
    message: string,
    readonly status: number,
    readonly code: number,
    readonly detail: string,
  ) {
    super(message);
  }
}

export class NoRegistry extends UserError {
  constructor() {
    super(
      "this cluster has no schema registry: enable it with the broker setting kontiki.schemas.listener, or specify an external registry with --registry URL",
    );
  }
}

export const hasRegistryCode = (error: unknown, ...codes: readonly number[]): error is RegistryResponseError =>
  error instanceof RegistryResponseError && codes.includes(error.code);

/**
 * @returns null for a registry's "not found" error. A 404 without a registry code is thrown: it is from another server.
 */
export function unlessMissing<T>(work: Promise<T>): Promise<T | null> {
  return work.catch((error: unknown) => {
    if (error instanceof RegistryResponseError && error.status === 404 && error.code !== 404) return null;
    throw error;
  });
}
