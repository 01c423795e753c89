/** `kontiki produce`. */
import { UsageError } from "../../client/cluster/errors.js";
import { INT32_MOST, oneOf, wholeNumber } from "../../tools/common/input-values.js";
import { type Command, Option, parsed, repeatable, repeated } from "../command-line.js";
import { moment, separator, subjectAndVersion } from "../options.js";
import { registryOptions } from "./registry-options.js";
import type { ProduceWords } from "../runs/produce.js";

export function produceCommand(program: Command): void {
  const produce = program
    .command("produce <topic>")
    .summary("Write lines of standard input, or whole files, to a topic")
    .description(
      "Write each line of standard input to a topic as a record, or each --file, and wait until all in-sync replicas have acknowledged it.",
    )
    .option("--create", "Create the topic, with the cluster's defaults, if it does not exist")
    .option(
      "-K, --key-separator <text>",
      "Text between key and value, '\\t' for a tab; a line without it has no key",
      parsed(separator),
    )
    .addOption(new Option("-k, --key <text>", "Key of every record").conflicts("keySeparator"))
    .option("-Z, --null-values", "An empty value is null, which deletes its key from a compacted topic")
    .option("--null-marker <text>", "A key or a value that is this text is null")
    .addOption(
      new Option("--file <path>", "Send the whole file as one record, unchanged; - is standard input; repeatable")
        .argParser(repeatable)
        .conflicts(["keySeparator", "nullValues", "nullMarker"]),
    )
    .option(
      "--input-format <format>",
      'lines (default), or json: records as "kontiki consume --json" writes them',
      parsed(oneOf("lines", "json")),
    )
    .option(
      "-H, --header <name=value>",
      "Header of every record; a name alone has the value null; repeatable",
      repeated(parsed(header)),
    )
    .option(
      "-p, --partition <number>",
      "Partition of every record, or auto: by the key, whatever a line of JSON says",
      parsed(partition),
    )
    .option(
      "--timestamp <time>",
      "Timestamp of every record: 2026-12-22T10:00Z, -2h, milliseconds since 1970, or now",
      parsed((text) => (text.trim().toLowerCase() === "now" ? "now" : moment(text))),
    )
    .option(
      "-z, --compression <codec>",
      "none (default), gzip, snappy, lz4 or zstd",
      parsed(oneOf("none", "gzip", "snappy", "lz4", "zstd")),
    )
    .option(
      "--schema [subject]",
      "Values are JSON, and are written by the latest schema of this subject, or by that of SUBJECT:VERSION (default: TOPIC-value)",
      parsed(subjectAndVersion),
    )
    .option("--key-schema [subject]", "The same for keys (default: TOPIC-key)", parsed(subjectAndVersion))
    .option("--message <name>", "Protobuf message of the values (default: the first)")
    .option("--key-message <name>", "The same for keys")
    .examples(
      "kontiki produce orders < orders.txt",
      "echo hello | kontiki produce greetings --create",
      "echo 'paris:3 books' | kontiki produce orders --key-separator :",
      "echo 'paris:' | kontiki produce orders --key-separator : --null-values",
      "kontiki produce pictures --key logo --file logo.png",
      "echo '3 books' | kontiki produce orders -k paris -H source=shop -z zstd",
      "kontiki produce orders --input-format json < orders.jsonl",
      `echo '{"id": 7, "item": "book"}' | kontiki produce orders --schema`,
    );
  registryOptions(produce).preparedOnCluster("leaders", (topic: string, words: ProduceWords, command: Command) => {
    // Without this the lines would be stored as text, which no consumer with that registry expects.
    if (command.getOptionValueSource("registry") === "cli" && (words.schema ?? words.keySchema) === undefined)
      throw new UsageError("--registry needs --schema or --key-schema");
    return async (client) => (await import("../runs/produce.js")).produceFromInput(client, topic, words);
  });
}

/** The first `=` ends the name. @throws UsageError */
function header(text: string): { readonly key: string; readonly value: Uint8Array | null } {
  const cut = text.indexOf("=");
  // With a colon, a value was meant, as in HTTP and in rpk.
  if (cut === 0 || text === "" || (cut < 0 && text.includes(":")))
    throw new UsageError("must be name=value, such as source=shop");
  return cut < 0 ? { key: text, value: null } : { key: text.slice(0, cut), value: Buffer.from(text.slice(cut + 1)) };
}

/** kcat says -1 for `auto`. @throws UsageError */
const partition = (text: string) =>
  ["auto", "-1"].includes(text.trim().toLowerCase()) ? "auto" : wholeNumber(text, [0, INT32_MOST]);
