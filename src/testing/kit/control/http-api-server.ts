/**
 * Exposes a test cluster's methods as a JSON API over HTTP, for tests in any language. See docs/develop/testing.md.
 *
 *     curl, Java, Go, Python ──HTTP──▶ control ─▶ routes ─▶ session (ids of faults and snapshots) ─▶ TestCluster
 *     kontiki/testcontainers ─▶ remote ──exec──▶ kontiki control ──HTTP──┘
 */
import { InvariantError } from "../../../platform/base/assert.js";
import { errorMessage, isError } from "../../../platform/base/cross-realm-type-checks.js";
import { decodeText } from "../../../platform/base/detect-text-encoding.js";
import {
  jsonText,
  type LocalResponse,
  type LocalRequest,
  errorResponse,
  serveLocally,
} from "../../../platform/host/http/loopback-json-api.js";
import type { HttpServer } from "../../../platform/host/http/metrics-health-server.js";
import { checkNames } from "../validate-cluster-options.js";
import { type Route, ROUTES } from "./http-api-routes.js";
import { UnknownTopic } from "../read-partitions.js";
import { NotFound, type Session } from "./fault-and-snapshot-registry.js";

/**
 * @param port 0 selects a free port
 * @throws NetworkFault "address-in-use", "failed"
 */
export function serveControl(session: Session, port: number): Promise<HttpServer> {
  return serveLocally(port, (request) =>
    handleRequest(session, request).catch((error: unknown) => errorResponse(statusOf(error), errorMessage(error))),
  );
}

async function handleRequest(session: Session, { method, target, body }: LocalRequest): Promise<LocalResponse> {
  const [, path = "", query = ""] = /^([^?]*)\??(.*)$/.exec(target) ?? [];
  const here = ROUTES.flatMap((route) => {
    const name = nameIn(path, route);
    return name === null ? [] : [{ route, name }];
  });
  if (here.length === 0) throw new NotFound(`unknown route ${path}: GET / lists the routes`);
  const found = here.find(({ route }) => route.method === method);
  if (found === undefined) {
    const allow = here.map(({ route }) => route.method).join(", ");
    return { ...errorResponse(405, `${path} accepts ${allow}, not ${method}`), allow };
  }
  const { route, name } = found;
  const what = `${method} ${route.path}`;
  const [inQuery, inBody] = [fieldsOfQuery(query), fieldsOfBody(what, body)];
  const [fields, misplaced] = method === "GET" ? [inQuery, inBody] : [inBody, inQuery];
  if (Object.keys(misplaced).length > 0)
    throw new TypeError(
      `${what}: fields must be passed ${method === "GET" ? "in the query string" : "in a JSON body"}`,
    );
  if (route.takes !== "any") checkNames(what, fields, route.takes);
  // The cast is safe, because the cluster's methods validate their arguments.
  return { status: 200, body: jsonText((await route.run(session, fields as never, name)) ?? {}) };
}

/** Returns the value of the route's path parameter, "" if it has none, or null if the path does not match. */
function nameIn(path: string, route: Route): string | null {
  const match = new RegExp(`^${route.path.replace(/\{\w+\}/, "([^/]+)")}/?$`).exec(path);
  try {
    return match === null ? null : decodeURIComponent(match[1] ?? "");
  } catch {
    throw new TypeError(`${path}: invalid percent-encoding: a % in a path must begin a UTF-8 escape`);
  }
}

function fieldsOfQuery(query: string): object {
  const fields = [...new URLSearchParams(query)];
  return Object.fromEntries(fields.map(([name, text]) => [name, /^\d+$/.test(text) ? Number(text) : text]));
}

/**
 * Parses the body as JSON regardless of the content type, because `curl -d` and Python label it as form data. Null
 * fields count as absent, because other languages serialize unset fields as null.
 */
function fieldsOfBody(what: string, body: Uint8Array): object {
  const text = decodeText(body).text.trim();
  let value: unknown;
  try {
    value = text === "" ? null : JSON.parse(text);
  } catch (error) {
    throw new TypeError(`${what}: the body is not JSON: ${errorMessage(error)}`, { cause: error });
  }
  value ??= {};
  if (typeof value !== "object" || Array.isArray(value)) throw new TypeError(`${what}: the body must be a JSON object`);
  // The cast is safe, because null was replaced above.
  return Object.fromEntries(Object.entries(value as object).map(([name, one]) => [name, withoutNulls(one)]));
}

/** Removes null fields from nested objects, such as a topic's options. */
function withoutNulls(value: unknown): unknown {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return value ?? undefined;
  const given = Object.entries(value).filter(([, one]) => one !== null);
  return Object.fromEntries(given.map(([name, one]) => [name, withoutNulls(one)]));
}

/** The names of the errors that a test cluster throws for invalid arguments. */
const WRONG_CALLS: readonly string[] = ["TypeError", "RangeError", "SettingsError"];

/** Returns 409 if the request is valid but impossible in the cluster's current state, and 500 if a node has crashed. */
function statusOf(error: unknown): number {
  if (!isError(error) || error instanceof InvariantError) return 500;
  if (error instanceof NotFound || error instanceof UnknownTopic) return 404;
  if (WRONG_CALLS.includes(error.name)) return 400;
  return error.name === "Error" && error.cause !== undefined ? 500 : 409;
}
