/**
 * Finds and ends hanging transactions. A transaction stays open in a partition for ever if its marker is lost, by an unclean election or with a disk, and consumers with
 * read_committed never get past it. So partition leaders look for transactions that stay open, and ask the coordinators about them. Where none is ongoing, the leader writes the
 * marker again: a commit if the coordinator still knows that the transaction was committed, else an abort, since it may be incomplete.
 */
import { boundedDelayMs } from "../../platform/base/bounded-delay.js";
import type { NodeId } from "../../platform/base/ids.js";
import type { Coordination } from "../../controller/coordination/coordination.js";
import type { World } from "../../platform/world/world.js";
import type { OpenTransaction } from "../replication/leader/open-transactions.js";
import type { ReplicaManager } from "../replication/replica-manager.js";
import type { Outcome, Unavailable } from "../shards/runtime.js";
import { TRANSACTIONS_TOPIC } from "./transactions-topic.js";
import type { DescribeError, ListedTransaction, TransactionDescription, TransactionFilter } from "./requests.js";

/** A transaction as its coordinator describes it. */
export type KnownTransaction = Omit<TransactionDescription, "timeoutMs">;

export interface CoordinatorLinks {
  /** Transactions of these producers that the broker `at` coordinates; null if it could not answer for all its partitions. */
  findTransactions(at: NodeId, producerIds: readonly bigint[]): Promise<readonly KnownTransaction[] | null>;
}

/** Younger transactions are taken for ongoing, and not asked about. */
const OPEN_LONG_MS = 60_000;
const INTERVAL_LEAST_MS = 10;
const CONFIRM_MS = 5_000;
/** Asked about in one round. */
const PRODUCERS_MAX = 1_000;

export type Resolution = "goes-on" | "commit" | "abort";

/**
 * What to do with a transaction that is open in a partition.
 *
 * @param known transactions, from all coordinators
 * @param verified partitions are verified before the first write (KIP-890), so that no record can come after the end of its transaction
 */
export function resolve(open: OpenTransaction, known: readonly KnownTransaction[], verified = true): Resolution {
  const one = known.find(({ producerId }) => producerId === open.producerId);
  if (one === undefined) return "abort";
  const { state, producerEpoch, startedMs, partitions } = one;
  const takesPart = partitions.some(({ topic, partition }) => topic === open.topic && partition === open.partition);
  switch (state) {
    case "Ongoing":
      return takesPart && producerEpoch === open.producerEpoch ? "goes-on" : "abort";
    case "PrepareCommit":
    case "PrepareAbort":
      return takesPart ? "goes-on" : "abort"; // its marker is being written
    case "CompleteCommit":
      // The epoch was bumped by the end of this very transaction. Any other epoch belongs to another one.
      if (producerEpoch === open.producerEpoch + 1) return "commit";
      // Without a bump, this may be the epoch of a later transaction, which then began after the last record of this one.
      return producerEpoch === open.producerEpoch && startedMs <= open.lastTimestampMs && verified ? "commit" : "abort";
    default:
      return "abort";
  }
}

interface Seen {
  readonly atMs: number;
  readonly patienceMs: number;
}

/** What this asks of the transaction coordinator on this broker. */
interface TransactionLookup {
  list(filter: TransactionFilter): Promise<Outcome<readonly ListedTransaction[], Unavailable>>;
  describe(transactionalId: string): Promise<Outcome<TransactionDescription | null, DescribeError>>;
}

export class HangingTransactions {
  /** Open transactions: when each was first seen or last asked about, and how long to wait before the next time. */
  #since: ReadonlyMap<string, Seen> = new Map();
  /** Not ongoing by the last round. They are confirmed by a second one: a broker that has just become coordinator may have known less. */
  #suspects: ReadonlyMap<string, Resolution> = new Map();
  #closed = false;

  constructor(
    readonly world: World,
    readonly parts: {
      readonly nodeId: NodeId;
      readonly replicas: Pick<ReplicaManager, "openTransactions" | "endTransaction">;
      readonly coordination: Coordination;
      readonly settings: { number(name: string): number; flag(name: string): boolean };
      readonly links: CoordinatorLinks;
    },
    readonly transactions: TransactionLookup,
  ) {
    world.own(this.#run(), "hanging transactions");
  }

  close(): void {
    this.#closed = true;
  }

  async #run(): Promise<void> {
    const { settings } = this.parts;
    const intervalMs = boundedDelayMs(
      settings.number("transaction.abort.timed.out.transaction.cleanup.interval.ms"),
      INTERVAL_LEAST_MS,
    );
    const patienceMs = Math.min(OPEN_LONG_MS, settings.number("transaction.max.timeout.ms"));
    while (!this.#closed) {
      await this.world.clock.sleep(intervalMs);
      const long = this.#openLong(patienceMs);
      if (long.length > 0) await this.#check(long);
    }
  }

