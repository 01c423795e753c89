/** A schema in a request's body, and the search for it among a subject's versions. */
import { SCHEMA_LIMITS } from "../../../protocol/schemas/format.js";
import { REGISTRY_LIMITS } from "../limits.js";
import type { Candidate, PostedSchema } from "../parsing/parser.js";
import { refuse } from "../refusal.js";
import {
  canonical,
  isInt32,
  isObject,
  isSchemaType,
  isShallow,
  type JsonObject,
  readReferences,
  type Reference,
  sortedReferences,
} from "../state/content.js";
import { importsOf, refuseReference } from "../state/imports.js";
import { configInForce } from "../state/settings.js";
import type { Version } from "../state/state.js";
import { type ApiRequest, bodyOf, demand, flag, plainSubject } from "./request.js";

export interface Posted extends Candidate, PostedSchema {
  readonly subject: string;
  readonly form: "stored" | "normalized";
  /** What the caller wants them to be. */
  readonly id: number | null;
  readonly version: number | null;
}

export function readPosted(request: ApiRequest, subject: string): Posted {
  const body = bodyOf(request);
  const { schema: text } = body;
  const type = body["schemaType"] === "" ? "AVRO" : (body["schemaType"] ?? "AVRO");
  if (!isSchemaType(type)) refuse("invalidSchema", "Invalid schema type: it must be AVRO, PROTOBUF or JSON");
  if (typeof text !== "string" || text === "")
    refuse("invalidSchema", 'Empty schema: the field "schema" must be a string');
  checkSchemaSize(text);

  const normalize = flag(request, "normalize") || configInForce(request.state, subject).normalize === true;
  const given = referencesOf(request, body);
  const references = normalize ? sortedReferences(given) : given;
  const content = { type, text, references, metadata: objectOf(body, "metadata"), ruleSet: objectOf(body, "ruleSet") };
  const candidate = {
    content,
    imports: importsOf(request.state, references, (other) => demand(request, "read", other)),
  };
  const form = normalize ? "normalized" : "stored";
  const numbers = { id: numberOf(body, "id"), version: numberOf(body, "version") };
  return { ...candidate, ...request.parser.posted(request, candidate, form), ...numbers, subject, form };
}

export function checkSchemaSize(text: string): void {
  const bytes = Buffer.byteLength(text);
  if (bytes > SCHEMA_LIMITS.textBytes)
    refuse("tooLarge", `The schema has ${bytes} bytes. The limit is ${SCHEMA_LIMITS.textBytes}.`);
}

/** The newest of those versions that is this schema. Metadata and rules count only if the request has them. */
export async function findPosted(
  request: ApiRequest,
  posted: Posted,
  versions: readonly Version[],
): Promise<Version | undefined> {
  const { type, text, references, metadata, ruleSet } = posted.content;
  const names = (all: readonly Reference[]) => (all.length === 0 ? "" : JSON.stringify(sortedReferences(all)));
  const wanted = { references: names(references), metadata: canonical(metadata), ruleSet: canonical(ruleSet) };
  const alike = versions
    .filter(
      ({ content }) =>
        content.type === type &&
        names(content.references) === wanted.references &&
        (metadata === undefined || canonical(content.metadata) === wanted.metadata) &&
        (ruleSet === undefined || canonical(content.ruleSet) === wanted.ruleSet),
    )
    .reverse();
  const exact = alike.find(({ content }) => content.text === text);
  if (exact !== undefined || alike.length === 0) return exact;

  const fingerprint = (await posted.fingerprints())[posted.form];
  for (const version of alike) {
    const stored = await request.parser.fingerprintsOf(request, version.content);
    if (stored?.[posted.form] === fingerprint) return version;
  }
  return undefined;
}

/** Version -1 becomes the number of the latest. */
function referencesOf(request: ApiRequest, body: JsonObject): readonly Reference[] {
  const references = readReferences(body["references"]);
  if (references === null)
    refuse("invalidSchema", "Invalid schema: each reference needs a name, a subject and a version");
  if (references.length > SCHEMA_LIMITS.imports)
    refuse("invalidSchema", `Invalid schema: it has more than ${SCHEMA_LIMITS.imports} references`);
  return references.map((given) => {
    const subject = plainSubject(given.subject);
    demand(request, "read", subject);
    const found = given.version === -1 ? request.state.latest(subject) : request.state.version(subject, given.version);
    return { name: given.name, subject, version: (found ?? refuseReference(given)).version };
  });
}

function objectOf(body: JsonObject, name: string): JsonObject | undefined {
  const value = body[name] ?? undefined;
  if (value === undefined) return undefined;
  if (!isObject(value) || !isShallow(value))
    refuse("invalidSchema", `Invalid schema: "${name}" is no object, or is nested too deeply`);
  if (Buffer.byteLength(JSON.stringify(value)) > REGISTRY_LIMITS.metadataBytes)
    refuse("tooLarge", `The field "${name}" has more than ${REGISTRY_LIMITS.metadataBytes} bytes.`);
  return value;
}

/** Clients send 0 or -1 for none. */
function numberOf(body: JsonObject, name: string): number | null {
  const value = body[name] ?? 0;
  if (!isInt32(value)) refuse("badRequest", `The field "${name}" is not a whole number below 2^31`);
  return value > 0 ? value : null;
}
