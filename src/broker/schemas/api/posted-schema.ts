/** Reads the schema in a request body, and looks it up among a subject's versions. */
import { SCHEMA_LIMITS } from "../../../protocol/schemas/schema-format-interface.js";
import { REGISTRY_LIMITS } from "../limits.js";
import type { Fingerprints } from "../parsing/parse-compare-worker-job.js";
import type { Candidate, PostedSchema } from "../parsing/schema-parser.js";
import { rejectCall } from "../errors.js";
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
} from "../state/schema-content-and-hash.js";
import { importsOf, rejectReference } from "../state/resolve-schema-references.js";
import { configInForce } from "../state/effective-compatibility-and-mode.js";
import type { Version } from "../state/registry-state.js";
import { versionProperty, withVersionProperty } from "../state/version-property.js";
import { type ApiRequest, bodyOf, demand, flag, plainSubject } from "./request.js";
import { checkSchemaFields } from "./unsupported.js";

export interface Posted extends Candidate, PostedSchema {
  readonly subject: string;
  readonly form: "stored" | "normalized";
  /** The id and version that the caller requested, if any. */
  readonly id: number | null;
  readonly version: number | null;
  /** The request has only metadata or rules. The text is that of the latest version. */
  readonly inheritsText: boolean;
}

export function readPosted(request: ApiRequest, subject: string, sent = bodyOf(request)): Posted {
  checkSchemaFields(sent);
  const base =
    lacksText(sent) && (sent["metadata"] ?? sent["ruleSet"]) != null
      ? request.state.latest(subject)?.content
      : undefined;
  const body =
    base === undefined ? sent : { ...sent, schema: base.text, schemaType: base.type, references: base.references };
  const { schema: text } = body;
  const type = body["schemaType"] === "" ? "AVRO" : (body["schemaType"] ?? "AVRO");
  if (!isSchemaType(type)) rejectCall("invalidSchema", "Invalid schema type: it must be AVRO, PROTOBUF or JSON");
  if (typeof text !== "string" || text === "")
    rejectCall("invalidSchema", 'Empty schema: the field "schema" must be a string');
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
  return {
    ...candidate,
    ...request.parser.posted(request, candidate, form),
    ...numbers,
    subject,
    form,
    inheritsText: base !== undefined,
  };
}

export const lacksText = (body: JsonObject): boolean => (body["schema"] ?? "") === "";

export const isDescriptor = ({ content }: Posted): boolean =>
  content.type === "PROTOBUF" && /^[\w+/=]+$/.test(content.text);

/** By default, tolerates invalid Avro and references to other schema types if the latest version has them too. */
export async function checkValid(request: ApiRequest, posted: Posted): Promise<void> {
  const { state, parser } = request;
  const { type } = posted.content;
  const { flaw } = await posted.print();
  const { validateNewSchemas } = configInForce(state, posted.subject);
  if (posted.inheritsText || validateNewSchemas === false) return;
  const latest = validateNewSchemas === true ? undefined : state.latest(posted.subject)?.content;
  const isKept = ({ subject }: Version) =>
    latest?.type === type && importsOf(state, latest.references).some(({ version }) => version.subject === subject);
  const foreign = posted.imports.find(({ version }) => version.content.type !== type && !isKept(version));
  if (foreign !== undefined)
    rejectCall(
      "invalidSchema",
      `Invalid schema: its type is ${type}, but its reference ${foreign.name} is ${foreign.version.content.type}`,
    );
  if (flaw === null) return;
  if (type !== "AVRO") rejectCall("invalidSchema", `Invalid schema: ${flaw}`);
  const added = latest?.type === type ? await parser.newFlaw(request, posted, latest) : flaw;
  if (added === null) return;
  const advice = `To accept the schema, send {"validateNewSchemas":false} to PUT /config/${encodeURIComponent(posted.subject)}`;
  rejectCall("invalidSchema", `Invalid schema: ${added}. ${advice}`);
}

export function checkSchemaSize(text: string): void {
  const bytes = Buffer.byteLength(text);
  if (bytes > SCHEMA_LIMITS.textBytes)
    rejectCall("tooLarge", `The schema has ${bytes} bytes. The limit is ${SCHEMA_LIMITS.textBytes}.`);
}

