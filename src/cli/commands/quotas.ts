/** `kontiki quotas`. */
import type { QuotaEntity } from "../../client/admin/quotas.js";
import { type Command, distinct, Option, parsed } from "../command.js";
import { UsageError } from "../../client/cluster/errors.js";
import { runForEach } from "../run-for-each.js";
import { QUOTAS, quotaValues, type TypedQuotas } from "../../tools/access/quota-kinds.js";

interface Given extends TypedQuotas {
  readonly user?: readonly string[];
  readonly clientId?: readonly string[];
  readonly ip?: readonly string[];
  readonly userDefaults?: boolean;
  readonly clientDefaults?: boolean;
  readonly ipDefaults?: boolean;
}

export function quotasCommands(program: Command): void {
  const quotas = program
    .command("quotas")
    .summary("List, set and delete quotas")
    .description("List, set and delete per-broker quotas for users, client ids and IP addresses");

  quotas
    .command("list", { isDefault: true })
    .description("List quotas")
    .examples("kontiki quotas list")
    .onCluster("read", async (client) => (await import("../../tools/access/quotas.js")).listQuotas(client));

  forWhom(
    quotas
      .command("set")
      .description('Set quotas; the value "none" removes a quota, and unspecified quotas are unchanged'),
  )
    .option(
      "--produce <size>",
      "Bytes per second that may be written to a broker, such as 10MiB",
      parsed(QUOTAS.producer_byte_rate.read),
    )
    .option("--fetch <size>", "Bytes per second that may be read from a broker", parsed(QUOTAS.consumer_byte_rate.read))
    .option(
      "--request-time <percent>",
      "Percentage of a broker's time that requests may use",
      parsed(QUOTAS.request_percentage.read),
    )
    .option(
      "--changes <rate>",
      "Partitions per second that may be created or deleted",
      parsed(QUOTAS.controller_mutation_rate.read),
    )
    .option(
      "--connections <rate>",
      "Connections per second from an address",
      parsed(QUOTAS.connection_creation_rate.read),
    )
    .examples(
      "kontiki quotas set --user alice --produce 10MiB --fetch 20MiB",
      "kontiki quotas set --user-defaults --request-time 50",
    )
    .preparedOnCluster("write", (options: Given) => {
      const entities = entitiesOf(options);
      const rates = quotaValues(options);
      if (Object.keys(rates).length === 0) throw new UsageError("missing a quota: --produce 10MiB, for instance");
      return async (client) => {
        const { alterQuotas } = await import("../../tools/access/quotas.js");
        return runForEach(entities, (entity) => alterQuotas(client, entity, rates));
      };
    });

  forWhom(
    quotas.command("delete").description("Delete all quotas of a user, a client id, both together, or an address"),
  )
    .examples("kontiki quotas delete --user alice")
    .preparedOnCluster("write", (options: Given) => {
      const entities = entitiesOf(options);
      return async (client) => {
        const { deleteQuotas } = await import("../../tools/access/quotas.js");
        return runForEach(entities, (entity) => deleteQuotas(client, entity));
      };
    });
}

function forWhom(command: Command): Command {
  return command
    .option("--user <name>", "User that the quota applies to; repeatable", distinct)
    .addOption(new Option("--user-defaults", "Default quota for all users").conflicts("user"))
    .option(
      "--client-id <id>",
      "Client id that the quota applies to; can be combined with a user; repeatable",
      distinct,
    )
    .addOption(new Option("--client-defaults", "Default quota for all client ids").conflicts("clientId"))
    .option("--ip <address>", "IP address that the quota applies to; repeatable", distinct)
    .addOption(new Option("--ip-defaults", "Default quota for all IP addresses").conflicts("ip"))
    .json();
}

/** Returns every combination of the given users, client ids and addresses. @throws UsageError */
function entitiesOf(options: Given): readonly QuotaEntity[] {
  const given = Object.entries<readonly (string | null)[] | undefined>({
    user: options.userDefaults ? [null] : options.user,
    "client-id": options.clientDefaults ? [null] : options.clientId,
    ip: options.ipDefaults ? [null] : options.ip,
  });
  if (given.every(([, names]) => names === undefined))
    throw new UsageError("missing --user, --client-id or --ip, or a default such as --user-defaults");
  let entities: readonly QuotaEntity[] = [{}];
  for (const [type, names] of given)
    entities = entities.flatMap((entity) => names?.map((name) => ({ ...entity, [type]: name })) ?? [entity]);
  return entities;
}
