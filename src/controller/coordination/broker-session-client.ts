/**
 * A broker's session with the active controller (KIP-631), which carries its registration, heartbeats and requests. The
 * `Membership` locates the controller and renews the lease. If the controller is lost, the session keeps trying to
 * reach its successor.
 *
 *     registering ──registered──▶ fenced ──caught up──▶ active ──▶ stopping
 *          ▲                         └────────lost──────────┘
 */
import type { NodeId } from "../../platform/base/branded-id-types.js";
import type { ElectionWait } from "../../platform/base/election-wait.js";
import type { ClusterImage } from "../metadata/image-implementation.js";
import type { Advance } from "../metadata/image-follower.js";
import { sessionToken, statementSignature, SessionTokenVerifier } from "../metadata/session-token.js";
import { RepeatingWarning } from "../../platform/world/repeating-warning.js";
import { Signal } from "../../platform/world/signal.js";
import type { World } from "../../platform/world/world.js";
import type { AdminCommand, AdminReply, Rejection } from "./admin-command-types.js";
import { AdminForwarder } from "./calls/admin-forwarder.js";
import { answerDrain } from "./calls/answer-drain.js";
import type { RequestMultiplexer, TimeoutKind } from "./calls/request-multiplexer.js";
import type {
  BrokerRegistration,
  ConditionReport,
  Coordination,
  Drainer,
  IsrChange,
  IsrOutcome,
  LeaderlessEnd,
  LeaderlessQuestion,
  LostReplica,
  SessionState,
  TopicIdPartition,
} from "./broker-facing-interface.js";
import { HeartbeatSender } from "./heartbeat-sender.js";
import type { Membership, SessionPort } from "./broker-membership-interface.js";
import { LeaderlessEndReports } from "./leaderless-end-reports.js";
import { toOlder } from "./legacy-admin-commands.js";
import { PeerReports } from "./peer-reports.js";
import type { QuorumAdministration, VoterCommand } from "./quorum-administration.js";
import { featuresOf } from "./registration-features.js";
import { ShutdownRequest } from "./shutdown/shutdown-request.js";
import type { BrokerRequest, ControllerResponse, ResponseOf } from "./broker-controller-messages.js";

const REQUEST_MS = 10_000;
/** The registration timeout in ZooKeeper mode. It can be long, because the lease does not depend on the controller. */
const REGISTER_MS = 30_000;
/**
 * Extra registration time per lost partition, which allows for 10 kB/s. A registration is sent as one message, since
 * the controller may not support parts.
 */
const LOST_PARTITION_MS = 5;
/** How long a stopping broker waits for a new active controller to be elected and found. */
const ORPHANED_MS = 1_500;
const NO_SESSION: Rejection = { ok: false, error: "NOT_CONTROLLER", message: "no controller is active right now" };
const NO_RESPONSE_MESSAGE = "the controller did not respond: the change may or may not have been applied";

type CallResult<K extends ControllerResponse["kind"]> = ResponseOf<K> | Rejection;

export class BrokerSessionClient<M extends Membership = Membership> implements Coordination {
  readonly shutdown: ShutdownRequest;
  readonly peers = new PeerReports();
  readonly #imageListeners: Parameters<Coordination["onImage"]>[0][] = [];
  readonly #stateListeners: ((state: SessionState) => void)[] = [];
  readonly #registered: Signal;
  readonly #caller: AdminForwarder;
  readonly #tokens = new SessionTokenVerifier();
  readonly #heartbeats: HeartbeatSender;
  readonly #leaderless: LeaderlessEndReports;
  readonly #unserved: RepeatingWarning;
  #lost: readonly LostReplica[] = [];
  #updatesDirectories = false;
  #broker: BrokerRegistration | null = null;
  #call: RequestMultiplexer | null = null;
  /** Whether the broker has registered on `#call`. */
  #isRegistered = false;
  #epoch: bigint | null = null;
  #state: SessionState = "registering";
  #hasImage = false;
  #closed = false;
  confirmedEpoch: bigint | null = null;
  keepsConditions = true;
  drainer?: Drainer;
  onLeaderlessQuestion?: (question: LeaderlessQuestion) => void;

