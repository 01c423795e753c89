/**
 * The calls of a test cluster as JSON requests, for tests in any language. docs/develop/testing.md is the manual.
 *
 *     curl, Java, Go, Python ──HTTP──▶ control ─▶ routes ─▶ session (ids of faults and snapshots) ─▶ TestCluster
 *     kontiki/testcontainers ─▶ remote ──exec──▶ kontiki control ──HTTP──┘
 */
import { InvariantError } from "../../../platform/base/assert.js";
import { errorMessage, isError } from "../../../platform/base/realm.js";
import { decodeText } from "../../../platform/base/text-file.js";
import {
  jsonText,
  type LocalAnswer,
  type LocalRequest,
  refusal,
  serveLocally,
} from "../../../platform/host/http/local.js";
import type { HttpServer } from "../../../platform/host/http/http.js";
import { checkNames } from "../options.js";
import { type Route, ROUTES } from "./routes.js";
import { UnknownTopic } from "../content.js";
import { NotFound, type Session } from "./session.js";

/** @param port 0: a free one. @throws NetworkFault "address-in-use", "failed" */
export function serveControl(session: Session, port: number): Promise<HttpServer> {
  return serveLocally(port, (request) =>
    answer(session, request).catch((error: unknown) => refusal(statusOf(error), errorMessage(error))),
  );
}

async function answer(session: Session, { method, target, body }: LocalRequest): Promise<LocalAnswer> {
  const [, path = "", query = ""] = /^([^?]*)\??(.*)$/.exec(target) ?? [];
  const here = ROUTES.flatMap((route) => {
    const name = nameIn(path, route);
    return name === null ? [] : [{ route, name }];
  });
  if (here.length === 0) throw new NotFound(`unknown route ${path}: GET / lists the routes`);
  const found = here.find(({ route }) => route.method === method);
  if (found === undefined) {
    const allow = here.map(({ route }) => route.method).join(", ");
    return { ...refusal(405, `${path} accepts ${allow}, not ${method}`), allow };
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
  return { status: 200, body: jsonText((await route.run(session, fields as never, name)) ?? {}) }; // the calls check their values
}

/** What stands in the place of the route's `{…}`; empty if it has none, and null if the path is not the route's. */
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

/** Whatever the content type says: `curl -d` and Python call JSON a form. Null is how other languages leave a field out. */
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
  return Object.fromEntries(Object.entries(value as object).map(([name, one]) => [name, withoutNulls(one)])); // not null
}

/** Such as the options of a topic. */
function withoutNulls(value: unknown): unknown {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return value ?? undefined;
  const given = Object.entries(value).filter(([, one]) => one !== null);
  return Object.fromEntries(given.map(([name, one]) => [name, withoutNulls(one)]));
}

/** A test cluster throws these for a wrong call. */
const WRONG_CALLS: readonly string[] = ["TypeError", "RangeError", "SettingsError"];

/** 409: the request is well-formed, and the cluster cannot do it now. 500: a node has stopped by itself. */
function statusOf(error: unknown): number {
  if (!isError(error) || error instanceof InvariantError) return 500;
  if (error instanceof NotFound || error instanceof UnknownTopic) return 404;
  if (WRONG_CALLS.includes(error.name)) return 400;
  return error.name === "Error" && error.cause !== undefined ? 500 : 409;
}
