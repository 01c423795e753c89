/** `kontiki consume`. */
import { UsageError } from "../../client/cluster/errors.js";
import { commaList, numberRanges } from "../../platform/format/lists.js";
import { FILTER_SYNTAX } from "../../protocol/reports/filter-syntax.js";
import { INT32_MAX, oneOf, wholeNumber } from "../../tools/common/parse-option-values.js";
import { lineFormat, TOKENS } from "../../tools/records/consume-format-string.js";
import type { From } from "../../tools/records/read-topics.js";
import { type Command, distinct, integerBetween, offering, Option, parsed, union } from "../command.js";
import { parseStart, separator } from "../option-value-parsers.js";
import { registryOptions } from "./schema-registry-options.js";
import type { Given } from "../command-runners/consume.js";

/** Limits reads relative to the log end, because those records or their offsets are held in memory. */
const LAST_MAX = 1_000_000;

/** Parses a start position, including kcat's forms `end`, `s@1798761599000` and `-10`. @throws UsageError */
function from(given: string): From {
  const text = given.trim();
  if (!/^-\d+$/.test(text)) return parseStart(text === "end" ? "latest" : text.replace(/^s@/, "@"));
  const fromEnd = -Number(text);
  if (fromEnd > LAST_MAX)
    throw new UsageError(`can start at most ${LAST_MAX} records before the end; specify an offset or a time`);
  return fromEnd === 0 ? "latest" : { fromEnd };
}

/** @throws UsageError */
function until(text: string): Given["until"] {
  const end = parseStart(text.trim().replace(/^e@/, "@"));
  if (typeof end === "string")
    throw new UsageError("must be an offset or a time; --no-follow stops at the current end");
  return end;
}

/** @throws UsageError */
function partitions(text: string): readonly number[] {
  const numbers = /\d\s*[,-]/.test(text) ? numberRanges(text) : [wholeNumber(text, [0, INT32_MAX])];
  if (numbers === null) throw new UsageError("must be partition numbers, such as 0 or 0,3-5");
  return numbers;
}

function groupName(text: string): string {
  if (text === "") throw new UsageError("must not be empty; omit the option to read without a group");
  return text;
}

export function consumeCommand(program: Command): void {
  const consume = program
    .command("consume <topics...>")
    .summary("Print the records of topics")
    .description(
      "Print the records of topics, one per line, and keep printing new records until Ctrl-C. Keys and values that carry a schema registry id are decoded to JSON. On a terminal, control characters are escaped.",
    )
    .option(
      "--offset, --from <where>",
      "Where to start: beginning, latest, an offset, -10 for the last 10 records of each partition, or a time such as -1h, 14:05, 2026-12-31, 2026-12-31T23:59:59Z or @1798761599 (seconds or milliseconds since 1970)",
      offering(["beginning", "latest"], parsed(from)),
      "beginning",
    )
    .addOption(
      new Option("--last <count>", "Start with this many of the newest records of each topic, across all partitions")
        .argParser(integerBetween(1, LAST_MAX))
        .conflicts(["from", "fromBeginning"]),
    )
    .addOption(
      new Option(
        "--group <name>",
        "Join this consumer group, resume from its committed offsets, and commit the printed records. --from applies to partitions without a committed offset",
      )
        .argParser(parsed(groupName))
        .conflicts(["partition", "last"]),
    )
    .addOption(
      new Option(
        "--until <where>",
        "Stop each partition before this offset, or before the first record at or after this time; implies --no-follow",
      )
        .argParser(parsed(until))
        .conflicts("last"),
    )
    .option("--partition <numbers>", "Read only these partitions, such as 0,3-5; repeatable", union(parsed(partitions)))
    .addOption(
      new Option("--key <text>", "Print only records with this key; specify a schema-encoded key as JSON; repeatable")
        .argParser(distinct)
        .conflicts("group"),
    )
    .addOption(
      new Option(
        "--where <expression>",
        "Print only records that match this CEL expression over key, value, headers, timestamp, partition and offset; --max and --last count matches; repeatable, and all must match",
      )
        .argParser(distinct)
        .conflicts("group"),
    )
    .option("--skip-missing", "With --no-follow or --until: continue even if records are deleted before they are read")
    .option("--max-messages, --max <count>", "Stop after this many records", integerBetween(1, Number.MAX_SAFE_INTEGER))
    .option(
      "--no-follow",
      "Stop at the current end of the topic; waits up to 30 seconds for open transactions, and then fails",
    )
    .option(
      "--isolation-level <level>",
      "read_uncommitted includes records of aborted and open transactions",
      parsed(oneOf("read_uncommitted", "read_committed")),
      "read_committed",
    )
    .option(
      "-K, --key-separator <text>",
      "Print each key before its value, followed by this separator ('\\t' for a tab)",
      parsed(separator),
    )
    .option("--null-marker <text>", "Text to print for a null key or value")
    .addOption(
      new Option("-f, --format <text>", `Format string for each record; add \\n for a newline: ${TOKENS}`)
        .argParser(parsed(lineFormat))
        .conflicts(["json", "keySeparator"]),
    )
    .addOption(
      new Option(
        "--raw",
        "Print raw bytes, even on a terminal. Without --format or --json, redirected output contains only the values, without newlines",
      ).conflicts(["keySeparator", "nullMarker"]),
    )
    .addOption(
      new Option(
        "--json",
        'Print records as JSON, with topic, partition, offset, timestamp, key, value and headers; schema-encoded records also have the fields "schemas" and "decoded"',
      ).conflicts("nullMarker"),
    )
    .option(
      "--map-entries <how>",
      "counted or skipped: how the Protobuf producer treated map entries in the index of a nested message",
      parsed(oneOf("counted", "skipped")),
    )
    .option("--no-decode", "Do not decode records with the schema registry")
    .addOption(
      new Option("--from-beginning", "For compatibility with kafka-console-consumer.sh").conflicts("from").hideHelp(),
    )
    .overrides("--json", "--key-separator") // JSON output has a separate field for the key
    .takesOne("--group")
    .examples(
      "kontiki consume orders --from -1h --no-follow",
      "kontiki consume orders --last 10 --no-follow --json",
      "kontiki consume orders payments --group audit --format '%t %p %o %k %s\\n'",
      "kontiki consume orders --from -2h --until -1h --key paris",
      `kontiki consume orders --where 'value.status == "FAILED" && value.total > 100'`,
      "kontiki consume pictures --max 1 --raw > logo.png",
      "kontiki consume orders --registry http://localhost:8081",
    );
  const syntax = FILTER_SYNTAX.map(([topic, example]) => `\n  ${topic.padEnd(10)} ${example}`).join("");
  consume.addHelpText("after", `\nFilter syntax (times without a zone are in UTC):${syntax}`);
  registryOptions(consume)
    .clusterOptions()
    .action(
      async (names: readonly string[], options: Given & { readonly isolationLevel: string }, command: Command) => {
        const topics = names.flatMap((name) => commaList(name));
        if (topics.length === 0) throw new UsageError("the topic name is empty");
        const committed = options.isolationLevel === "read_committed";
        const isStartNamed = ["from", "fromBeginning"].some((name) => command.getOptionValueSource(name) === "cli");
        const { runConsume } = await import("../command-runners/consume.js");
        await runConsume(topics, { ...options, committed, isStartNamed, isLevelNamed: true });
      },
    );
}
