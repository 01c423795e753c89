/**
 * Decodes the disk and network I/O of a run. One observer passes it on to the probes:
 *
 *     disks ────▶ raft (entries, votes, snapshots) ──▶ committed ──▶ metadata (records, images)
 *             └─▶ logs (batches of each replica) ◀── high watermarks ── brokers (inspect)
 *     network ──▶ raft (votes, leaders, commit)
 *             ├─▶ controllers (ISR changes, feed)
 *             └─▶ clients (acknowledgements, fetched batches)
 *
 * With ZooKeeper, the committed metadata comes from the controllers (zookeeper-metadata-probe.ts).
 */
import { METHOD as RAFT } from "../../../controller/raft/wire.js";
import type { FileContent, SyncSnapshot } from "../../sim-host/file-content.js";
import type { Observer, DiskIdentity, ObservedLife, ObservedConnection } from "../../sim-host/io-observer.js";
import { type SimNode, BROKER_PORT } from "../cluster/node.js";
import type { Run } from "../run-types.js";
import { AllowedLosses } from "./allowed-losses.js";
import { BrokerProbe } from "./broker-probe.js";
import { ClientProbe } from "./client-probe.js";
import { DamagedObjects } from "./damaged-objects.js";
import { ControllerProbe } from "./controller-probe.js";
import { ZooKeeperMetadataProbe } from "./zookeeper-metadata-probe.js";
import { type FailedSync, FailedSyncs } from "./failed-syncs.js";
import { InjectedFaults } from "./injected-faults.js";
import { LogProbe } from "./log-probe.js";
import { MetadataProbe } from "./metadata-probe.js";
import { isHello, isPreVote } from "./decode-raft-message.js";
import { RaftProbe } from "./raft-probe.js";
import { RaftNode } from "./raft-files-probe.js";
import { DiskSpaceProbe } from "./disk-space-probe.js";
import { isJournal } from "./journal-probe.js";
import { EligibleReplicas } from "./eligible-replicas.js";
import { EventListeners } from "./event-listeners.js";
import { ShareProbe } from "./share-probe.js";
import { TierProbe } from "./tier-probe.js";
import { TransactionProbe } from "./transaction-probe.js";
import type { Uncommitted } from "./uncommitted-metadata.js";

interface Watched {
  readonly node: SimNode;
  readonly raft: RaftNode;
  readonly quorumDirectory: string;
}

export type Probes = ReturnType<typeof bareProbes> & {
  readonly diskSpace: DiskSpaceProbe;
  readonly injected: InjectedFaults;
  readonly eligible: EligibleReplicas;
  readonly tiers: TierProbe;
  readonly damagedObjects: DamagedObjects;
};

/** Probes without an observer, for tests that feed them directly. */
export function bareProbes(coordination: "raft" | "zookeeper" = "raft") {
  const metadata = new MetadataProbe();
  const logs = new LogProbe(
    (topic) =>
      metadata.image.config("topic", topic).get("cleanup.policy")?.includes("compact") ?? topic.startsWith("__"),
    (topic) => metadata.image.topic(topic)?.id,
  );
  const raft = new RaftProbe();
  /** Unused with a Raft quorum. */
  const decisions = new ZooKeeperMetadataProbe(metadata);
  const uncommitted: Uncommitted = coordination === "raft" ? raft : decisions;
  const controllers = new ControllerProbe();
  const shares = new ShareProbe(logs);
  const onSyncFailed = new EventListeners<FailedSync>();
  raft.onCommitted.on((fact) => metadata.committed(fact));
  return {
    raft,
    metadata,
    decisions,
    uncommitted,
    logs,
    controllers,
    onSyncFailed,
    brokers: new BrokerProbe(logs),
    transactions: new TransactionProbe(logs),
    shares,
    clients: new ClientProbe(shares),
    failedSyncs: new FailedSyncs(onSyncFailed, controllers, metadata),
    /** Recovery removed a torn tail from a log. */
    onTailCut: new EventListeners<"quorum" | "partition">(),
    /** Any message between roles, after the other probes have seen it. */
    onSent: new EventListeners<{ readonly node: number; readonly life: ObservedLife }>(),
    /** Whether a topic does not wait for fsync. */
    isNonDurable: (topic: string) => metadata.image.config("topic", topic).get("kontiki.acks.durable") === "false",
  };
}

