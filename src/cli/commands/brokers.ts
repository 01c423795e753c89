/** `kontiki brokers`. */
import { UsageError } from "../../client/cluster/errors.js";
import type { BrokerChange } from "../../tools/cluster/broker-alter.js";
import {
  type Command,
  distinct,
  integerBetween,
  numberFromZero,
  parsed,
  repeatable,
  runOnCluster,
  throttleOption,
  union,
} from "../command.js";
import type { ClusterOptions } from "../run-cluster-command.js";
import { withBootstrapAdvice } from "../../tools/common/suggested-commands.js";
import { nodeIds } from "../../tools/common/parse-option-values.js";
import { withProgress } from "../output/live-line.js";
import { confirmation } from "../output/confirm.js";
import { runForEach } from "../run-for-each.js";
import { note } from "../output/stderr-messages.js";
import type { BalanceOptions } from "../../tools/reassign/balance.js";
import type { DrainOptions } from "../../tools/reassign/drain.js";
import type { ElectOptions } from "../../tools/reassign/elect-leaders.js";
import { type CautionGiven, settings } from "./topics.js";

const brokerId = parsed((text) => {
  if (/^\d{1,9}$/.test(text.trim())) return Number(text);
  throw new UsageError(
    'must be a broker id; use --name TEXT to search for settings, or "brokers alter" to change them',
  );
});

interface AlterGiven extends Omit<BrokerChange, "broker">, CautionGiven {
  readonly broker?: readonly number[];
}

