/**
 * Helpers for views and changes that require a cluster permission. Permissions are checked first, so opening a view
 * does not cause denied requests in the broker logs.
 */
import { addressText } from "../../../platform/world/host-port-format.js";
import type { Restricted } from "../../../protocol/reports/users-acls-quotas.js";
import type { ListQuery } from "../../../protocol/reports/common-view-types.js";
import type { KafkaClient } from "../../../client/cluster/kafka-client.js";
import { permissionOn } from "../../../client/cluster/error-responses.js";
import { aimedAt } from "../../common/suggested-commands.js";
import { denial } from "../form-parsing-helpers.js";
import { pageOf } from "../paging.js";

type ClusterRight = Parameters<KafkaClient["may"]>[0];

export interface Rights {
  readonly see: ClusterRight;
  readonly change: ClusterRight;
}

/** The permissions required for users and ACLs. */
export const ACCESS_RIGHTS: Rights = { see: "describe", change: "alter" };
/** The permissions required for quotas and broker settings. */
export const CONFIG_RIGHTS: Rights = { see: "describe-configs", change: "alter-configs" };

const POLL_MS = 3_000;
/** Longer lists are polled less often. */
const POLL_MS_PER_ROW = 2;

/** @param read returns all rows, already sorted */
export async function restricted<Row>(
  client: KafkaClient,
  { see, change }: Rights,
  query: ListQuery<string>,
  read: () => Promise<readonly Row[]>,
  isWanted: (row: Row) => boolean,
): Promise<Restricted<Row>> {
  const missing = (operation: ClusterRight) => ({
    operation,
    command: aimedAt(addressText(client.address), permissionOn(client, "cluster", operation).command),
  });
  if (!(await client.may(see))) return { nextMs: POLL_MS, list: null, lacks: missing(see) };
  const rows = await read();
  return {
    nextMs: Math.max(POLL_MS, rows.length * POLL_MS_PER_ROW),
    list: pageOf(rows.filter(isWanted), () => 0, query),
    lacks: (await client.may(change)) ? null : missing(change),
  };
}

/** @param subject such as `users`. @throws UserError */
export async function checkMayChange(client: KafkaClient, { change }: Rights, subject: string): Promise<void> {
  if (!(await client.may(change)))
    throw denial(`you are not authorized to change ${subject}`, permissionOn(client, "cluster", change));
}
