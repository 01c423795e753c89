/**
 * The console's API. It connects to the cluster as a client with the browser user's credentials, so the brokers' ACLs
 * determine what each user can see and change.
 *
 *   call ──▶ sessions.ts ──▶ user-connections.ts ──▶ a route of route-table.ts ──▶ responses.ts
 */
import { errorMessage } from "../../platform/base/cross-realm-type-checks.js";
import type { SessionView } from "../../protocol/reports/console-session.js";
import { FailedAttemptLog } from "../../protocol/security/sasl/failed-attempt-log.js";
import { BadCredentials, Retriable, traceOf, UsageError, UserError } from "../../client/cluster/errors.js";
import { VERSION } from "../../client/connection/version.js";
import {
  type Api,
  type ApiCall,
  type ApiResponse,
  type ApiSettings,
  type ClusterAccess,
  failure,
  type LogLine,
} from "../../node/console/worker-message-types.js";
import { UserConnections } from "./user-connections.js";
import { type ClientWorld, BrokerDialer } from "./broker-dialer.js";
import { hostRuleError, logIn, loginKinds, LoginLimits, readLogin } from "./login.js";
import { QueryParameters } from "./query-parameters.js";
import { errorResponse, HttpError, viewResponse } from "./responses.js";
import { type Call, type ChangeCall, NotFound, type Route, type Routes } from "./route-types.js";
import { Sessions } from "./sessions.js";

/** Limits on concurrent calls. Without authentication, all browsers share one account and only `all` applies. */
export const CALLS_MAX = { all: 64, perUser: 16 };
/** The maximum length of a change's request body or error message in the log. */
const LOGGED_LENGTH = 500;

const NOT_CONFIDENTIAL =
  "cannot log in over plain HTTP: open the console with https://, or at localhost; behind a TLS proxy, set kontiki.console.url, and make sure that the X-Forwarded-Proto header begins with https";

const NOT_LOCAL =
  "this console has no authentication, so users, ACLs, quotas and broker settings can be changed only from a browser on the console's machine: open it at localhost, or use the command line";

export class ConsoleApi implements Api {
  readonly sessions: Sessions;
  readonly #dialler: BrokerDialer;
  /** The shared anonymous account, or null if the cluster requires authentication. */
  readonly #anonymous: UserConnections | null;
  readonly #limits = new LoginLimits();
  readonly #lines = new FailedAttemptLog();
  #running = 0;

  constructor(
    readonly world: ClientWorld,
    readonly settings: ApiSettings,
    readonly routes: Routes,
    readonly log: (line: LogLine) => void,
  ) {
    this.sessions = new Sessions(world);
    this.#dialler = new BrokerDialer(world);
    this.#anonymous = settings.mechanisms.length === 0 ? new UserConnections(this.#dialler, null, null) : null;
  }

  async call(call: ApiCall, gone: AbortSignal): Promise<ApiResponse> {
    const account = this.#anonymous ?? (call.isConfidential ? this.sessions.use(call.session) : null);
    try {
      return await this.#respond(call, account, gone);
    } catch (error) {
      if (error instanceof BadCredentials && account !== null) {
        this.sessions.closeAll(account);
        return { ...failure(401, "the cluster no longer accepts these credentials: log in again"), session: null };
      }
      if (error instanceof UserError) return errorResponse(error);
      this.#logSeldom(call, "error", "console request failed", { route: call.name, cause: traceOf(error) });
      return failure(500, "internal error in the console: see the node's log for details");
    }
  }

  close(): void {
    this.sessions.closeAll();
    this.#anonymous?.close();
  }

