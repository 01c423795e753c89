/**
 * A controller in Raft mode. It always serves metadata, and acts as the active controller while it is the Raft leader.
 */
import type { NodeId } from "../../platform/base/branded-id-types.js";
import { ActiveController, logTopics } from "../coordination/active-controller.js";
import { decideContext, type ControllerBuild, type OwnSettings } from "../coordination/decide/context.js";
import { bootstrapRecords } from "../coordination/decide/bootstrap-records.js";
import { FailureDetector } from "../coordination/failure-detector/failure-detector.js";
import { ReachableAddresses } from "../coordination/failure-detector/reachable-addresses.js";
import type { RebalanceSettings } from "../coordination/lifecycle/leader-rebalance.js";
import type { SessionHost } from "../coordination/broker-session-server.js";
import type { ShutdownQueue } from "../coordination/shutdown/shutdown-queue.js";
import { SESSION } from "../coordination/broker-controller-messages.js";
import type { ChangeLog } from "../metadata/change-log.js";
import type { ClusterImage } from "../metadata/image-implementation.js";
import type { Leadership, MemberStatus, Quorum } from "../raft/quorum-interfaces.js";
import { Signal } from "../../platform/world/signal.js";
import type { World } from "../../platform/world/world.js";
import { ActiveStats, ControllerEvents } from "./operator-events-and-stats.js";
import { changeVoters, describeQuorum, GONE_MS, notActive } from "./voter-administration.js";
import { serveFeed } from "./metadata-feed-server.js";
import { MetadataStateMachine } from "./metadata-state-machine.js";
import { serveReports } from "./collect-member-states.js";

type ControllerSettings = OwnSettings & RebalanceSettings;

/** How long a registration waits for an election. Elections are faster, so the broker should then try elsewhere. */
const ELECTION_WAIT_MS = 250;

export class ControllerService {
  readonly machine: MetadataStateMachine;
  readonly activeStats = new ActiveStats();
  readonly #controller: ActiveController;
  readonly #detector: FailureDetector;
  readonly #addresses: ReachableAddresses;
  readonly #events: ControllerEvents;
  /** Signalled when the quorum has a leader to which brokers can be redirected. */
  readonly #elected: Signal;
  #quorum: Quorum | null = null;

