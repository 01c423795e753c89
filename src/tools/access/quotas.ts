/** `kontiki quotas`: limits for users, client ids and addresses. */
import { table, type Cell } from "../../platform/base/table.js";
import {
  DescribeClientQuotasRequest,
  DescribeClientQuotasResponse,
} from "../../protocol/wire/messages/48-describe-client-quotas.js";
import {
  AlterClientQuotasRequest,
  AlterClientQuotasResponse,
} from "../../protocol/wire/messages/49-alter-client-quotas.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { UserError } from "../../client/cluster/errors.js";
import type { CommandResult } from "../common/result.js";
import { sizeText } from "../../platform/format/sizes.js";
import { refusalOf } from "../../client/cluster/missing-right.js";

/** By the protocol's types of entities; null: the default, for all without a quota of their own. */
export type Entity = { readonly [type in "user" | "client-id" | "ip"]?: string | null };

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

interface Quota {
  readonly entity: Entity;
  readonly values: { readonly [name: string]: number };
}

export async function listQuotas(client: KafkaClient): Promise<CommandResult> {
  const quotas = await quotasOf(client);
  const shown = NAMES.filter((name) => quotas.some((one) => name in one.values));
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
  entity: Entity,
  values: { readonly [name in QuotaName]?: number | null },
): Promise<CommandResult> {
  const ops = NAMES.flatMap((key) => {
    const value = values[key];
    return value === undefined ? [] : [{ key, value: value ?? 0, remove: value === null }];
  });
  const { entries } = await client.ask(AlterClientQuotasRequest, AlterClientQuotasResponse, {
    entries: [{ entity: Object.entries(entity).map(([entityType, entityName]) => ({ entityType, entityName })), ops }],
    validateOnly: false,
  });
  const wrong = entries.find((one) => one.errorCode !== 0);
  if (wrong !== undefined)
    throw refusalOf(`cannot change the quotas of ${entityText(entity)}`, wrong, "AlterClientQuotas");
  const done = ops.map(({ key, value, remove }) => {
    const { title, show } = QUOTAS[key];
    return `${title.toLowerCase()} ${remove ? "without a quota" : show(value)}`;
  });
  return { text: `${entityText(entity)}: ${done.join(", ")}`, data: { entity, values } };
}

/** Deletes all quotas of the entity. */
export async function deleteQuotas(client: KafkaClient, entity: Entity): Promise<CommandResult> {
  const own = (await quotasOf(client)).find((one) => entityText(one.entity) === entityText(entity));
  if (own === undefined)
    throw new UserError(`${entityText(entity)} has no quota; "kontiki quotas list" shows all quotas`);
  await alterQuotas(client, entity, Object.fromEntries(Object.keys(own.values).map((name) => [name, null])));
  return { text: `deleted the quotas of ${entityText(entity)}`, data: own };
}

export async function quotasOf(client: KafkaClient): Promise<readonly Quota[]> {
  const answer = await client.ask(DescribeClientQuotasRequest, DescribeClientQuotasResponse, {
    components: [],
    strict: false,
  });
  if (answer.errorCode !== 0) throw refusalOf("cannot describe quotas", answer, "DescribeClientQuotas");
  return (answer.entries ?? [])
    .map(({ entity, values }) => ({
      entity: Object.fromEntries(entity.map((one) => [one.entityType, one.entityName])),
      values: Object.fromEntries(values.map((one) => [one.key, one.value])),
    }))
    .sort((a, b) => (entityText(a.entity) < entityText(b.entity) ? -1 : 1));
}

/** `user alice, client-id shop`, `each user`. */
function entityText(entity: Entity): string {
  return (["user", "client-id", "ip"] as const)
    .flatMap((type) => {
      const name = entity[type];
      return name === undefined ? [] : [name === null ? `each ${type}` : `${type} ${name}`];
    })
    .join(", ");
}