/** Feeds the probes of a run. Create it before the nodes start. */
export class ProbeObserver implements Observer {
  readonly probes: Probes;
  readonly #byDisk = new Map<DiskIdentity, Watched>();
  readonly #byName = new Map<string, Watched>();
  /** Nodes whose brokers have sent a response since the last event. */
  readonly #touched = new Set<SimNode>();
  /**
   * The nodes that have created, renamed or removed a file in this event. A leader can advance its high watermark
   * without sending anything, and then compact, delete or checkpoint up to it.
   */
  readonly #changedFiles = new Set<SimNode>();

  /** @param onError receives exceptions of probes and checkers, which must not reach the node whose call is observed */
  constructor(
    private readonly run: Run,
    private readonly onError: (error: unknown) => void,
  ) {
    const bare = bareProbes(run.plan.coordination);
    const tiers = new TierProbe(run.sim.bucket, bare.metadata, bare.logs);
    const injected = new InjectedFaults(run, bare);
    const eligible = new EligibleReplicas(run, { ...bare, injected });
    run.canElect = (partition, nodes) => eligible.reasonToElect(partition, (id) => nodes.includes(id)) !== null;
    this.probes = {
      ...bare,
      diskSpace: new DiskSpaceProbe(run, bare.raft),
      injected,
      eligible,
      tiers,
      damagedObjects: new DamagedObjects(run, { ...bare, tiers }),
    };
    const { raft, logs, controllers } = this.probes;
    if (run.damaged !== undefined) logs.watchDamage(run.damaged);
    for (const node of run.cluster.nodes) {
      const { disk, name } = node.machine;
      const { quorumDirectory } = node;
      const raftNode = new RaftNode(node.id, quorumDirectory, disk, raft.facts, raft);
      raft.addNode(raftNode);
      logs.addNode(node.id, disk, node.logDirs, () => node.offlineLogDirs);
      const watched: Watched = { node, raft: raftNode, quorumDirectory };
      this.#byDisk.set(disk, watched);
      this.#byName.set(name, watched);
    }
    controllers.onFed.on(({ by, position }) => {
      const node = raft.nodes.get(by);
      if (node !== undefined) raft.fedUpTo(node, position);
    });
    this.probes.clients.onUncleanAsked.on(() => void (controllers.uncleanAsked = true));
    this.probes.onSyncFailed.on(({ node }) => run.excuse?.("failed-fsync", node));
    new AllowedLosses(run, this.probes);
    this.probes.brokers.onMark.on(({ replica: { facts } }) => run.highestStarts.set(facts.name, facts.start));
    logs.onFirstWritten.on(({ replica }) => {
      if (!this.probes.isNonDurable(replica.facts.topic)) return;
      replica.facts.nonDurable = true;
      run.excuse?.("non-durable-topic", replica.facts.name);
    });
    run.sim.scheduler.observer = this;
  }