  async #respond(call: ApiCall, account: UserConnections | null, gone: AbortSignal): Promise<ApiResponse> {
    const { method, name } = call;
    if (method === "GET" && name === "session") return this.#session(call, account);
    if (method === "POST" && name === "login") return this.#logIn(call);
    if (method === "POST" && name === "logout") {
      this.sessions.close(call.session);
      return { ...this.#session(call, this.#anonymous), session: null };
    }
    if (account === null) throw new HttpError(401, "log in first");
    const fixed = method === "GET" ? own(this.settings.fixed, name) : undefined;
    return viewResponse(fixed ?? (await this.#route(call, account, gone)), call);
  }

  #route(call: ApiCall, account: UserConnections, gone: AbortSignal): Promise<object> {
    const { method, name } = call;
    const route = own(this.routes, name);
    if (route === undefined) throw new NotFound("no such route; if the node was upgraded, load the page again");
    const cluster = this.#cluster(call);
    const aclError = hostRuleError(cluster, account.user);
    if (aclError !== null) throw aclError;
    const view = (key: string, work: (common: Call) => Promise<object>) =>
      account.share(key, gone, (abort) => this.#limited(account, () => account.run(cluster, work, abort)));
    const { get, post, read } = route;
    if (method === "GET" && get !== undefined) {
      const query = new QueryParameters(new URLSearchParams(call.query));
      return view(`${name}?${call.query}`, (common) => get({ ...common, query }));
    }
    if (method === "POST" && post !== undefined) return this.#change(call, account, cluster, { ...route, post });
    if (method === "GET" || read === undefined) throw new HttpError(405, `${name} does not support ${method}`);
    const body = objectIn(call.body);
    return view(`${name} ${call.body}`, (common) => read({ ...common, body }));
  }

  /** Runs a change to completion even if the browser disconnects, so that it is not left partly applied. */
  async #change(
    call: ApiCall,
    account: UserConnections,
    cluster: ClusterAccess,
    { post, logged, administers = false }: Route & Required<Pick<Route, "post">>,
  ): Promise<object> {
    if (!this.settings.allowsChanges)
      throw new HttpError(403, "changes are disabled in this console (kontiki.console.changes=false)");
    if (administers && !mayAdminister(call, account)) throw new HttpError(403, NOT_LOCAL);
    const body = objectIn(call.body);
    const request = (logged === undefined ? call.body : JSON.stringify(body, [...logged])).slice(0, LOGGED_LENGTH);
    const fields = { user: account.user, client: call.from, route: call.name, request };
    try {
      const result = await this.#limited(account, () => account.run(cluster, (common) => post({ ...common, body })));
      this.log({ level: "info", message: "console change", fields });
      return result;
    } catch (error) {
      this.#logSeldom(call, "warn", "console change failed", {
        ...fields,
        reason: errorMessage(error).slice(0, LOGGED_LENGTH),
      }); // logged because the change may have been partly applied
      const isInDoubt = error instanceof Retriable || (error instanceof HttpError && error.status === 503);
      throw isInDoubt ? new HttpError(503, `${error.message}; check whether the change was made`) : error;
    } finally {
      account.dropViews();
    }
  }

  async #logIn(call: ApiCall): Promise<ApiResponse> {
    if (!call.isConfidential) throw new HttpError(403, NOT_CONFIDENTIAL);
    const request = readLogin(objectIn(call.body), this.settings);
    const cluster = this.#cluster(call);
    const user = "user" in request ? request.user : null;
    const takeBack = this.#limits.begin(call.from, user, this.world.clock.nowMs());
    if (typeof takeBack !== "function") {
      const { waitMs } = takeBack;
      throw new HttpError(429, `too many failed logins: try again in ${Math.ceil(waitMs / 1000)} s`, waitMs);
    }
    // An attempt that throws also counts as failed: one broker may have rejected the password before another failed.
    const account = await this.#limited(null, () => logIn(this.#dialler, cluster, this.settings, request));
    if (account === null) {
      this.#logSeldom(call, "warn", "console login failed", { user });
      throw new HttpError(401, user === null ? "the token is invalid, or has expired" : "wrong user name or password");
    }
    takeBack();
    const aclError = hostRuleError(cluster, account.user);
    if (aclError !== null) {
      account.close();
      throw aclError;
    }
    this.sessions.close(call.session);
    this.log({ level: "info", message: "console login", fields: { user: account.user, client: call.from } });
    return { ...this.#session(call, account), session: this.sessions.open(account) };
  }

  #session(call: ApiCall, account: UserConnections | null): ApiResponse {
    const { allowsChanges, hasCluster } = this.settings;
    const view: SessionView = {
      needsLogin: account === null,
      user: account?.user ?? null,
      logins: loginKinds(this.settings),
      loginRefusal: account === null && !call.isConfidential ? NOT_CONFIDENTIAL : null,
      allowsChanges,
      allowsAdministration: allowsChanges && mayAdminister(call, account),
      hasCluster,
      clusterName: this.settings.clusterName ?? (account === null ? undefined : call.cluster?.clusterId),
      version: VERSION,
    };
    return viewResponse(view, call);
  }

  #cluster({ cluster }: ApiCall): ClusterAccess {
    if (!this.settings.hasCluster) throw new NotFound('this console has no cluster: "kontiki dev" starts one');
    if (cluster === null) throw new Retriable("this node is still starting");
    return cluster;
  }

  async #limited<T>(account: UserConnections | null, run: () => Promise<T>): Promise<T> {
    const isGreedy = account?.user != null && account.running >= CALLS_MAX.perUser;
    if (isGreedy || this.#running >= CALLS_MAX.all)
      throw new HttpError(429, "too many concurrent requests: close some console tabs", 1_000);
    this.#running++;
    try {
      return await run();
    } finally {
      this.#running--;
    }
  }

  /** Logs with a rate limit, for messages that any browser can trigger. */
  #logSeldom({ from }: ApiCall, level: LogLine["level"], message: string, fields: LogLine["fields"]): void {
    const leftOut = this.#lines.due(from, this.world.clock.nowMs());
    if (leftOut !== null)
      this.log({ level, message, fields: { ...fields, client: from, ...(leftOut > 0 && { leftOut }) } });
  }
}

const mayAdminister = (call: ApiCall, account: UserConnections | null): boolean =>
  account?.user != null || call.isLocal;

function own<T>(table: { readonly [name: string]: T }, name: string): T | undefined {
  return Object.hasOwn(table, name) ? table[name] : undefined;
}

/** @throws UsageError that does not quote the body, which may contain a password */
function objectIn(text: string): ChangeCall["body"] {
  let body: unknown = null;
  try {
    body = JSON.parse(text);
  } catch {
    // Invalid JSON is rejected below.
  }
  if (typeof body !== "object" || body === null || Array.isArray(body))
    throw new UsageError("the body must be a JSON object");
  return body as ChangeCall["body"];
}
