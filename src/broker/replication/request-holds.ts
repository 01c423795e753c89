/**
 * Holds requests briefly where clients that do not retry would otherwise notice that Kontiki does disk I/O later than
 * Kafka: it opens logs asynchronously, and commits records only after an fsync. Every hold is bounded, and the request
 * is then handled as if it had not waited.
 */
import { CoalescedTask } from "../../platform/base/coalesced-task.js";
import type { SyncPromise } from "../../platform/base/sync-promise.js";
import type { World } from "../../platform/world/world.js";
import type { LocalReplicas } from "./local-replicas.js";
import type { Awaited, Purgatory } from "./purgatory.js";
import type { ReplicaManagerParts } from "./replica-manager-dependencies.js";
import { keyOf, type Replica } from "./replica.js";
import type { PartitionRef } from "./request-types.js";

export const HOLD_MS = {
  /** For the controller's latest metadata. */
  metadata: 500,
  /** Counted from when the log began to open, so that a slow disk does not delay one request after another. */
  opening: 3_000,
  /** For the fsync of acknowledged records. Shorter than the timeout of another broker's lag lookup. */
  commit: 1_000,
} as const;

export class RequestHolds {
  /** Applies the controller's latest metadata. Concurrent callers share a request. */
  readonly catchUp: CoalescedTask<boolean>;
  /** The high watermark at which a hold timed out. No request waits for that replica until it advances. */
  readonly #stalledAt = new WeakMap<Replica, number>();

  constructor(
    readonly world: World,
    readonly replicas: Pick<LocalReplicas, "findLeader" | "taskQueues">,
    readonly waiting: Purgatory,
    readonly parts: Pick<ReplicaManagerParts, "coordination" | "nodeId">,
  ) {
    this.catchUp = new CoalescedTask(() => parts.coordination.confirmLease(HOLD_MS.metadata));
  }

  get isNothingOpening(): boolean {
    return this.replicas.taskQueues.isEmpty;
  }

  /** Waits for the logs that this broker is opening as their leader. Null if there are none. */
  whenOpen(refs: readonly PartitionRef[]): Promise<void> | null {
    if (this.isNothingOpening) return null;
    const { clock } = this.world;
    const nowMs = clock.nowMs();
    const tasks = refs.flatMap((ref) => {
      const found = this.replicas.findLeader(ref);
      if (found.ok || found.topicId === null || found.currentLeader?.id !== this.parts.nodeId) return [];
      const queue = this.replicas.taskQueues.queueOf(keyOf(found.topicId, ref.partition));
      return queue !== undefined && nowMs < queue.sinceMs + HOLD_MS.opening ? queue : [];
    });
    if (tasks.length === 0) return null;
    const untilMs = tasks.reduce((ms, { sinceMs }) => Math.max(ms, sinceMs), -Infinity) + HOLD_MS.opening;
    return new Promise((resolve) => {
      const timer = clock.after(untilMs - nowMs, resolve);
      const opened = Promise.all(tasks.map(({ last }) => last)).then(() => {
        timer.cancel();
        resolve();
      });
      this.world.own(opened, "holding a request while logs open");
    });
  }

  /** Like `whenCommitted`, for those of the partitions that this broker leads. */
  whenVisible(refs: readonly PartitionRef[]): SyncPromise<void> | null {
    const found = refs.map((ref) => this.replicas.findLeader(ref));
    return this.whenCommitted(found.flatMap((one) => (one.ok ? one.replica : [])));
  }

  /** Waits until the high watermarks include what has been acknowledged so far. Null if no wait is required. */
  whenCommitted(replicas: readonly Replica[]): SyncPromise<void> | null {
    const awaited = replicas.flatMap((replica): Awaited | [] => {
      const end = unsyncedAcknowledgedEnd(replica);
      return end === null || this.#stalledAt.get(replica) === replica.highWatermark ? [] : { replica, end };
    });
    if (awaited.length === 0) return null;
    const isPending = ({ replica, end }: Awaited) =>
      replica.highWatermark < end && unsyncedAcknowledgedEnd(replica) !== null;
    return this.waiting.until<void>({
      tryComplete: () => (awaited.some(isPending) ? null : undefined),
      onExpiration: () => {
        for (const { replica } of awaited.filter(isPending)) this.#stalledAt.set(replica, replica.highWatermark);
      },
      awaited,
      timeoutMs: HOLD_MS.commit,
    });
  }
}

/**
 * The end of the records acknowledged with acks=1, if only this leader's fsync keeps them above the high watermark.
 * Kafka has committed such records by the time it responds. Otherwise null: it also waits for followers, and commits
 * nothing below min.insync.replicas.
 */
export function unsyncedAcknowledgedEnd({ role }: Replica): number | null {
  if (role.name !== "leader") return null;
  const { acknowledgedEnd, highWatermark, isr, minIsr, proposed, joining } = role.view;
  const isAlone = isr.length === 1 && proposed === null && joining.length === 0;
  return acknowledgedEnd > highWatermark && isAlone && minIsr <= 1 ? acknowledgedEnd : null;
}
