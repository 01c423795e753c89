/** `kontiki schemas delete`. After a soft deletion a schema's id still resolves, so records stay readable. */
import { UserError } from "../../client/cluster/errors.js";
import { unlessMissing } from "../../client/schemas/errors.js";
import type { RegistryClient } from "../../client/schemas/registry-client.js";
import { counted } from "../../platform/base/plurals.js";
import { table } from "../../platform/base/terminal-table.js";
import { someNames } from "../../platform/format/lists.js";
import type { Ask } from "../common/prompts-and-progress.js";
import type { CommandResult } from "../common/command-result.js";
import { unknownSubject, unknownVersion } from "./subjects.js";

const NOTHING = "nothing was deleted";

export interface DeleteOptions {
  /** The version to delete, or null for all. */
  readonly version: number | null;
  readonly permanent: boolean;
  readonly dryRun: boolean;
  readonly ask: Ask;
}

export async function deleteSchemas(
  registry: RegistryClient,
  subject: string,
  { version, permanent, dryRun, ask }: DeleteOptions,
): Promise<CommandResult> {
  const all = await unlessMissing(registry.versions(subject, { deleted: true }));
  if (all === null) throw await unknownSubject(registry, subject);
  if (version !== null && !all.includes(version)) throw unknownVersion(subject, version, all);
  const live = (await unlessMissing(registry.versions(subject))) ?? [];
  const versions = (permanent ? all : live).filter((number) => version === null || number === version);
  const what =
    version === null ? `${subject} with ${counted(versions.length, "version")}` : `version ${version} of ${subject}`;
  const result = (text: string, deleted: boolean) => ({ text, data: { subject, versions, permanent, deleted } });
  if (versions.length === 0)
    return result(
      `${version === null ? subject : what} is already soft-deleted; use --permanent to delete it permanently`,
      false,
    );

  const rows = [];
  for (const number of versions) {
    const { id, type } = await registry.version(subject, number, { deleted: true });
    if (live.includes(number)) await rejectReferenced(registry, subject, number, versions);
    rows.push([subject, number, id, type]);
  }
  const shown = table(["SUBJECT", "VERSION", "ID", "TYPE"], rows);
  const how = permanent
    ? `${what} permanently: records with these schema ids can no longer be decoded, unless another subject uses the same id`
    : `${what}: producers can no longer look it up, but records that use it can still be read`;
  if (dryRun) return result(`${shown}\nwould delete ${how}; ${NOTHING}`, false);
  if (!(await ask(`${shown}\n\nThis deletes ${how}.`)))
    throw new UserError(`deleting ${what} was not confirmed; ${NOTHING}`);

  const remove = (options: { permanent: boolean }) =>
    version === null ? registry.deleteSubject(subject, options) : registry.deleteVersion(subject, version, options);
  // Deleting the subject would also delete any version that was added during the confirmation prompt.
  const now =
    version === null ? ((await unlessMissing(registry.versions(subject, { deleted: permanent }))) ?? []) : versions;
  if (now.some((number) => !versions.includes(number)))
    throw new UserError(`a new version was added to ${subject} in the meantime; ${NOTHING}`);
  if (versions.some((number) => live.includes(number))) await remove({ permanent: false });
  if (permanent)
    await remove({ permanent }).catch((error: unknown) => {
      throw error instanceof UserError
        ? error.prepend(`soft-deleted ${what}, but the permanent deletion failed: `)
        : error;
    });
  return result(`deleted ${what}${permanent ? " permanently" : "; records that use it can still be read"}`, true);
}

/** @param doomed the subject's versions that are also being deleted */
async function rejectReferenced(registry: RegistryClient, subject: string, version: number, doomed: readonly number[]) {
  const ids = await registry.referencedBy(subject, version);
  const users = [];
  for (const id of ids) users.push(...((await unlessMissing(registry.versionsOfId(id))) ?? []));
  const others = users.filter((user) => user.subject !== subject || !doomed.includes(user.version));
  if (others.length === 0) return;
  const names = someNames(others.map((user) => `${user.subject} version ${user.version}`));
  throw new UserError(
    `version ${version} of ${subject} is imported by ${names}: delete the importing versions first; ${NOTHING}`,
  );
}
