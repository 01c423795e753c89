/**
 * Registers and looks up schemas. A registration first looks for an existing version, then checks the mode, validity
 * and compatibility, and finally assigns the version and id.
 */
import type { RegistryResponse } from "../../../protocol/schemas/registry-request-types.js";
import { HIGHEST_NUMBER } from "../limits.js";
import { rejectCall } from "../errors.js";
import { canonical, guidOf, isSameContent } from "../state/schema-content-and-hash.js";
import { rejectReference } from "../state/resolve-schema-references.js";
import { checkWritable, modeInForce } from "../state/effective-compatibility-and-mode.js";
import type { RegistryState, Version } from "../state/registry-state.js";
import { withVersionProperty } from "../state/version-property.js";
import { incompatibilities } from "./compatibility.js";
import {
  checkSchemaSize,
  checkValid,
  findPosted,
  isDescriptor,
  lacksText,
  movesMessageIndexes,
  type Posted,
  readPosted,
} from "./posted-schema.js";
import { schemaFields, versionResponse } from "./reads.js";
import {
  type ApiRequest,
  bodyOf,
  checkSubjectName,
  type Decision,
  demand,
  flag,
  ok,
  throwSubjectNotFound,
} from "./request.js";
import { checkNewVersion, forProducer } from "./unsupported.js";

export async function lookUp(request: ApiRequest, subject: string): Promise<RegistryResponse> {
  demand(request, "read", subject);
  const live = request.state.liveVersions(subject);
  const deleted = flag(request, "deleted") ? request.state.versions(subject).filter((version) => version.deleted) : [];
  if (live.length + deleted.length === 0) throwSubjectNotFound(subject);
  const body = bodyOf(request);
  if (lacksText(body)) rejectCall("noSchema", "Schema not found");
  const posted = readPosted(request, subject, body);
  const found = (await findPosted(request, posted, live)) ?? (await findPosted(request, posted, deleted));
  const version = forProducer(request.state, found ?? rejectCall("noSchema", "Schema not found"));
  return versionResponse(request, version, isDescriptor(posted) ? "serialized" : "");
}

/** Producers register at every startup, so an existing schema is returned in any mode, without waiting for writes. */
export async function register(request: ApiRequest, subject: string): Promise<RegistryResponse> {
  demand(request, "register", subject);
  const { state } = request;
  const first = readPosted(request, subject);
  const known = await findKnown(request, first);
  if (known !== undefined) return alreadyRegistered(state, first, known);
  checkSubjectName(subject);
  checkMode(state, first);
  // Parse before entering the write queue, so that slow parsing does not delay other writes.
  await first.print();

  return request.write(async () => {
    const isCurrent = first.imports.every(({ version }) => state.version(version.subject, version.version) === version);
    const posted = isCurrent && !first.inheritsText ? first : readPosted(request, subject);
    const meanwhile = await findKnown(request, posted);
    if (meanwhile !== undefined) return { records: [], response: alreadyRegistered(state, posted, meanwhile) };
    checkMode(state, posted);
    const { text } = posted.inheritsText ? posted.content : await posted.print();
    checkSchemaSize(text);
    if (posted.id !== null) return decideImport(state, posted, posted.id, text);

    await checkValid(request, posted);
    const reasons = await incompatibilities(request, posted, state.liveVersions(subject));
    if (reasons.length > 0) {
      const details = `details: [${reasons.join(", ")}]`;
      rejectCall(
        "incompatible",
        `Schema being registered is incompatible with an earlier schema for subject "${subject}", ${details}`,
      );
    }
    return decideRegistration(request, posted, text);
  });
}

async function findKnown(request: ApiRequest, posted: Posted): Promise<Version | undefined> {
  const versions = request.state
    .liveVersions(posted.subject)
    .filter(({ id, version }) => id === (posted.id ?? id) && version === (posted.version ?? version));
  const found = await findPosted(request, posted, versions);
  if (found === undefined || posted.id !== null || posted.version !== null) return found;
  // Adding another form of an older version would fail the compatibility check, or make an old schema the latest.
  const mayAdd = found === versions.at(-1) && modeInForce(request.state, posted.subject) === "READWRITE";
  return mayAdd && (await movesMessageIndexes(request, posted, found)) ? undefined : found;
}

