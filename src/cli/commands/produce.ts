/** `kontiki produce`. */
import { UsageError } from "../../client/cluster/errors.js";
import { INT32_MAX, oneOf, wholeNumber } from "../../tools/common/parse-option-values.js";
import { type Command, distinct, Option, parsed, repeatable, repeated } from "../command.js";
import { moment, separator, subjectAndVersion } from "../option-value-parsers.js";
import { registryOptions } from "./schema-registry-options.js";
import type { ProduceWords } from "../command-runners/produce.js";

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
      "Separator between key and value, '\\t' for a tab; a line without the separator has no key",
      parsed(separator),
    )
    .option("--require-key", "Fail on a line without the key separator")
    .addOption(new Option("-k, --key <text>", "Key of every record").conflicts("keySeparator"))
    .option(
      "-Z, --null-values",
      "Send empty values as null (tombstones), which delete their keys from a compacted topic",
    )
    .option("--null-marker <text>", "Send a key or value that equals this text as null")
    .addOption(
      new Option("--file <path>", "Send the whole file as one record, unchanged; - is standard input; repeatable")
        .argParser(repeatable)
        .conflicts(["keySeparator", "nullValues", "nullMarker"]),
    )
    .option(
      "--input-format <format>",
      'lines (default), or json: the output of "kontiki consume --json" or "kcat -J", optionally indented or in an array',
      parsed(oneOf("lines", "json")),
    )
    .option(
      "--uncommitted <action>",
      "How to handle exported records of aborted and open transactions: skip or write (default: stop)",
      parsed(oneOf("skip", "write")),
    )
    .option("--only-topic <name>", "Load only the records that were exported from this topic; repeatable", distinct)
    .addOption(
      new Option("--merge-topics", "Accept records that were exported from multiple topics").conflicts("onlyTopic"),
    )
    .option("--keep-bytes", 'Do not validate keys and values against the schema registry or the "decoded" field')
    .option(
      "-H, --header <name=value>",
      "Header to add to every record; a name without = has a null value; repeatable",
      repeated(parsed(header)),
    )
    .option(
      "-p, --partition <number>",
      "Partition for every record; auto: partition by key, ignoring the JSON input's partition; keep: use the input's partition, even if a key then spans partitions",
      parsed(partition),
    )
    .option(
      "--timestamp <time>",
      "Timestamp for every record: 2026-12-22T10:00Z, -2h, milliseconds since 1970, or now; keep: use the input's timestamp, even if retention then deletes the record",
      parsed((text) => ["now", "keep"].find((word) => word === text.trim().toLowerCase()) ?? moment(text)),
    )
    .option(
      "-z, --compression <codec>",
      "none (default), gzip, snappy, lz4 or zstd",
      parsed(oneOf("none", "gzip", "snappy", "lz4", "zstd")),
    )
    .option(
      "--schema [subject]",
      "Encode JSON values with the latest schema of this subject, or with SUBJECT:VERSION (default: TOPIC-value)",
      parsed(subjectAndVersion),
    )
    .option("--key-schema [subject]", "Like --schema, for keys (default: TOPIC-key)", parsed(subjectAndVersion))
    .option("--message <name>", "Protobuf message type of the values (default: the first in the schema)")
    .option("--key-message <name>", "Protobuf message type of the keys")
    .option(
      "--raw-values",
      "Parse values of logical and well-known types as their underlying type, as in Avro's JSON encoding",
    )
    .option("--skip-rule <name>", "Write without executing this schema rule; repeatable", repeatable)
    .option("--allow-incomplete", 'Encode the "decoded" field even if it omits data from the exported record')
    .option("--delete-schemas", "Allow writes to the _schemas topic, which can replace or delete schemas")
    .takesOne("--key", "--partition")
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
    const isJson = words.inputFormat === "json";
    const keeps = words.partition === "keep" || words.timestamp === "keep";
    if (!isJson && (keeps || (words.uncommitted ?? words.onlyTopic ?? words.mergeTopics) !== undefined))
      throw new UsageError(
        "--uncommitted, --only-topic, --merge-topics and the value keep require --input-format json",
      );
    if (words.requireKey === true && words.keySeparator === undefined)
      throw new UsageError("--require-key requires --key-separator");
    if (
      (words.rawValues ?? words.skipRule ?? words.allowIncomplete) !== undefined &&
      (words.schema ?? words.keySchema) === undefined
    )
      throw new UsageError("--raw-values, --skip-rule and --allow-incomplete require --schema or --key-schema");
    // Otherwise the lines would be stored as plain text, which consumers that use this registry do not expect.
    if (
      !isJson &&
      command.getOptionValueSource("registry") === "cli" &&
      (words.schema ?? words.keySchema) === undefined
    )
      throw new UsageError("--registry requires --schema or --key-schema");
    return async (client) => (await import("../command-runners/produce.js")).produceFromInput(client, topic, words);
  });
}

/** Parses `name=value`, splitting at the first `=`. @throws UsageError */
function header(text: string): { readonly key: string; readonly value: Uint8Array | null } {
  const cut = text.indexOf("=");
  // A colon without `=` suggests that the user meant `name:value`, as in HTTP and rpk.
  if (cut === 0 || text === "" || (cut < 0 && text.includes(":")))
    throw new UsageError("must be name=value, such as source=shop");
  return cut < 0 ? { key: text, value: null } : { key: text.slice(0, cut), value: Buffer.from(text.slice(cut + 1)) };
}

/** Accepts -1 for `auto`, as kcat does. @throws UsageError */
function partition(text: string): number | "auto" | "keep" {
  const word = text.trim().toLowerCase();
  if (word === "auto" || word === "keep") return word;
  return word === "-1" ? "auto" : wholeNumber(text, [0, INT32_MAX]);
}
