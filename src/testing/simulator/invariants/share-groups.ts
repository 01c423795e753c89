/** Invariants of share groups. */
import { count, getOrInsert } from "../map-helpers.js";
import { ACKNOWLEDGE_TYPES } from "../oracle/share-history.js";
import type { PartitionBatches } from "../probes/partition-batches.js";
import {
  shareKey,
  type ShareRequest,
  type ShareResponse,
  type TopicPartition,
  type StoredState,
} from "../probes/share-probe.js";
import { type Invariant, checkAfterEvent } from "./invariant.js";

/** The state when a request arrived. Locks that the request acquires or renews cannot have started earlier. */
interface Arrival {
  /** The time by the broker's monotonic clock. */
  readonly atMs: number;
  /** How often the member has opened or closed a session with this broker. */
  readonly session: number;
  /** The state of the broker's replicas, which may be a few events old. */
  readonly rows: readonly { readonly topic: string; readonly partition: number; readonly epoch: number }[];
}

interface Lock {
  readonly by: ShareRequest;
  readonly arrival: Arrival;
  readonly count: number;
  sinceMs: number;
  isReleased: boolean;
}

const SLACK_MS = 50;

/**
 * A lock ends early if its member acknowledges the record, closes its session or loses its connection, or if the leader
 * epoch changes.
 */
export const shareLock: Invariant = {
  name: "share-lock",
  source: "KIP-932; KIP-1222",
  says: "While a share group member holds an unexpired lock on a record and the partition leader is unchanged, the record is not redelivered and no other member can acknowledge it.",
  watch(run, { shares, brokers, metadata, logs }, violate) {
    const lockMs = new Map(
      run.plan.clients.flatMap((client) => (client.kind === "share-group" ? [[client.group, client.lockMs]] : [])),
    );
    /** Share partition → offset → its last delivery. */
    const locks = new Map<string, Map<number, Lock>>();
    const locksOf = ({ group }: ShareRequest, at: TopicPartition) =>
      getOrInsert(locks, shareKey(group, at), () => new Map());
    const arrivals = new WeakMap<ShareRequest, Arrival>();
    /** Request → the locks that other members held on its acknowledged records when it arrived. */
    const foreign = new WeakMap<ShareRequest, Set<Lock>>();
    const sessions = new Map<string, number>();
    const sessionKey = ({ node, member }: ShareRequest) => `${node} ${member}`;
    const nowAt = (node: number) => run.cluster.node(node).machine.clock.monotonicMs(run.sim.nowMs);

    function isHeld({ by, arrival, sinceMs, isReleased }: Lock, at: TopicPartition, offset: number): boolean {
      if (isReleased || !by.connection.isReceiving || sessions.get(sessionKey(by)) !== arrival.session) return false;
      if (nowAt(by.node) > sinceMs + (lockMs.get(by.group) ?? 0) - SLACK_MS) return false;
      const name = metadata.topic({ topic: "", topicId: at.topicId })?.name;
      const isIt = (row: Arrival["rows"][number]) => row.topic === name && row.partition === at.partition;
      const now = run.cluster.node(by.node).current?.broker?.inspectReplicas().partitions.find(isIt);
      const isLost = logs.partitions.get(`${at.topicId}/${at.partition}`)?.hasLost === true;
      return now !== undefined && !isLost && now.start <= offset && now.epoch === arrival.rows.find(isIt)?.epoch;
    }

    function text({ by, count, sinceMs }: Lock, at: TopicPartition, offset: number): string {
      const name = metadata.topic({ topic: "", topicId: at.topicId })?.name ?? at.topicId;
      return `offset ${offset} of ${name}-${at.partition}, which ${by.member} of ${by.group} has held for at most ${Math.round(nowAt(by.node) - sinceMs)} ms as delivery ${count}`;
    }

    function confirm({ request, confirmed }: ShareResponse, { atMs }: Arrival): void {
      for (const at of request.acknowledged) {
        if (!confirmed.some(({ topicId, partition }) => topicId === at.topicId && partition === at.partition)) continue;
        for (const { offset, type } of at.records) {
          const lock = locksOf(request, at).get(offset);
          if (lock?.by.node !== request.node) continue;
          if (lock.by.member === request.member) {
            if (type === ACKNOWLEDGE_TYPES.renew) lock.sinceMs = Math.max(lock.sinceMs, atMs);
          } else if (foreign.get(request)?.has(lock) === true && isHeld(lock, at, offset))
            return violate(`node ${request.node} lets ${request.member} acknowledge ${text(lock, at, offset)}`);
        }
      }
    }

    function deliver({ request, acquired }: ShareResponse, arrival: Arrival): void {
      for (const at of acquired) {
        const held = locksOf(request, at);
        for (let offset = at.first; offset <= at.last; offset++) {
          const lock = held.get(offset);
          if (lock !== undefined && lock.count > at.count) continue; // a later delivery has overtaken this response
          if (lock !== undefined && lock.by.node !== request.node)
            run.cover("record delivered again by another leader");
          else if (lock !== undefined && isHeld(lock, at, offset))
            return violate(`node ${request.node} delivers to ${request.member} ${text(lock, at, offset)}`);
          held.set(offset, { by: request, arrival, count: at.count, sinceMs: arrival.atMs, isReleased: false });
        }
      }
    }

    shares.onRequest.on((request) => {
      const session = count(sessions, sessionKey(request), Number(request.endsSession));
      arrivals.set(request, {
        atMs: nowAt(request.node),
        session,
        rows: brokers.rowsOf(run.cluster.node(request.node)),
      });
      for (const at of request.acknowledged) {
        for (const { offset, type } of at.records) {
          const lock = locksOf(request, at).get(offset);
          if (lock === undefined) continue;
          if (lock.by.member !== request.member) getOrInsert(foreign, request, () => new Set()).add(lock);
          else if (type !== ACKNOWLEDGE_TYPES.renew) lock.isReleased = true;
        }
      }
    });
    shares.onResponse.on((response) => {
      const arrival = arrivals.get(response.request);
      if (arrival === undefined) return;
      confirm(response, arrival);
      deliver(response, arrival);
    });
  },
};

