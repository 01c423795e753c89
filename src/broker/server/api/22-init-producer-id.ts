/**
 * InitProducerId, versions 0-5: assigns a producer its id and epoch. An idempotent producer gets a new id from this
 * broker's block, and epoch 0. A transactional one gets the id of its transactional id and the next epoch, which fences
 * earlier producers with the same transactional id.
 *
 *   v3  the producer's current id and epoch (KIP-360): the epoch is bumped unless the producer was fenced, and
 *       an idempotent producer gets a new id
 *   v4  PRODUCER_FENCED; before that INVALID_PRODUCER_EPOCH
 *
 * Needs WRITE on the transactional id. An idempotent producer needs IDEMPOTENT_WRITE on the cluster, or WRITE on any
 * topic (KIP-679).
 * Not supported: two-phase commit (v6, KIP-939).
 */
import type { InitProducerIdRequest } from "../../../protocol/wire/messages/22-init-producer-id.js";
import type { ProducerOutcome } from "../../transactions/requests.js";
import { handler } from "../api-handler-wrapper.js";
import type { RequestContext } from "../request-context.js";
import type { BrokerServices } from "../api-handler-dependencies.js";
import { codeOf, type AllowedError } from "./transaction-errors.js";

export const initProducerId = handler("InitProducerId", async (services, request, context) => {
  const outcome = await begin(services, request, context);
  if (outcome.ok) return { body: { producerId: outcome.producerId, producerEpoch: outcome.producerEpoch } };
  const errorCode = codeOf("initProducerId", outcome.error, context.version);
  return { body: { errorCode, producerId: -1n, producerEpoch: -1 } };
});

async function begin(
  services: BrokerServices,
  { transactionalId, transactionTimeoutMs, producerId, producerEpoch }: InitProducerIdRequest,
  context: RequestContext,
): Promise<ProducerOutcome<AllowedError<"initProducerId">>> {
  if (transactionalId !== null && !context.may("write", "transactional-id", transactionalId))
    return { ok: false, error: "TRANSACTIONAL_ID_AUTHORIZATION_FAILED" };
  if (transactionalId === null && !context.mayWithAny("write", "topic") && !context.may("idempotent-write", "cluster"))
    return { ok: false, error: "CLUSTER_AUTHORIZATION_FAILED" };
  // The id and epoch must both be set or both be -1.
  if ((producerId === -1n) !== (producerEpoch === -1)) return { ok: false, error: "INVALID_REQUEST" };
  if (transactionalId !== null)
    return await services.transactions.begin({
      transactionalId,
      client: context.memoryClient,
      timeoutMs: transactionTimeoutMs,
      current: producerId === -1n ? null : { producerId, producerEpoch },
    });
  const allocated = await services.producerIds.next();
  return allocated.ok ? { ok: true, producerId: allocated.id, producerEpoch: 0 } : allocated;
}
