/**
 * Fetch, versions 4-18: reads record batches, for consumers and for followers.
 *
 *   v5  log start offsets, in the request and in the response
 *   v6  KAFKA_STORAGE_ERROR
 *   v7  fetch sessions, in which both sides list only what changed (KIP-227): fetch/sessions.ts
 *   v9  the client's current leader epoch (KIP-320)
 *   v10 zstd (KIP-110); older clients receive it too
 *   v11 the consumer's rack, and its preferred read replica (KIP-392): replication/rack-reads.ts
 *   v12 the point where the reader's log diverges from the leader's (KIP-595)
 *   v13 topics by id (KIP-516)
 *   v14 OFFSET_MOVED_TO_TIERED_STORAGE, for followers (KIP-405)
 *   v15 a follower's broker epoch (KIP-903)
 *   v16 the new leader, with NOT_LEADER_OR_FOLLOWER (KIP-951)
 *
 * Needs READ on each topic. Followers need the session token, which only brokers of this cluster have, in place of
 * Kafka's CLUSTER_ACTION, and at least v15.
 * Not supported: the KRaft fields of v12, v17 and v18, because Kontiki's metadata quorum uses a separate protocol.
 */
import { nodeId } from "../../../platform/base/branded-id-types.js";
import { andThen, type Eventually } from "../../../platform/base/sync-promise.js";
import type { FetchRequest } from "../../../protocol/wire/messages/01-fetch.js";
import { FROM_FOLLOWERS } from "../../replication/rack-reads.js";
import type { ConsumerRack, FetchedPartition, FetchOptions } from "../../replication/request-types.js";
import { followerFetch } from "../fetch/follower-fetch.js";
import { fetchBody, hasChanges, rememberSent, rejectFetch, type FetchResult, type Found } from "../fetch/response.js";
import type { SessionPartition } from "../fetch/sessions.js";
import { handler } from "../api-handler-wrapper.js";
import { provesReplica } from "../peers/node-authentication.js";
import type { RequestContext } from "../request-context.js";
import type { FetchServices } from "../api-handler-dependencies.js";

const IDLE_MAX = "kontiki.fetch.idle.max.ms";
const BROKER_EPOCH_SINCE = 15;

export const fetch = handler("Fetch", handleFetch);

export function handleFetch(
  services: FetchServices,
  request: FetchRequest,
  context: RequestContext,
): Eventually<FetchResult> {
  const { version, connection } = context;
  const replica = replicaOf(services, request, context);
  if (replica === "unproven") return rejectFetch("CLUSTER_AUTHORIZATION_FAILED");
  if (replica !== null && connection.isFollower !== true) {
    connection.isFollower = true;
    connection.onNode?.();
  }
  // The same error as in Kafka 4.3.
  if (request.isolationLevel !== 0 && request.isolationLevel !== 1) return rejectFetch("UNKNOWN_SERVER_ERROR");
  const round = services.fetchSessions.resolve(request, {
    version,
    nowMs: services.world.clock.nowMs(),
    replica: replica?.id ?? null,
  });
  if (round.error !== "NONE") return rejectFetch(round.error);
  const { session, incremental } = round;
  if (replica !== null && session !== null)
    return followerFetch(services, request, context, round, { session, replica });

  const { quotas } = services;
  const quotaMaxBytes = quotas.inForce && replica === null ? quotas.fetchMaxBytes(context) : Infinity;
  const denied = replica === null ? deniedPartitions(services, round.partitions, context) : NONE;
  const allowed = denied.size === 0 ? round.partitions : round.partitions.filter((one) => !denied.has(one));
  let forgets: readonly (() => unknown)[] = [];
  const reading = services.replicas.read(allowed, {
    maxWaitMs: Math.min(request.maxWaitMs, request.minBytes > 1 ? Infinity : services.settings.number(IDLE_MAX)),
    minBytes: Math.min(request.minBytes, quotaMaxBytes),
    maxBytes: Math.min(request.maxBytes, services.settings.number("fetch.max.bytes"), quotaMaxBytes),
    isolation: request.isolationLevel === 1 ? "read-committed" : "read-uncommitted",
    replica,
    rack: replica === null ? rackOf(services, request, context) : null,
    memory: connection.memory,
    connection,
    acceptsEmpty: true,
    seesAcknowledged: replica === null,
    onCancel(cancel) {
      context.onPressure(cancel);
      forgets = [connection.onClose(cancel)];
      if (replica !== null && connection.onNext !== undefined) forgets = [...forgets, connection.onNext(cancel)];
    },
    trace: context.trace,
  });
  return andThen(reading, (read): FetchResult => {
    for (const forget of forgets) forget();
    context.trace?.read(allowed, read.partitions, services.coordination.image);
    if (quotaMaxBytes < Infinity && quotas.withholds(context, bytesOf(read.partitions))) {
      read.release();
      return { body: { sessionId: services.fetchSessions.withhold(round) }, release: () => undefined };
    }
    const changed = changesIn(allowed, read.partitions, incremental);
    for (const one of denied) changed.push({ one, found: DENIED_PARTITION });
    rememberSent(changed);
    const served: SessionPartition[] = [];
    for (const { one, found } of changed) if (found.bytes > 0) served.push(one);
    round.rotate?.(served);
    const to = { version, connection, image: services.coordination.image };
    return { body: fetchBody(round.sessionId, changed, to), release: read.release };
  });
}

