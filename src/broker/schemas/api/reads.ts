/** The routes that read subjects, versions and schemas. */
import type { RegistryResponse } from "../../../protocol/schemas/registry-request-types.js";
import { fieldsOf } from "../../../protocol/schemas/unsupported-confluent-features.js";
import { rejectCall } from "../errors.js";
import type { JsonObject } from "../state/schema-content-and-hash.js";
import { importsOf } from "../state/resolve-schema-references.js";
import type { Version } from "../state/registry-state.js";
import {
  type RouteResult,
  type ApiRequest,
  checkResponseSize,
  deletionFilter,
  demand,
  flag,
  ok,
  page,
  plainSubject,
  throwSubjectNotFound,
  throwVersionNotFound,
  versionNumber,
  wantsDeletedOnly,
} from "./request.js";
import { forProducer } from "./unsupported.js";

export const listSubjects = (request: ApiRequest): RouteResult => request.list(() => subjectList(request));
export const listSchemas = (request: ApiRequest): RouteResult => request.list(() => schemaList(request));

async function subjectList(request: ApiRequest): Promise<RegistryResponse> {
  const { state } = request;
  const [deletedOnly, withDeleted] = [wantsDeletedOnly(request), flag(request, "deleted")];
  const isWanted = (subject: string) =>
    state.latest(subject) === undefined ? deletedOnly || withDeleted : !deletedOnly;
  return ok(page(request, await fromSubjects(request, (subject) => (isWanted(subject) ? [subject] : []))));
}

export function listVersions(request: ApiRequest, subject: string): RouteResult {
  demand(request, "read", subject);
  const versions = request.state.versions(subject).filter(deletionFilter(request));
  if (versions.length === 0) throwSubjectNotFound(subject);
  return ok(page(request, versions).map(({ version }) => version));
}

async function schemaList(request: ApiRequest): Promise<RegistryResponse> {
  const [isWanted, latestOnly] = [deletionFilter(request), flag(request, "latestOnly")];
  const all = await fromSubjects(request, (subject) =>
    request.state
      .versions(subject)
      .filter(isWanted)
      .slice(latestOnly ? -1 : 0),
  );
  // The size is checked incrementally, because the whole list may exceed the maximum string length.
  let bytes = 1;
  const items: string[] = [];
  await request.slices.forEach("listing schemas", page(request, all), (version) => {
    const item = JSON.stringify(versionFields(version));
    checkResponseSize((bytes += Buffer.byteLength(item) + 1));
    items.push(item);
  });
  return { status: 200, body: `[${items.join()}]` };
}

export function getVersion(request: ApiRequest, subject: string, number: string): RouteResult {
  const found = findVersion(request, subject, number);
  return versionResponse(request, versionNumber(number) === "latest" ? forProducer(request.state, found) : found);
}

/** Finds the newest version whose metadata has all the given properties. */
export function getByMetadata(request: ApiRequest, subject: string): RouteResult {
  demand(request, "read", subject);
  const { state, query } = request;
  const [keys, values] = [query.getAll("key"), query.getAll("value")];
  if (keys.length !== values.length) rejectCall("badRequest", 'Each "key" parameter requires a "value" parameter');
  const versions = state.versions(subject).filter(deletionFilter(request));
  if (versions.length === 0) throwSubjectNotFound(subject);
  const found = versions.findLast(
    ({ content: { metadata } }) =>
      metadata !== undefined && keys.every((key, i) => fieldsOf(metadata["properties"])[key] === values[i]),
  );
  return versionResponse(request, forProducer(state, found ?? rejectCall("noSchema", "Schema not found")));
}

export function versionResponse(request: ApiRequest, version: Version, defaultFormat = ""): RouteResult {
  return withText(request, version, (text) => ok(versionFields(version, text)), defaultFormat);
}

export function getVersionText(request: ApiRequest, subject: string, number: string): RouteResult {
  return withText(request, findVersion(request, subject, number), (body) => ({ status: 200, body }));
}

export function listReferrers(request: ApiRequest, subject: string, number: string): RouteResult {
  const referrers = request.state
    .referrers(findVersion(request, subject, number, true))
    .filter((referrer) => !referrer.deleted && request.may("read", referrer.subject));
  return ok(page(request, distinctIds(referrers)));
}

export function getById(request: ApiRequest, id: string): RouteResult {
  const version = firstReadable(request, withId(request, id), id);
  const maxId = flag(request, "fetchMaxId") ? request.state.highestId : undefined;
  return withText(request, version, (text) => ok({ ...schemaFields(version, text), maxId }));
}

export function getTextById(request: ApiRequest, id: string): RouteResult {
  return withText(request, firstReadable(request, withId(request, id), id), (body) => ({ status: 200, body }));
}

export function listSubjectsOfId(request: ApiRequest, id: string): RouteResult {
  return ok(page(request, [...new Set(usesOfId(request, id).map(({ subject }) => subject))]));
}

