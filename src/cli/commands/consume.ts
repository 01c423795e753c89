/** `kontiki consume`. */
import { exit, onStopSignal, printBytes } from "../../platform/host/process/process.js";
import { type Command, integerBetween, numberFromZero, offering, Option, parsed } from "../command-line.js";
import type { ClusterOptions } from "../run-command.js";
import { separator } from "../options.js";
import { oneOf, startAt } from "../../tools/common/input-values.js";
import { printLine } from "../output/note.js";
import type { Consumed, ConsumeOptions } from "../../tools/records/consume.js";

interface Given extends ClusterOptions, ConsumeOptions {
  readonly keySeparator?: string;
  readonly nullMarker?: string;
  readonly isolationLevel: "read_committed" | "read_uncommitted";
  readonly raw?: boolean;
}

export function consumeCommand(program: Command): void {
  program
    .command("consume <topic>")
    .summary("Print the records of a topic")
    .description("Print the records of a topic, one per line, and then new ones as they arrive. Ctrl-C stops it.")
    .option(
      "--offset, --from <where>",
      "Where to start: beginning, latest, an offset, or a time such as -1h, 2026-12-31, 2026-12-31T23:59:59Z or @1798761599 (seconds or milliseconds since 1970)",
      offering(["beginning", "latest"], parsed(startAt)),
      "beginning",
    )
    .option("--partition <number>", "Read only this partition", numberFromZero)
    .option("--max-messages, --max <count>", "Stop after this many records", integerBetween(1, Number.MAX_SAFE_INTEGER))
    .option("--no-follow", "Stop at the current end of the topic")
    .option(
      "--isolation-level <level>",
      "read_committed leaves out records of aborted transactions, and of open ones",
      parsed(oneOf("read_uncommitted", "read_committed")),
      "read_uncommitted",
    )
    .option(
      "-K, --key-separator <text>",
      "Print keys too, with this text after them, '\\t' for a tab",
      parsed(separator),
    )
    .option("--null-marker <text>", "Print this text for a key or a value that is null")
    .addOption(
      new Option("--raw", "Print values as their bytes alone, without line ends").conflicts([
        "keySeparator",
        "nullMarker",
        "json",
      ]),
    )
    .addOption(
      new Option(
        "--json",
        "Print records as JSON, with partition, offset, timestamp, key, value and headers",
      ).conflicts("nullMarker"),
    )
    .addOption(new Option("--from-beginning", "As kafka-console-consumer.sh has it").conflicts("from").hideHelp())
    .overrides("--json", "--key-separator") // JSON has the key in a field of its own
    .examples(
      "kontiki consume orders --from -1h --no-follow",
      "kontiki consume orders --partition 0 --max 10 --json",
      "kontiki consume pictures --max 1 --raw > logo.png",
    )
    .clusterOptions()
    .action(async (topic: string, options: Given) => {
      const { withCluster } = await import("../run-command.js");
      const { consume, jsonOf, textOf } = await import("../../tools/records/consume.js");
      const committed = options.isolationLevel === "read_committed";
      const lineOf = (record: Consumed) => {
        if (options.json) return jsonOf(topic, record);
        if (options.raw) return record.value ?? new Uint8Array(0);
        return textOf(record, options.keySeparator ?? null, options.nullMarker);
      };
      const output = {
        show: (records: readonly Consumed[]) => printBytes(Buffer.concat(records.map(lineOf))),
        note: printLine,
      };
      onStopSignal(() => exit(0));
      await withCluster(options, "leaders", (client) => consume(client, topic, { ...options, committed }, output));
      exit(0);
    });
}
