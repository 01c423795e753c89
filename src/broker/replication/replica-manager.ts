/**
 * Manages all leader and follower replicas on this broker: applies the metadata image, runs the fetchers, proposes ISR
 * changes, and serves API handlers and coordinators.
 *
 *   metadata image ──▶ ReplicaAssignments ──▶ LocalReplicas (logs)   FetcherManager (follower/)
 *   requests ────────▶ ReplicaManager ──▶ Appender, Reader and others in leader/
 */
import { assert } from "../../platform/base/assert.js";
import type { Epoch, NodeId, Uuid } from "../../platform/base/branded-id-types.js";
import type { Eventually } from "../../platform/base/sync-promise.js";
import type { Rejection } from "../../controller/coordination/admin-command-types.js";
import { unreachableMs } from "../../controller/coordination/peer-reports.js";
import type { ProducerState, TransactionEnd } from "../log/partition-log.js";
import type { ErrorName } from "../../protocol/wire/errors.js";
import type { World } from "../../platform/world/world.js";
import { ReplicaCompaction } from "./compaction/replica-compaction.js";
import { describeDirectories, type DirectoryDescription } from "./disks/describe-directories.js";
import type { Replaced } from "./disks/replica-disks.js";
import { fullBroker, diskFullMessage } from "./disks/low-space-write-rules.js";
import type { SlowDiskMonitor } from "./disks/slow-disk-monitor.js";
import { DiskPressure } from "./disk-pressure.js";
import { FetcherManager } from "./follower/fetcher-manager.js";
import { LeaderAppender, type Appended } from "./leader/leader-appender.js";
import { appendCopied, type CopyOutcome } from "./leader/append-cross-cluster-batches.js";
import { deleteRecords, type DeleteOptions, type DeleteOutcome } from "./leader/delete-records.js";
import {
  endOfEpoch,
  type EpochEnd,
  listOffset,
  followerStart,
  type ListOffsetOptions,
  type ListOffsetOutcome,
} from "./leader/offset-queries.js";
import { LogStartAligner } from "./leader/log-start-aligner.js";
import { IsrProposals } from "./leader/isr-proposals.js";
import { type LeaderLog, LedPartitionLog } from "./leader/led-partition-log.js";
import { openTransactions, type OpenTransaction } from "./leader/open-transactions.js";
import { LeaderReader } from "./leader/leader-reader.js";
import { LeadershipDrain } from "./leader/leadership-drain.js";
import { UNREACHABLE_MS } from "./leader/leadership-handover.js";
import { TailPusher, type TailFeedParts, type TailLink } from "./leader/tail-pusher.js";
import { TransactionGate } from "./leader/transaction-gate.js";
import type { FoundLeader } from "./found-leader.js";
import { LocalReplicas } from "./local-replicas.js";
import type { LogDirectories } from "./log-directories.js";
import { LogMoveQueue } from "./log-move-queue.js";
import { ReplicationMonitor } from "./replication-monitor.js";
import { Purgatory } from "./purgatory.js";
import { RackReads } from "./rack-reads.js";
import { ReplicaAssignments, type LeadershipListener } from "./replica-assignments.js";
import { countReplicas } from "./replica-counts.js";
import { ReplicaRepairs } from "./repair/replica-repairs.js";
import { ReplicaChangeNotifier } from "./replica-change-notifier.js";
import { keyOf, type Replica } from "./replica.js";
import type {
  FetchOutcome,
  FetchItem,
  FetchOptions,
  Outcome,
  PartitionRef,
  ProduceItem,
  ProduceOptions,
  ReplicasInspection,
} from "./request-types.js";
import { RequestHolds } from "./request-holds.js";
import { Scrubber } from "./scrub/scrubber.js";
import type { Traffic } from "./topic-client-traffic-counters.js";
import { FollowerThrottle, Throttle, type ThrottleParts } from "./throttle.js";
import type { TransactionVerifier } from "./transaction-verifier.js";
import type { ReplicaManagerParts } from "./replica-manager-dependencies.js";

