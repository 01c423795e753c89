/**
 * Implements `Quorum`. Until its disk belongs to a cluster, the node only tries to join or bootstrap one
 * (bootstrap.ts). After that, `CoreLoop` runs Raft, and this file manages pending calls, peer streams and membership
 * changes.
 */
import { assert, unreachable } from "../../platform/base/assert.js";
import type { NodeId } from "../../platform/base/branded-id-types.js";
import type { DiskLock } from "../../platform/world/disk.js";
import { RepeatingWarning } from "../../platform/world/repeating-warning.js";
import { Signal } from "../../platform/world/signal.js";
import type { World } from "../../platform/world/world.js";
import { Bootstrap } from "./bootstrap.js";
import type { Notice } from "./applier.js";
import { CoreLoop } from "./core-loop.js";
import { maySubmit } from "./core/leader.js";
import { mayChange } from "./core/membership.js";
import { timingOf, type Event, type Timing } from "./core/messages.js";
import { nextReplacement, withNewLearner } from "./core/voter-replacement.js";
import type { RaftState } from "./core/raft-state.js";
import { lockDisk, openDisk, type OpenedDisk, type DiskOptions } from "./store/open-metadata-directory.js";
import { raiseStarts, type Identity } from "./store/meta-properties.js";
import { QuorumDiskSpace } from "./store/quorum-disk-space.js";
import { PeerRegistry } from "./peer-registry.js";
import { logLeadership } from "./leadership-logging.js";
import { logNewLearner, logReplacement } from "./learner-logging.js";
import { encodeMembership } from "./membership-codec-and-majority.js";
import { LogMetrics } from "./log-metrics.js";
import { observeQuorum } from "./metrics.js";
import { PeerConnections } from "./peer-connections.js";
import type {
  ChangeResult,
  ExpectedPeer,
  Proposal,
  Quorum,
  QuorumConfig,
  QuorumInspection,
  QuorumStatus,
  ReadPoint,
  StateMachine,
  VoterChange,
} from "./quorum-interfaces.js";
import { memberReport } from "./member-state-report.js";
import { describeQuorum, idOf } from "./describe-quorum-status.js";
import { chooseSuccessor, UndialedLeader } from "./choose-successor.js";
import { memberKey, NO_MEMBERS, type Entry, type Index, type LogPoint } from "./types.js";
import type { MemberKey, Membership } from "./types.js";
import { IN_PROGRESS, nextMembership } from "./voter-change.js";
import { PendingChanges, PendingReads } from "./pending-requests.js";
import type { Hello } from "./wire.js";

const SNAPSHOT_ENTRIES = 20_000;
const SNAPSHOT_BYTES = 32 << 20;
const SEGMENT_BYTES = 8 << 20;

/**
 * Opens the disk, then joins, bootstraps or resumes a cluster. Resolves before there is a leader: `leadership` reports
 * it.
 * @throws IdentityError for a disk of another node
 */
export async function startQuorum(world: World, config: QuorumConfig, machine: StateMachine): Promise<Quorum> {
  const { directory, nodeId, segmentBytes = SEGMENT_BYTES } = config;
  const diskSpace = new QuorumDiskSpace(world, directory);
  const diskOptions = { directory, nodeId, segmentBytes, diskSpace };
  const timing = timingOf(config);
  assert(
    config.controllerAt !== undefined || config.peers.some((peer) => peer.id === config.nodeId),
    "this node is one of the expected peers",
  );
  const lock = await diskSpace.retryWhileFull(() => lockDisk(world, directory));
  await diskSpace.keepBallast();
  const opened = await openDisk(diskSpace.world, diskOptions);
  const driver = new Driver(world, config, machine, diskOptions, timing, opened.identity, lock);
  if (opened.store !== null) driver.open(opened);
  driver.begin();
  return driver;
}

class Driver implements Quorum {
  readonly #peers: PeerConnections;
  readonly #registry: PeerRegistry;
  /** Null before this node belongs to a cluster. */
  #core: CoreLoop | null = null;
  #identity: Identity;
  readonly #bootstrap: Bootstrap;

  #linkedAt = -1; // the log index of the membership that the peer connections reflect

