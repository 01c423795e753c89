/**
 * Finds and ends hanging transactions. If a marker is lost through an unclean election or a disk failure, the
 * transaction stays open in that partition forever and blocks read_committed consumers. Partition leaders therefore
 * query the coordinators about long-running transactions. If one is no longer ongoing, the leader rewrites its marker:
 * a commit if the coordinator still knows that it was committed, and otherwise an abort, because it may be incomplete.
 */
import { boundedDelayMs } from "../../platform/base/clamp-timer-delay.js";
import type { NodeId } from "../../platform/base/branded-id-types.js";
import type { Coordination } from "../../controller/coordination/broker-facing-interface.js";
import type { World } from "../../platform/world/world.js";
import type { OpenTransaction } from "../replication/leader/open-transactions.js";
import type { ReplicaManager } from "../replication/replica-manager.js";
import type { Outcome, Unavailable } from "../shards/coordinator-runtime.js";
import type { SettingsReader } from "../../controller/metadata/broker-settings.js";
import { TRANSACTIONS_TOPIC } from "./transactions-topic.js";
import type { DescribeError, ListedTransaction, TransactionDescription, TransactionFilter } from "./requests.js";

/** A transaction as its coordinator describes it. */
export type KnownTransaction = Omit<TransactionDescription, "timeoutMs">;

export interface CoordinatorLinks {
  /**
   * Returns these producers' transactions on the coordinator `at`, or null unless the result covers all its partitions.
   */
  findTransactions(at: NodeId, producerIds: readonly bigint[]): Promise<readonly KnownTransaction[] | null>;
}

/** Transactions younger than this are assumed to be ongoing, and are not checked. */
const OPEN_LONG_MS = 60_000;
const INTERVAL_MIN_MS = 10;
const CONFIRM_MS = 5_000;
/** The maximum number of transactions to check in one round. */
const PRODUCERS_MAX = 1_000;

export type Resolution = "goes-on" | "commit" | "abort";

/**
 * Decides whether a transaction that is open in a partition is still ongoing, or needs a commit or abort marker.
 *
 * @param known the transactions that the coordinators reported
 * @param verified whether partition verification (KIP-890) is enabled, so that no record can follow the end of its
 *   transaction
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
      // Without a bump, this may be the epoch of a later transaction, which then began after the last record of this
      // one.
      return producerEpoch === open.producerEpoch && startedMs <= open.lastTimestampMs && verified ? "commit" : "abort";
    default:
      return "abort";
  }
}

interface Seen {
  readonly atMs: number;
  readonly checkDelayMs: number;
}

/** The required methods of the local transaction coordinator. */
interface TransactionLookup {
  list(filter: TransactionFilter): Promise<Outcome<readonly ListedTransaction[], Unavailable>>;
  describe(transactionalId: string): Promise<Outcome<TransactionDescription | null, DescribeError>>;
}

export class HangingTransactions {
  /** For each open transaction, when it was first seen or last checked, and the delay until its next check. */
  #since: ReadonlyMap<string, Seen> = new Map();
  /**
   * Transactions that appeared to be hanging in the last round. A second round must confirm this, because a new
   * coordinator may have had incomplete state.
   */
  #suspects: ReadonlyMap<string, Resolution> = new Map();
  #closed = false;

  constructor(
    readonly world: World,
    readonly parts: {
      readonly nodeId: NodeId;
      readonly replicas: Pick<ReplicaManager, "openTransactions" | "endTransaction">;
      readonly coordination: Coordination;
      readonly settings: SettingsReader<"number" | "flag">;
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
      INTERVAL_MIN_MS,
    );
    const checkDelayMs = Math.min(OPEN_LONG_MS, settings.number("transaction.max.timeout.ms"));
    while (!this.#closed) {
      await this.world.clock.sleep(intervalMs);
      const long = this.#openLong(checkDelayMs);
      if (long.length > 0) await this.#check(long);
    }
  }

  /**
   * Returns the long-running transactions that are due for a check. A transaction's check interval doubles each time.
   */
  #openLong(checkDelayMs: number): readonly OpenTransaction[] {
    const nowMs = this.world.clock.nowMs();
    const since = new Map<string, Seen>();
    const long: OpenTransaction[] = [];
    for (const open of this.parts.replicas.openTransactions()) {
      const key = keyOf(open);
      const known = this.#since.get(key) ?? { atMs: nowMs, checkDelayMs };
      const isDue =
        long.length < PRODUCERS_MAX && (this.#suspects.has(key) || nowMs - known.atMs >= known.checkDelayMs);
      if (isDue) long.push(open);
      since.set(key, isDue ? { atMs: nowMs, checkDelayMs: 2 * known.checkDelayMs } : known);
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

  /** Queries all transaction coordinators. Returns null unless every partition's leader responded. */
  async #askAll(producerIds: readonly bigint[]): Promise<readonly KnownTransaction[] | null> {
    const before = this.#leaders();
    if (before === null) return null;
    const responses = await Promise.all(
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
    for (const reply of responses) {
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
