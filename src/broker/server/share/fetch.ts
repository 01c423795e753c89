/** The fetch part of ShareFetch. Applies the request, broker and quota limits, and cancels the wait when necessary. */
import type { ShareFetchRequest } from "../../../protocol/wire/messages/78-share-fetch.js";
import type { Rejection } from "../../share/request-error-type.js";
import type { SessionPartition, ShareSession, TopicPartition } from "../../share/sessions.js";
import type { Fetched, FetchOutcome } from "../../share/share-fetch.js";
import type { RequestContext } from "../request-context.js";
import type { BrokerServices } from "../api-handler-dependencies.js";

const RECORD_LIMIT = 1;

export async function fetchSession(
  { share, quotas, settings }: BrokerServices,
  request: ShareFetchRequest,
  context: RequestContext,
  { session, check }: { readonly session: ShareSession; readonly check: (of: TopicPartition) => Rejection | null },
): Promise<FetchOutcome> {
  const usable: SessionPartition[] = [];
  const rejected: Fetched[] = [];
  for (const of of session.partitions.values()) {
    const rejection = check(of);
    if (rejection === null) usable.push(of);
    else rejected.push({ of, rejection, acquired: [], records: [] });
  }
  if (usable.length === 0 || request.maxRecords <= 0 || request.maxBytes <= 0)
    return { partitions: rejected, release: () => undefined };

  const { connection } = context;
  const maxBytes = Math.min(request.maxBytes, settings.number("fetch.max.bytes"), quotas.fetchMaxBytes(context));
  const forgets: (() => unknown)[] = [];
  let isClosed = false;
  const { partitions, release } = await share.fetch(session, usable, {
    member: { memberId: session.memberId, clientId: context.clientId ?? "", host: connection.remoteHost },
    maxRecords: request.maxRecords,
    batchSize: request.batchSize,
    isStrict: request.shareAcquireMode === RECORD_LIMIT,
    isQueue: request.isQueue,
    maxWaitMs: request.maxWaitMs,
    minBytes: Math.min(request.minBytes, maxBytes),
    maxBytes,
    withholds: (bytes) => quotas.inForce && quotas.withholds(context, bytes),
    isGone: () => isClosed || session.isClosed || connection.isFinished === true,
    memory: connection.memory,
    onCancel(cancel) {
      context.onPressure(cancel);
      const onClose = () => {
        isClosed = true;
        cancel();
      };
      session.closers.add(cancel);
      forgets.push(connection.onClose(onClose), () => session.closers.delete(cancel));
      // The next request ends the wait, because it may carry acknowledgements.
      if (connection.onNext !== undefined) forgets.push(connection.onNext(cancel));
    },
  });
  for (const forget of forgets) forget();
  return { partitions: [...partitions, ...rejected], release };
}

/** Waits as long as the fetch would for records. */
export function waitOrClose(
  { world }: BrokerServices,
  { maxWaitMs }: ShareFetchRequest,
  { connection }: RequestContext,
): Promise<void> {
  return new Promise((resolve) => {
    const end = () => {
      timer.cancel();
      forget();
      resolve();
    };
    const timer = world.clock.after(Math.max(0, maxWaitMs), end);
    const forget = connection.onClose(end);
  });
}
