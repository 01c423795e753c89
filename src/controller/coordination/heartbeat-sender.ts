/**
 * Sends a broker's heartbeats. One at a time renews the lease. While that one or the registration is pending, further
 * heartbeats serve as keepalives: they show each side that the other is alive, and their responses are discarded.
 */
import type { Timer } from "../../platform/world/clock.js";
import { afterNotingPause } from "../../platform/world/process-pause-detection.js";
import { LeaseClock } from "../../platform/world/lease-clock.js";
import type { World } from "../../platform/world/world.js";
import type { RequestMultiplexer } from "./calls/request-multiplexer.js";
import type { SessionState } from "./broker-facing-interface.js";
import { DiskHealth } from "./disk-health.js";
import type { Membership } from "./broker-membership-interface.js";
import { needsHeartbeats, type PeerReports } from "./peer-reports.js";
import type { ShutdownRequest } from "./shutdown/shutdown-request.js";
import type { Heartbeat, ResponseOf } from "./broker-controller-messages.js";

/** How often the broker checks for something to report, if the lease does not depend on heartbeats. */
const NEWS_MS = 1_000;
/** The interval between peer reports, if the lease does not depend on heartbeats. */
const REPORT_MS = 2_000;
/** The heartbeat intervals while waiting for shutdown approval, and while waiting for leadership to move. */
const ASKING_MS = 50;
const STOPPING_MS = 20;
/** A stream that receives nothing for this fraction of the lease is replaced. The rest is left for reconnecting. */
const SILENCE_SHARE = 0.75;

export interface HeartbeatSession {
  readonly membership: Membership;
  readonly shutdown: ShutdownRequest;
  readonly peers: PeerReports;
  readonly leaseMs: number;
  call(): RequestMultiplexer | null;
  ends(): Heartbeat["ends"];
  isRegistered(): boolean;
  enter(state: SessionState): void;
  redirect(call: RequestMultiplexer, response: ResponseOf<"not-active">): void;
}

export class HeartbeatSender {
  readonly leaseClock: LeaseClock;
  readonly #disk: DiskHealth;
  /** The last response calls for another heartbeat, even if the lease does not depend on them. */
  hasNews = false;
  /** The broker has reported a stalled disk, so the controller moves its leaders without waiting for its lease. */
  isYielding = false;
  #beating = false;
  /** The latest heartbeat or keepalive. */
  #sent: { readonly call: RequestMultiplexer; readonly atMs: number } | null = null;
  #next: Timer | null = null;
  #closed = false;

  constructor(
    readonly world: World,
    readonly session: HeartbeatSession,
  ) {
    this.leaseClock = new LeaseClock(world);
    this.#disk = new DiskHealth(world, session.leaseMs);
  }

  /** Sends a heartbeat now, unless one is pending. */
  send(): void {
    const call = this.session.call();
    if (this.#beating || call === null || !this.session.isRegistered() || this.#closed) return;
    this.#beating = true;
    this.world.own(this.#heartbeat(call), "heartbeat");
  }

  schedule(): void {
    this.#next?.cancel();
    if (this.#closed) return;
    const { membership, shutdown } = this.session;
    const { heartbeatMs } = membership;
    const { isUrgent, isGoing } = shutdown;
    const delayMs = isUrgent ? (isGoing ? STOPPING_MS : ASKING_MS) : (heartbeatMs ?? NEWS_MS);
    this.#next = afterNotingPause(this.world, delayMs, (hasPaused) => {
      if (hasPaused) this.session.peers.resumedMs = this.world.clock.nowMs();
      this.leaseClock.sample();
      const hasNews = this.hasNews || this.#disk.hangs() || shutdown.isUrgent;
      const call = this.session.call();
      const isPending = this.#beating || !this.session.isRegistered();
      if (isPending && call !== null && heartbeatMs !== null) this.#keepAlive(call, heartbeatMs);
      const isReportDue = this.world.clock.nowMs() - (this.#sent?.atMs ?? 0) >= REPORT_MS;
      if (heartbeatMs !== null || hasNews || isReportDue) this.send();
      this.schedule();
    });
  }

  close(): void {
    this.#closed = true;
    this.#next?.cancel();
  }

  #keepAlive(call: RequestMultiplexer, heartbeatMs: number): void {
    const { membership, shutdown } = this.session;
    const sentMs = this.#sent?.call === call ? this.#sent.atMs : null;
    const isAwaitingResponse = sentMs !== null && call.stream.receivedMs < sentMs;
    if (isAwaitingResponse && !shutdown.isUrgent) membership.onOverdue?.(call);
    if (this.world.clock.nowMs() - (sentMs ?? call.openedMs) < heartbeatMs / 5) return;
    // A node that cannot receive must stop sending heartbeats, so that its leadership moves. The voter on the same node
    // lets the controller distinguish that from one late response, so a broker without a voter keeps sending.
    if (isAwaitingResponse && (membership.hasVoter === true || !this.session.isRegistered())) return;
    this.world.own(call.ask(this.#request(call), this.session.leaseMs), "keepalive");
  }

  #request(call: RequestMultiplexer) {
    const { membership, shutdown } = this.session;
    const hanging = this.#disk.hangs();
    this.isYielding ||= hanging;
    this.#sent = { call, atMs: this.world.clock.nowMs() };
    const applied = membership.image.position;
    const report = { ...this.session.peers.own(), isLeaving: shutdown.standing.phase !== "stays" };
    return {
      kind: "heartbeat",
      applied,
      ...shutdown.says(),
      hanging,
      report,
      ends: [],
      takesUnconfirmed: true,
    } as const;
  }

  async #heartbeat(call: RequestMultiplexer): Promise<void> {
    const { session } = this;
    const { membership, shutdown } = session;
    const sentMs = this.world.clock.nowMs();
    const said = { ...this.#request(call), ends: session.ends() };
    const response = await call.ask(said, session.leaseMs * SILENCE_SHARE, "silence");
    this.#beating = false;
    if (session.call() !== call) return this.send();
    if (response?.kind === "heartbeat") {
      membership.onHeartbeat(response, sentMs);
      this.hasNews = response.fenced || said.hanging || response.reports?.some(needsHeartbeats) === true;
      this.isYielding = said.hanging || this.#disk.hangs();
      if (session.isRegistered()) session.enter(said.stopping ? "stopping" : response.fenced ? "fenced" : "active");
      shutdown.hear(said, response);
      session.peers.onResponse(response.reports);
      if (shutdown.isUrgent) this.schedule();
      const hasAdvanced = response.fenced && membership.image.position !== said.applied;
      const isLate = this.world.clock.nowMs() - sentMs > (membership.heartbeatMs ?? Infinity);
      if (hasAdvanced || isLate || shutdown.isGoing !== said.stopping) this.send();
    } else if (response === null) membership.onSilence(call);
    else if (response.kind === "not-active") session.redirect(call, response);
    else call.close(); // another incarnation has registered, so start a new session
  }
}
