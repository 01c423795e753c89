/**
 * ShareFetch, versions 1-2: a member of a share group acknowledges records, and acquires more from the partitions of
 * its share session (KIP-932). Epoch 0 opens the session,
 * -1 closes it. A response lists the partitions that have records, an error or acknowledgements, and those that are new
 * in the session.
 *
 *   v2  a strict record limit (KIP-1206); lock renewal, in a request that fetches nothing (KIP-1222)
 *
 * Needs READ on the group and on each topic. As in Kafka, the leader does not check whether the member is in the group.
 */
import { errorCode, errorFields } from "../../../protocol/wire/errors.js";
import type { ShareFetchRequest } from "../../../protocol/wire/messages/78-share-fetch.js";
import { keyOf } from "../../replication/replica.js";
import { rejection, type Rejection } from "../../share/request-error-type.js";
import { FINAL_EPOCH, INITIAL_EPOCH, SESSION_PARTITIONS_MAX, updateSession } from "../../share/sessions.js";
import type { ShareSession, TopicPartition } from "../../share/sessions.js";
import type { Fetched } from "../../share/share-fetch.js";
import { handler } from "../api-handler-wrapper.js";
import type { RequestContext } from "../request-context.js";
import type { BrokerServices } from "../api-handler-dependencies.js";
import { acknowledgeAll, hasAcknowledgements, type AcknowledgedPartition } from "../share/acknowledgements.js";
import { fetchSession, waitOrClose } from "../share/fetch.js";
import { listPartitions, memberOf, NO_ERROR, partitionCheck } from "../share/fetch-and-acknowledge-helpers.js";

interface Row extends TopicPartition {
  readonly fetched: Fetched | null;
  readonly acknowledged: Rejection | null;
}

export const shareFetch = handler("ShareFetch", async (services, request, context) => {
  const { share, coordination } = services;
  const session = sessionOf(services, request, context);
  if ("error" in session) {
    // Delay the error, because clients retry without backoff.
    if (session.error === "SHARE_SESSION_LIMIT_REACHED") await waitOrClose(services, request, context);
    return { body: errorFields(session) };
  }
  const check = partitionCheck(coordination.image, context);
  const acknowledging = hasAcknowledgements(request) ? acknowledgeAll(services, session, request, check) : [];
  if (request.shareSessionEpoch === FINAL_EPOCH) share.sessions.close(session);
  const outcome =
    session.isClosed || request.isRenewAck ? null : await fetchSession(services, request, context, { session, check });
  const rows = rowsOf(outcome?.partitions ?? [], await acknowledging);
  const acquisitionLockTimeoutMs = share.rules(session.groupId).recordLockDurationMs;
  const listed = listPartitions(services, context, rows, describe);
  const body = { acquisitionLockTimeoutMs, hasDelays: request.asksDelays, ...listed };
  return outcome === null ? { body } : { body, release: outcome.release };
});

function sessionOf(
  services: BrokerServices,
  request: ShareFetchRequest,
  context: RequestContext,
): ShareSession | Rejection {
  const { sessions } = services.share;
  const { shareSessionEpoch: epoch } = request;
  const member = memberOf(services, request, context);
  if ("error" in member) return member;
  const wrong = whatIsWrong(request);
  if (wrong !== null) return rejection("INVALID_REQUEST", wrong);
  if (epoch === INITIAL_EPOCH && context.connection.isFinished === true)
    return rejection("SHARE_SESSION_NOT_FOUND", "The connection is closing."); // the session could leak
  const session = epoch === INITIAL_EPOCH ? sessions.open(member, context.connection) : sessions.resume(member, epoch);
  if ("error" in session || epoch === FINAL_EPOCH) return session;
  const added = request.topics.flatMap(({ topicId, partitions }) =>
    partitions.map(({ partitionIndex: partition }) => ({ topicId, partition })),
  );
  const forgotten = request.forgottenTopicsData.flatMap(({ topicId, partitions }) =>
    partitions.map((partition) => ({ topicId, partition })),
  );
  const before = session.partitions.size;
  if (!updateSession(session, added, epoch === INITIAL_EPOCH ? [] : forgotten)) {
    sessions.close(session);
    return rejection("INVALID_REQUEST", `A share session can have at most ${SESSION_PARTITIONS_MAX} partitions.`);
  }
  return (
    (session.partitions.size > before ? sessions.closeIfExcessive(session) : null) ??
    sessions.account(session) ??
    session
  );
}

function whatIsWrong(request: ShareFetchRequest): string | null {
  const { isRenewAck, maxWaitMs, minBytes, maxBytes, maxRecords, shareAcquireMode } = request;
  if (isRenewAck && [maxWaitMs, minBytes, maxBytes, maxRecords].some((value) => value !== 0))
    return "A request that renews locks cannot fetch records: MaxWaitMs, MinBytes, MaxBytes and MaxRecords must be 0.";
  if (request.shareSessionEpoch === INITIAL_EPOCH && hasAcknowledgements(request))
    return "The first request of a share session cannot have acknowledgements.";
  return shareAcquireMode === 0 || shareAcquireMode === 1 ? null : `Unknown acquire mode ${shareAcquireMode}.`;
}

/** Builds the response rows, and records in the session which error was reported for each partition. */
function rowsOf(partitions: readonly Fetched[], acknowledged: readonly AcknowledgedPartition[]): readonly Row[] {
  const rows = new Map<string, Row>();
  for (const fetched of partitions) {
    const { of, rejection, acquired } = fetched;
    const { topicId, partition } = of;
    if (rejection !== null || acquired.length > 0 || of.reported !== "NONE")
      rows.set(keyOf(topicId, partition), { topicId, partition, fetched, acknowledged: null });
    of.reported = rejection?.error ?? "NONE";
  }
  for (const { topicId, partition, rejection } of acknowledged) {
    const key = keyOf(topicId, partition);
    rows.set(key, { topicId, partition, fetched: rows.get(key)?.fetched ?? null, acknowledged: rejection });
  }
  return [...rows.values()];
}

function describe({ fetched, acknowledged }: Row) {
  const failure = fetched?.rejection ?? null;
  const fields = {
    ...errorFields(failure ?? NO_ERROR),
    acknowledgeErrorCode: errorCode(acknowledged?.error ?? "NONE"),
    acknowledgeErrorMessage: acknowledged?.message ?? null,
    records: fetched?.records ?? [],
    acquiredRecords: (fetched?.acquired ?? []).map(({ first, last, deliveryCount }) => ({
      firstOffset: BigInt(first),
      lastOffset: BigInt(last),
      deliveryCount,
    })),
  };
  return { fields, rejections: [failure, acknowledged] };
}