interface Progress {
  /** The highest start offset that was stored. */
  start: number;
  /** Offsets that a member has accepted or rejected, whatever the response. */
  readonly acknowledged: Set<number>;
  /** Offset → the highest stored delivery count. */
  readonly counts: Map<number, number>;
}

const ACKNOWLEDGED = 2; // this state and the higher states (archiving, archived) mean that a record is completed

/**
 * This is checked on each record of `__share_group_state` as it is written. Compacted topics are skipped, because their
 * records may have been removed.
 */
export const shareSettled: Invariant = {
  name: "share-settled",
  source: "KIP-932",
  says: "A share group persists a record as completed only if the record was accepted, rejected or deleted, has reached the delivery limit, or must not be delivered to the group.",
  watch(run, { shares, logs, brokers }, violate) {
    const plans = new Map(
      run.plan.clients.flatMap((client) => (client.kind === "share-group" ? [[client.group, client]] : [])),
    );
    const all = new Map<string, Progress>();
    const progressOf = (key: string) =>
      getOrInsert(all, key, () => ({ start: 0, acknowledged: new Set<number>(), counts: new Map() }));
    shares.onRequest.on(({ group, acknowledged }) => {
      for (const at of acknowledged)
        for (const { offset, type } of at.records)
          if (type === ACKNOWLEDGE_TYPES.accept || type === ACKNOWLEDGE_TYPES.reject)
            progressOf(shareKey(group, at)).acknowledged.add(offset);
    });
    return checkAfterEvent(shares.onStored, (stored) => {
      const plan = plans.get(stored.group);
      const facts = logs.partitions.get(`${stored.topicId}/${stored.partition}`);
      if (plan === undefined || facts === undefined || facts.compacted || facts.hasLost) return;
      const progress = progressOf(shareKey(stored.group, stored));
      const countOf = (offset: number) => progress.counts.get(offset) ?? 0;
      const isDue = (offset: number) =>
        offset >= facts.start && !isHidden(facts, offset, plan.isolation === "read-committed");
      for (const offset of settle(progress, stored)) {
        if (progress.acknowledged.has(offset) || countOf(offset) >= plan.deliveryLimit || !isDue(offset)) continue;
        // the offsets may have advanced since the last check
        for (const node of run.cluster.nodes) brokers.observe(node);
        if (isDue(offset) && (offset < facts.committedEnd || offset >= facts.unreadEnd))
          return violate(
            `${stored.group} is stored as done with offset ${offset} of ${facts.name} after ${countOf(offset)} of ${plan.deliveryLimit} deliveries, but no member has accepted or rejected it`,
          );
      }
    });
  },
};

/** Records the delivery counts and the start offset. @returns the offsets that the stored state marks as completed */
function settle(progress: Progress, { start, ranges }: StoredState): readonly number[] {
  const done: number[] = [];
  for (; progress.start < start; progress.start++) done.push(progress.start);
  for (const { first, last, count, state } of ranges) {
    for (let offset = first; offset <= last; offset++) {
      if (count > (progress.counts.get(offset) ?? 0)) progress.counts.set(offset, count);
      if (state >= ACKNOWLEDGED) done.push(offset);
    }
  }
  return done;
}

/** Whether the offset holds a transaction marker or, with read_committed, a record of an aborted transaction. */
function isHidden(facts: PartitionBatches, offset: number, readCommitted: boolean): boolean {
  const index = facts.committedFrom(offset);
  const batch = facts.committed[index];
  if (batch === undefined || !batch.transactional) return false;
  if (batch.control) return true;
  const marker = facts.committed.find(
    (later, i) => i > index && later.control && later.producerId === batch.producerId,
  );
  return readCommitted && marker?.end === "abort";
}