/** Finds the newest version that matches the schema. Metadata and rules are compared only if the request has them. */
export async function findPosted(
  request: ApiRequest,
  posted: Posted,
  versions: readonly Version[],
): Promise<Version | undefined> {
  const { metadata, ruleSet } = posted.content;
  const [rules, exact] = [canonical(ruleSet), canonical(metadata)];
  const withRules = versions.filter(({ content }) => ruleSet === undefined || canonical(content.ruleSet) === rules);
  if (metadata === undefined) return findText(request, posted, withRules);
  const found = await findText(
    request,
    posted,
    withRules.filter(({ content }) => canonical(content.metadata) === exact),
  );
  // The registry rewrites `confluent:version`, so it is ignored unless it asks for the next version.
  const next = (request.state.versions(posted.subject).at(-1)?.version ?? 0) + 1;
  if (found !== undefined || versionProperty(metadata) === String(next)) return found;
  const rest = canonical(withVersionProperty(metadata));
  const numbered = withRules.filter(({ content }) => versionProperty(content.metadata) !== undefined);
  return findText(
    request,
    posted,
    numbered.filter(({ content }) => canonical(withVersionProperty(content.metadata)) === rest),
  );
}

/**
 * Compares only texts and references. The closest match wins, so that a producer keeps its id where a subject has
 * several equivalent versions.
 */
export async function findText(
  request: ApiRequest,
  posted: Posted,
  versions: readonly Version[],
): Promise<Version | undefined> {
  const { type, text, references } = posted.content;
  const names = (all: readonly Reference[]) => (all.length === 0 ? "" : JSON.stringify(sortedReferences(all)));
  const wanted = names(references);
  const ofType = versions.filter(({ content }) => content.type === type).reverse();
  const alike = ofType.filter(({ content }) => names(content.references) === wanted);
  const search = async (among: readonly Version[], matches: (own: Fingerprints, old: Fingerprints) => boolean) => {
    for (const version of among) {
      const [own, old] = [await posted.fingerprints(), await request.parser.fingerprintsOf(request, version.content)];
      if (old !== null && matches(own, old)) return version;
    }
    return undefined;
  };
  const same =
    alike.find(({ content }) => content.text === text) ??
    (await search(alike, (own, old) => own[posted.form] === old[posted.form]));
  if (same !== undefined) return same;
  if (type === "PROTOBUF") return search(alike, (own, old) => own.folded === old.folded);
  // Karapace stores a JSON Schema with its keys sorted.
  if (type === "JSON") return search(alike, (own, old) => own.normalized === old.stored);
  // Avro's equality ignores the order of properties, and generated classes inline their references.
  return search(wanted === "" ? ofType : alike, (own, old) => own.resolved !== null && own.resolved === old.resolved);
}

/**
 * Whether a version that was found numbers its nested messages differently from the posted text. Java's serializer
 * counts the messages in the text that it posts, and its deserializer those in the text that is served.
 */
export async function movesMessageIndexes(request: ApiRequest, posted: Posted, found: Version): Promise<boolean> {
  const { type, text } = posted.content;
  if (type !== "PROTOBUF" || posted.form !== "stored" || text === found.content.text || isDescriptor(posted))
    return false;
  return (await posted.fingerprints()).stored !== (await request.parser.fingerprintsOf(request, found.content))?.stored;
}

/** Resolves version -1 to the latest version. */
function referencesOf(request: ApiRequest, body: JsonObject): readonly Reference[] {
  const references = readReferences(body["references"]);
  if (references === null)
    rejectCall("invalidSchema", "Invalid schema: each reference requires a name, a subject and a version");
  if (references.length > SCHEMA_LIMITS.imports)
    rejectCall("invalidSchema", `Invalid schema: it has more than ${SCHEMA_LIMITS.imports} references`);
  return references.map((given) => {
    const subject = plainSubject(given.subject);
    demand(request, "read", subject);
    const found = given.version === -1 ? request.state.latest(subject) : request.state.version(subject, given.version);
    return { name: given.name, subject, version: (found ?? rejectReference(given)).version };
  });
}

function objectOf(body: JsonObject, name: string): JsonObject | undefined {
  const value = body[name] ?? undefined;
  if (value === undefined) return undefined;
  if (!isObject(value) || !isShallow(value))
    rejectCall("invalidSchema", `Invalid schema: "${name}" is not an object, or is nested too deeply`);
  if (Buffer.byteLength(JSON.stringify(value)) > REGISTRY_LIMITS.metadataBytes)
    rejectCall("tooLarge", `The field "${name}" has more than ${REGISTRY_LIMITS.metadataBytes} bytes.`);
  return value;
}

/** Clients send 0 or -1 for an unset field. */
function numberOf(body: JsonObject, name: string): number | null {
  const value = body[name] ?? 0;
  if (!isInt32(value)) rejectCall("badRequest", `The field "${name}" is not a whole number below 2^31`);
  return value > 0 ? value : null;
}
