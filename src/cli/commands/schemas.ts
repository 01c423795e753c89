/** `kontiki schemas`. */
import { LEVELS } from "../../protocol/schemas/compatibility-levels.js";
import { oneOf } from "../../tools/common/parse-option-values.js";
import { schemaReference } from "../../tools/common/parse-schema-subjects.js";
import { type Command, count, numberFromZero, parsed, repeated } from "../command.js";
import type { DeleteGiven, FileGiven, Given, ShowGiven } from "../command-runners/schemas.js";
import { registryOptions } from "./schema-registry-options.js";

const runs = () => import("../command-runners/schemas.js");

export function schemasCommands(program: Command): void {
  const schemas = program
    .command("schemas")
    .summary("List, show, add, check and delete schemas")
    .description(
      "List, show, add, check and delete schemas in a schema registry. A topic's values use the subject TOPIC-value, and its keys use TOPIC-key.",
    );
  const subcommand = (command: Command) => registryOptions(command).clusterOptions();

  subcommand(schemas.command("list", { isDefault: true }))
    .description("List subjects with their latest versions")
    .examples("kontiki schemas list", "kontiki schemas list --registry http://localhost:8081")
    .action(async (given: Given) => (await runs()).runList(given));

  subcommand(
    schemas.command("show").option("--id <number>", "Select the schema by id instead of by subject", numberFromZero),
  )
    .argument("[subject]", "Subject name, such as orders-value")
    .argument("[version]", "Version number (default: the latest)", (text) => (text === "latest" ? text : count(text)))
    .description("Print a schema's definition")
    .takesOne("--id")
    .examples("kontiki schemas show orders-value", "kontiki schemas show orders-value 2", "kontiki schemas show --id 7")
    .action(async (subject: string | undefined, version: number | "latest" | undefined, given: ShowGiven) =>
      (await runs()).runShow(subject, version ?? "latest", given),
    );

  subcommand(withFile(schemas.command("add <subject> <file>"), "Set the subject's compatibility level first"))
    .summary("Add a schema to a subject")
    .description(
      "Register the schema in a file under a subject, unless it is already registered; - is standard input. Each imported file is registered under its own subject.",
    )
    .examples(
      "kontiki schemas add orders-value order.avsc",
      "kontiki schemas add orders-value order.proto --compatibility FULL",
      "kontiki schemas add orders-value order.proto --reference money.proto=money:2",
    )
    .action(async (subject: string, file: string, given: FileGiven) => (await runs()).runAdd(subject, file, given));

  subcommand(
    withFile(schemas.command("check <subject> <file>"), "Override the subject's compatibility level for this check"),
  )
    .summary("Check a schema's compatibility with a subject")
    .description(
      "Check whether the schema in a file is compatible with a subject, without registering it. If the schema is incompatible, the command lists the breaking changes and exits with 1.",
    )
    .examples("kontiki schemas check orders-value order.avsc")
    .action(async (subject: string, file: string, given: FileGiven) => (await runs()).runCheck(subject, file, given));

  const deletion = schemas
    .command("delete")
    .argument("<subject>", "Subject name, such as orders-value")
    .argument("[version]", "Version number (default: all versions)", count)
    .option("--permanent", "Delete permanently: records that use these schemas can no longer be decoded")
    .option("--dry-run", "Only show what would be deleted")
    .option("--yes", "Do not ask for confirmation");
  subcommand(deletion)
    .summary("Delete a subject, or one version")
    .description(
      "Soft-delete a subject or one of its versions. Records that use the deleted schemas can still be decoded. The command asks for confirmation, and requires --yes without a terminal.",
    )
    .examples("kontiki schemas delete orders-value --dry-run", "kontiki schemas delete orders-value 3")
    .action(async (subject: string, version: number | undefined, given: DeleteGiven) =>
      (await runs()).runDelete(subject, version ?? null, given),
    );
}

function withFile(command: Command, aboutLevel: string): Command {
  return command
    .option(
      "--type <type>",
      "avro, protobuf or json (default: inferred from the extension .avsc, .proto or .json)",
      parsed(oneOf("avro", "protobuf", "json")),
    )
    .option(
      "--reference <name=subject>",
      "Resolve this import from a subject instead of a file; SUBJECT:2 selects a version; repeatable",
      repeated(parsed(schemaReference)),
    )
    .option(
      "--compatibility <level>",
      `${aboutLevel}: ${LEVELS.join(", ")}, or default`,
      parsed(oneOf(...LEVELS, "default")),
    );
}
