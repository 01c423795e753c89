/** Transactional ids and their state, from the coordinators of the whole cluster. */
import { groupBy } from "../../platform/base/group-by.js";
import {
  describeTransactions as describeAt,
  type ListedTransaction,
  listTransactions as listAt,
  type TransactionDescription,
  type TransactionFilters,
} from "../../client/admin/transactions.js";
import type { ClusterConnections } from "../../client/cluster/cluster-client.js";
import {
  type CoordinatorList,
  listAtCoordinators,
  TRANSACTIONS,
} from "../../client/cluster/list-across-coordinators.js";
import { isRejectedWith, Retriable, UsageError, UserError } from "../../client/cluster/errors.js";
import { silenceText } from "../../client/cluster/connection-error-messages.js";
import { concurrentFlatMap } from "../../client/cluster/concurrent-flat-map.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { errorOf } from "../../client/cluster/error-responses.js";

const STATES = "Empty, Ongoing, PrepareCommit, PrepareAbort, CompleteCommit and CompleteAbort";

const byId = (a: ListedTransaction, b: ListedTransaction): number => (a.transactionalId < b.transactionalId ? -1 : 1);

/** @throws UserError, or Retriable if a coordinator moves or a broker that may be a coordinator does not respond */
export async function listTransactions(
  connections: ClusterConnections,
  filters: TransactionFilters = {},
): Promise<CoordinatorList<ListedTransaction>> {
  const silence = silenceText(connections, "and may coordinate transactions");
  if (silence !== null) throw new Retriable(silence);
  const { found, offline } = await listAtCoordinators(
    connections.clients,
    TRANSACTIONS,
    async (client, coordinator) => {
      const { transactions, unknownStates } = await listAt(client, coordinator, filters).catch((error: unknown) => {
        if (!isRejectedWith(error, "INVALID_REGULAR_EXPRESSION")) throw error;
        throw new UsageError(`--pattern: ${filters.pattern} is not a regular expression`, error.fault);
      });
      if (unknownStates.length === 0) return transactions;
      throw new UsageError(`--state: unknown state ${unknownStates.join(", ")}; the states are ${STATES}`);
    },
  );
  return { found: found.toSorted(byId), offline };
}

/** Ids that have expired meanwhile are left out. */
export async function describeTransactions(
  clients: ReadonlyMap<number, KafkaClient>,
  listed: readonly ListedTransaction[],
): Promise<readonly TransactionDescription[]> {
  const byCoordinator = groupBy(listed, ({ coordinator }) => coordinator);
  const found = await concurrentFlatMap(byCoordinator, async ([coordinator, coordinated]) => {
    const client = clients.get(coordinator);
    const ids = coordinated.map(({ transactionalId }) => transactionalId);
    return (client === undefined ? [] : await describeAt(client, coordinator, ids)).flatMap(
      ({ error, transaction }) => {
        if (error === "TRANSACTIONAL_ID_NOT_FOUND") return [];
        if (error !== "NONE") throw errorOf(`transactional id ${transaction.transactionalId}`, { error });
        return [transaction];
      },
    );
  });
  return found.toSorted(byId);
}

/**
 * Queries every broker, because FindCoordinator would create __transaction_state if it does not exist.
 *
 * @throws UserError if no coordinator knows the id
 */
export async function findTransaction(connections: ClusterConnections, id: string): Promise<TransactionDescription> {
  const responses = await concurrentFlatMap(connections.clients, ([broker, client]) =>
    describeAt(client, broker, [id]),
  );
  const found = responses.find(({ error }) => error !== "NOT_COORDINATOR");
  if (found === undefined)
    throw new Retriable(
      `no broker coordinates ${id}: ${silenceText(connections, "and may coordinate it") ?? "the transactional id does not exist, or its coordinator is moving"}`,
    );
  if (found.error === "TRANSACTIONAL_ID_NOT_FOUND")
    throw new UserError(
      `transactional id ${id} does not exist; "kontiki transactions list" shows all transactional ids`,
    );
  if (found.error !== "NONE") throw errorOf(`transactional id ${id}`, found);
  return found.transaction;
}
