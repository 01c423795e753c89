/** `kontiki transactions`. */
import { type Command, integerBetween, numberFromZero, parsed, repeatable, repeated } from "../command.js";
import { UsageError } from "../../client/cluster/errors.js";
import { duration } from "../option-value-parsers.js";
import { confirmation } from "../output/confirm.js";
import { note } from "../output/stderr-messages.js";
import type { TransactionFilters } from "../../client/admin/transactions.js";

/** Producer ids and offsets are longs. */
const longFromZero = integerBetween(0, Number.MAX_SAFE_INTEGER);

const anyPattern = (text: string, before?: string) => (before === undefined ? text : `(?:${before})|(?:${text})`);

export function transactionsCommands(program: Command): void {
  const transactions = program
    .command("transactions")
    .summary("Find and abort transactions")
    .description("List, describe and abort the transactions of producers");

  transactions
    .command("list")
    .summary("List transactional ids and hanging transactions")
    .description(
      "List transactional ids, open transactions and hanging transactions. A hanging transaction is open in a partition but is not tracked by any coordinator.",
    )
    .option("--state <state>", "Only transactions in this state, such as Ongoing; repeatable", repeatable)
    .option("--producer-id <id>", "Only transactions of this producer; repeatable", repeated(longFromZero))
    .option("--open-for <time>", "Only transactions open for longer than this, such as 5m", parsed(duration))
    .option(
      "--pattern <regex>",
      "Only transactional ids that fully match this regular expression; repeatable",
      anyPattern,
    )
    .examples("kontiki transactions list --open-for 5m")
    .onCluster("read", async (client, filters: TransactionFilters) =>
      (await import("../../tools/transactions/list.js")).listAll(client, filters, note),
    );

  transactions
    .command("describe <id>")
    .description("Show the state, the producer and the partitions of a transactional id")
    .examples("kontiki transactions describe copy-orders-3")
    .onCluster("read", async (client, id: string) =>
      (await import("../../tools/transactions/list.js")).describeOne(client, id),
    );

  transactions
    .command("abort [id]")
    .summary("Abort an open or a hanging transaction")
    .description(
      "Abort the open transaction of a transactional id whose producer is no longer running, or a hanging transaction in a partition.",
    )
    .option("--topic <name>", "Topic of a hanging transaction")
    .option("--partition <number>", "Partition of the hanging transaction", numberFromZero)
    .option("--start-offset <offset>", "First offset of the hanging transaction", longFromZero)
    .option("--yes", "Do not ask for confirmation")
    .takesOne("--topic", "--partition", "--start-offset")
    .examples(
      "kontiki transactions abort copy-orders-3",
      "kontiki transactions abort --topic orders --partition 0 --start-offset 1234",
    )
    .preparedOnCluster("leaders", (id: string | undefined, { topic, partition, startOffset, yes }: AbortGiven) => {
      const ask = confirmation(yes);
      const isNamed = topic !== undefined || partition !== undefined || startOffset !== undefined;
      if (id !== undefined && !isNamed)
        return async (client) => (await import("../../tools/transactions/abort.js")).abortById(client, id, ask);
      if (id !== undefined || topic === undefined || partition === undefined || startOffset === undefined)
        throw new UsageError("specify either a transactional id, or --topic, --partition and --start-offset");
      return async (client) =>
        (await import("../../tools/transactions/abort.js")).abortHanging(
          client,
          { topic, partition },
          startOffset,
          ask,
        );
    });
}

interface AbortGiven {
  readonly topic?: string;
  readonly partition?: number;
  readonly startOffset?: number;
  readonly yes?: boolean;
}
