/** Looks up producers' transactions at their coordinator on another broker, with Kafka's ListTransactions and DescribeTransactions (KIP-664). */
import type { NodeId } from "../../../platform/base/ids.js";
import { messagesOf } from "../../../protocol/wire/apis.js";
import type { KnownTransaction } from "../../transactions/hanging-transactions.js";
import type { PeerLinks } from "./peer-links.js";

const DEADLINE_MS = 10_000;

/** One call at a time for each broker. @returns null unless the broker has responded for all transactions that it coordinates */
export async function findTransactions(
  links: PeerLinks,
  at: NodeId,
  producerIds: readonly bigint[],
): Promise<readonly KnownTransaction[] | null> {
  const list = {
    ...messagesOf("ListTransactions"),
    version: 1,
    value: { stateFilters: [], producerIdFilters: [...producerIds] },
  };
  const listed = await links.ask(at, "lookups", list, DEADLINE_MS);
  if (listed === null) return null;
  if (listed.errorCode !== 0) {
    links.renew(at, "lookups"); // it may not know our registration yet, or be another broker
    return null;
  }
  if (listed.transactionStates.length === 0) return [];
  const describe = {
    ...messagesOf("DescribeTransactions"),
    version: 0,
    value: { transactionalIds: listed.transactionStates.map(({ transactionalId }) => transactionalId) },
  };
  const described = await links.ask(at, "lookups", describe, DEADLINE_MS);
  if (described === null || described.transactionStates.some(({ errorCode }) => errorCode !== 0)) return null;
  return described.transactionStates.map(({ transactionState, transactionStartTimeMs, topics, ...producer }) => ({
    state: transactionState,
    startedMs: Number(transactionStartTimeMs),
    producerId: producer.producerId,
    producerEpoch: producer.producerEpoch,
    partitions: topics.flatMap(({ topic, partitions }) => partitions.map((partition) => ({ topic, partition }))),
  }));
}
