/**
 * Incremental fetch sessions (KIP-227): the request and the response list only what has changed. Sessions are a cache:
 * a reader whose session was evicted starts a new session. A request has the session's id and its next epoch:
 *
 *   0, -1   a full fetch without a session          id, -1   ends that session; a full fetch
 *   0, 0    a full fetch that begins a session      id, 0    ends that session; a full fetch that begins another
 *   id, n   only the changes since request n - 1, where n >= 1
 */
import { NO_UUID, type Uuid } from "../../../platform/base/branded-id-types.js";
import { MemoryShare } from "../../../platform/world/memory-budget.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import type { FetchRequest } from "../../../protocol/wire/messages/01-fetch.js";
import type { FetchItem } from "../../replication/request-types.js";

/** A sentinel that differs from every offset, and from the -1 in error responses. */
export const NEVER_SENT = -2;

export interface SessionPartition extends FetchItem {
  readonly key: string;
  readonly topic: string; // "" if requested by id
  readonly topicId: Uuid;
  readonly partition: number;
  maxBytes: number;
  fetchOffset: bigint;
  logStart: bigint;
  currentEpoch: number;
  lastFetchedEpoch: number;
  /** The value in the last response, or `NEVER_SENT`. */
  sentHighWatermark: number;
  sentLogStart: number;
  /**
   * Followers only: records from `fetchOffset` were sent. No more are sent until the follower lists its next offset.
   */
  awaited: boolean;
}

export interface Session {
  readonly id: number;
  epoch: number; // the next expected epoch
  readonly usesIds: boolean;
  /** The follower; null for a consumer's session. */
  readonly replica: number | null;
  readonly createdMs: number;
  usedMs: number;
  /** Bytes charged to the memory share. Follower sessions are exempt, since they count as part of a replica's cost. */
  bytes: number;
  partitions: Map<string, SessionPartition>;
  /** Followers only: partitions that may have changes, longest waiting first. */
  readonly dirty: Set<SessionPartition>;
  /** Followers only: the unsubscribe function for each partition. */
  readonly watches: Map<SessionPartition, () => void>;
  /** Set while a fetch waits. */
  wake: (() => void) | null;
}

/** One Fetch request, combined with the partitions of its session. */
export interface Round {
  readonly error: ErrorName;
  readonly sessionId: number;
  /** The response lists changes only. */
  readonly incremental: boolean;
  readonly partitions: readonly SessionPartition[];
  /** The partitions in the request itself. */
  readonly listed: readonly SessionPartition[];
  readonly session: Session | null;
  /** Moves served partitions to the end, so that none starves. Null without a session. */
  readonly rotate: ((served: readonly SessionPartition[]) => void) | null;
}

const EVICT_AFTER_MS = 120_000;
const FINAL_EPOCH = -1;
/** The heap usage of a partition and its cached lookup, excluding the topic name. */
const PARTITION_BYTES = 700;

const bytesOf = ({ topic }: SessionPartition) => PARTITION_BYTES + 2 * topic.length;

export class FetchSessions {
  /** Least recently used first. */
  readonly #sessions = new Map<number, Session>();

  /**
   * @param slots the current max.incremental.fetch.session.cache.slots
   * @param draw returns a random number from 0 to 1, for unguessable session ids
   */
  constructor(
    readonly slots: () => number,
    readonly draw: () => number,
    readonly share = new MemoryShare("fetch-sessions", Infinity),
  ) {}

  get count(): number {
    return this.#sessions.size;
  }

