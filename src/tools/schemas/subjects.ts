/** `kontiki schemas list` and `show`. */
import { UserError } from "../../client/cluster/errors.js";
import { unlessMissing } from "../../client/schemas/errors.js";
import type { RegistryClient, Version } from "../../client/schemas/registry-client.js";
import type { RegisteredSchema, Schema } from "../../client/schemas/responses.js";
import { counted } from "../../platform/base/plurals.js";
import { Semaphore } from "../../platform/base/semaphore.js";
import { didYouMean } from "../../platform/base/similar-names.js";
import { table } from "../../platform/base/terminal-table.js";
import { someNames } from "../../platform/format/lists.js";
import { SchemaError } from "../../protocol/schemas/schema-format-interface.js";
import { parseJson, printJson } from "../../protocol/schemas/parse-json.js";
import { TYPE_NAMES } from "../cluster-file/schemas/desired-schemas.js";
import type { CommandResult } from "../common/command-result.js";

const CALLS_AT_ONCE = 8;

/** Returns each subject's latest schema, sorted by subject. Subjects deleted in the meantime are omitted. */
export async function latestSchemas(registry: RegistryClient) {
  const calls = new Semaphore(CALLS_AT_ONCE);
  const describe = async (subject: string) => {
    const latest = await unlessMissing(registry.newest(subject));
    return latest === null ? [] : [{ ...latest, level: await registry.levelOf(subject) }];
  };
  const subjects = (await registry.subjects()).toSorted();
  return (await Promise.all(subjects.map((subject) => calls.run(() => describe(subject))))).flat();
}

export async function listSubjects(registry: RegistryClient): Promise<CommandResult> {
  const latest = await latestSchemas(registry);
  const usual = await registry.defaultLevel();
  const subjects = latest.map(({ subject, type, version, id, level }) => {
    return { subject, type, version, id, compatibility: level ?? usual, hasOwnCompatibility: level !== null };
  });
  const rows = latest.map(({ subject, type, version, id, level }) => [
    subject,
    type,
    version,
    id,
    level ?? `${usual} (default)`,
  ]);
  const text =
    rows.length === 0
      ? `${registry.transport.name} has no subjects; "kontiki schemas add SUBJECT FILE" adds one`
      : table(["SUBJECT", "TYPE", "VERSION", "ID", "COMPATIBILITY"], rows);
  return { text, data: { compatibility: usual, subjects } };
}

/** Outputs only the schema text, so that it can be saved to a file. @param note receives the schema's metadata */
export async function showVersion(
  registry: RegistryClient,
  subject: string,
  wanted: Version,
  note: (text: string) => void,
): Promise<CommandResult> {
  const schema = await existingVersion(registry, subject, wanted);
  const { version, id, type, text, references } = schema;
  const versions = await registry.versions(subject);
  const compatibility = (await registry.levelOf(subject)) ?? (await registry.defaultLevel());
  const among = `${counted(versions.length, "version")}, ${compatibility}`;
  note(`${subject} version ${version}: id ${id}, ${TYPE_NAMES[type]}${referencesText(schema)} (${among})`);
  const data = { subject, version, id, type, references, versions, compatibility, schema: text };
  return { text: readableText(schema).trimEnd(), data, isFile: true };
}

export async function showId(
  registry: RegistryClient,
  id: number,
  note: (text: string) => void,
): Promise<CommandResult> {
  const schema = await unlessMissing(registry.schemaById(id));
  if (schema === null) throw new UserError(`${registry.transport.name} has no schema with the id ${id}`);
  const { type, text, references } = schema;
  const usedBy = (await unlessMissing(registry.versionsOfId(id))) ?? [];
  const users = someNames(usedBy.map(({ subject, version }) => `${subject} version ${version}`));
  note(`id ${id}: ${TYPE_NAMES[type]}${referencesText(schema)} (${users || "deleted"})`);
  return { text: readableText(schema).trimEnd(), data: { id, type, references, usedBy, schema: text }, isFile: true };
}

/** @throws UserError that lists the existing versions or suggests a similar subject */
export async function existingVersion(
  registry: RegistryClient,
  subject: string,
  version: Version,
): Promise<RegisteredSchema> {
  const schema = await unlessMissing(registry.version(subject, version));
  if (schema !== null) return schema;
  const versions = await unlessMissing(registry.versions(subject));
  throw versions === null ? await unknownSubject(registry, subject) : unknownVersion(subject, version, versions);
}

export async function unknownSubject(registry: RegistryClient, subject: string): Promise<UserError> {
  const advice = (await similarSubject(registry, subject)) || '; "kontiki schemas list" lists the subjects';
  return new UserError(`subject ${subject} does not exist${advice}`);
}

export function unknownVersion(subject: string, version: Version, versions: readonly number[]): UserError {
  return new UserError(`subject ${subject} has no version ${version}, only ${someNames(versions.map(String), 10)}`);
}

/** Returns a suggestion to append to "X does not exist". Users often specify the topic instead of the subject. */
export async function similarSubject(registry: RegistryClient, subject: string): Promise<string> {
  const subjects = await registry.subjects();
  return subjects.includes(`${subject}-value`) ? `; did you mean ${subject}-value?` : didYouMean(subject, subjects);
}

/** Indents JSON, which a registry stores on one line. */
export function readableText({ type, text }: Schema): string {
  try {
    return type === "PROTOBUF" ? text : `${printJson(parseJson(text), "  ")}\n`;
  } catch (error) {
    if (error instanceof SchemaError) return text;
    throw error;
  }
}

function referencesText({ references }: Schema): string {
  const all = references.map(({ name, subject, version }) => `${name}=${subject}:${version}`);
  return all.length === 0 ? "" : `, refers to ${all.join(" ")}`;
}
