/**
 * A broker's cluster membership in Raft mode. Heartbeats to the active controller renew its lease, and it can stream
 * metadata from any controller.
 */
import { backoffMs } from "../../platform/base/backoff.js";
import type { NodeId } from "../../platform/base/branded-id-types.js";
import { RequestMultiplexer } from "../coordination/calls/request-multiplexer.js";
import type { BrokerRegistration } from "../coordination/broker-facing-interface.js";
import type { Registering } from "../coordination/decide/broker-lifecycle-records.js";
import type { Lease, Membership, SessionPort } from "../coordination/broker-membership-interface.js";
import type { ReportScope } from "../coordination/quorum-status-report.js";
import { BrokerSessionClient } from "../coordination/broker-session-client.js";
import {
  SESSION,
  type ControllerAddress,
  type ControllerResponse,
  type HeartbeatResponse,
  type ResponseOf,
} from "../coordination/broker-controller-messages.js";
import type { ClusterImage } from "../metadata/image-implementation.js";
import type { Timer } from "../../platform/world/clock.js";
import type { World } from "../../platform/world/world.js";
import type { AdminReply, Rejection } from "../coordination/admin-command-types.js";
import { heartbeatTimeoutMs, undisputedMs } from "../coordination/failure-detector/broker-liveness.js";
import type { QuorumAdministration, QuorumDescription, VoterCommand } from "../coordination/quorum-administration.js";
import { ControllerSearch } from "./controller-search.js";
import { MetadataFeedClient } from "./metadata-feed-client.js";
import { findLeader, quorumReport } from "./collect-member-states.js";

export interface QuorumMembershipConfig {
  readonly nodeId: NodeId;
  readonly heartbeatMs: number;
  readonly leaseMs: number;
  /** The configured controllers. The local controller, if any, is tried first. */
  readonly controllers: readonly ControllerAddress[];
}

const REDIAL = { firstMs: 20, maxMs: 200 };
/** The delay before following a redirect, which prevents a tight loop if two controllers redirect to each other. */
const HINT_MS = 5;
/** The interval and timeout for querying the other controllers for a new leader while a heartbeat is overdue. */
const SUCCESSOR = { everyMs: 100, withinMs: 500 };
/** The metadata lag that is reported as a problem. By then, the stream has switched controllers twice. */
const LAG_MAX_MS = 5_000;

/** The session of a broker with the active controller of a quorum. */
export function quorumSession(world: World, config: QuorumMembershipConfig): BrokerSessionClient<QuorumMembership> {
  const administrator = new QuorumAdministrator(
    world,
    () => session,
    () => session.membership.servers,
  );
  const session: BrokerSessionClient<QuorumMembership> = new BrokerSessionClient(
    world,
    config,
    new QuorumMembership(world, config),
    administrator,
  );
  return session;
}

export class QuorumMembership implements Membership {
  readonly allocateProducerIds = null;
  readonly feed: MetadataFeedClient;
  readonly #search: ControllerSearch;
  readonly #heartbeatTimeoutMs: number | null;
  #session: SessionPort | null = null;
  /** The stream to the controller that this broker is contacting or is registered with. */
  #call: RequestMultiplexer | null = null;
  #target: ControllerAddress | null = null;
  /** The controller with which the broker is registered. */
  #controller: NodeId | null = null;
  #renewedMs = -Infinity;
  /** Like `#renewedMs`, but counts only quorum-confirmed responses that report this broker as unfenced. */
  #confirmedMs = -Infinity;
  #attempt = 0;
  #redial: Timer | null = null;
  /** Allows skipping the backoff once per lost session. A rejected broker must not retry on every metadata update. */
  #mayHurry = false;
  /** The stream whose heartbeat is overdue. */
  #overdue: RequestMultiplexer | null = null;
  /** The controller that last failed to respond, until the next registration. */
  #unresponsive: NodeId | null = null;
  #closed = false;