  /** Called after each event: reads the state of controllers on ZooKeeper, and of brokers that have acted. */
  afterEvent(): void {
    const { cluster } = this.run;
    this.probes.diskSpace.observe();
    if (cluster.ensemble.length > 0) this.probes.decisions.observe(cluster.nodes);
    for (const node of this.#touched) {
      if (node.isUp) this.probes.brokers.observe(node);
      else this.probes.brokers.missed(node);
    }
    for (const node of this.#changedFiles) if (!this.#touched.has(node)) this.probes.brokers.observe(node);
    if (this.#touched.size > 0) this.#touched.clear();
    if (this.#changedFiles.size > 0) this.#changedFiles.clear();
    this.probes.damagedObjects.observe();
  }

  scanAll(): void {
    for (const node of this.run.cluster.nodes) this.probes.brokers.observe(node);
    this.probes.injected.settle();
  }

  // ---- disks

  written(disk: DiskIdentity, path: string, file: FileContent, position: number): void {
    this.#at(disk, ({ raft, node }) => {
      if (!isJournal(path)) (this.probes.logs.tracked.get(file) ?? raft).wrote(file, position);
      else if (position === 0) this.probes.logs.journalsOf(node.id)?.drop(path);
    });
  }

  dropped(disk: DiskIdentity, file: FileContent): void {
    this.#at(disk, () => this.probes.logs.tracked.get(file)?.dropped(file));
  }

  truncated(disk: DiskIdentity, _path: string, file: FileContent): void {
    this.#at(disk, ({ raft, node }) => {
      const replica = this.probes.logs.tracked.get(file);
      if (replica !== undefined && node.current?.broker === null) this.probes.injected.noteTorn(node.id, replica.facts);
      if ((replica ?? raft).truncated(file)) this.probes.onTailCut.emit(replica === undefined ? "quorum" : "partition");
    });
  }

  synced(disk: DiskIdentity, path: string, file: FileContent, snapshot: SyncSnapshot): void {
    this.#at(disk, ({ raft, node }) => {
      if (!isJournal(path)) (this.probes.logs.tracked.get(file) ?? raft).synced(file, snapshot);
      else this.probes.logs.journalsOf(node.id)?.read(path);
    });
  }

  syncFailed(disk: DiskIdentity, path: string, life: ObservedLife): void {
    this.#at(disk, ({ node }) => this.probes.onSyncFailed.emit({ node: node.id, life, path }));
  }

  named(disk: DiskIdentity, path: string): void {
    this.#at(disk, ({ raft, node, quorumDirectory }) => {
      if (path.startsWith(quorumDirectory)) return raft.named();
      this.probes.logs.named(node.id, path);
      this.#changedFiles.add(node);
    });
  }

  namesSynced(disk: DiskIdentity): void {
    this.#at(disk, ({ raft, node }) => {
      raft.namesSynced();
      this.probes.logs.namesSynced(node.id);
    });
  }

  invalidated(disk: DiskIdentity): void {
    this.#at(disk, ({ raft, node: { id } }) => {
      raft.reread();
      this.probes.logs.reread(id);
      // Recovery keeps a hole instead of truncating the log.
      for (const { isTorn, facts } of this.probes.logs.replicasOf(id))
        if (isTorn) this.probes.injected.noteTorn(id, facts);
      this.probes.raft.onDiskInvalidated.emit(raft);
    });
  }

  remounted(disk: DiskIdentity, path: string, volume: "same" | "empty"): void {
    this.#at(disk, ({ node: { id } }) => {
      if (volume === "empty") {
        this.probes.logs.lose(id, path);
        this.probes.failedSyncs.replaced(id, path);
      }
      this.probes.logs.reread(id, path);
    });
  }

  // ---- network

  sent(life: ObservedLife, from: string, to: string, method: string, message: Uint8Array): void {
    this.#guarded(() => {
      const sender = this.#byName.get(from);
      const receiver = to === "127.0.0.1" ? sender : this.#byName.get(to);
      if (sender === undefined || receiver === undefined) return;
      if (method === RAFT) this.probes.raft.sent(sender.raft, receiver.node.id, message);
      else this.probes.controllers.sent(sender.node.id, receiver.node.id, method, message);
      this.probes.onSent.emit({ node: sender.node.id, life });
    });
  }

  arrived(from: string, to: string, method: string, message: Uint8Array): void {
    if (method !== RAFT || isHello(message)) return;
    const sender = this.#byName.get(from);
    const receiver = this.#byName.get(to);
    if (sender !== undefined && receiver !== undefined)
      this.#guarded(() =>
        this.probes.raft.onArrived.emit({ from: sender.node.id, to: receiver.node.id, isPreVote: isPreVote(message) }),
      );
  }

  wrote(connection: ObservedConnection, bytes: Uint8Array): void {
    this.#guarded(() => {
      const watched = this.#served(connection);
      if (watched === null) return;
      this.#touched.add(watched.node);
      if (!this.#isBroker(connection)) this.probes.clients.wrote(watched.node.id, connection, bytes);
    });
  }

  delivered(connection: ObservedConnection, bytes: Uint8Array): void {
    this.#guarded(() => {
      const watched = this.#served(connection);
      if (watched !== null && !this.#isBroker(connection))
        this.probes.clients.delivered(watched.node.id, connection, bytes);
    });
  }

  /** The broker of this end of a connection; null for the client's end. */
  #served(connection: ObservedConnection): Watched | null {
    return connection.local.port === BROKER_PORT ? (this.#byName.get(connection.local.host) ?? null) : null;
  }

  #isBroker(connection: ObservedConnection): boolean {
    return connection.remote.host === "127.0.0.1" || this.#byName.has(connection.remote.host);
  }

  #at(disk: DiskIdentity, act: (watched: Watched) => void): void {
    const watched = this.#byDisk.get(disk);
    if (watched !== undefined) this.#guarded(() => act(watched));
  }

  #guarded(act: () => void): void {
    try {
      act();
    } catch (error) {
      this.onError(error);
    }
  }
}
