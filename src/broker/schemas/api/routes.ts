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
type Methods = { readonly [method: string]: Handler };

const CONFIG: Methods = { GET: getConfig, PUT: putConfig, DELETE: deleteConfig };
const MODE: Methods = { GET: getMode, PUT: putMode, DELETE: deleteMode };

const PATHS: { readonly [path: string]: Methods } = {
  "": { GET: () => ok({}), POST: () => ok({}) },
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
  "subjects/:subject": { POST: lookUp, DELETE: deleteSubject },
  "subjects/:subject/metadata": { GET: reads.getByMetadata },
  "subjects/:subject/versions": { GET: reads.listVersions, POST: register },
  "subjects/:subject/versions/:version": { GET: reads.getVersion, DELETE: deleteVersion },
  "subjects/:subject/versions/:version/schema": { GET: reads.getVersionText },
  "subjects/:subject/versions/:version/referencedby": { GET: reads.listReferrers },
  "compatibility/subjects/:subject/versions": { POST: checkCompatibility },
  "compatibility/subjects/:subject/versions/:version": { POST: checkCompatibility },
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
  const handler = Object.hasOwn(found.methods, name) ? found.methods[name] : undefined;
  if (handler === undefined) rejectCall("wrongMethod", "HTTP 405 Method Not Allowed");
  checkParameters(request.query);
  const parameters = found.parts.flatMap((part, i) => {
    if (!part.startsWith(":")) return [];
    const value = decoded(given[i] ?? "");
    return [part === ":subject" ? plainSubject(value) : value];
  });
  return handler(request, ...parameters);
}

function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return rejectCall("badRequest", "The path is not valid percent-encoded UTF-8");
  }
}
