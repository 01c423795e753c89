/**
 * The interface of console routes: `GET api/NAME?query` returns a view as JSON, and `POST api/NAME` makes a change.
 * Authentication, limits and compression are handled outside the route.
 *
 * A thrown error becomes `{ error }` with this status: UsageError 400, a missing permission 403, UnknownTopic,
 * UnknownGroup and NotFound 404, Retriable 503, any other UserError 422. Any other error is a bug and yields 500.
 */
import { UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import type { QueryParameters } from "./query-parameters.js";

export interface Call {
  /**
   * A client for this call only, authenticated as the browser's user. Connections opened through its `reach` are leased
   * from the user's pool and returned when the call ends.
   */
  readonly client: KafkaClient;
  /**
   * Aborted when the browser disconnects, or after 30 s without progress. The call's connections are then closed, and
   * it cannot open new ones.
   */
  readonly signal: AbortSignal;
  /** Null if the cluster does not use authentication. */
  readonly user: string | null;
  /**
   * Returns this user's singleton of the class, for caching between calls. The instance is dropped after a minute
   * without calls, and must not hold a client.
   */
  readonly kept: <T extends object>(kind: new () => T) => T;
}

export interface ViewCall extends Call {
  readonly query: QueryParameters;
}

export interface ChangeCall extends Call {
  /** A JSON object of at most 1 MiB, otherwise unchecked. */
  readonly body: { readonly [key: string]: unknown };
}

export interface Route {
  /** Returns a view. Concurrent identical calls by the same user share one result. */
  readonly get?: (call: ViewCall) => Promise<object>;
  /** Applies a change. Rejected if the console is read-only. */
  readonly post?: (call: ChangeCall) => Promise<object>;
  /** The request fields that may be logged, to exclude passwords and record data. By default, all fields are logged. */
  readonly logged?: readonly string[];
  /**
   * Whether the route changes access control or broker settings. Without authentication, only a browser on the node's
   * machine may call it.
   */
  readonly administers?: boolean;
  /** A read-only alternative to `post`, for views whose parameters are too long for a URL. */
  readonly read?: (call: ChangeCall) => Promise<object>;
}

/** Routes by name. Names consist of lower-case letters, digits and hyphens. */
export interface Routes {
  readonly [name: string]: Route;
}

export class NotFound extends UserError {}
