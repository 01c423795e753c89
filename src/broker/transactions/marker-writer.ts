/**
 * Writes the markers that end a transaction to each of its partitions. Each write is retried until it succeeds, while
 * the leader moves or is missing. Partitions of deleted topics are skipped.
 */
import { backoffMs } from "../../platform/base/backoff.js";
import { CoalescedTask } from "../../platform/base/coalesced-task.js";
import type { NodeId } from "../../platform/base/branded-id-types.js";
import type { Coordination } from "../../controller/coordination/broker-facing-interface.js";
import type { ErrorName } from "../../protocol/wire/errors.js";
import type { World } from "../../platform/world/world.js";
import type { TransactionEnd } from "../log/partition-log.js";
import type { ReplicaManager } from "../replication/replica-manager.js";
import { eachPartition, type TopicPartition, type Partitions } from "./transaction.js";

/** The end of a transaction, for all its partitions. */
export interface EndedTransaction extends TransactionEnd {
  readonly transactionalId: string;
  readonly partitions: Partitions;
}

/** Requests to other brokers. */
export interface MarkerLinks {
  /** WriteTxnMarkers to the partition's leader; NETWORK_EXCEPTION where the outcome is unknown. */
  writeMarker(to: NodeId, where: TopicPartition, end: TransactionEnd): Promise<ErrorName>;
}

const BACKOFF = { firstMs: 20, maxMs: 1_000 };
/** Failed attempts before a line is logged. */
const LOG_AFTER_TRIES = 20;
const CONFIRM_MS = 5_000;

export class MarkerWriter {
  readonly #upToDate: CoalescedTask<boolean>;
  #closed = false;

  constructor(
    readonly world: World,
    readonly parts: {
      readonly nodeId: NodeId;
      readonly coordination: Coordination;
      readonly replicas: Pick<ReplicaManager, "endTransaction">;
      readonly links: MarkerLinks;
    },
  ) {
    this.#upToDate = new CoalescedTask(() => parts.coordination.confirmLease(CONFIRM_MS));
  }

  /**
   * Resolves once all markers are written.
   * @param goesOn checked before each attempt: another broker may be the coordinator by now
   */
  async write(ended: EndedTransaction, goesOn: () => boolean): Promise<void> {
    const { transactionalId, partitions, ...end } = ended;
    await Promise.all(
      [...eachPartition(partitions)].map((where) => this.#writeMarker(where, end, transactionalId, goesOn)),
    );
  }

  close(): void {
    this.#closed = true;
  }

  async #writeMarker(where: TopicPartition, end: TransactionEnd, transactionalId: string, goesOn: () => boolean) {
    for (let tries = 1; goesOn() && !this.#closed; tries++) {
      const error = await this.#tryWrite(where, end);
      // INVALID_PRODUCER_EPOCH means that a later epoch has written, so an earlier attempt succeeded but its response
      // was lost.
      if (error === "NONE" || error === "INVALID_PRODUCER_EPOCH") return;
      if (tries === LOG_AFTER_TRIES)
        this.world.logger.warn(
          { transactionalId, ...where, error },
          "transaction marker could not be written yet: read_committed consumers are blocked on this partition",
        );
      await this.world.clock.sleep(backoffMs(tries - 1, BACKOFF, this.world.random.fraction()));
    }
  }

  async #tryWrite(where: TopicPartition, end: TransactionEnd): Promise<ErrorName> {
    const { nodeId, coordination, replicas, links } = this.parts;
    const exists = () => (coordination.image.topic(where.topic)?.partition(where.partition) ?? null) !== null;
    // The local metadata may be stale, so confirm it before treating the topic as deleted.
    if (!exists()) return (await this.#upToDate.run()) && !exists() ? "NONE" : "UNKNOWN_TOPIC_OR_PARTITION";
    const leader = coordination.image.topic(where.topic)?.partition(where.partition)?.leader ?? null;
    if (leader === null) return "LEADER_NOT_AVAILABLE";
    return leader === nodeId ? await replicas.endTransaction(where, end) : await links.writeMarker(leader, where, end);
  }
}
