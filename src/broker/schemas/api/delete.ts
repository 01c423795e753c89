/** Deletes subjects and versions. A permanent deletion must follow a soft deletion, which keeps the id resolvable. */
import { rejectCall } from "../errors.js";
import type { RegistryRecord } from "../state/records.js";
import { checkWritable } from "../state/effective-compatibility-and-mode.js";
import type { RegistryState, Version } from "../state/registry-state.js";
import {
  type RouteResult,
  type ApiRequest,
  type Decision,
  demand,
  flag,
  ok,
  throwSubjectNotFound,
  throwVersionNotFound,
  versionNumber,
} from "./request.js";

type Deletion = "soft" | "permanent";

export function deleteVersion(request: ApiRequest, subject: string, text: string): RouteResult {
  demand(request, "delete", subject);
  const number = versionNumber(text);
  return request.write(() => decideVersionDeletion(request.state, subject, number, deletionOf(request)));
}

export function deleteSubject(request: ApiRequest, subject: string): RouteResult {
  demand(request, "delete", subject);
  return request.write(() => decideSubjectDeletion(request.state, subject, deletionOf(request)));
}

function decideVersionDeletion(
  state: RegistryState,
  subject: string,
  number: number | "latest",
  how: Deletion,
): Decision {
  const last = state.versions(subject).at(-1) ?? throwSubjectNotFound(subject);
  const latest = how === "soft" ? state.latest(subject) : last;
  const found =
    number === "latest"
      ? (latest ?? throwSubjectNotFound(subject))
      : (state.version(subject, number) ?? throwVersionNotFound(number));
  const { version } = found;
  checkWritable(state, subject);
  const name = `Subject '${subject}' Version ${version}`;
  if (how === "soft" && found.deleted)
    rejectCall("versionSoftDeleted", `${name} was soft deleted. Set permanent=true to delete permanently`);
  if (how === "permanent" && !found.deleted)
    rejectCall("versionNotSoftDeleted", `${name} was not deleted first before being permanently deleted`);
  checkUnreferenced(state, [found], how);

  if (how === "soft")
    return {
      records: [{ type: "SCHEMA", subject, version, value: { ...found, deleted: true } }],
      response: ok(version),
    };
  const settings = state.versions(subject).length === 1 ? settingsTombstones(state, subject) : [];
  return { records: [tombstone(subject, version), ...settings], response: ok(version) };
}

function decideSubjectDeletion(state: RegistryState, subject: string, how: Deletion): Decision {
  const [all, live] = [state.versions(subject), state.liveVersions(subject)];
  const last = all.at(-1) ?? throwSubjectNotFound(subject);
  checkWritable(state, subject);
  if (how === "soft" && live.length === 0)
    rejectCall("subjectSoftDeleted", `Subject '${subject}' was soft deleted. Set permanent=true to delete permanently`);
  if (how === "permanent" && live.length > 0)
    rejectCall("subjectNotSoftDeleted", `Subject '${subject}' was not deleted first before being permanently deleted`);
  const versions = how === "soft" ? live : all;
  checkUnreferenced(state, versions, how);

  const numbers = versions.map(({ version }) => version);
  // Compaction replaces any earlier DELETE_SUBJECT with this one. It therefore covers the soft-deleted versions too,
  // and versions that another registry cleared after the earlier record need tombstones.
  const records: readonly RegistryRecord[] =
    how === "soft"
      ? [
          ...state.clearedVersions(subject).map((version) => tombstone(subject, version)),
          { type: "DELETE_SUBJECT", subject, version: last.version },
        ]
      : [...numbers.map((version) => tombstone(subject, version)), ...settingsTombstones(state, subject)];
  return { records, response: ok(numbers) };
}

/** A soft-deleted schema can still be read by id, so the schemas that it references cannot be deleted permanently. */
function checkUnreferenced(state: RegistryState, versions: readonly Version[], how: Deletion): void {
  const leaving = new Set(versions);
  for (const version of versions) {
    const referrers = state
      .referrers(version)
      .filter((other) => !leaving.has(other) && (how === "permanent" || !other.deleted));
    const [first] = referrers;
    if (first === undefined) continue;
    const by = first.deleted ? `the soft-deleted schema with id ${first.id}` : `the schema with id ${first.id}`;
    rejectCall(
      "referenced",
      `One or more references exist to version ${version.version} of subject '${version.subject}', such as from ${by}`,
    );
  }
}

/** A subject keeps its compatibility level and mode until its last version is deleted permanently. */
function settingsTombstones(state: RegistryState, subject: string): readonly RegistryRecord[] {
  return (["CONFIG", "MODE"] as const)
    .filter((type) => state.setting(type, subject) !== undefined)
    .map((type) => ({ type, subject, value: null }));
}

function tombstone(subject: string, version: number): RegistryRecord {
  return { type: "SCHEMA", subject, version, value: null };
}

function deletionOf(request: ApiRequest): Deletion {
  return flag(request, "permanent") ? "permanent" : "soft";
}
