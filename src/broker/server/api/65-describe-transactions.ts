/**
 * DescribeTransactions, version 0 (KIP-664): the state of transactional ids. Needs DESCRIBE on each, and on the topics
 * in the response; another broker of the cluster sees everything.
 */
import { groupBy } from "../../../platform/base/group-by.js";
import { handler } from "../api-handler-wrapper.js";
import type { BrokerServices } from "../api-handler-dependencies.js";
import { codeOf, type AllowedError } from "./transaction-errors.js";

export const describeTransactions = handler("DescribeTransactions", async (services, request, context) => {
  const { transactions, peers } = services;
  const isPeer = peers.linkState(context.connection) === "peer";
  const may = (type: "transactional-id" | "topic", name: string) =>
    isPeer || (type === "topic" ? context.could("describe", type, name) : context.may("describe", type, name));
  return {
    body: {
      transactionStates: await Promise.all(request.transactionalIds.map((id) => describe(transactions, id, may))),
    },
  };
});

async function describe(
  transactions: BrokerServices["transactions"],
  transactionalId: string,
  may: (type: "transactional-id" | "topic", name: string) => boolean,
) {
  const reject = (error: AllowedError<"describeTransactions">) => ({
    errorCode: codeOf("describeTransactions", error, 0),
    transactionalId,
  });
  if (!may("transactional-id", transactionalId)) return reject("TRANSACTIONAL_ID_AUTHORIZATION_FAILED");
  const found = await transactions.describe(transactionalId);
  if (!found.ok) return reject(found.error);
  if (found.value === null) return reject("TRANSACTIONAL_ID_NOT_FOUND");
  const { state, timeoutMs, startedMs, producerId, producerEpoch, partitions } = found.value;
  const topics = groupBy(
    partitions.filter(({ topic }) => may("topic", topic)),
    ({ topic }) => topic,
  );
  return {
    transactionalId,
    transactionState: state,
    transactionTimeoutMs: timeoutMs,
    transactionStartTimeMs: BigInt(startedMs),
    producerId,
    producerEpoch,
    topics: Array.from(topics, ([topic, ones]) => ({ topic, partitions: ones.map(({ partition }) => partition) })),
  };
}