export function listVersionsOfId(request: ApiRequest, id: string): RouteResult {
  return ok(page(request, usesOfId(request, id)).map(({ subject, version }) => ({ subject, version })));
}

export function getByGuid(request: ApiRequest, guid: string): RouteResult {
  const version = firstReadable(request, request.state.withGuid(guid.toLowerCase()), guid);
  // A version can have several GUIDs. Echo the requested GUID, because clients use it as their cache key.
  return withText(request, version, (text) => ok({ ...schemaFields(version, text), guid: guid.toLowerCase() }));
}

export function listIdsOfGuid(request: ApiRequest, guid: string): RouteResult {
  const versions = request.state.withGuid(guid.toLowerCase());
  firstReadable(request, versions, guid);
  const ids = distinctIds(versions.filter(({ subject }) => request.may("read", subject)));
  return ok(ids.map((id) => ({ context: ".", id })));
}

export function schemaFields({ guid, content }: Pick<Version, "guid" | "content">, text = content.text): JsonObject {
  const { type, references, metadata, ruleSet } = content;
  return {
    guid,
    schemaType: type,
    references: references.length === 0 ? undefined : references,
    metadata,
    ruleSet,
    schema: text,
  };
}

function versionFields(found: Version, text?: string): JsonObject {
  const { subject, version, id, deleted } = found;
  return { subject, version, id, ...schemaFields(found, text), deleted: deleted ? true : undefined };
}

/** A format applies to one schema type. Clients also send it for the other types, where it has no meaning. */
function withText(
  request: ApiRequest,
  { content }: Version,
  respond: (text: string) => RouteResult,
  defaultFormat = "",
): RouteResult {
  const format = request.query.get("format")?.toLowerCase() || defaultFormat;
  if (content.type === "PROTOBUF" && format === "ignore_extensions")
    rejectCall("notPermitted", `This registry does not implement format=${format}.`);
  if (content.type === "PROTOBUF" && format === "serialized")
    return request.parser.formatted(request, content, format).then(respond);
  if (content.type !== "AVRO" || format !== "resolved" || content.references.length === 0) return respond(content.text);
  importsOf(request.state, content.references, (subject) => demand(request, "read", subject));
  return request.parser.formatted(request, content, format).then(respond);
}

/** Collects the items of all subjects that match the prefix and that the caller may read. */
async function fromSubjects<Item>(
  { state, query, may, slices }: ApiRequest,
  itemsOf: (subject: string) => readonly Item[],
): Promise<readonly Item[]> {
  const prefix = plainSubject(query.get("subjectPrefix") ?? "");
  const items: Item[] = [];
  await slices.forEach("listing schemas", state.subjects(), (subject) => {
    if (!subject.startsWith(prefix) || state.versions(subject).length === 0 || !may("read", subject)) return;
    for (const item of itemsOf(subject)) items.push(item);
  });
  return items;
}

function findVersion(
  request: ApiRequest,
  subject: string,
  text: string,
  withDeleted = flag(request, "deleted"),
): Version {
  demand(request, "read", subject);
  const { state } = request;
  const number = versionNumber(text);
  const latest = state.latest(subject) ?? (withDeleted ? state.versions(subject).at(-1) : undefined);
  if (latest === undefined) throwSubjectNotFound(subject);
  const version = number === "latest" ? latest : state.version(subject, number);
  return version !== undefined && (withDeleted || !version.deleted) ? version : throwVersionNotFound(number);
}

function withId({ state, query }: ApiRequest, text: string): readonly Version[] {
  const id = /^-?\d+$/.test(text) ? Number(text) : rejectCall("noRoute", "HTTP 404 Not Found");
  const [versions, subject] = [state.withId(id), plainSubject(query.get("subject") ?? "")];
  if (state.isContextId(id, subject) && !versions.some((version) => version.subject === subject))
    rejectCall(
      "noSchema",
      `Schema ${id} of subject '${subject}' is in a context. This registry does not support contexts.`,
    );
  return versions;
}

/**
 * Read permission on any subject of a schema suffices. Soft-deleted subjects count, since their records still exist.
 */
function firstReadable({ may }: ApiRequest, versions: readonly Version[], name: string): Version {
  if (versions.length === 0) rejectCall("noSchema", `Schema ${name} not found`);
  const version = versions.find(({ subject }) => may("read", subject));
  return version ?? rejectCall("denied", `User is denied operation read on every subject of schema ${name}`);
}

function usesOfId(request: ApiRequest, id: string): readonly Version[] {
  const versions = withId(request, id);
  firstReadable(request, versions, id);
  return versions
    .filter(deletionFilter(request))
    .filter(({ subject }) => request.may("read", subject))
    .sort((a, b) => Number(a.subject > b.subject) - Number(a.subject < b.subject) || a.version - b.version);
}

function distinctIds(versions: readonly Version[]): readonly number[] {
  return [...new Set(versions.map(({ id }) => id))].sort((a, b) => a - b);
}
