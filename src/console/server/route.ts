/**
 * A route of the console: `GET api/NAME?query` returns a view as JSON, `POST api/NAME` makes a change. Logins, limits
 * and compression are not its business.
 *
 * What it throws becomes `{ error }`: UsageError 400, a missing right 403, UnknownTopic, UnknownGroup and NotFound 404,
 * Retriable 503, any other UserError 422. All else is a bug: 500.
 */
import { UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import type { Query } from "./query.js";

export interface Call {
  /**
   * Logged in as the browser's user, and used by this call alone. Connections that are opened with its `reach` come from the user's pool, and all go back there when the call ends.
   */
  readonly client: KafkaClient;
  /** Aborted when the browser has gone, or after 30 s. The call's connections are closed then, and it gets no new ones. */
  readonly signal: AbortSignal;
  /** Null in a cluster without logins. */
  readonly user: string | null;
  /** This user's one instance of the class, for what is worth keeping between calls. Dropped after a minute without calls; it must hold no client. */
  readonly kept: <T extends object>(kind: new () => T) => T;
}

export interface ViewCall extends Call {
  readonly query: Query;
}

export interface ChangeCall extends Call {
  /** A JSON object of at most 1 MiB, otherwise unchecked. */
  readonly body: { readonly [key: string]: unknown };
}

export interface Route {
  /** Identical calls of one user that overlap share one result. */
  readonly get?: (call: ViewCall) => Promise<object>;
  /** Refused where changes are switched off. */
  readonly post?: (call: ChangeCall) => Promise<object>;
  /** The fields of a change that the node's log may have, where others hold a password or a record. Left out: all. */
  readonly logged?: readonly string[];
  /** It changes who may use the cluster, or how brokers run: without logins, only for a browser on the node's own machine. */
  readonly administers?: boolean;
  /** In place of `post`: a view that is asked for by POST, since its question is too long for an address. It must change nothing. */
  readonly read?: (call: ChangeCall) => Promise<object>;
}

/** By name: lower-case letters, digits and hyphens. */
export interface Routes {
  readonly [name: string]: Route;
}

export class NotFound extends UserError {}
