/** `kontiki schemas`. */
import { LEVELS } from "../../protocol/schemas/levels.js";
import { oneOf } from "../../tools/common/input-values.js";
import { schemaReference } from "../../tools/common/subject-values.js";
import { type Command, count, numberFromZero, parsed, repeated } from "../command-line.js";
import type { DeleteGiven, FileGiven, Given, ShowGiven } from "../runs/schemas.js";
import { registryOptions } from "./registry-options.js";

const runs = () => import("../runs/schemas.js");

export function schemasCommands(program: Command): void {
  const schemas = program
    .command("schemas")
    .summary("List, show, add, check and delete schemas")
    .description(
      "List, show, add, check and delete the schemas of a registry. The subject of a topic's values is TOPIC-value, and that of its keys TOPIC-key.",
    );
  const subcommand = (command: Command) => registryOptions(command).clusterOptions();

  subcommand(schemas.command("list", { isDefault: true }))
    .description("List subjects with their latest versions")
    .examples("kontiki schemas list", "kontiki schemas list --registry http://localhost:8081")
    .action(async (given: Given) => (await runs()).runList(given));

  subcommand(
    schemas.command("show").option("--id <number>", "The schema with this id, in place of a subject", numberFromZero),
  )
    .argument("[subject]", "Such as orders-value")
    .argument("[version]", "A number (default: the latest)", (text) => (text === "latest" ? text : count(text)))
    .description("Print a schema, as a file has it")
    .examples("kontiki schemas show orders-value", "kontiki schemas show orders-value 2", "kontiki schemas show --id 7")
    .action(async (subject: string | undefined, version: number | "latest" | undefined, given: ShowGiven) =>
      (await runs()).runShow(subject, version ?? "latest", given),
    );

  subcommand(withFile(schemas.command("add <subject> <file>"), "First set the subject's level"))
    .summary("Add a schema to a subject")
    .description(
      "Add the schema in a file to a subject, unless it has it already; - is standard input. Files that it imports are added too, each as a subject of its own.",
    )
    .examples(
      "kontiki schemas add orders-value order.avsc",
      "kontiki schemas add orders-value order.proto --compatibility FULL",
      "kontiki schemas add orders-value order.proto --reference money.proto=money:2",
    )
    .action(async (subject: string, file: string, given: FileGiven) => (await runs()).runAdd(subject, file, given));

  subcommand(withFile(schemas.command("check <subject> <file>"), "Check by this level in place of the subject's"))
    .summary("Check whether a subject would take a schema")
    .description(
      "Check whether a subject would take the schema in a file, and change nothing. If not, it names what breaks, and the exit code is 1.",
    )
    .examples("kontiki schemas check orders-value order.avsc")
    .action(async (subject: string, file: string, given: FileGiven) => (await runs()).runCheck(subject, file, given));

  const deletion = schemas
    .command("delete")
    .argument("<subject>", "Such as orders-value")
    .argument("[version]", "A number (default: all versions)", count)
    .option("--permanent", "Delete for good: records that use these schemas cannot be read any more")
    .option("--dry-run", "Show what would be deleted, and delete nothing")
    .option("--yes", "Do not ask for confirmation");
  subcommand(deletion)
    .summary("Delete a subject, or one version")
    .description(
      "Delete a subject, or one of its versions. Records that use them can still be read. It asks first; without a terminal it needs --yes.",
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
      "avro, protobuf or json (default: by the extension .avsc, .proto or .json)",
      parsed(oneOf("avro", "protobuf", "json")),
    )
    .option(
      "--reference <name=subject>",
      "Take this import from a subject and not from a file; SUBJECT:2 names a version; repeatable",
      repeated(parsed(schemaReference)),
    )
    .option(
      "--compatibility <level>",
      `${aboutLevel}: ${LEVELS.join(", ")}, or default`,
      parsed(oneOf(...LEVELS, "default")),
    );
}
