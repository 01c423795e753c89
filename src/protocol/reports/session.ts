/**
 * Who uses the console, and what it allows. Each of these answers with a `SessionView`:
 *
 *   GET api/session     POST api/login { user, password } or { token }     POST api/logout {}
 *
 * Any other route answers 401 while a login is needed.
 */

export interface SessionView {
  /** The cluster has logins, and this browser has no session. */
  readonly needsLogin: boolean;
  /** Null before a login, and in a cluster without logins. */
  readonly user: string | null;
  /** What a login may use; none in a cluster without logins. */
  readonly logins: readonly ("password" | "token")[];
  /** Why no login is taken over this connection: to be shown in place of the form. */
  readonly loginRefusal: string | null;
  /** False: changes are switched off. The cluster's rules decide about each of them in any case. */
  readonly allowsChanges: boolean;
  /** The same for users, ACLs, quotas and brokers' settings. Without logins it needs a browser on the node's own machine. */
  readonly allowsAdministration: boolean;
  /** False where the console only plays a recorded simulation. */
  readonly hasCluster: boolean;
  /** Kontiki's. */
  readonly version: string;
}

export type LoginRequest = { readonly user: string; readonly password: string } | { readonly token: string };

/** The body of each response with a status of 400 or more. */
export interface ErrorView {
  /** What is wrong, and what to do. */
  readonly error: string;
}