  /** Transactions that have been open here for long, with a growing interval between two questions about the same. */
  #openLong(patienceMs: number): readonly OpenTransaction[] {
    const nowMs = this.world.clock.nowMs();
    const since = new Map<string, Seen>();
    const long: OpenTransaction[] = [];
    for (const open of this.parts.replicas.openTransactions()) {
      const key = keyOf(open);
      const known = this.#since.get(key) ?? { atMs: nowMs, patienceMs };
      const isDue = long.length < PRODUCERS_MAX && (this.#suspects.has(key) || nowMs - known.atMs >= known.patienceMs);
      if (isDue) long.push(open);
      since.set(key, isDue ? { atMs: nowMs, patienceMs: 2 * known.patienceMs } : known);
    }
    this.#since = since;
    return long;
  }

  async #check(long: readonly OpenTransaction[]): Promise<void> {
    const known = await this.#askAll([...new Set(long.map(({ producerId }) => producerId))]);
    if (known === null || this.#closed) return;
    const verified = this.parts.settings.flag("transaction.partition.verification.enable");
    const stillOpen = new Set([...this.parts.replicas.openTransactions()].map(keyOf));
    const suspects = new Map<string, Resolution>();
    for (const open of long) {
      const [fate, key] = [resolve(open, known, verified), keyOf(open)];
      if (fate === "goes-on" || !stillOpen.has(key)) continue;
      if (this.#suspects.get(key) === fate) this.world.own(this.#end(open, fate), "ending a hanging transaction");
      else suspects.set(key, fate);
    }
    this.#suspects = suspects;
  }

  async #end(open: OpenTransaction, fate: "commit" | "abort"): Promise<void> {
    const { topic, partition, producerId, producerEpoch, coordinatorEpoch, openSince } = open;
    const end = {
      producerId,
      producerEpoch,
      commit: fate === "commit",
      coordinatorEpoch: Math.max(0, coordinatorEpoch),
      epochRises: false,
    };
    const error = await this.parts.replicas.endTransaction({ topic, partition }, end);
    this.world.logger.warn(
      { topic, partition, producerId: String(producerId), producerEpoch, openSince, fate, error },
      "hanging transaction: rewrote its lost transaction marker",
    );
  }

  /** Null unless the leaders of all partitions of the transactions topic have answered. */
  async #askAll(producerIds: readonly bigint[]): Promise<readonly KnownTransaction[] | null> {
    const before = this.#leaders();
    if (before === null) return null;
    const answers = await Promise.all(
      [...new Set(before.map(({ leader }) => leader))].map((leader) =>
        leader === this.parts.nodeId
          ? this.#askHere(producerIds)
          : this.parts.links.findTransactions(leader, producerIds),
      ),
    );
    // If a partition has moved meanwhile, neither its old leader nor its new one may have reported it.
    if (!(await this.parts.coordination.confirmLease(CONFIRM_MS))) return null;
    const after = this.#leaders();
    if (after === null || after.some(({ epoch }, i) => epoch !== before[i]?.epoch)) return null;
    const known: KnownTransaction[] = [];
    for (const reply of answers) {
      if (reply === null) return null;
      known.push(...reply);
    }
    return known;
  }

  async #askHere(producerIds: readonly bigint[]): Promise<readonly KnownTransaction[] | null> {
    const listed = await this.transactions.list({ states: [], producerIds, longerThanMs: -1 });
    if (!listed.ok) return null;
    const known: KnownTransaction[] = [];
    for (const { transactionalId } of listed.value) {
      const described = await this.transactions.describe(transactionalId);
      if (!described.ok) return null;
      if (described.value !== null) known.push(described.value);
    }
    return known;
  }

  /** Null while a partition has no leader. */
  #leaders(): readonly { readonly leader: NodeId; readonly epoch: number }[] | null {
    const topic = this.parts.coordination.image.topic(TRANSACTIONS_TOPIC);
    const leaders: { leader: NodeId; epoch: number }[] = [];
    for (let i = 0; i < (topic?.partitionCount ?? 0); i++) {
      const partition = topic?.partition(i) ?? null;
      if (partition === null || partition.leader === null) return null;
      leaders.push({ leader: partition.leader, epoch: partition.leaderEpoch });
    }
    return leaders;
  }
}

function keyOf({ topic, partition, producerId, producerEpoch, openSince }: OpenTransaction): string {
  return `${topic} ${partition} ${producerId} ${producerEpoch} ${openSince}`;
}
