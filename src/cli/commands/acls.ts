/** `kontiki acls`. */
import { filtersOf, operations, rulesOf, type RuleWords } from "../../tools/access/acl-options.js";
import { type Command, offering, parsed, repeatable } from "../command.js";
import { UsageError } from "../../client/cluster/errors.js";
import { confirmation } from "../output/confirm.js";

const OPERATIONS = [
  "read",
  "write",
  "create",
  "delete",
  "alter",
  "describe",
  "describe-configs",
  "alter-configs",
  "all",
] as const;

export function aclsCommands(program: Command): void {
  const acls = program
    .command("acls")
    .summary("List, add and delete ACLs")
    .description("List, add and delete ACLs, which control access to topics, groups and the cluster");

  withRule(acls.command("list", { isDefault: true }).description("List ACLs, optionally filtered by the options"))
    .option("--principal <user>", "Match this user's allow and deny ACLs; repeatable", repeatable)
    .examples("kontiki acls list --topic orders", "kontiki acls list --principal alice")
    .preparedOnCluster("read", (words: RuleWords) => {
      const filters = filtersOf(words, "match");
      return async (client) => (await import("../../tools/access/acls.js")).listAcls(client, filters);
    });

  withRule(acls.command("add").description("Add ACLs that allow or deny an operation; deny takes precedence"))
    .examples(
      "kontiki acls add --allow alice --operation read --topic orders",
      "kontiki acls add --allow shop --producer --topic orders. --prefixed",
      "kontiki acls add --allow till --consumer --topic orders --group tills",
    )
    .preparedOnCluster("write", (words: RuleWords) => {
      const rules = rulesOf(words);
      return async (client) => (await import("../../tools/access/acls.js")).addAcls(client, rules);
    });

  withRule(acls.command("delete").description("Delete the ACLs that match all options"))
    .option("--principal <user>", "Match this user's allow and deny ACLs; repeatable", repeatable)
    .option("--yes", "Delete multiple ACLs without confirmation")
    .examples("kontiki acls delete --allow alice --operation read --topic orders")
    .preparedOnCluster("write", (words: RuleWords & { yes?: boolean }) => {
      const filters = filtersOf(words, "literal");
      if (filters.every((one) => one.type === null && one.principal === null && one.host === null))
        throw new UsageError("specify the ACLs to delete, for example with --principal USER or --topic NAME");
      return async (client) =>
        (await import("../../tools/access/acls.js")).deleteAcls(client, filters, confirmation(words.yes));
    });
}

function withRule(command: Command): Command {
  return command
    .option("--allow <user>", "Allow this user, '*' for all users; repeatable", repeatable)
    .option("--deny <user>", "Deny this user; repeatable", repeatable)
    .option(
      "--operation <names>",
      `${OPERATIONS.slice(0, -1).join(", ")} or all; repeatable`,
      offering(OPERATIONS, (text: string, before: ReturnType<typeof operations> = []) => [
        ...before,
        ...parsed(operations)(text),
      ]),
    )
    .option("--topic <name>", "Topic that the ACL applies to, '*' for all topics; repeatable", repeatable)
    .option("--group <name>", "Consumer group that the ACL applies to; repeatable", repeatable)
    .option("--transactional-id <id>", "Transactional id that the ACL applies to; repeatable", repeatable)
    .option("--cluster", "The ACL applies to the cluster resource")
    .option("--prefixed", "Treat resource names as prefixes")
    .option("--host <address>", "Client address that the ACL applies to; repeatable", repeatable)
    .option("--producer", "All permissions that a producer requires on the topic and its transactional id")
    .option("--consumer", "All permissions that a consumer requires on the topic and its group")
    .json();
}
