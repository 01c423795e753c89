/**
 * Share sessions: the partitions that a member fetches from this broker, and the epoch of its next request. Unlike a
 * fetch session, one is never evicted. It ends with its final request, or with the connection that opened it.
 */
import type { MemoryShare } from "../../platform/world/memory-budget.js";
import type { Uuid } from "../../platform/base/branded-id-types.js";
import type { ErrorName } from "../../protocol/wire/errors.js";
import { keyOf } from "../replication/replica.js";
import { stringBytes } from "../shards/coordinator-memory-accounting.js";
import { rejection, type Rejection } from "./request-error-type.js";
import { fits, groupAsClient, SESSION_BYTES, SESSION_PARTITION_BYTES } from "./session-memory.js";

export const INITIAL_EPOCH = 0;
export const FINAL_EPOCH = -1;
const INT32_MAX = 0x7fffffff;
/** The maximum number of partitions in one session, including nonexistent ones. */
export const SESSION_PARTITIONS_MAX = 20_000;
/**
 * The total partition limit of all sessions is this value times the session limit: by default a million partitions, or
 * about 150 MB.
 */
const MEAN_PARTITIONS_MAX = 500;

export interface TopicPartition {
  readonly topicId: Uuid;
  readonly partition: number;
}

export interface SessionPartition extends TopicPartition {
  /** The partition's error code in the last response, or null before the first response. */
  reported: ErrorName | null;
}

export interface Member {
  readonly groupId: string;
  readonly memberId: string;
}

export interface ShareSession extends Member {
  epoch: number;
  /** The session's partitions, least recently served first. */
  readonly partitions: Map<string, SessionPartition>;
  isClosed: boolean;
  /** The bytes charged to the memory budget for this session. */
  bytes: number;
  /** Callbacks that run when the session ends. */
  readonly closers: Set<() => void>;
}

export interface SessionParts {
  readonly memory: MemoryShare;
  readonly maxSessions: () => number;
  readonly isConsuming: (groupId: string) => boolean;
  /**
   * Called when a session closes, but not when a member replaces its session, because it keeps its acquired records.
   */
  readonly onMemberGone: (member: Member) => void;
}

export class ShareSessions {
  readonly #byGroup = new Map<string, Map<string, ShareSession>>();
  #count = 0;

  constructor(readonly parts: SessionParts) {}

  get count(): number {
    return this.#count;
  }

  get partitionCount(): number {
    let count = 0;
    for (const sessions of this.#byGroup.values())
      for (const { partitions } of sessions.values()) count += partitions.size;
    return count;
  }

  /** Closes a session that has just grown if the total partition limit of all sessions is exceeded. */
  closeIfExcessive(session: ShareSession): Rejection | null {
    const max = Math.max(SESSION_PARTITIONS_MAX, MEAN_PARTITIONS_MAX * this.parts.maxSessions());
    if (this.partitionCount <= max) return null;
    this.close(session);
    return rejection(
      "SHARE_SESSION_LIMIT_REACHED",
      `The share sessions on this broker are limited to ${max} partitions in total: raise group.share.max.share.sessions.`,
    );
  }

  /** Updates the session's memory usage after a request, and closes the session if its growth exceeds the budget. */
  account(session: ShareSession): Rejection | null {
    const { memory } = this.parts;
    const { groupId, memberId, partitions } = session;
    const bytes =
      SESSION_BYTES + stringBytes(groupId) + stringBytes(memberId) + partitions.size * SESSION_PARTITION_BYTES;
    const growth = bytes - session.bytes;
    // Groups that already consume here may use the memory reserve, so that their members can reconnect or be replaced.
    const isKnown = session.bytes > 0 || this.parts.isConsuming(groupId);
    session.bytes = bytes;
    memory.add(growth);
    if (growth <= 0) return null;
    if (fits(memory, isKnown ? "upkeep" : "new", groupId)) {
      memory.attribute(groupAsClient(groupId), growth);
      return null;
    }
    memory.noteRejection(groupAsClient(groupId));
    this.close(session);
    return rejection("SHARE_SESSION_LIMIT_REACHED", "This broker has reached its memory limit for share sessions.");
  }

  hasAny(groupId: string): boolean {
    return this.#byGroup.has(groupId);
  }

  open(
    { groupId, memberId }: Member,
    connection: { onClose(callback: () => void): () => void },
  ): ShareSession | Rejection {
    const replaced = this.#byGroup.get(groupId)?.get(memberId);
    if (replaced !== undefined) this.#remove(replaced);
    const maxSessions = this.parts.maxSessions();
    if (this.#count >= maxSessions)
      return rejection(
        "SHARE_SESSION_LIMIT_REACHED",
        `This broker has reached its limit of ${maxSessions} share sessions (group.share.max.share.sessions).`,
      );
    const session: ShareSession = {
      groupId,
      memberId,
      epoch: 1,
      partitions: new Map(),
      isClosed: false,
      bytes: 0,
      closers: new Set(),
    };
    session.closers.add(connection.onClose(() => this.close(session)));
    this.#byGroup.set(groupId, (this.#byGroup.get(groupId) ?? new Map<string, ShareSession>()).set(memberId, session));
    this.#count++;
    return session;
  }

  /** Looks up an existing session, and validates and increments its epoch. */
  resume({ groupId, memberId }: Member, epoch: number): ShareSession | Rejection {
    if (epoch === INITIAL_EPOCH)
      return rejection("INVALID_SHARE_SESSION_EPOCH", "Only ShareFetch can open a share session.");
    const session = this.#byGroup.get(groupId)?.get(memberId);
    if (session === undefined) return rejection("SHARE_SESSION_NOT_FOUND");
    if (epoch === FINAL_EPOCH) return session;
    if (epoch !== session.epoch)
      return rejection("INVALID_SHARE_SESSION_EPOCH", `Expected share session epoch ${session.epoch}, got ${epoch}.`);
    session.epoch = epoch === INT32_MAX ? 1 : epoch + 1;
    return session;
  }

  close(session: ShareSession): void {
    if (session.isClosed) return;
    this.#remove(session);
    this.parts.onMemberGone(session);
  }

  #remove(session: ShareSession): void {
    const sessions = this.#byGroup.get(session.groupId);
    sessions?.delete(session.memberId);
    if (sessions?.size === 0) this.#byGroup.delete(session.groupId);
    this.#count--;
    this.parts.memory.add(-session.bytes);
    session.isClosed = true;
    for (const closer of session.closers) closer();
  }
}

/** @returns false if the session would have too many partitions */
export function updateSession(
  { partitions }: ShareSession,
  added: readonly TopicPartition[],
  forgotten: readonly TopicPartition[],
): boolean {
  for (const { topicId, partition } of added) {
    const key = keyOf(topicId, partition);
    if (partitions.has(key)) continue;
    if (partitions.size >= SESSION_PARTITIONS_MAX) return false;
    partitions.set(key, { topicId, partition, reported: null });
  }
  for (const { topicId, partition } of forgotten) partitions.delete(keyOf(topicId, partition));
  return true;
}

/** Moves a partition that has been served behind the others, so that a busy one does not starve them. */
export function rotate({ partitions }: ShareSession, served: SessionPartition): void {
  const key = keyOf(served.topicId, served.partition);
  if (partitions.delete(key)) partitions.set(key, served);
}
