/** Admin requests with thousands of items. */
import { expect } from "vitest";
import type { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { CreateAclsRequest, CreateAclsResponse } from "../../../src/protocol/wire/messages/30-create-acls.js";
import {
  AlterClientQuotasRequest,
  AlterClientQuotasResponse,
} from "../../../src/protocol/wire/messages/49-alter-client-quotas.js";

export const sound = (results: readonly { readonly errorCode: number }[]) =>
  expect(new Set(results.map(({ errorCode }) => errorCode))).toEqual(new Set([0]));

/** Sets `count` quotas of 200 bytes each in one request. */
export async function setQuotas(client: KafkaClient, count: number): Promise<void> {
  const entries = Array.from({ length: count }, (_, i) => ({
    entity: [{ entityType: "client-id", entityName: `client-${i}`.padEnd(150, "-") }],
    ops: [{ key: "producer_byte_rate", value: 1e6, remove: false }],
  }));
  sound((await client.ask(AlterClientQuotasRequest, AlterClientQuotasResponse, { entries })).entries);
}

/** Creates `count` ACLs of 100 bytes each on one topic, which form a single metadata log entry. */
export async function createRules(client: KafkaClient, count: number): Promise<void> {
  const creations = Array.from({ length: count }, (_, i) => ({
    resourceType: 2,
    resourceName: "one",
    principal: `User:${String(i).padEnd(70, "-")}`,
    host: "*",
    operation: 3,
    permissionType: 3,
  }));
  sound((await client.ask(CreateAclsRequest, CreateAclsResponse, { creations })).results);
}