const NO_TRANSACTIONS: TransactionVerifier = { verify: () => Promise.resolve("COORDINATOR_NOT_AVAILABLE") };

export class ReplicaManager {
  readonly purgatory: Purgatory;
  readonly holds: RequestHolds;
  /** Compacts the logs of compacted topics, and reports its progress. */
  readonly compaction: ReplicaCompaction;
  /** Moves replicas between the log directories. */
  readonly moves: LogMoveQueue;
  /** Frees disk space when it approaches the reserve. */
  readonly pressure: DiskPressure;
  readonly progress: ReplicationMonitor;
  /** Verifies the logs in the background. */
  readonly scrubber: Scrubber;
  readonly repairs: ReplicaRepairs;
  readonly #signal = new ReplicaChangeNotifier();
  readonly #replicas: LocalReplicas;
  readonly #fetchers: FetcherManager;
  readonly #proposals: IsrProposals;
  readonly #assignments: ReplicaAssignments;
  readonly #drain: LeadershipDrain;
  readonly #appender: LeaderAppender;
  readonly #reader: LeaderReader;
  readonly #feeding: TailFeedParts;
  readonly #enders = new Map<string, (partition: number, end: TransactionEnd) => Promise<ErrorName>>();
  #closed = false;

  constructor(
    readonly world: World,
    readonly parts: ReplicaManagerParts,
  ) {
    const { coordination, nodeId, settings } = parts;
    const signal = this.#signal;
    const throttle: ThrottleParts = {
      self: nodeId,
      image: () => coordination.image,
      nowMs: () => world.clock.nowMs(),
      settings,
    };
    this.purgatory = new Purgatory(world);
    this.#proposals = new IsrProposals(
      world,
      coordination,
      nodeId,
      () => settings.number("replica.lag.time.max.ms"),
      (id) => this.#fetchers.hasReached(id),
    );
    signal.onAny((replica) => {
      this.purgatory.onMove(replica);
      this.#proposals.onMove(replica);
    });
    this.#replicas = new LocalReplicas(world, parts, signal);
    this.holds = new RequestHolds(world, this.#replicas, this.purgatory, parts);
    this.compaction = new ReplicaCompaction(world, parts, () => this.held);
    signal.onAny((replica) => replica.rules.log.cleanupCompact && this.compaction.consider());
    this.pressure = new DiskPressure(world, {
      ...parts,
      replicas: this.#replicas,
      signal,
      compaction: this.compaction,
    });
    this.scrubber = new Scrubber(world, { ...parts, replicas: this.#replicas });
    this.#fetchers = new FetcherManager({
      ...parts,
      world,
      signal,
      throttle: new FollowerThrottle(throttle, coordination),
    });
    this.progress = new ReplicationMonitor(world, {
      replicas: () => this.held,
      image: () => coordination.image,
      incoming: () => this.#fetchers.incoming(),
    });
    this.#assignments = new ReplicaAssignments(world, parts, this.#replicas, this.#fetchers, this.#proposals);
    const { disks } = this.#assignments;
    this.moves = new LogMoveQueue(world, {
      ...parts,
      replicas: this.#replicas,
      image: () => coordination.image,
      isOffline: (topicId, partition) => disks.isOffline(topicId, partition),
      onMoved: (replica) => {
        disks.onReplicaSpaceChange(replica);
        disks.reports.check(replica);
      },
    });
    this.repairs = new ReplicaRepairs(world, parts, this.#replicas);
    this.#replicas.onOpened = (replica) => {
      this.moves.onOpened(replica);
      this.repairs.onOpened(replica);
    };
    this.#assignments.onAssigned = (replica, partition) => this.repairs.onAssigned(replica, partition);
    const gate = new TransactionGate(parts.verifier ?? NO_TRANSACTIONS, () =>
      settings.flag("transaction.partition.verification.enable"),
    );
    coordination.drainer = this.#drain = new LeadershipDrain(world, coordination, this.#replicas, this.purgatory);
    this.#appender = new LeaderAppender(world, this.#replicas, this.purgatory, gate, signal, parts, this.#drain);
    const registeredEpoch = (id: NodeId) => coordination.image.broker(id)?.epoch ?? null;
    this.#feeding = { world, replicas: this.#replicas, signal, directories: parts.directories, registeredEpoch };
    this.#reader = new LeaderReader(
      world,
      this.#replicas,
      this.purgatory,
      coordination,
      new Throttle("leader", throttle),
      parts.directories,
      new RackReads(world.clock, { ...parts, replicas: this.#replicas, fetchers: this.#fetchers }),
      this.holds,
      parts.tier,
    );
  }

  /**
   * Opens the logs on the disk before the broker registers, so that the registration reports lost ones. Then applies
   * the metadata.
   */
  async start(): Promise<void> {
    const { coordination } = this.parts;
    await this.moves.start();
    const lost = await this.#replicas.openLogs();
    if (lost.length > 0) {
      this.world.logger.error(
        { partitions: new Set(lost.map(({ topicId, partition }) => keyOf(topicId, partition))).size },
        "recovery found lost records: these replicas leave the ISR and are fetched again",
      );
      coordination.reportLost(lost);
    }
    this.progress.start();
    this.diskSpeeds.start();
    coordination.peers.own = () => ({ ...this.diskSpeeds.report(), unreachable: this.#fetchers.unreachable() });
    coordination.peers.onChange = () => {
      this.diskSpeeds.onPeerReports();
      this.#assignments.onPeerReports(this.unreachableFrom);
    };
    this.scrubber.load();
    const aligner = new LogStartAligner(this.world, this.parts, this.#signal);
    coordination.onImage((image, previous, changes) => {
      aligner.onImage();
      this.#assignments.onImage(image, previous, changes);
      if (this.#assignments.isRegistered) this.scrubber.start();
      if (changes.configs.size > 0) this.scrubber.reschedule();
    });
  }

  /** Appends a client's or coordinator's records to partitions that this broker leads. */
  produce(items: readonly ProduceItem[], options: ProduceOptions): Appended {
    return this.#appender.append(items, options);
  }

  /** The usual time of an fsync on this broker's slowest disk. */
  get syncMs(): number {
    let syncMs = 0;
    for (const { online } of this.parts.directories.slots)
      syncMs = Math.max(syncMs, online?.services.pacer.quietMs ?? 0);
    return syncMs;
  }

  /** Handles AppendCopied for one partition. */
  appendCopied(item: ProduceItem, timeoutMs: number): Promise<CopyOutcome> {
    const storageError = (message: string | null) =>
      ({ error: "KAFKA_STORAGE_ERROR", message, start: -1, end: -1 }) as const;
    const found = this.#replicas.findLeader(item.ref);
    const full = found.ok && item.records !== null ? fullBroker(found.replica) : null;
    if (full !== null) return Promise.resolve(storageError(diskFullMessage(full)));
    return this.#onDisk(found, appendCopied(item, timeoutMs, this.#replicas, this.purgatory), storageError(null));
  }

  /**
   * Reads the partitions in the given order within the KIP-74 size limits, and waits for `minBytes`. An error, a
   * divergence or a full response ends the wait. A follower's fetch offset is recorded as its durable end offset. The
   * caller resolves fetch sessions (broker/server/fetch/sessions.ts), and must call the result's `release` once its
   * bytes are sent or dropped.
   */
  read(items: readonly FetchItem[], options: FetchOptions): Eventually<FetchOutcome> {
    return this.#reader.read(items, options);
  }

  /** Like `read`, but always returns a promise. */
  async fetch(items: readonly FetchItem[], options: FetchOptions): Promise<FetchOutcome> {
    return await this.#reader.read(items, options);
  }

  /** Creates the leader's side of tail replication for a follower's connection. */
  feedTail(link: TailLink): TailPusher {
    return new TailPusher(this.#feeding, link);
  }

  /** Calls `onMove` whenever the replica's offsets or role change. @returns a function that unsubscribes */
  watch(topicId: Uuid, partition: number, onMove: () => void): () => void {
    return this.#signal.on(keyOf(topicId, partition), onMove);
  }

  /** Handles ListOffsets for one partition. */
  listOffset(which: PartitionRef, options: ListOffsetOptions): Promise<ListOffsetOutcome> {
    const found = this.#replicas.findLeader(which);
    const local =
      found.ok || found.topicId === null ? null : followerStart(this.replica(found.topicId, which.partition), options);
    if (local !== null) return Promise.resolve(local);
    return this.#onDisk(found, listOffset(this.world, found, options, this.parts.tier), {
      error: "KAFKA_STORAGE_ERROR",
    });
  }

  /** Handles OffsetForLeaderEpoch for one partition. */
  endOfEpoch(which: PartitionRef, options: { readonly currentEpoch: number; readonly epoch: number }): EpochEnd {
    return endOfEpoch(this.#replicas.findLeader(which), options);
  }

  /** Handles DeleteRecords: waits until every live replica has advanced its log start offset, or until the timeout. */
  deleteRecords(which: PartitionRef, options: DeleteOptions): Promise<DeleteOutcome> {
    const found = this.#replicas.findLeader(which);
    const deleting = deleteRecords(found, options, this.purgatory, this.parts.coordination, this.parts.tier);
    return this.#onDisk(found, deleting, { error: "KAFKA_STORAGE_ERROR", lowWatermark: -1n });
  }

  /** The outcome of work on a leader's log, or `failed` if its disk fails. */
  async #onDisk<T>(found: FoundLeader, work: Promise<T>, failed: T): Promise<T> {
    return found.ok ? ((await this.directories.attend(found.replica.log, work)) ?? failed) : await work;
  }

  get directories(): LogDirectories {
    return this.parts.directories;
  }

  get diskSpeeds(): SlowDiskMonitor {
    return this.#assignments.disks.speeds;
  }

  /** Brokers that have persistently failed to connect to this one. */
  get unreachableFrom(): readonly NodeId[] {
    const { coordination, nodeId } = this.parts;
    return (coordination.peers.relayed ?? []).flatMap((report) =>
      (unreachableMs(report, nodeId) ?? 0) >= UNREACHABLE_MS ? report.from : [],
    );
  }

  /** The number of local follower replicas that use tail replication instead of Fetch. */
  get tailingCount(): number {
    return this.#fetchers.tailing;
  }

  /** The number of replicas whose disk has failed. */
  get offlineCount(): number {
    return this.#assignments.disks.offlineCount;
  }

  /**
   * Describes each log directory and its logs, for DescribeLogDirs.
   * @param only restricts the result to these replicas, and omits stray logs
   */
  describeDirectories(only?: () => Iterable<Replica>): Promise<readonly DirectoryDescription[]> {
    return describeDirectories(this.directories, only ?? (() => this.held), { withStrays: only === undefined });
  }

  /** Replaces a failed disk with an empty one, and fetches its replicas again. */
  replaceDirectory(path: string): Promise<Replaced | Rejection> {
    return this.#assignments.disks.replace(path);
  }

  /** Calls a coordinator back when this broker becomes leader of one of `topic`'s partitions, or stops leading it. */
  onLeadership(topic: string, listener: LeadershipListener): void {
    this.#assignments.onLeadership(topic, listener);
  }

  /** The log of a partition led here, for coordinators. Null when not leading in that epoch. */
  leaderLog(topic: string, partition: number, epoch: Epoch, { spansEpochs = false } = {}): LeaderLog | null {
    const found = this.#replicas.findLeader({ topic, partition });
    return found.ok && found.replica.epoch === epoch
      ? new LedPartitionLog(
          this.world,
          found.replica,
          epoch,
          this.purgatory,
          this.parts.verifier ?? NO_TRANSACTIONS,
          this.directories,
          spansEpochs,
        )
      : null;
  }

  /**
   * Writes a transaction marker to a partition that this broker leads. Resolves once the marker is committed.
   * @param linkedMs the `World` clock time at which the marker's connection was opened. If this broker became leader
   *   later, the marker is rejected: another leader may have already written it, and the producer's next transaction
   *   may be open.
   */
  async endTransaction(
    which: PartitionRef,
    end: TransactionEnd,
    { linkedMs }: { readonly linkedMs: number } = { linkedMs: Infinity },
  ): Promise<ErrorName> {
    const found = this.#replicas.findLeader(which);
    if (!found.ok) return found.error;
    const { topic, partition, epoch, role } = found.replica;
    if (role.name !== "leader" || role.sinceMs >= linkedMs) return "NOT_LEADER_OR_FOLLOWER";
    const owner = this.#enders.get(topic);
    if (owner !== undefined) return await owner(partition, end);
    const written = this.leaderLog(topic, partition, epoch as Epoch)?.appendEnd(end);
    if (written === undefined) return "NOT_LEADER_OR_FOLLOWER";
    if (!written.ok) return written.error;
    return (await written.committed) ? "NONE" : "NOT_LEADER_OR_FOLLOWER";
  }

  /**
   * Routes this topic's transaction markers through its coordinators, because markers change their state. `write`
   * appends the marker (`LeaderLog.appendEnd`) and resolves like `endTransaction`.
   */
  onTransactionEnd(topic: string, write: (partition: number, end: TransactionEnd) => Promise<ErrorName>): void {
    this.#enders.set(topic, write);
  }

  /** Handles DescribeProducers for one partition, on its leader or a follower. */
  describeProducers(which: PartitionRef, max?: number): Outcome<readonly ProducerState[]> {
    const found = this.#replicas.findLeader(which);
    if (found.ok) return { ok: true, value: [...found.replica.log.producers.describe(max)] };
    const { image } = this.parts.coordination;
    const topicId = "topicId" in which ? which.topicId : image.topic(which.topic)?.id;
    const followed = topicId === undefined ? undefined : this.#replicas.get(keyOf(topicId, which.partition));
    return followed === undefined
      ? { ok: false, error: found.error }
      : { ok: true, value: [...followed.log.producers.describe(max)] };
  }

  /** The open transactions in all partitions led here. */
  openTransactions(): Iterable<OpenTransaction> {
    return openTransactions(this.held);
  }

  /** A live view: replicas may be added and removed during an iteration. */
  get held(): Iterable<Replica> {
    return this.#replicas.all;
  }

  get heldCount(): number {
    return this.#replicas.count;
  }

  replica(topicId: Uuid, partition: number): Replica | undefined {
    return this.#replicas.get(keyOf(topicId, partition));
  }

  /** Counts clients' traffic. */
  get traffic(): Traffic {
    return this.#replicas.traffic;
  }

  inspect(): ReplicasInspection {
    const { leaders, followers } = countReplicas(this.held);
    const partitions = [...this.held].map((replica) => replica.inspect());
    return { leaders, followers, partitions, waits: this.purgatory.count, fetchers: this.#fetchers.count };
  }

  /** Stops fetchers, writes checkpoints, closes logs. */
  async close(): Promise<void> {
    assert(!this.#closed, "closed once");
    this.#closed = true;
    this.progress.close();
    this.#proposals.close();
    this.#drain.close();
    this.#appender.close();
    this.#assignments.stop();
    for (const directory of this.directories.online) directory.stopWaiting();
    await this.#assignments.disks.close();
    await this.repairs.close();
    await this.moves.close();
    await this.pressure.close();
    await this.compaction.close();
    await this.scrubber.close();
    await this.#replicas.settle();
    this.#assignments.resign();
    await this.#replicas.close();
  }
}