  resolve(
    request: FetchRequest,
    options: { readonly version: number; readonly nowMs: number; readonly replica: number | null },
  ): Round {
    const usesIds = options.version >= 13;
    if (options.version < 7 || request.sessionEpoch === FINAL_EPOCH || request.sessionEpoch === 0) {
      if (request.sessionId !== 0) this.#end(request.sessionId);
      const partitions = [...listed(request, usesIds).values()];
      const without: Round = {
        error: "NONE",
        sessionId: 0,
        incremental: false,
        partitions,
        listed: partitions,
        session: null,
        rotate: null,
      };
      if (options.version < 7 || request.sessionEpoch === FINAL_EPOCH) return without;
      const session = this.#begin(usesIds, options);
      const bytes = partitions.reduce((sum, one) => sum + bytesOf(one), 0);
      if (session === null || !this.#grow(session, bytes)) return without;
      for (const one of partitions) session.partitions.set(one.key, one);
      return { ...without, sessionId: session.id, session, rotate: rotation(session) };
    }
    const session = this.#sessions.get(request.sessionId);
    const reject = (error: ErrorName): Round => ({
      error,
      sessionId: 0,
      incremental: false,
      partitions: [],
      listed: [],
      session: null,
      rotate: null,
    });
    if (session === undefined) return reject("FETCH_SESSION_ID_NOT_FOUND");
    if (request.sessionEpoch !== session.epoch) return reject("INVALID_FETCH_SESSION_EPOCH");
    if (session.usesIds !== usesIds) return reject("FETCH_SESSION_TOPIC_ID_ERROR");
    session.epoch = session.epoch === 0x7fffffff ? 1 : session.epoch + 1;
    session.usedMs = options.nowMs;
    this.#sessions.delete(session.id);
    this.#sessions.set(session.id, session);
    let addedBytes = 0;
    for (const topic of request.forgottenTopicsData)
      for (const partition of topic.partitions)
        addedBytes -= forget(session, keyOf({ topic: topic.topic, topicId: topic.topicId, partition }));
    const named: SessionPartition[] = [];
    for (const one of listed(request, usesIds).values()) {
      const { key } = one;
      const known = session.partitions.get(key);
      if (known === undefined) session.partitions.set(key, one);
      if (known === undefined) addedBytes += bytesOf(one);
      named.push(known ?? one);
      // A follower forgets the leader's high watermark when the leader epoch changes.
      if (known !== undefined && known.currentEpoch !== one.currentEpoch) known.sentHighWatermark = NEVER_SENT;
      // The follower may have dropped the last response. Resend the high watermark, or its consumers would wait until
      // the next record.
      if (known?.fetchOffset === one.fetchOffset && session.replica !== null) known.sentHighWatermark = NEVER_SENT;
      if (known !== undefined && session.replica !== null && Number(one.logStart) < known.sentLogStart)
        known.sentLogStart = NEVER_SENT; // the follower was truncating, and did not apply the log start offset
      if (known === undefined) continue;
      known.maxBytes = one.maxBytes;
      known.fetchOffset = one.fetchOffset;
      known.logStart = one.logStart;
      known.currentEpoch = one.currentEpoch;
      known.lastFetchedEpoch = one.lastFetchedEpoch;
      known.lastLookup = null;
    }
    if (!this.#grow(session, addedBytes)) return reject("FETCH_SESSION_ID_NOT_FOUND");
    // A follower's partitions are checked only when they change.
    const partitions = session.replica !== null ? [] : [...session.partitions.values()];
    return {
      error: "NONE",
      sessionId: session.id,
      incremental: true,
      partitions,
      listed: named,
      session,
      rotate: rotation(session),
    };
  }

  /**
   * Called when a quota forces an empty response, so the client will fetch the same offsets again. A session created by
   * this request is closed, because the client never received its full response.
   * @returns the session id for the response
   */
  withhold({ sessionId, incremental }: Round): number {
    if (incremental) return sessionId;
    if (sessionId !== 0) this.#end(sessionId);
    return 0;
  }

  /** Evicts idle sessions as needed. @returns false if this session was closed instead, which forces full fetches */
  #grow(session: Session, bytes: number): boolean {
    if (session.replica !== null || bytes === 0) return true;
    for (const one of this.#sessions.values()) {
      if (bytes <= this.share.freeBytes || session.usedMs - one.usedMs <= EVICT_AFTER_MS) break;
      this.#end(one.id);
    }
    if (bytes > this.share.freeBytes) {
      this.#end(session.id);
      return false;
    }
    session.bytes += bytes;
    this.share.add(bytes);
    return true;
  }

  #end(id: number): void {
    const session = this.#sessions.get(id);
    if (session === undefined) return;
    this.#sessions.delete(id);
    this.share.add(-session.bytes);
    for (const stop of session.watches.values()) stop();
    session.watches.clear();
    session.dirty.clear();
  }

  /**
   * Creates a session, evicting the longest idle one if needed. A follower may also evict an active consumer session.
   */
  #begin(usesIds: boolean, options: { readonly nowMs: number; readonly replica: number | null }): Session | null {
    // A follower has one session: an earlier one belonged to a connection that has ended.
    if (options.replica !== null)
      for (const one of [...this.#sessions.values()]) if (one.replica === options.replica) this.#end(one.id);
    if (this.#sessions.size >= this.slots()) {
      const stale = [...this.#sessions.values()].find(
        (one) => options.nowMs - one.usedMs > EVICT_AFTER_MS || (options.replica !== null && one.replica === null),
      );
      if (stale === undefined) return null;
      this.#end(stale.id);
    }
    let id = 0;
    while (id === 0 || this.#sessions.has(id)) id = 1 + Math.floor(this.draw() * 0x7ffffffe);
    const session: Session = {
      id,
      epoch: 1,
      usesIds,
      replica: options.replica,
      createdMs: options.nowMs,
      usedMs: options.nowMs,
      bytes: 0,
      partitions: new Map(),
      dirty: new Set(),
      watches: new Map(),
      wake: null,
    };
    this.#sessions.set(id, session);
    return session;
  }
}

function listed(request: FetchRequest, usesIds: boolean): Map<string, SessionPartition> {
  const found = new Map<string, SessionPartition>();
  for (const { topic, topicId, partitions } of request.topics) {
    for (const one of partitions) {
      const partition: SessionPartition = {
        key: keyOf({ topic, topicId, partition: one.partition }),
        ref: usesIds ? { topicId, partition: one.partition } : { topic, partition: one.partition },
        topic,
        topicId,
        partition: one.partition,
        maxBytes: one.partitionMaxBytes,
        fetchOffset: one.fetchOffset,
        logStart: one.logStartOffset,
        currentEpoch: one.currentLeaderEpoch,
        lastFetchedEpoch: one.lastFetchedEpoch,
        sentHighWatermark: NEVER_SENT,
        sentLogStart: NEVER_SENT,
        awaited: false,
        knownHighWatermark: null,
        lastLookup: null,
      };
      found.set(partition.key, partition);
    }
  }
  return found;
}

function keyOf(one: { readonly topic: string; readonly topicId: Uuid; readonly partition: number }): string {
  return `${one.topicId === NO_UUID ? one.topic : one.topicId}/${one.partition}`;
}

/** @returns the bytes freed */
function forget(session: Session, key: string): number {
  const one = session.partitions.get(key);
  if (one === undefined) return 0;
  session.partitions.delete(key);
  session.dirty.delete(one);
  session.watches.get(one)?.();
  session.watches.delete(one);
  return bytesOf(one);
}

function rotation(session: Session): (served: readonly SessionPartition[]) => void {
  return (served) => {
    for (const one of served) if (session.partitions.delete(one.key)) session.partitions.set(one.key, one);
  };
}