  readonly #reads = new PendingReads();
  readonly #changes = new PendingChanges();
  readonly #counters = new LogMetrics();
  readonly #leaderChanged: Signal;
  readonly #leaderless: RepeatingWarning;
  readonly #undialed = new UndialedLeader();
  readonly #gone = new Set<MemberKey>();
  readonly report = () => memberReport(this.#core);
  readonly mayRenew = () => this.#core?.mayRenew() === true;
  readonly earlierRenewalMs = () => (this.#raft?.renewedUntilMs ?? Infinity) - this.world.clock.nowMs();
  #rejoining: Promise<void> | null = null;
  #closing = false;
  #closed = false;

  constructor(
    readonly world: World,
    readonly config: QuorumConfig,
    readonly machine: StateMachine,
    readonly diskOptions: DiskOptions & { readonly diskSpace: QuorumDiskSpace },
    readonly timing: Timing,
    identity: Identity,
    readonly lock: DiskLock,
  ) {
    this.#identity = identity;
    this.#leaderChanged = new Signal(world);
    this.#peers = new PeerConnections(world, {
      hello: () => this.#registry.hello(this.#identity),
      clusterId: () => this.#identity.clusterId,
      isExpected: (id) => this.#registry.mayConnect(id, this.#members ?? NO_MEMBERS),
      onHello: (hello) => this.#onHello(hello),
      onMessage: (from, message) => this.#event({ kind: "message", from, message }),
      onConnected: (peer) => {
        this.#gone.delete(peer);
        this.#event({ kind: "connected", peer });
      },
      onDisconnected: (peer, refused) => {
        if (refused) this.#gone.add(peer);
        this.#event({ kind: "disconnected", peer, refused });
      },
      onUnreached: () => this.#seekCluster(),
    });
    this.#registry = new PeerRegistry(config, (id) => this.#peers.isConnected(id));
    this.#bootstrap = new Bootstrap(diskOptions.diskSpace.world, diskOptions, config.peers, (...joined) =>
      this.#onJoined(...joined),
    );
    this.#leaderless = new RepeatingWarning(world.clock, () =>
      world.logger.warn({ detail: this.status().awaits }, "waiting for a leader of the metadata quorum"),
    );
    observeQuorum(world, {
      raft: () => this.#raft,
      applied: () => this.#core?.appliedIndex ?? 0,
      counters: this.#counters,
      traffic: this.#peers.traffic,
    });
  }

  open(opened: OpenedDisk): void {
    this.#identity = opened.identity;
    const { config, timing, machine } = this;
    const snapshotEvery = { entries: config.snapshotEntries ?? SNAPSHOT_ENTRIES, bytes: SNAPSHOT_BYTES };
    const self = this.#registry.self(opened.identity.directoryId);
    this.#core = new CoreLoop(
      this.world,
      self,
      opened,
      { timing, snapshotEvery, machine },
      {
        send: (to, message, heartbeat) => this.#peers.send(to, message, heartbeat),
        onStepped: () => this.#onStepped(),
        onApplied: (entry) => this.#onApplied(entry),
        onRestored: (point) => this.#onReached(point),
        onNotice: (notice) => this.#onNotice(notice),
      },
    );
  }

  begin(): void {
    this.#leaderless.begin();
    this.#link();
    this.#seekCluster();
    this.#core?.wake();
  }

  get #raft(): RaftState | null {
    return this.#core?.raft ?? null;
  }

  #event(event: Event): void {
    this.#core?.event(event);
  }

  // ---- Quorum interface

  propose(payload: Uint8Array): Proposal {
    const raft = this.#raft;
    if (this.#closing || raft === null || raft.role.name !== "leader" || raft.role.transfer !== null)
      return { ok: false, error: "not-leader", leader: idOf(raft?.leader ?? null) };
    if (this.#core?.isTermTold !== true || !maySubmit(raft, payload.length))
      return { ok: false, error: "busy", leader: this.config.nodeId };
    assert(!this.#core.isStepping, "no proposals from within a step");
    // Captured first, since a membership change may be appended immediately.
    const diskOptions = { index: raft.log.last.index + 1, term: raft.term };
    this.#event({ kind: "propose", entry: { kind: "data", payload } });
    return { ok: true, ...diskOptions };
  }

  readIndex(): Promise<ReadPoint> {
    if (this.#raft === null || this.#closed) return Promise.resolve({ ok: false });
    return new Promise((resolve) => this.#event({ kind: "read", id: this.#reads.add(resolve) }));
  }

  async changeVoters(change: VoterChange): Promise<ChangeResult> {
    const raft = this.#raft;
    if (raft === null || raft.role.name !== "leader")
      return { ok: false, error: "not-leader", message: "this node is not the quorum leader" };
    const next = nextMembership(raft, change, this.world.clock.nowMs());
    if (!next.ok) return next;
    const { term } = raft;
    const index = this.#proposeMembers(next.members);
    if (index === null) return { ok: false, error: "in-progress", message: IN_PROGRESS };
    return new Promise((resolve) => this.#changes.add(index, term, resolve));
  }

  /** @returns the change's index in the log; null if none is allowed now */
  #proposeMembers(members: Membership): Index | null {
    const raft = this.#raft;
    const payload = encodeMembership(members);
    if (raft === null || this.#closed || !mayChange(raft, members) || !maySubmit(raft, payload.length)) return null;
    const index = raft.log.last.index + 1;
    this.#event({ kind: "propose", entry: { kind: "members", payload } });
    return index;
  }

  async transferLeadership(to?: NodeId): Promise<boolean> {
    const raft = this.#raft;
    if (raft === null || raft.role.name !== "leader") return true;
    const successor = chooseSuccessor(raft, this.#peers, this.world.clock.nowMs(), to);
    if (to !== undefined && successor === null) return false;
    this.#event({ kind: "transfer", to: successor === null ? null : memberKey(successor) });
    const untilMs = this.world.clock.nowMs() + this.timing.electionMs;
    for (let leftMs = this.timing.electionMs; this.#leads && leftMs > 0; leftMs = untilMs - this.world.clock.nowMs())
      await this.#leaderChanged.wait(leftMs);
    return !this.#leads;
  }

  get #leads(): boolean {
    return this.#raft?.role.name === "leader";
  }

  async close(): Promise<void> {
    if (this.#closing) return;
    this.#closing = true;
    const raft = this.#raft;
    if (raft !== null && this.#leads && raft.log.members.voters.length > 1) await this.transferLeadership();
    this.#closed = true;
    this.#leaderless.end();
    this.#bootstrap.close();
    this.diskOptions.diskSpace.close();
    const ended = this.#core?.close();
    this.#peers.close();
    this.#reads.failAll();
    this.#changes.giveUp();
    await ended;
    await this.#rejoining;
    await this.lock.release();
  }

  status(): QuorumStatus {
    return describeQuorum({
      raft: this.#raft,
      identity: this.#identity,
      config: this.config,
      applied: this.#core?.appliedIndex ?? 0,
      bootstrapConflict: this.#bootstrap.conflict,
      heard: this.#registry.heard,
      gone: this.#gone,
      absent: this.#peers.absent(),
      nowMs: this.world.clock.nowMs(),
      wallMs: this.world.clock.wallMs(),
    });
  }

  voters(): readonly ExpectedPeer[] {
    return (this.#members ?? NO_MEMBERS).voters;
  }

  inspect(): QuorumInspection {
    const raft = this.#raft;
    const queued = this.#core?.queued;
    return {
      ...this.status(),
      durableIndex: raft?.writing.durable ?? 0,
      heldPromises: raft?.writing.held.length ?? 0,
      pendingReads: this.#reads.size,
      pendingChanges: this.#changes.size,
      openStreams: this.#peers.openStreams,
      queuedEvents: queued?.events ?? 0,
      queuedWrites: queued?.writes ?? 0,
      queuedDeliveries: queued?.deliveries ?? 0,
      stalled: raft?.stalled ?? false,
    };
  }

  // ------------------------------------------------------------------------------------------------ state machine

  #onStepped(): void {
    const raft = this.#raft;
    if (raft === null) return;
    if (raft.log.membersIndex !== this.#linkedAt) {
      this.#linkedAt = raft.log.membersIndex;
      this.#link();
    }
    this.#considerReplacements();
    this.#considerHandOver(raft);
    this.#counters.update(raft, this.world.clock.nowMs());
  }

  #considerHandOver(raft: RaftState): void {
    if (this.#closing || this.#core?.isStepping === true) return;
    const to = this.#undialed.successor(raft, this.#peers, this.world.clock.nowMs());
    if (to === null) return;
    this.world.logger.warn(
      { voter: to },
      "a voter cannot connect to this node: transferring quorum leadership to that voter",
    );
    this.world.own(this.transferLeadership(to), "handing the quorum over");
  }

  #onApplied(entry: Entry): void {
    this.#onReached(entry);
    if (entry.kind === "members") this.#considerLearners();
  }

  #onReached(point: LogPoint): void {
    this.#reads.reached(point.index);
    this.#changes.reached(point);
  }

  #onNotice(delivery: Notice): void {
    switch (delivery.do) {
      case "lead": {
        const { term, self, ready, cause } = delivery;
        const leader = idOf(delivery.leader);
        const change = { leader, term, self, ready, ...(cause === undefined ? {} : { cause }) };
        logLeadership(this.world.logger, change);
        if (leader !== null) this.#leaderless.end();
        else if (!this.#closed) this.#leaderless.begin();
        this.#leaderChanged.notify();
        if (!self) this.#changes.giveUp();
        this.machine.leadership(change);
        if (ready) this.#considerLearners();
        return;
      }
      case "read-ready":
        this.#reads.confirm(delivery.id, delivery.index);
        return this.#reads.reached(this.#core?.appliedIndex ?? 0);
      case "read-failed":
        return this.#reads.fail(delivery.id);
      default:
        unreachable(delivery);
    }
  }

  // ------------------------------------------------------------------------------------------------ members

  /** Null before this node belongs to a cluster. */
  get #members(): Membership | null {
    return this.#raft?.log.members ?? null;
  }

  #link(): void {
    this.#peers.keep(this.#registry.addresses(this.#members));
  }

  #onHello(hello: Hello): void {
    const { startsSeen = 0 } = hello;
    if (startsSeen > this.#identity.starts && this.#core !== null && this.#rejoining === null && !this.#closing) {
      this.#rejoining = this.#rejoinAsOlderCopy(this.#core, startsSeen);
      this.world.own(this.#rejoining, "rejoining the quorum from an older copy");
    }
    if (!this.#registry.note(hello)) return;
    if (this.#raft === null) this.#seekCluster();
    else this.#considerLearners();
  }

  /** The vote is suspended first, because the higher start count makes peers accept this node's messages again. */
  async #rejoinAsOlderCopy(core: CoreLoop, startsSeen: number): Promise<void> {
    await core.onOlderCopy();
    this.#identity = await raiseStarts(this.diskOptions, this.#identity, startsSeen);
    this.#rejoining = null;
    if (!this.#closed) this.#peers.sendHello();
  }

  #seekCluster(): void {
    if (this.#raft !== null) return;
    const heard = this.#registry.present();
    const { mayBootstrap = true, earlierData = null } = this.config;
    this.#bootstrap.consider(this.#identity, this.#registry.hello(this.#identity), heard, {
      mayBootstrap,
      earlierData,
      others: [...heard.keys()],
      unasked: this.#registry.unasked(this.#peers.absent()),
    });
  }

  #onJoined(opened: OpenedDisk, founder: boolean): void {
    this.open(opened);
    this.#peers.sendHello();
    // Only the bootstrapping node has the members in its log, so it starts the election, without waiting for a timeout.
    if (founder && this.#raft !== null) this.#raft.electionAtMs = this.world.clock.nowMs();
    this.#core?.wake();
  }

  /**
   * Adds connected nodes with an unknown directory id as learners. A learner is promoted automatically only if it
   * replaces a voter's disk (core/voter-replacement.ts).
   */
  #considerLearners(): void {
    const raft = this.#raft;
    if (raft === null || raft.role.name !== "leader" || this.#core?.isStepping === true) return;
    for (;;) {
      const { members } = raft.log;
      const who = this.#registry.joiningMember(members, this.#identity.clusterId);
      // Retried when a membership change, or this term's first entry, is applied.
      if (who === null || this.#proposeMembers(withNewLearner(members, who)) === null) return;
      logNewLearner(this.world.logger, members, who);
    }
  }

  /** Runs after each Raft step. The learner's heartbeat responses cause regular steps, so no timer is needed. */
  #considerReplacements(): void {
    const raft = this.#raft;
    if (raft === null || this.#closing || this.#core?.isStepping === true) return;
    const next = nextReplacement(raft, this.world.clock.nowMs());
    if (next === null || this.#proposeMembers(next.members) === null) return;
    logReplacement(this.world.logger, next);
  }
}