  constructor(
    readonly world: World,
    readonly config: QuorumMembershipConfig,
  ) {
    const { controllers, nodeId } = config;
    const isOwn = (controller: ControllerAddress): boolean => controller.id === nodeId;
    this.#search = new ControllerSearch(controllers, nodeId);
    this.#heartbeatTimeoutMs = heartbeatTimeoutMs(config);
    this.feed = new MetadataFeedClient(
      world,
      () => [...controllers.filter(isOwn), ...this.#search.controllers.filter((controller) => !isOwn(controller))],
      (image, previous, changes) => {
        if (this.#controller === null) this.#hurry();
        this.#session?.advanced({ image, previous, changes });
      },
      controllers.find(isOwn),
    );
  }

  start(_: BrokerRegistration, session: SessionPort): void {
    this.#session = session;
    this.feed.start();
    this.#dial(session);
  }

  get image(): ClusterImage {
    return this.feed.image;
  }

  get controller(): NodeId | null {
    return this.#controller;
  }

  get servers(): readonly ControllerAddress[] {
    return this.#search.controllers;
  }

  get heartbeatMs(): number {
    return this.config.heartbeatMs;
  }

  get hasVoter(): boolean {
    return this.servers.some(({ id }) => id === this.config.nodeId);
  }

  get lease(): Lease {
    const { leaseMs } = this.config;
    return {
      sinceMs: this.#renewedMs,
      ms: leaseMs,
      confirmedMs: this.#confirmedMs,
      undisputedMs: undisputedMs(this.#heartbeatTimeoutMs, leaseMs),
    };
  }

  get awaits(): string | null {
    return this.#controller === null ? this.#search.awaits : null;
  }

  get isQuorumDown(): boolean {
    return this.#search.isQuorumDown;
  }

  /** If the quorum has no leader, the local controller already logs that. */
  get isReported(): boolean {
    const { controllers, nodeId } = this.config;
    return this.#search.isLeaderless && controllers.some((controller) => controller.id === nodeId);
  }

  get lag(): string | null {
    const { lagMs } = this.feed;
    return lagMs < LAG_MAX_MS ? null : `its metadata is ${Math.round(lagMs / 1_000)} s behind the active controller's`;
  }

  registration(broker: Registering): Registering {
    return {
      ...broker,
      clusterId: broker.clusterId === "" ? this.image.clusterId : broker.clusterId,
      ...(this.#heartbeatTimeoutMs === null ? {} : { patienceMs: this.#heartbeatTimeoutMs }),
    };
  }

  onRegistration(call: RequestMultiplexer, response: ControllerResponse | null, sentMs: number): void {
    const target = this.#target;
    if (target === null) return;
    const { id } = target;
    if (response === null) {
      this.#search.silent(target, "timed-out");
      return this.onSilence(call);
    }
    if (response.kind === "registered") {
      this.#attempt = 0;
      this.#unresponsive = null;
      this.#mayHurry = true;
      this.#controller = id;
      this.#search.found();
      this.#renewedMs = sentMs;
      if (!response.fenced) this.#confirmedMs = sentMs;
      // Follow the local or the active controller, since any other could stall without this broker noticing.
      this.feed.changeTo(this.config.controllers.find((own) => own.id === this.config.nodeId) ?? target);
      this.#session?.epochChanged(BigInt(response.epoch ?? -1n));
      return;
    }
    if (response.kind === "not-active") {
      this.#search.notActive(id, response);
      return this.#abandon(call); // during a failover, the busy controller may be slow to close the stream
    }
    if (
      response.kind === "refused" &&
      response.error !== "REQUEST_TIMED_OUT" &&
      this.#search.onRejected(id, response.message)
    )
      this.world.logger.warn(
        { controller: id, error: response.error, detail: response.message },
        "broker registration rejected",
      );
    call.close();
  }

  onHeartbeat(response: HeartbeatResponse, sentMs: number): void {
    this.#search.learn(response.controllers);
    this.#renewedMs = sentMs; // the lease counts from when the heartbeat was sent
    if (!response.fenced && response.unconfirmed !== true) this.#confirmedMs = sentMs;
    this.feed.watch(response.position);
  }

  onOverdue(call: RequestMultiplexer): void {
    if (this.#overdue === call) return;
    this.#overdue = call;
    this.world.own(this.#seekSuccessor(call), "looking for another active controller");
  }

  /**
   * Looks for a newly elected leader. The session ends early only if one exists, not if the controller is just slow.
   */
  async #seekSuccessor(call: RequestMultiplexer): Promise<void> {
    const sinceMs = call.stream.receivedMs;
    const isOverdue = () => this.#call === call && call.stream.receivedMs === sinceMs && !this.#closed;
    while (isOverdue()) {
      const others = this.servers.filter(({ id }) => id !== this.#target?.id);
      const leader = await findLeader(this.world, others, this.image.position, SUCCESSOR.withinMs);
      if (leader !== null && isOverdue()) {
        this.#search.back(leader.id);
        return this.#abandon(call); // do not exclude the current controller, since the other may be the deposed one
      }
      await this.world.clock.sleep(SUCCESSOR.everyMs);
    }
    if (this.#overdue === call) this.#overdue = null;
  }

  /**
   * Abandons an unresponsive controller without waiting for its stream to close. A successor waits only one lease for
   * this broker, so detecting the failure and opening a new session must fit into that time.
   */
  onSilence(call: RequestMultiplexer): void {
    // If the next registration also times out, the controller cannot reach this broker, which should then be fenced.
    const wasRegistered = this.#controller !== null;
    const untilMs = this.world.clock.nowMs() + this.config.leaseMs;
    if (this.#target !== null) this.#search.shun(this.#target.id, untilMs, wasRegistered);
    this.#unresponsive = this.#target?.id ?? null;
    this.#abandon(call);
  }

  onRedirect(response: ResponseOf<"not-active">): void {
    this.#search.sentTo(response);
  }

  onEnd(): void {
    const session = this.#session;
    const isOfAnother = this.#controller !== null && this.#controller !== this.config.nodeId;
    this.#call = null;
    this.#controller = null;
    if (this.#closed || session === null) return;
    const delayMs = this.#search.isSent ? HINT_MS : backoffMs(this.#attempt++, REDIAL, this.world.random.fraction());
    if (isOfAnother) this.#askOwnNext();
    this.#redial = this.world.clock.after(delayMs, () => this.#dial(session));
  }

  registerAgain(): void {
    if (this.#call === null) return;
    this.#search.back(this.#controller);
    this.#abandon(this.#call); // no more heartbeats may be sent on this stream
  }

  leave(): Promise<void> {
    this.#closed = true;
    this.#redial?.cancel();
    return Promise.resolve();
  }

  close(): void {
    this.feed.close();
  }

  readonly report = (scope: ReportScope) => quorumReport(this.world, this.servers, scope);

  inspect() {
    return { answeredMs: this.#renewedMs, feed: this.feed.inspect() };
  }

  /**
   * Ends the backoff when new metadata shows that a controller is active again, because this broker's coordinators
   * cannot respond until it has a session.
   */
  #hurry(): void {
    const session = this.#session;
    if (!this.#mayHurry || this.#closed || session === null) return;
    this.#mayHurry = false;
    this.#attempt = 0;
    if (this.#call !== null) return;
    this.#askOwnNext();
    this.#redial?.cancel();
    this.#dial(session);
  }

  /** Tries the local controller next. It needs no connection, and either knows the leader or waits for the election. */
  #askOwnNext(): void {
    const { nodeId } = this.config;
    if (!this.#search.isSent && this.servers.some(({ id }) => id === nodeId)) this.#search.back(nodeId);
  }

  #dial(session: SessionPort): void {
    const target = this.#search.next(this.world.clock.nowMs());
    if (this.#closed || target === undefined) return;
    const call = new RequestMultiplexer(this.world, this.world.rpc.open(target, SESSION), (end) => {
      if (end !== "closed" && this.#call === call && this.#controller === null) this.#search.silent(target, end);
      session.ended(call);
    });
    this.#call = call;
    this.#target = target;
    session.connected(call);
    // Voters name an unresponsive leader until their own timeout, and the registration would outlast the election.
    if (target.id === this.#unresponsive) this.onOverdue(call);
  }

  /** Ends the session without waiting for the other side. */
  #abandon(call: RequestMultiplexer): void {
    call.abandon();
    this.#session?.ended(call);
  }
}

const RETRY_MS = 20;

/** Describes and changes the voters by sending requests to the active controller over the broker's session. */
class QuorumAdministrator implements QuorumAdministration {
  constructor(
    readonly world: Pick<World, "clock">,
    readonly session: () => Pick<BrokerSessionClient, "ask" | "admin" | "awaits" | "isClosed">,
    readonly controllers: QuorumAdministration["controllers"],
  ) {}

  changeVoters(command: VoterCommand, deadlineMs: number): Promise<AdminReply> {
    return this.session().admin(command, deadlineMs);
  }

  /** Retries until the deadline, which is safe because the request is read-only. */
  async describe(deadlineMs: number): Promise<QuorumDescription | Rejection> {
    const { clock } = this.world;
    const session = this.session();
    const deadline = clock.nowMs() + deadlineMs;
    for (;;) {
      const request = { kind: "describe-quorum" } as const;
      const response = await session.ask(request, request.kind, Math.max(1, deadline - clock.nowMs()));
      if ("kind" in response) return response.quorum;
      if (session.isClosed || clock.nowMs() >= deadline)
        return {
          ok: false,
          error: "NOT_CONTROLLER",
          message: session.awaits ?? `the active controller did not respond within ${deadlineMs} ms`,
        };
      await clock.sleep(RETRY_MS);
    }
  }
}
