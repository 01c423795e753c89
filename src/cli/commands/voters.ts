/** `kontiki voters`. */
import type { Address } from "../../client/cluster/kafka-client.js";
import { type Command, numberFromZero, parsed, waitForNodesOption } from "../command.js";
import { UsageError } from "../../client/cluster/errors.js";
import { directoryId } from "../option-value-parsers.js";
import { addresses, nodeIds } from "../../tools/common/parse-option-values.js";
import { note } from "../output/stderr-messages.js";

export function votersCommands(program: Command): void {
  const voters = program
    .command("voters")
    .summary("List and change the voters of the quorum")
    .description("List and change the voters of the metadata quorum");

  voters
    .command("list", { isDefault: true })
    .summary("List voters and learners, with their lag and state")
    .description(
      "List voters and learners (non-voting members), with their lag and state.\n\nThe exit code is 0 if the quorum has a leader and every voter is caught up, 2 if not, and 1 if no broker responds.",
    )
    .examples("kontiki voters list")
    .onCluster("nothing", async (client) =>
      (await import("../../tools/voters/list-voters.js")).listVoters(client, note),
    );

  voters
    .command("set")
    .summary("Replace the set of voters")
    .description(
      "Replace the set of voters: add the listed nodes as they catch up, then remove unlisted voters, one at a time. Run the command again to resume an interrupted change.",
    )
    .argument("<nodes>", "Node ids, such as 0-2 or 0,1,2", parsed(nodeIds))
    .addOption(waitForNodesOption())
    .examples("kontiki voters set 0-2")
    .onCluster("write", async (client, nodes: readonly number[], { wait: waitMs }: { wait: number }) =>
      (await import("../../tools/voters/set-voters.js")).setVoters(client, nodes, { waitMs, note }),
    );

  voters
    .command("add")
    .summary("Promote a node to voter")
    .description("Promote a node that replicates the metadata log to voter, once it has caught up.")
    .argument("<node>", "Node id", numberFromZero)
    .option(
      "--at <host:port>",
      "Controller address of the node, if it is not in the other nodes' configuration",
      parsed((text) => addresses(text)[0]),
    )
    .option("--directory <id>", "With --at: directory.id from the node's quorum/meta.properties", parsed(directoryId))
    .examples("kontiki voters add 4")
    .preparedOnCluster("write", (node: number, { at, directory }: { at?: Address; directory?: string }) => {
      if ((at === undefined) !== (directory === undefined))
        throw new UsageError("--at and --directory must be given together");
      const known = at === undefined || directory === undefined ? null : { at, directory };
      return async (client) => (await import("../../tools/voters/change-voters.js")).addVoter(client, node, known);
    });

  voters
    .command("remove")
    .summary("Demote a voter to learner")
    .description("Demote a voter to a learner, which replicates the metadata log but does not vote.")
    .argument("<node>", "Node id", numberFromZero)
    .examples("kontiki voters remove 4")
    .onCluster("write", async (client, node: number) =>
      (await import("../../tools/voters/change-voters.js")).removeVoter(client, node),
    );
}