  /** @param blockPartitions the maximum number of partitions to update in one batch when a broker joins or leaves */
  constructor(
    readonly world: World,
    readonly settings: ControllerSettings,
    blockPartitions?: number,
  ) {
    const context = decideContext(settings, world, () => this.#controllers());
    const machine = new MetadataStateMachine(
      world,
      (clusterId) => bootstrapRecords(clusterId, context),
      (change) => this.#onLeadership(change),
      (image, changes, before) => this.#onApplied(image, changes, before),
    );
    const leaseMs = (): number => settings.number("broker.session.timeout.ms");
    const electionMs = (): number => settings.number("controller.quorum.election.timeout.ms");
    this.machine = machine;
    this.#events = new ControllerEvents(world, () => this.#quorum?.status());
    this.#elected = new Signal(world);
    this.#addresses = new ReachableAddresses(world, () => machine.image);
    this.#controller = new ActiveController(world, {
      log: machine,
      context,
      settings,
      host: this.#host(),
      facts: {
        voters: () => this.#quorum?.status().voters ?? [],
        newcomers: () => this.#addresses.newcomers(),
        leaseMs,
        stepMs: electionMs,
      },
      ...(blockPartitions === undefined ? {} : { blockPartitions }),
    });
    const { lifecycle, sessions } = this.#controller;
    this.#detector = new FailureDetector(world, {
      image: () => machine.newest,
      leaseMs,
      addresses: (id, epoch) => this.#addresses.of(id, epoch),
      vote: {
        silentMs: (id) => this.#voteSilentMs(id),
        timeoutMs: () => electionMs() / 2,
        isGone: (id) => this.#votesOf(id).length > 0 && this.#votesOf(id).every((one) => one.gone === true),
      },
      onSuspect: ({ id }, how, isSilent) =>
        world.own(lifecycle.stop(id, how, isSilent, this.#detector.silentMs(id)), `moving the leaders of broker ${id}`),
      onDead: (id, epoch, how) => {
        // A session that was opened during the port probe overrides a refused connection.
        if (how === "silence" || !sessions.has(id)) lifecycle.fence(id, epoch, how, this.#detector.silentMs(id));
      },
    });
    world.rpc.serve(SESSION, (stream) => sessions.accept(stream));
    serveFeed(world, machine);
    serveReports(world, () => this.#quorum);
  }

  get stops(): ShutdownQueue {
    return this.#controller.stops;
  }

  attach(quorum: Quorum): void {
    this.#quorum = quorum;
    this.machine.attach(quorum);
  }

  /** Returns internal state for simulators and tests, without side effects. */
  inspect() {
    const { image, newest } = this.machine;
    return {
      active: this.activeStats.active,
      position: image.position,
      /** Position of the newest image, committed or not; null while not active. */
      proposed: newest === null ? null : newest.position,
      /** The number of decisions that are waiting for a commit. */
      unanswered: this.machine.pendingCount,
      ...this.#controller.inspect(),
      followers: this.machine.publisher.followerCount,
      liveness: this.#detector.inspect(),
    };
  }

  #host(): SessionHost {
    return {
      // Waiting for the election saves the broker from trying all other controllers.
      elected: () => (isElecting(this.machine.standing) ? this.#elected.wait(ELECTION_WAIT_MS) : Promise.resolve()),
      mayRenew: () => this.#quorum?.mayRenew() === true,
      notActive: (leader) => notActive(this.#quorum, leader),
      voters: () => this.#quorum?.voters() ?? [],
      handleQuorumRequest: (request) =>
        request.kind === "describe-quorum"
          ? describeQuorum(this.#quorum)
          : changeVoters(this.world, this.#quorum, request),
      onAlive: (id, epoch, host) => {
        this.#detector.onHeartbeat(id);
        if (host !== null) this.#addresses.onSession(id, epoch, host);
      },
      onEnd: (id, epoch, isClean) => {
        if (isClean) this.#controller.lifecycle.fence(id, epoch, "stopped");
        else this.#detector.onSessionLost(id, epoch);
      },
    };
  }

  #onLeadership(change: Leadership): void {
    const { term, leader, cause } = change;
    this.#events.onLeadership(change);
    if (!isElecting(change)) this.#elected.notify();
    if (change.ready === this.activeStats.active) return;
    this.activeStats.turn(change.ready, this.machine.image);
    this.world.events.note({ kind: change.ready ? "controller-elected" : "controller-resigned", term });
    if (change.ready) {
      this.world.logger.info({ event: "controller-elected", term }, "became active controller");
      this.#controller.begin();
      this.#detector.begin(this.#quorum?.earlierRenewalMs());
    } else {
      this.#detector.end();
      this.world.logger.info({ event: "controller-resigned", term, leader, cause }, "no longer the active controller");
      this.#controller.end();
    }
  }

  /**
   * The voters, and the learners with recent contact. Decommissioned learners remain members until they are removed.
   */
  #controllers(): readonly ControllerBuild[] {
    const status = this.#quorum?.status();
    if (status === undefined) return [];
    const wallMs = this.world.clock.wallMs();
    return [...status.voters, ...status.learners.filter((one) => wallMs - one.lastContactMs < GONE_MS)];
  }

  #voteSilentMs(id: NodeId): number | null {
    const votes = this.#votesOf(id);
    return votes.length === 0 ? null : this.world.clock.wallMs() - Math.max(...votes.map((one) => one.lastSignMs));
  }

  /** The node's Raft members. A node that rejoined with a new disk has two, and the old one never responds. */
  #votesOf(id: NodeId): readonly MemberStatus[] {
    const { voters, learners } = this.#quorum?.status() ?? { voters: [], learners: [] };
    return [...voters, ...learners].filter((one) => one.id === id);
  }

  #onApplied(image: ClusterImage, changes: ChangeLog, before: ClusterImage | null): void {
    this.#addresses.onBrokersChanged(changes.brokers);
    const absences = this.activeStats.active ? this.#controller.lifecycle.absences : null;
    if (before !== null) this.#events.onApplied({ before, after: image, changes, absences });
    if (!this.activeStats.active) return;
    this.activeStats.applied(image);
    this.#controller.minIsr.onApplied(image, changes);
    logTopics(this.world.logger, image, changes);
  }
}

function isElecting({ leader, self, ready }: Leadership): boolean {
  return leader === null || (self && !ready);
}
