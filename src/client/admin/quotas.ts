/** Quotas of users, client ids and addresses. */
import {
  DescribeClientQuotasRequest,
  DescribeClientQuotasResponse,
} from "../../protocol/wire/messages/48-describe-client-quotas.js";
import {
  AlterClientQuotasRequest,
  AlterClientQuotasResponse,
} from "../../protocol/wire/messages/49-alter-client-quotas.js";
import type { KafkaClient } from "../cluster/kafka-client.js";
import { rejectionOf, permissionFor } from "../cluster/error-responses.js";
import { type ChangeOptions, indexBy, type PerItem, perItem, type Result, resultOf } from "./results.js";

/** The entity that a quota applies to. A null name selects the default entity. */
export type QuotaEntity = { readonly [type in "user" | "client-id" | "ip"]?: string | null };

export interface Quota<Value = number> {
  readonly entity: QuotaEntity;
  /** The values by Kafka's quota name, such as producer_byte_rate. */
  readonly values: { readonly [name: string]: Value };
}

export const canDescribeQuotas = (client: KafkaClient): boolean => client.speaks(DescribeClientQuotasRequest);

/** All quotas, in the broker's order. @throws UserError */
export async function describeClientQuotas(client: KafkaClient): Promise<readonly Quota[]> {
  const response = await client.ask(DescribeClientQuotasRequest, DescribeClientQuotasResponse, {
    components: [],
    strict: false,
  });
  if (response.errorCode !== 0)
    throw rejectionOf("cannot describe quotas", response, permissionFor(client, "DescribeClientQuotas"));
  return (response.entries ?? []).map(({ entity, values }) => ({
    entity: entityOf(entity),
    values: Object.fromEntries(values.map(({ key, value }) => [key, value])),
  }));
}

/** @param changes a null value deletes that quota, and unlisted quotas are unchanged */
export async function alterClientQuotas<const Changes extends readonly Quota<number | null>[]>(
  client: KafkaClient,
  changes: Changes,
  { validateOnly = false }: ChangeOptions = {},
): Promise<PerItem<Changes, Result>> {
  const { entries } = await client.ask(AlterClientQuotasRequest, AlterClientQuotasResponse, {
    entries: changes.map(({ entity, values }) => ({
      entity: Object.entries(entity).map(([entityType, entityName]) => ({ entityType, entityName })),
      ops: Object.entries(values).map(([key, value]) => ({ key, value: value ?? 0, remove: value === null })),
    })),
    validateOnly,
  });
  const byEntity = indexBy(entries, ({ entity }) => keyOf(entityOf(entity)));
  return perItem(changes, ({ entity }) => resultOf(byEntity.get(keyOf(entity))));
}

function entityOf(parts: readonly { readonly entityType: string; readonly entityName: string | null }[]): QuotaEntity {
  return Object.fromEntries(parts.map(({ entityType, entityName }) => [entityType, entityName]));
}

const keyOf = (entity: QuotaEntity): string => JSON.stringify(entity, ["user", "client-id", "ip"]);
