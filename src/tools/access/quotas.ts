/** `kontiki quotas`: limits for users, client ids and addresses. */
import { type Cell, table } from "../../platform/base/terminal-table.js";
import { alterClientQuotas, describeClientQuotas, type Quota, type QuotaEntity } from "../../client/admin/quotas.js";
import { type ChangeOptions, hasFailed } from "../../client/admin/results.js";
import { UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { rejectionOf, permissionFor } from "../../client/cluster/error-responses.js";
import type { CommandResult } from "../common/command-result.js";
import { QUOTA_NAMES, QUOTAS, type QuotaValues } from "./quota-kinds.js";

export const ENTITY_TYPES = ["user", "client-id", "ip"] as const;

export async function listQuotas(client: KafkaClient): Promise<CommandResult> {
  const quotas = await quotasOf(client);
  const shown = QUOTA_NAMES.filter((name) => quotas.some(({ values }) => name in values));
  const rows = quotas.map(({ entity, values }): readonly Cell[] => [
    entityText(entity),
    ...shown.map((name) => {
      const value = values[name];
      return value === undefined ? "-" : { figure: QUOTAS[name].show(value) };
    }),
  ]);
  const text =
    quotas.length === 0 ? "no quotas" : table(["FOR", ...shown.map((name) => QUOTAS[name].title.toUpperCase())], rows);
  return { text, data: quotas };
}

export async function alterQuotas(
  client: KafkaClient,
  entity: QuotaEntity,
  values: QuotaValues,
  options: ChangeOptions = {},
): Promise<CommandResult> {
  const changes = QUOTA_NAMES.flatMap((name) => (values[name] === undefined ? [] : [[name, values[name]] as const]));
  const [result] = await alterClientQuotas(client, [{ entity, values: Object.fromEntries(changes) }], options);
  if (hasFailed(result))
    throw rejectionOf(
      `cannot change the quotas of ${entityText(entity)}`,
      result,
      permissionFor(client, "AlterClientQuotas"),
    );
  const done = changes.map(([name, value]) => {
    const { title, show } = QUOTAS[name];
    return `${title} ${value === null ? "without a quota" : show(value)}`;
  });
  return { text: `${entityText(entity)}: ${done.join(", ")}`, data: { entity, values } };
}

/** Deletes all quotas of the entity. */
export async function deleteQuotas(client: KafkaClient, entity: QuotaEntity): Promise<CommandResult> {
  const own = await quotaOf(client, entity);
  if (own === undefined)
    throw new UserError(`${entityText(entity)} has no quota; "kontiki quotas list" shows all quotas`);
  await alterQuotas(client, entity, Object.fromEntries(Object.keys(own.values).map((name) => [name, null])));
  return { text: `deleted the quotas of ${entityText(entity)}`, data: own };
}

export async function quotaOf(client: KafkaClient, entity: QuotaEntity): Promise<Quota | undefined> {
  return (await quotasOf(client)).find((quota) => ENTITY_TYPES.every((type) => quota.entity[type] === entity[type]));
}

export async function quotasOf(client: KafkaClient): Promise<readonly Quota[]> {
  return (await describeClientQuotas(client)).toSorted((a, b) =>
    entityText(a.entity) < entityText(b.entity) ? -1 : 1,
  );
}

/** Formats a quota entity, such as `user alice, client-id shop` or `each user`. */
export function entityText(entity: QuotaEntity): string {
  return ENTITY_TYPES.flatMap((type) => {
    const name = entity[type];
    return name === undefined ? [] : [name === null ? `each ${type}` : `${type} ${name}`];
  }).join(", ");
}
