/** The routing table of Confluent's REST API. */
import { SCHEMA_TYPES } from "../../../protocol/schemas/schema-format-interface.js";
import { rejectCall } from "../errors.js";
import { checkCompatibility } from "./compatibility.js";
import { deleteSubject, deleteVersion } from "./delete.js";
import * as reads from "./reads.js";
import { lookUp, register } from "./register.js";
import { type RouteResult, type ApiRequest, ok, plainSubject } from "./request.js";
import { deleteConfig, deleteMode, getConfig, getMode, putConfig, putMode } from "./config-and-mode-routes.js";
import { checkParameters } from "./unsupported.js";

type Handler = (request: ApiRequest, ...parameters: string[]) => RouteResult;
/** Every method except GET states its operation in the audit log, or null if it changes nothing. */
type Classified = readonly [handler: Handler, operation: string | null];
type Methods = { readonly GET?: Handler } & { readonly [method in "POST" | "PUT" | "DELETE"]?: Classified };

const CONFIG: Methods = {
  GET: getConfig,
  PUT: [putConfig, "UpdateSchemaConfig"],
  DELETE: [deleteConfig, "DeleteSchemaConfig"],
};
const MODE: Methods = { GET: getMode, PUT: [putMode, "UpdateSchemaMode"], DELETE: [deleteMode, "DeleteSchemaMode"] };

export const PATHS: { readonly [path: string]: Methods } = {
  "": { GET: () => ok({}), POST: [() => ok({}), null] },
  contexts: { GET: () => ok(["."]) },
  schemas: { GET: reads.listSchemas },
  "schemas/types": { GET: () => ok(SCHEMA_TYPES) },
  "schemas/ids/:id": { GET: reads.getById },
  "schemas/ids/:id/schema": { GET: reads.getTextById },
  "schemas/ids/:id/subjects": { GET: reads.listSubjectsOfId },
  "schemas/ids/:id/versions": { GET: reads.listVersionsOfId },
  "schemas/guids/:guid": { GET: reads.getByGuid },
  "schemas/guids/:guid/ids": { GET: reads.listIdsOfGuid },
  subjects: { GET: reads.listSubjects },
  "subjects/:subject": { POST: [lookUp, null], DELETE: [deleteSubject, "DeleteSubject"] },
  "subjects/:subject/metadata": { GET: reads.getByMetadata },
  "subjects/:subject/versions": { GET: reads.listVersions, POST: [register, "RegisterSchema"] },
  "subjects/:subject/versions/:version": { GET: reads.getVersion, DELETE: [deleteVersion, "DeleteSchemaVersion"] },
  "subjects/:subject/versions/:version/schema": { GET: reads.getVersionText },
  "subjects/:subject/versions/:version/referencedby": { GET: reads.listReferrers },
  "compatibility/subjects/:subject/versions": { POST: [checkCompatibility, null] },
  "compatibility/subjects/:subject/versions/:version": { POST: [checkCompatibility, null] },
  config: CONFIG,
  "config/:subject": CONFIG,
  mode: MODE,
  "mode/:subject": MODE,
};

const ROUTES: readonly { readonly parts: readonly string[]; readonly methods: Methods }[] = Object.entries(PATHS).map(
  ([path, methods]) => ({ parts: path.split("/"), methods }),
);

/** @param path percent-encoded, without the query */
export function route(request: ApiRequest, method: string, path: string): RouteResult {
  const given = path.replace(/^\/{1,2}|\/$/g, "").split("/");
  const found = ROUTES.find(
    ({ parts }) =>
      parts.length === given.length &&
      parts.every((part, i) => (part.startsWith(":") ? given[i] !== "" : part === given[i])),
  );
  // Confluent's clients probe optional routes, and continue only if the error has this format.
  if (found === undefined) rejectCall("noRoute", "HTTP 404 Not Found");
  const name = method === "HEAD" ? "GET" : method;
  const entry = Object.hasOwn(found.methods, name) ? found.methods[name as keyof Methods] : undefined;
  if (entry === undefined) rejectCall("wrongMethod", "HTTP 405 Method Not Allowed");
  checkParameters(request.query);
  const parameters = found.parts.flatMap((part, i) => {
    if (!part.startsWith(":")) return [];
    const value = decoded(given[i] ?? "");
    return [part === ":subject" ? plainSubject(value) : value];
  });
  const [handler, operation] = typeof entry === "function" ? [entry, null] : entry;
  if (operation !== null) request.audit.route = { operation, subject: parameters[0] ?? null };
  return handler(request, ...parameters);
}

function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return rejectCall("badRequest", "The path is not valid percent-encoded UTF-8");
  }
}
