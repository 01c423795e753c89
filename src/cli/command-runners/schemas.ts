/** Runs `kontiki schemas`. An invalid command line or file is rejected before connecting. */
import { UsageError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import type { RegistryClient, Version } from "../../client/schemas/registry-client.js";
import { SCHEMA_TYPES } from "../../protocol/schemas/schema-format-interface.js";
import type { SchemaEntry, WantedSubject } from "../../tools/cluster-file/schemas/desired-schemas.js";
import type { CommandResult } from "../../tools/common/command-result.js";
import { deleteSchemas } from "../../tools/schemas/delete.js";
import { listSubjects, showId, showVersion } from "../../tools/schemas/subjects.js";
import type { RegistryOptions } from "../commands/schema-registry-options.js";
import { withRegistry } from "../connect/open-schema-registry.js";
import { readInput } from "../standard-input.js";
import { confirmation } from "../output/confirm.js";
import { note, printLine } from "../output/stderr-messages.js";
import { type ClusterOptions, show } from "../run-cluster-command.js";

export type Given = ClusterOptions & RegistryOptions;

export interface ShowGiven extends Given {
  readonly id?: number;
}

export interface FileGiven extends Given {
  readonly type?: string;
  readonly reference?: SchemaEntry["references"];
  readonly compatibility?: NonNullable<SchemaEntry["level"]>;
}

export interface DeleteGiven extends Given {
  readonly permanent?: boolean;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}

async function run(
  given: Given,
  work: (registry: RegistryClient, client?: KafkaClient) => Promise<CommandResult>,
): Promise<void> {
  await show(given, await withRegistry(given, work));
}

export const runList = (given: Given): Promise<void> => run(given, listSubjects);

export function runShow(subject: string | undefined, version: Version, given: ShowGiven): Promise<void> {
  const { id, json } = given;
  const tell = json === true ? () => undefined : printLine;
  if (id !== undefined && subject === undefined) return run(given, (registry) => showId(registry, id, tell));
  if (id !== undefined || subject === undefined)
    throw new UsageError("specify either a subject, such as orders-value, or --id");
  requireName(subject);
  return run(given, (registry) => showVersion(registry, subject, version, tell));
}

export async function runAdd(subject: string, file: string, given: FileGiven): Promise<void> {
  const wanted = await wantedIn(subject, file, given);
  const { addSchema } = await import("../../tools/schemas/add.js");
  await run(given, async (registry, client) => {
    const isTopic = client !== undefined && (await isNameOfTopic(client, subject));
    const result = await addSchema(registry, wanted);
    if (isTopic)
      note(
        `serializers and "kontiki produce --schema" look up the schema of topic ${subject} under the subject ${subject}-value: register it there, unless they are configured to use this subject`,
      );
    return result;
  });
}

export async function runCheck(subject: string, file: string, given: FileGiven): Promise<void> {
  const wanted = await wantedIn(subject, file, given);
  await run(given, async (registry) => (await import("../../tools/schemas/add.js")).checkSchema(registry, wanted));
}

export function runDelete(subject: string, version: number | null, given: DeleteGiven): Promise<void> {
  const { permanent = false, dryRun = false, yes } = given;
  requireName(subject);
  return run(given, (registry) =>
    deleteSchemas(registry, subject, { version, permanent, dryRun, ask: confirmation(yes) }),
  );
}

async function isNameOfTopic(client: KafkaClient, subject: string): Promise<boolean> {
  if (!/^[\w.-]{1,249}$/.test(subject) || /-(key|value)$/.test(subject)) return false;
  return (await client.metadata([subject])).topics[0]?.errorCode === 0;
}

async function wantedIn(subject: string, file: string, given: FileGiven): Promise<readonly WantedSubject[]> {
  const { reference: references = [], compatibility: level = null } = given;
  const type = SCHEMA_TYPES.find((name) => name === given.type?.toUpperCase()) ?? null;
  requireName(subject);
  if (file === "-" && type === null) throw new UsageError("a schema from standard input requires --type");
  const { SCHEMA_FILE_MAX_BYTES, schemaTextOf } = await import("../../tools/cluster-file/schemas/load-schema-files.js");
  const { wantedSubjects } = await import("../../tools/schemas/add.js");
  const source = file === "-" ? { text: schemaTextOf(await readInput(SCHEMA_FILE_MAX_BYTES)) } : { file };
  return wantedSubjects({ subject, level, source, type, references });
}

/** With an empty subject name, the request would apply to the whole registry. */
function requireName(subject: string): void {
  if (subject === "") throw new UsageError("the subject name is empty");
}