  /** @param quorum administers the Raft quorum, or null in ZooKeeper mode */
  constructor(
    readonly world: World,
    readonly config: { readonly nodeId: NodeId; readonly leaseMs: number },
    readonly membership: M,
    readonly quorum: QuorumAdministration | null = null,
  ) {
    this.#registered = new Signal(world);
    this.#caller = new AdminForwarder(
      world,
      () => this.image,
      () => this.#closed,
    );
    this.shutdown = new ShutdownRequest(
      world,
      () => {
        // Nothing depends on a broker that has never registered, and without an active controller no leader can move.
        if (this.#epoch === null) this.shutdown.safe();
        else if (this.#isRegistered) this.heartbeatSoon();
        else if (this.membership.heartbeatMs === null) this.#awaitSuccessor();
        else if (this.shutdown.isGoing) this.shutdown.safe();
        else this.shutdown.orphaned();
      },
      () => this.drainer,
    );
    this.#heartbeats = new HeartbeatSender(world, {
      membership,
      shutdown: this.shutdown,
      peers: this.peers,
      leaseMs: config.leaseMs,
      call: () => this.#call,
      ends: () => this.#leaderless.forHeartbeat(this.image),
      isRegistered: () => this.#isRegistered,
      enter: (state) => this.#enter(state),
      redirect: (call, response) => this.#redirect(call, response),
    });
    this.#leaderless = new LeaderlessEndReports(world, async (ends) => {
      return "kind" in (await this.ask({ kind: "alter-isr", changes: [], ends }, "alter-isr", REQUEST_MS, "stall"));
    });
    this.#unserved = new RepeatingWarning(world.clock, () => {
      if (!this.membership.isReported)
        world.logger.warn({ detail: this.awaits }, "this broker is not ready to serve clients yet");
    });
  }

  start(broker: BrokerRegistration): void {
    this.#broker = broker;
    this.#unserved.begin();
    this.membership.start(broker, this.#port());
    this.#heartbeats.schedule();
  }

  get brokerEpoch(): bigint | null {
    return this.#epoch;
  }

  get leased(): boolean {
    const { sinceMs, ms } = this.membership.lease;
    return this.#isWithin(sinceMs, ms);
  }

  get undisputed(): boolean {
    if (this.#heartbeats.isYielding) return false;
    // Measured from the confirmation itself, because the machine may have been suspended before a later response.
    const { confirmedMs, undisputedMs } = this.membership.lease;
    return this.leased && this.#isWithin(confirmedMs, undisputedMs);
  }

  get isQuorumDown(): boolean {
    return this.membership.isQuorumDown === true;
  }

  get controller(): NodeId | null {
    return this.membership.controller;
  }

  get awaits(): string | null {
    const { awaits, lag, controller } = this.membership;
    if (awaits !== null) return awaits;
    if (this.leased) return lag;
    if (this.#state === "fenced") return "this broker stays fenced until it has caught up with the cluster metadata";
    if (this.shutdown.isGoing) return "this broker is stopping";
    return controller === null
      ? "no controller is active yet"
      : `the active controller, node ${controller}, is not responding`;
  }

  get image(): ClusterImage {
    return this.membership.image;
  }

  get isClosed(): boolean {
    return this.#closed;
  }

  onImage(listener: Parameters<Coordination["onImage"]>[0]): void {
    this.#imageListeners.push(listener);
  }

  onSession(listener: (state: SessionState) => void): void {
    this.#stateListeners.push(listener);
  }

  /** Returns internal state for simulators and tests, without side effects. */
  inspect() {
    return {
      ...(this.membership.inspect() as ReturnType<M["inspect"]>),
      state: this.#state,
      controller: this.controller,
      epoch: this.#epoch,
      leased: this.leased,
      connected: this.#call !== null,
      /** The number of in-flight requests. */
      open: this.#call?.open ?? 0,
      /** The number of callers that are waiting for a session or for metadata. */
      waiting: this.#registered.waiting + this.#caller.waiting,
      lost: this.#lost.length,
    };
  }

  async alterIsr(changes: readonly IsrChange[]): Promise<readonly IsrOutcome[]> {
    const response = await this.ask({ kind: "alter-isr", changes }, "alter-isr", REQUEST_MS, "stall");
    return "kind" in response ? response.outcomes : changes.map(() => ({ ok: false, error: "REQUEST_TIMED_OUT" }));
  }

  async reportConditions(conditions: readonly ConditionReport[]): Promise<void> {
    await this.ask({ kind: "alter-isr", changes: [], conditions }, "alter-isr", REQUEST_MS, "stall");
  }

  async allocateProducerIds(): ReturnType<Coordination["allocateProducerIds"]> {
    if (this.membership.allocateProducerIds !== null) return this.membership.allocateProducerIds();
    const response = await this.ask({ kind: "producer-ids" }, "producer-ids", REQUEST_MS, "stall");
    return "kind" in response ? { ok: true, first: BigInt(response.first), count: response.count } : response;
  }

  admin(command: AdminCommand | VoterCommand, deadlineMs: number): Promise<AdminReply> {
    if (command.kind === "create-topics" || command.kind === "create-partitions")
      command = { ...command, stateBytes: this.world.memoryBudget.stateBytes };
    return this.#caller.admin((leftMs) => {
      const sent =
        command.kind === "add-voter" || command.kind === "remove-voter"
          ? // The controller must abandon the voter change at the deadline.
            { ...command, withinMs: Math.min(command.withinMs, leftMs) }
          : toOlder(command, this.image.featureLevel);
      return this.ask({ kind: "admin", command: sent }, "admin", leftMs);
    }, deadlineMs);
  }

  async confirmLease(deadlineMs: number): Promise<boolean> {
    const deadline = this.world.clock.nowMs() + deadlineMs;
    const response = await this.ask({ kind: "confirm" }, "confirm", deadlineMs);
    if (!("kind" in response) || !response.ok) return false;
    return this.#caller.caughtUp(response.position ?? 0n, deadline);
  }

  sessionToken(to: NodeId): string | null {
    return sessionToken(this.image, this.config.nodeId, to);
  }

  signature(by: NodeId, statement: string): string | null {
    return statementSignature(this.image, by, statement);
  }

  checkSessionToken(from: NodeId, brokerEpoch: bigint, token: string): boolean {
    return this.#tokens.check(this.image, { from, brokerEpoch, to: this.config.nodeId }, token);
  }

  /**
   * Losses are reported with a registration, so a broker that has registered already registers again. An empty list
   * only updates its directories.
   */
  reportLost(partitions: readonly LostReplica[]): void {
    this.#lost = [...this.#lost, ...partitions];
    this.#updatesDirectories ||= partitions.length === 0;
    this.membership.registerAgain();
  }

  get isReportingLoss(): boolean {
    return this.#lost.length > 0 || this.image.broker(this.config.nodeId)?.epoch !== this.#epoch;
  }

  async describeElections(
    waitsOf: readonly TopicIdPartition[],
    deadlineMs: number,
  ): Promise<readonly (ElectionWait | null)[] | null> {
    const response = await this.ask({ kind: "alter-isr", changes: [], waitsOf }, "alter-isr", deadlineMs);
    return "kind" in response ? (response.waits ?? null) : null;
  }

  reportLeaderless(end: LeaderlessEnd): void {
    this.#leaderless.add(end);
  }

  /** Sends one request, once there is a session. */
  async ask<K extends ControllerResponse["kind"]>(
    request: BrokerRequest,
    want: K,
    deadlineMs: number,
    timeout: TimeoutKind = "total",
  ): Promise<CallResult<K>> {
    const deadline = this.world.clock.nowMs() + deadlineMs;
    while (this.#call === null || !this.#isRegistered) {
      const leftMs = deadline - this.world.clock.nowMs();
      if (leftMs <= 0 || this.#closed) return NO_SESSION;
      await this.#registered.wait(leftMs);
    }
    const call = this.#call;
    const response = await call.ask(request, Math.max(1, deadline - this.world.clock.nowMs()), timeout);
    if (response === null) return { ok: false, error: "REQUEST_TIMED_OUT", message: NO_RESPONSE_MESSAGE };
    if (response.kind === want) return response as ResponseOf<K>; // the kind check makes this cast safe
    if (response.kind === "refused") return { ok: false, error: response.error, message: response.message };
    if (response.kind === "not-active") this.#redirect(call, response);
    return NO_SESSION;
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#unserved.end();
    this.#heartbeats.close();
    this.#leaderless.close();
    this.#registered.notify();
    this.#caller.notify();
    await this.membership.leave();
    if (this.membership.heartbeatMs !== null) this.#call?.send({ kind: "goodbye" });
    this.#call?.close();
    this.membership.close();
    await this.world.clock.yield(); // let the last message be sent before the process exits
  }

  /**
   * Sends a heartbeat ahead of schedule, unless one is in flight. Used to report urgent changes, such as metadata
   * progress while fenced or a shutdown request.
   */
  heartbeatSoon(): void {
    this.#heartbeats.send();
  }

  #port(): SessionPort {
    return {
      connected: (call) => {
        const before = this.#call;
        this.#call = call;
        call.onDrainRequest = (request) =>
          this.world.own(answerDrain(request, call, this, this.#caller), "draining leaders");
        call.onComparisonRequest = ({ questions }) => questions.forEach((one) => this.onLeaderlessQuestion?.(one));
        this.#isRegistered = false;
        before?.close();
        this.world.own(this.#register(call), "registering with the controller");
      },
      register: (call) => {
        if (this.#call === call) this.world.own(this.#register(call), "registering with the controller");
      },
      ended: (call) => this.#onEnd(call),
      epochChanged: (epoch) => {
        if (epoch !== null && epoch !== this.#epoch)
          this.world.logger.info({ controller: this.controller, epoch }, "registered");
        this.#epoch = epoch;
        if (epoch !== null) return;
        this.#isRegistered = false; // responses on this stream refer to the lost registration
        this.#enter("lost");
      },
      advanced: (advance) => this.#advance(advance),
    };
  }

  async #register(call: RequestMultiplexer): Promise<void> {
    const sentMs = this.world.clock.nowMs();
    const lost = this.#lost;
    const update = this.#updatesDirectories ? ({ updatesDirectories: true } as const) : {};
    const broker =
      this.#broker === null
        ? null
        : this.membership.registration({ ...this.#broker, ...update, lost, features: featuresOf(this.#broker) });
    const applied = this.image.position;
    const withinMs = this.membership.heartbeatMs === null ? REGISTER_MS : this.config.leaseMs;
    const silenceMs = withinMs + lost.length * LOST_PARTITION_MS;
    const received =
      broker && (await call.ask({ kind: "register", broker, applied, parts: true }, silenceMs, "silence"));
    if (this.#call !== call) return;
    const hasEnded = broker?.epoch !== undefined && broker.epoch !== this.#epoch;
    const response = hasEnded ? null : received;
    this.#isRegistered = response?.kind === "registered";
    this.membership.onRegistration(call, response, sentMs);
    if (response?.kind !== "registered") return;
    this.confirmedEpoch = this.#epoch;
    call.stream.isPaced = response.parts === true;
    this.keepsConditions = response.conditions === true;
    this.#lost = this.#lost.filter((one) => !lost.includes(one));
    this.#registered.notify();
    this.#leaderless.onRegistered(response);
    this.#heartbeats.hasNews = response.fenced;
    this.#enter(response.fenced ? "fenced" : "active");
    this.heartbeatSoon();
  }

  #onEnd(call: RequestMultiplexer): void {
    if (this.#call !== call) return;
    this.#call = null;
    if (this.#isRegistered && this.membership.heartbeatMs !== null) this.#enter("lost");
    this.#isRegistered = false;
    if (this.#closed) return;
    this.membership.onEnd(call);
    if (this.shutdown.isUrgent) this.#awaitSuccessor();
  }

  /** Limits the wait for a new controller during shutdown. If all nodes are stopping, no broker can take over. */
  #awaitSuccessor(): void {
    this.world.clock.after(ORPHANED_MS, () => void (!this.#isRegistered && this.shutdown.orphaned()));
  }

  #enter(state: SessionState): void {
    if (this.#state === state) return;
    this.#state = state;
    if (state === "active" || state === "stopping" || this.#closed) this.#unserved.end();
    else this.#unserved.begin();
    for (const listener of this.#stateListeners) listener(state);
  }

  #isWithin(sinceMs: number, ms: number): boolean {
    return this.#state === "active" && this.#heartbeats.leaseClock.nowMs(sinceMs) - sinceMs < ms;
  }

  #advance({ image, previous, changes }: Advance): void {
    const before = this.#hasImage ? previous : null;
    this.#hasImage = true;
    this.#leaderless.onMetadata(changes);
    this.#caller.notify();
    // Resolve all host names in advance, since any broker or controller may take over after a failure.
    if (before === null || changes.brokers.size > 0)
      this.world.network.prepare([
        ...image.brokers().map((broker) => broker.nodePort.host),
        ...this.membership.servers.map(({ host }) => host),
      ]);
    const beganMs = this.world.clock.nowMs();
    for (const listener of this.#imageListeners) listener(image, before, changes);
    this.world.slices.times.record("applying metadata", this.world.clock.nowMs() - beganMs);
    this.heartbeatSoon();
  }

  #redirect(call: RequestMultiplexer, response: ResponseOf<"not-active">): void {
    this.membership.onRedirect(response);
    call.close();
  }
}
