/** `kontiki scale`. */
import type { Address } from "../../client/cluster/kafka-client.js";
import { type Command, Option, parsed, repeatable, throttleOption, waitForNodesOption } from "../command.js";
import type { ClusterOptions } from "../run-cluster-command.js";
import { UsageError } from "../../client/cluster/errors.js";
import { addresses, nodeIds } from "../../tools/common/parse-option-values.js";
import { printLine } from "../output/stderr-messages.js";
import type { WantedLogDirs } from "../../tools/scale/log-dir-removal-check.js";

interface Given extends ClusterOptions {
  readonly before?: boolean;
  readonly after?: boolean;
  readonly voters: readonly number[];
  readonly brokers: readonly number[];
  readonly throttle?: number;
  readonly wait: number;
  readonly force?: boolean;
  readonly settings?: readonly string[];
  readonly revision?: string;
  readonly currentRevision?: string;
  readonly votersAt?: string;
  readonly brokersAt?: readonly Address[];
  readonly removedAt?: readonly Address[];
  readonly folders?: WantedLogDirs;
}

export function scaleCommand(program: Command): void {
  program
    .command("scale")
    .summary("Prepare or finish scaling or an upgrade")
    .description(
      "Prepare (--before) or finish (--after) scaling or upgrading the cluster without disrupting clients. The Helm chart runs this command from its hooks.",
    )
    .option(
      "--before",
      "Check that the cluster tolerates the change, then drain brokers and remove voters that are not listed",
    )
    .option("--after", "Wait for the listed nodes, then add voters and unregister brokers that are not listed")
    .requiredOption("--voters <ids>", "Quorum voters after the change, such as 0-2", parsed(nodeIds))
    .requiredOption("--brokers <ids>", "Brokers that remain after the change, such as 0-2,100-105", parsed(nodeIds))
    .addOption(throttleOption())
    .addOption(waitForNodesOption())
    .option(
      "--settings <text>",
      "With --before: the nodes' new configuration; the change is rejected if the configuration is invalid; repeatable",
      repeatable,
    )
    // The Helm chart passes these options as environment variables, which images of older versions ignore.
    .addOption(
      new Option(
        "--revision <name>",
        "With --before: revision of the pods after the change. If it equals --current-revision, no node is replaced, and the cluster need not be healthy",
      ).env("KONTIKI_REVISION"),
    )
    .addOption(
      new Option("--current-revision <name>", "With --before: current revision of the pods").env(
        "KONTIKI_CURRENT_REVISION",
      ),
    )
    .addOption(
      new Option(
        "--voters-at <address>",
        "With --before: health check address of voter {id}, such as kontiki-{id}:8080. If a majority of the voters is down, the change is allowed so that it can restore them",
      ).env("KONTIKI_VOTERS_AT"),
    )
    .addOption(
      new Option(
        "--folders <lists>",
        "With --before: log.dirs of brokers after the change, such as 0-2=/a,/b;100-102=/a. The change is rejected if an unlisted directory holds the only replica of a partition",
      )
        .env("KONTIKI_FOLDERS")
        .argParser(parsed(wantedDirectories)),
    )
    .addOption(
      new Option("--brokers-at <addresses>", "With --removed-at: client address of each broker after the change")
        .env("KONTIKI_BROKERS_AT")
        .argParser(parsed(addresses)),
    )
    .addOption(
      new Option(
        "--removed-at <addresses>",
        "With --before: addresses whose names resolve only if the change removes a node. If none does, a node counts as down if a service mesh closes every connection to it",
      )
        .env("KONTIKI_REMOVED_AT")
        .argParser(parsed(addresses)),
    )
    .option(
      "--force",
      "With --before: continue even if the cluster is unhealthy, or partitions would lose all their records",
    )
    .overrides(
      "--after",
      "--force",
      "--revision",
      "--current-revision",
      "--voters-at",
      "--folders",
      "--brokers-at",
      "--removed-at",
    )
    .examples("kontiki scale --before --voters 0-2 --brokers 0-3", "kontiki scale --after --voters 0-2 --brokers 0-3")
    .clusterOptions()
    .action(async (given: Given) => {
      if ((given.before === true) === (given.after === true))
        throw new UsageError("specify either --before or --after");
      const options = {
        ...given,
        waitMs: given.wait,
        throttle: given.throttle ?? null,
        force: given.force === true,
        isSameRevision: given.revision !== undefined && given.revision === given.currentRevision,
        votersAt: votersAt(given),
        pods: given.brokersAt && given.removedAt && { brokers: given.brokersAt, removed: given.removedAt },
        note: printLine,
      };
      await (await import("../command-runners/scale.js")).runScale(given, options);
    });
}

function votersAt({ voters, votersAt }: Given): readonly Address[] {
  return votersAt === undefined ? [] : voters.flatMap((id) => addresses(votersAt.replaceAll("{id}", String(id))));
}

/** @throws UsageError */
export function wantedDirectories(text: string): WantedLogDirs {
  return new Map(
    text.split(";").flatMap((list) => {
      const [, ids, directories] = /^([^=]+)=([^,]+(?:,[^,]+)*)$/.exec(list) ?? [];
      if (ids === undefined || directories === undefined)
        throw new UsageError("must be broker ids with their log directories, such as 0-2=/a,/b;100-102=/a");
      return nodeIds(ids).map((id) => [id, directories.split(",")] as const);
    }),
  );
}
