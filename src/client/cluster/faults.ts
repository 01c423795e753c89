/** How a request of a command can fail, and whether a retry may help. */
import { CliError } from "./errors.js";

/** No broker there, or no response: the request may have been carried out. A retry may help, also at another broker. */
export class Retriable extends CliError {}

/** The connection was accepted and closed without a response: the listener may require TLS or a login. */
export class Unanswered extends Retriable {}

/** One side refuses the other's certificate, login or protocol: a retry does not help, the configuration has to change. */
export class AccessRefused extends CliError {}

/** The broker does not accept this password or token. */
export class BadCredentials extends AccessRefused {}

/** What a broker answers; null where it does not, or refuses. @param kind of errors that count as no answer */
export function answered<T>(work: Promise<T>, kind: typeof CliError = CliError): Promise<T | null> {
  return work.catch((error: unknown) => {
    if (!(error instanceof kind)) throw error;
    return null;
  });
}
