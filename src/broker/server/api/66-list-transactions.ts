/**
 * ListTransactions, versions 0-2 (KIP-664): lists the transactional ids that this broker coordinates.
 *
 *   v1  a filter by the transaction's duration (KIP-994)
 *   v2  a filter by a regular expression, which has to match the whole id (KIP-1152)
 *
 * Lists the ids that the client may DESCRIBE; another broker of the cluster sees all. Unknown states in the filter are
 * returned, and match nothing.
 */
import { EncodedList } from "../../../protocol/wire/encoded-list.js";
import { Matcher } from "../../groups/consumer/patterns/matcher.js";
import { PatternError } from "../../groups/consumer/patterns/parse.js";
import { STATUS_NAMES } from "../../transactions/transaction.js";
import { handler } from "../api-handler-wrapper.js";
import { codeOf, type AllowedError } from "./transaction-errors.js";

const KNOWN: ReadonlySet<string> = new Set(STATUS_NAMES);

export const listTransactions = handler("ListTransactions", async (services, request, context) => {
  const { transactions, peers } = services;
  const { stateFilters, producerIdFilters, durationFilter } = request;
  const unknownStateFilters = stateFilters.filter((state) => !KNOWN.has(state));
  const reject = (error: AllowedError<"listTransactions">) => ({
    body: { errorCode: codeOf("listTransactions", error, context.version), unknownStateFilters },
  });
  const pattern = request.transactionalIdPattern ?? "";
  const matcher = pattern === "" ? null : matcherOf(pattern);
  if (matcher === "invalid") return reject("INVALID_REGULAR_EXPRESSION");
  const sender = peers.linkState(context.connection);
  // The request may be meant for a previous broker at this address, so the sender would wrongly conclude that missing
  // ids were lost.
  if (sender === "late") return reject("COORDINATOR_NOT_AVAILABLE");
  const filter = { states: stateFilters, producerIds: producerIdFilters, longerThanMs: Number(durationFilter) };
  const found = await transactions.collect(
    filter,
    () => new EncodedList(),
    (list, { transactionalId, producerId, state }) => {
      if (matcher !== null && !matcher.matches(transactionalId)) return;
      if (sender !== "peer" && !context.could("describe", "transactional-id", transactionalId)) return;
      const writer = list.add();
      writer.compactString(transactionalId);
      writer.int64(producerId);
      writer.compactString(state);
      writer.uvarint(0); // no tagged fields
    },
  );
  if (!found.ok) return reject(found.error);
  return { body: { unknownStateFilters, transactionStates: EncodedList.join(found.value) } };
});

function matcherOf(pattern: string): Matcher | "invalid" {
  try {
    return new Matcher(pattern);
  } catch (error) {
    if (error instanceof PatternError) return "invalid";
    throw error;
  }
}