export function brokersCommands(program: Command): void {
  const brokers = program.command("brokers").description("List, configure, drain, balance and unregister brokers");

  brokers
    .command("list", { isDefault: true })
    .description("List brokers, with their state and number of replicas")
    .examples("kontiki brokers list")
    .onCluster("diagnose", async (client) =>
      (await import("../../tools/cluster/brokers.js")).listBrokers(client, note),
    );

  brokers
    .command("config")
    .summary("Show broker settings and their sources")
    .description(
      "Show each non-default broker setting with its value, its source, and whether changing it requires a restart. Secrets are hidden.",
    )
    .argument("[broker]", "Broker id (default: all)", brokerId)
    .option("--all", "Include settings with default values")
    .option(
      "--name <text>",
      "Show only settings whose name contains this text, including settings with default values; repeatable",
      distinct,
    )
    .examples("kontiki brokers config", "kontiki brokers config 2 --all", "kontiki brokers config --name retention")
    .onCluster(
      "diagnose",
      async (client, broker: number | undefined, given: { all?: boolean; name?: readonly string[] }) => {
        const { showBrokerSettings } = await import("../../tools/cluster/broker-config-command.js");
        return showBrokerSettings(client, {
          broker: broker ?? null,
          all: given.all ?? false,
          name: given.name ?? null,
        });
      },
    );

  brokers
    .command("alter")
    .summary("Change dynamic broker settings")
    .description(
      "Change the settings of one broker or all brokers without a restart. Dynamic settings are stored in the cluster metadata and override the nodes' configuration files.",
    )
    .option("--config <name=value>", "Setting to change; repeatable", settings)
    .option("--remove-config <name>", "Setting to reset to its default; repeatable", repeatable)
    .option(
      "--broker <id>",
      "Change only this broker, overriding the cluster-wide value; repeatable (default: all)",
      union((text) => [numberFromZero(text)]),
    )
    .option("--dry-run", "Only show the changes and the records that they would delete")
    .option("--yes", "Skip confirmation when a retention or cleanup policy change deletes records")
    .examples(
      "kontiki brokers alter --config kontiki.retention.under.pressure=keep",
      "kontiki brokers alter --config log.retention.ms=3d --dry-run",
      "kontiki brokers alter --broker 2 --config log.segment.bytes=256MiB",
    )
    .onCluster("write", async (client, { broker: ids, ...given }: AlterGiven) => {
      const { alterBrokersAfterAsking } = await import("../../tools/cluster/broker-alter.js");
      const caution = { dryRun: given.dryRun ?? false, ask: confirmation(given.yes) };
      const changes = ids?.map((broker) => ({ ...given, broker })) ?? [given];
      return runForEach(changes, (change) => alterBrokersAfterAsking(client, change, caution));
    });

  brokers
    .command("drain")
    .summary("Move all replicas off brokers")
    .description(
      "Move all replicas off the given brokers, and stop assigning new replicas to them. Clients can keep producing and consuming. Run the command again to resume an interrupted drain.",
    )
    .argument("<brokers>", "Broker ids, such as 3 or 3-5", parsed(nodeIds))
    .addOption(throttleOption())
    .option("--cancel", "Cancel ongoing reassignments, and allow new replicas on the brokers again")
    .option("--no-wait", "Do not wait until the brokers are empty")
    .option("--dry-run", "Only show the moves, and each broker's usage before and after")
    .option(
      "--max-disk-usage <percent>",
      "Fill the other disks up to this percentage instead of 80",
      integerBetween(1, 100),
    )
    .overrides("--cancel", "--throttle", "--no-wait", "--max-disk-usage")
    .examples("kontiki brokers drain 3-5 --throttle 50MiB")
    .clusterOptions()
    .action((ids: readonly number[], options: ClusterOptions & DrainOptions) =>
      runOnCluster(options, options.dryRun ? "read" : "write", async (client) => {
        const { drainBrokers } = await import("../../tools/reassign/drain.js");
        return withProgress((line) =>
          drainBrokers(withBootstrapAdvice(client, options.bootstrap), ids, { ...line, ...options }),
        );
      }),
    );

  brokers
    .command("balance")
    .summary("Even out disk usage and leader traffic")
    .description(
      "Even out disk usage and then leader traffic, for example after adding brokers. Rack awareness takes priority: replicas of a partition that share a rack move to other racks, and no move reduces rack diversity. Small differences move nothing, so the command can run on a schedule.",
    )
    .addOption(throttleOption())
    .option("--dry-run", "Only show which replicas would move")
    .overrides("--dry-run", "--throttle")
    .examples("kontiki brokers balance --dry-run", "kontiki brokers balance --throttle 50MiB")
    .clusterOptions()
    .action((options: ClusterOptions & BalanceOptions) =>
      runOnCluster(options, options.dryRun ? "read" : "write", async (client) => {
        const { balanceBrokers } = await import("../../tools/reassign/balance.js");
        return withProgress((line) =>
          balanceBrokers(withBootstrapAdvice(client, options.bootstrap), { ...line, ...options }),
        );
      }),
    );

  brokers
    .command("elect-leaders")
    .summary("Move leadership to the preferred replicas")
    .description(
      "Run a preferred leader election: each partition's first replica becomes its leader, if it is in sync. No data is copied.\n\nThe exit code is 0 once the metadata shows every partition with its preferred leader, and 1 otherwise.",
    )
    .option("--topic <topic>", "Only this topic; repeatable (default: all)", repeatable)
    .option("--dry-run", "Only show which leaders would change")
    .examples("kontiki brokers elect-leaders", "kontiki brokers elect-leaders --topic orders --dry-run")
    .clusterOptions()
    .action((options: ClusterOptions & ElectOptions) =>
      runOnCluster(options, options.dryRun ? "read" : "write", async (client) =>
        (await import("../../tools/reassign/elect-leaders.js")).electLeaders(
          withBootstrapAdvice(client, options.bootstrap),
          options,
        ),
      ),
    );

  brokers
    .command("unregister")
    .summary("Unregister a permanently removed broker")
    .description(
      "Delete a permanently removed broker from the cluster metadata, and show which topics still have replicas on it.",
    )
    .argument("<broker>", "Broker id", numberFromZero)
    .examples("kontiki brokers unregister 3")
    .onCluster("write", async (client, broker: number) =>
      (await import("../../tools/cluster/brokers.js")).unregisterBroker(client, broker),
    );
}