function checkMode(state: RegistryState, { subject, id }: Posted): void {
  checkWritable(state, subject);
  const isImporting = modeInForce(state, subject) === "IMPORT";
  if (id !== null && !isImporting) rejectCall("notPermitted", `Subject ${subject} is not in import mode`);
  if (id === null && isImporting)
    rejectCall("notPermitted", `Subject ${subject} is in import mode, which requires a schema id`);
}

/** Assigns the version and id. The schema must be valid, compatible and new to its subject. */
function decideRegistration({ state, idFloor }: ApiRequest, posted: Posted, text: string): Decision {
  const { subject } = posted;
  for (const reference of posted.content.references)
    if (state.version(reference.subject, reference.version)?.deleted !== false) rejectReference(reference);
  const version = nextVersion(state, subject);
  if (version !== (posted.version ?? version))
    rejectCall("invalidSchema", `Version is not one more than previous version: the next is ${version}`);

  // Inherit the rules, such as field encryption, so that a client without rule support does not drop them.
  const latest = state.latest(subject)?.content;
  const { metadata = latest?.metadata, ruleSet = latest?.ruleSet } = posted.content;
  const content = {
    ...posted.content,
    text,
    metadata: unlessEmpty(withVersionProperty(metadata, version)),
    ruleSet: unlessEmpty(ruleSet),
  };
  checkNewVersion(state, subject, content);
  const guid = guidOf(content);
  const twin = state.withGuid(guid).find((other) => isSameContent(other.content, content));
  const id = twin?.id ?? Math.max(state.highestId, idFloor) + 1;
  if (id > HIGHEST_NUMBER)
    rejectCall("notPermitted", "Schema ids are exhausted: the maximum id has already been assigned or imported");
  return added(posted, { subject, version, id, content, guid, unknown: undefined }, twin);
}

/** Uses the caller's id and version, but never reassigns either to a different schema. */
function decideImport(state: RegistryState, posted: Posted, id: number, printed: string): Decision {
  const { subject, form } = posted;
  // Preserve the text, and thereby the GUID that records may carry. A Protobuf descriptor is stored as text.
  const asPrinted = { ...posted.content, text: printed };
  const given = isDescriptor(posted) || form === "normalized" ? asPrinted : posted.content;

  const [twin] = state.withId(id);
  if (twin !== undefined && ![posted.content, asPrinted].some((content) => isSameContent(twin.content, content)))
    rejectCall("notPermitted", `Overwrite new schema with id ${id} is not permitted.`);
  const version = posted.version ?? nextVersion(state, subject);
  const taken = state.version(subject, version);
  if (taken !== undefined && taken.id !== id)
    rejectCall(
      "idDiffers",
      `Version ${version} of subject '${subject}' has id ${taken.id} instead of input id ${id}. Delete it permanently first.`,
    );
  const content = twin?.content ?? given;
  return added(posted, { subject, version, id, content, guid: guidOf(content), unknown: taken?.unknown }, twin);
}

function nextVersion(state: RegistryState, subject: string): number {
  const version = (state.versions(subject).at(-1)?.version ?? 0) + 1;
  return version <= HIGHEST_NUMBER
    ? version
    : rejectCall("notPermitted", `Subject '${subject}' has reached the maximum version number`);
}

/** @param twin an existing version with the same id */
function added(posted: Posted, fields: Omit<Version, "deleted">, twin: Version | undefined): Decision {
  const { subject, version, guid: ownGuid } = fields;
  const guid = twin?.guid ?? ownGuid;
  // A GUID that another registry assigned is stored explicitly, so that it survives the deletion of `twin`.
  const value = {
    ...fields,
    guid,
    deleted: false,
    unknown: guid === ownGuid ? fields.unknown : { ...fields.unknown, guid },
  };
  return { records: [{ type: "SCHEMA", subject, version, value }], response: registered(posted, value) };
}

function alreadyRegistered(state: RegistryState, posted: Posted, found: Version): RegistryResponse {
  return registered(posted, posted.id === null ? forProducer(state, found) : found);
}

function registered(posted: Posted, found: Version): RegistryResponse {
  // A serializer that posts a descriptor caches the response for its deserializer, which cannot parse text.
  const { text } = posted.id === null && isDescriptor(posted) ? posted.content : found.content;
  return ok({ id: found.id, version: found.version, ...schemaFields(found, text) });
}

function unlessEmpty<Value>(value: Value): Value | undefined {
  return canonical(value) === "" ? undefined : value;
}
