/**
 * ShareAcknowledge, versions 1-2: a member of a share group accepts, releases or rejects records that it holds
 * (KIP-932). With epoch -1 it also closes its session, which releases the rest. The response is sent after the
 * acknowledgements are committed.
 *
 *   v2  lock renewal (KIP-1222)
 *
 * Needs READ on the group and on each topic.
 */
import { errorFields } from "../../../protocol/wire/errors.js";
import { FINAL_EPOCH } from "../../share/sessions.js";
import { handler } from "../api-handler-wrapper.js";
import { acknowledgeAll } from "../share/acknowledgements.js";
import { listPartitions, memberOf, NO_ERROR, partitionCheck } from "../share/fetch-and-acknowledge-helpers.js";

export const shareAcknowledge = handler("ShareAcknowledge", async (services, request, context) => {
  const { share, coordination } = services;
  const member = memberOf(services, request, context);
  const session = "error" in member ? member : share.sessions.resume(member, request.shareSessionEpoch);
  if ("error" in session) return { body: errorFields(session) };
  const acknowledging = acknowledgeAll(services, session, request, partitionCheck(coordination.image, context));
  if (request.shareSessionEpoch === FINAL_EPOCH) share.sessions.close(session);
  context.admit(); // the acknowledgements are applied, so pipelined requests can start and share the write
  const listed = listPartitions(services, context, await acknowledging, ({ rejection }) => ({
    fields: errorFields(rejection ?? NO_ERROR),
    rejections: [rejection],
  }));
  return { body: { acquisitionLockTimeoutMs: share.rules(session.groupId).recordLockDurationMs, ...listed } };
});
