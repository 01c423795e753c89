/**
 * EndTxn, versions 0-5: commits or aborts a transaction. The response is sent once the decision is committed; the
 * markers are written afterwards.
 *
 *   v2  PRODUCER_FENCED; before that INVALID_PRODUCER_EPOCH
 *   v5  the epoch is bumped after each transaction, and the response has the producer's next id and epoch (KIP-890)
 *
 * Needs WRITE on the transactional id.
 */
import { handler } from "../api-handler-wrapper.js";
import { codeOf } from "./transaction-errors.js";

const EPOCH_RISES_SINCE = 5;

export const endTxn = handler("EndTxn", async ({ transactions }, request, context) => {
  const { transactionalId, producerId, producerEpoch, committed } = request;
  if (!context.may("write", "transactional-id", transactionalId))
    return { body: { errorCode: codeOf("endTxn", "TRANSACTIONAL_ID_AUTHORIZATION_FAILED", context.version) } };
  const outcome = await transactions.end(
    { transactionalId, producerId, producerEpoch },
    { commit: committed, epochRises: context.version >= EPOCH_RISES_SINCE },
  );
  if (outcome.ok) return { body: { producerId: outcome.producerId, producerEpoch: outcome.producerEpoch } };
  return { body: { errorCode: codeOf("endTxn", outcome.error, context.version) } };
});
