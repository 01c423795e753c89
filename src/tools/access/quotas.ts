/** `kontiki quotas`: limits for users, client ids and addresses. */
import { type Cell, table } from "../../platform/base/table.js";
import { sizeText } from "../../platform/format/sizes.js";
import { alterClientQuotas, describeClientQuotas, type Quota, type QuotaEntity } from "../../client/admin/quotas.js";
import { hasFailed } from "../../client/admin/results.js";
import { UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { refusalOf, rightTo } from "../../client/cluster/refusals.js";
import type { CommandResult } from "../common/result.js";

/** Kafka's names of quotas, each with its column and unit. */
const QUOTAS = {
  producer_byte_rate: { title: "PRODUCE", show: (rate: number) => `${sizeText(rate)}/s` },
  consumer_byte_rate: { title: "FETCH", show: (rate: number) => `${sizeText(rate)}/s` },
  request_percentage: { title: "REQUEST TIME", show: (percent: number) => `${percent} %` },
  controller_mutation_rate: { title: "CHANGES", show: (rate: number) => `${rate}/s` },
  connection_creation_rate: { title: "CONNECTIONS", show: (rate: number) => `${rate}/s` },
} as const;
type QuotaName = keyof typeof QUOTAS;
const NAMES = Object.keys(QUOTAS) as readonly QuotaName[];

export async function listQuotas(client: KafkaClient): Promise<CommandResult> {
  const quotas = await quotasOf(client);
  const shown = NAMES.filter((name) => quotas.some(({ values }) => name in values));
  const rows = quotas.map(({ entity, values }): readonly Cell[] => [
    entityText(entity),
    ...shown.map((name) => {
      const value = values[name];
      return value === undefined ? "-" : { figure: QUOTAS[name].show(value) };
    }),
  ]);
  const text = quotas.length === 0 ? "no quotas" : table(["FOR", ...shown.map((name) => QUOTAS[name].title)], rows);
  return { text, data: quotas };
}

/** @param values null deletes a quota */
export async function alterQuotas(
  client: KafkaClient,
  entity: QuotaEntity,
  values: { readonly [name in QuotaName]?: number | null },
): Promise<CommandResult> {
  const changes = NAMES.flatMap((name) => (values[name] === undefined ? [] : [[name, values[name]] as const]));
  const [result] = await alterClientQuotas(client, [{ entity, values: Object.fromEntries(changes) }]);
  if (hasFailed(result))
    throw refusalOf(`cannot change the quotas of ${entityText(entity)}`, result, rightTo(client, "AlterClientQuotas"));
  const done = changes.map(([name, value]) => {
    const { title, show } = QUOTAS[name];
    return `${title.toLowerCase()} ${value === null ? "without a quota" : show(value)}`;
  });
  return { text: `${entityText(entity)}: ${done.join(", ")}`, data: { entity, values } };
}

/** Deletes all quotas of the entity. */
export async function deleteQuotas(client: KafkaClient, entity: QuotaEntity): Promise<CommandResult> {
  const own = (await quotasOf(client)).find((quota) => entityText(quota.entity) === entityText(entity));
  if (own === undefined)
    throw new UserError(`${entityText(entity)} has no quota; "kontiki quotas list" shows all quotas`);
  await alterQuotas(client, entity, Object.fromEntries(Object.keys(own.values).map((name) => [name, null])));
  return { text: `deleted the quotas of ${entityText(entity)}`, data: own };
}

export async function quotasOf(client: KafkaClient): Promise<readonly Quota[]> {
  return (await describeClientQuotas(client)).toSorted((a, b) =>
    entityText(a.entity) < entityText(b.entity) ? -1 : 1,
  );
}

/** `user alice, client-id shop`, `each user`. */
function entityText(entity: QuotaEntity): string {
  return (["user", "client-id", "ip"] as const)
    .flatMap((type) => {
      const name = entity[type];
      return name === undefined ? [] : [name === null ? `each ${type}` : `${type} ${name}`];
    })
    .join(", ");
}
