/** `kontiki produce`. */
import { type Command, Option, parsed, repeatable } from "../command-line.js";
import { separator } from "../options.js";
import type { ProduceWords } from "../runs/produce.js";

export function produceCommand(program: Command): void {
  program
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
    .examples(
      "kontiki produce orders < orders.txt",
      "echo hello | kontiki produce greetings --create",
      "echo 'paris:3 books' | kontiki produce orders --key-separator :",
      "echo 'paris:' | kontiki produce orders --key-separator : --null-values",
      "kontiki produce pictures --key logo --file logo.png",
    )
    .onCluster("leaders", async (client, topic: string, words: ProduceWords) =>
      (await import("../runs/produce.js")).produceFromInput(client, topic, words),
    );
}