/** @param partitions one result for each entry of `asked` */
function changesIn(asked: readonly SessionPartition[], partitions: readonly FetchedPartition[], incremental: boolean) {
  const changed: Found[] = [];
  for (let i = 0; i < asked.length; i++) {
    const each = { one: asked[i], found: partitions[i] } as Found; // the arrays have equal lengths
    if (hasChanges(each, incremental)) changed.push(each);
  }
  return changed;
}

/** The replica that sends the request; null for a consumer. */
function replicaOf(
  { coordination }: FetchServices,
  request: FetchRequest,
  { version, connection }: RequestContext,
): FetchOptions["replica"] | "unproven" {
  if (version < BROKER_EPOCH_SINCE) return request.replicaId < 0 ? null : "unproven";
  const { replicaId, replicaEpoch } = request.replicaState;
  if (replicaId < 0) return null;
  const isProven = provesReplica(coordination, connection, replicaId, replicaEpoch);
  return isProven ? { id: nodeId(replicaId), brokerEpoch: replicaEpoch } : "unproven";
}

function rackOf({ settings }: FetchServices, { rackId }: FetchRequest, context: RequestContext): ConsumerRack | null {
  if (rackId === "") return null;
  return { rack: rackId, listener: context.connection.listener, mayRedirect: settings.flag(FROM_FOLLOWERS) };
}

function bytesOf(partitions: readonly FetchedPartition[]): number {
  return partitions.reduce((sum, { bytes }) => sum + bytes, 0);
}

const NONE: ReadonlySet<SessionPartition> = new Set();

/** The partitions of topics that the client may not read. Each topic is checked once. */
function deniedPartitions(
  { coordination }: FetchServices,
  partitions: readonly SessionPartition[],
  context: RequestContext,
): ReadonlySet<SessionPartition> {
  const permitted = new Map<string, boolean>();
  let denied: Set<SessionPartition> | null = null;
  let last = "";
  let allowed = true;
  for (const one of partitions) {
    const key = one.topic === "" ? one.topicId : one.topic;
    if (key !== last) {
      last = key; // a topic's partitions are usually next to each other
      const known = permitted.get(key);
      allowed = known ?? context.mayUseTopic("read", { name: one.topic, topicId: one.topicId }, coordination.image);
      if (known === undefined) permitted.set(key, allowed);
    }
    if (!allowed) (denied ??= new Set()).add(one);
  }
  return denied ?? NONE;
}

const DENIED_PARTITION: FetchedPartition = {
  error: "TOPIC_AUTHORIZATION_FAILED",
  highWatermark: -1,
  lastStable: -1,
  logStart: -1,
  writtenEnd: -1,
  diverging: null,
  currentLeader: null,
  aborted: null,
  records: null,
  bytes: 0,
  heldMs: 0,
  preferred: null,
};
