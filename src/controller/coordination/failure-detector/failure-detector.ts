/**
 * Detects broker failures on the active controller in Raft mode. It monitors heartbeats and Raft responses
 * (broker-liveness.ts), and probes a broker's port when its session ends. Two refused connections prove that the broker
 * is dead, provided that it was reachable at that address before (reachable-addresses.ts).
 */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { BrokerState, ClusterImage } from "../../metadata/image-implementation.js";
import type { Timer } from "../../../platform/world/clock.js";
import { NetworkFault } from "../../../platform/world/network.js";
import type { RpcAddress } from "../../../platform/world/rpc.js";
import type { World } from "../../../platform/world/world.js";
import {
  coordinatesUntilMs,
  isLate,
  checkLiveness,
  silentForMs,
  type Facts,
  type Signs,
  type Liveness,
} from "./broker-liveness.js";

/** How long a failure must persist before it counts. This allows reading heartbeats that arrived while busy. */
const CONFIRM_MS = { suspect: 30, fenced: 100 };
/** A timer this late means that this node was paused. The pause does not count as broker unresponsiveness. */
const HELD_UP_MS = 50;
/** After a pause this long, brokers may have to reconnect, so expired leases are extended by half a lease. */
const FROZEN_MS = 200;
/** The minimum interval between liveness checks of all brokers. */
const REST_MS = 100;
const SLOW_MS = 60_000;
const DIAL_MS = 1_000;
const DIAL_AGAIN_MS = 50;
/** Between two port probes, how often to check whether the Raft voter on the broker's node has exited. */
const VOTE_POLL_MS = 5;

export interface FailureDetectorParts {
  /** Null while this controller is not the active one. */
  readonly image: () => ClusterImage | null;
  readonly leaseMs: () => number;
  /** The addresses at which the broker has accepted a connection since it registered. */
  readonly addresses: (id: NodeId, epoch: bigint) => readonly RpcAddress[];
  readonly vote: {
    /** The time since the node's Raft voter last responded, or null if the node has no voter. */
    readonly silentMs: (id: NodeId) => number | null;
    /** How long a voter may take to respond. */
    readonly timeoutMs: () => number;
    /** Whether refused connections prove that the voter's process has exited. */
    readonly isGone: (id: NodeId) => boolean;
  };
  /**
   * Moves leadership off the broker, if `isSilent` still holds when the queued operation runs. "unheard" means that the
   * broker may still hold a lease from a previous controller.
   */
  readonly onSuspect: (broker: BrokerState, how: "silent" | "unheard", isSilent: () => boolean) => void;
  readonly onDead: (id: NodeId, epoch: bigint, how: "silence" | "refused") => void;
}

interface Watched extends Signs {
  heardMs: number;
  isUnheard: boolean;
  renewedUntilMs: number;
  slowUntilMs: number;
  crowdedUntilMs: number;
  /** Whether moving leadership off this broker has been requested. */
  isSuspect: boolean;
  /** A detected failure, and the time until which it must persist to be confirmed. */
  doubt: { readonly liveness: Liveness; readonly confirmMs: number } | null;
}

export class FailureDetector {
  readonly #watched = new Map<NodeId, Watched>();
  /** The brokers whose ports are being probed, with the time of their latest session loss. */
  readonly #dialled = new Map<NodeId, number>();
  /** Incremented whenever this controller becomes active or inactive. */
  #turns = 0;
  #awakeMs = -Infinity;
  #timer: Timer | null = null;
  #dueMs = Infinity;

  constructor(
    readonly world: World,
    readonly parts: FailureDetectorParts,
  ) {}

  /**
   * Called when this controller becomes active. Every broker starts with a full lease, and its port is probed
   * immediately in case it died together with the previous controller.
   *
   * @param renewalMs how much longer previous controllers may renew leases
   */
  begin(renewalMs = Infinity): void {
    this.end();
    for (const { id, fenced, epoch } of this.parts.image()?.brokers() ?? []) {
      if (fenced) continue;
      const watched = this.#watch(id);
      watched.isUnheard = true;
      watched.renewedUntilMs = this.world.clock.nowMs() + renewalMs;
      this.onSessionLost(id, epoch);
    }
    this.#check(this.world.clock.nowMs());
  }

  end(): void {
    this.#turns++;
    this.#watched.clear();
    this.#dialled.clear();
    this.#timer?.cancel();
    this.#dueMs = Infinity;
  }

  onHeartbeat(id: NodeId): void {
    const before = this.#watched.get(id);
    const gapMs = before?.isUnheard === false ? this.world.clock.nowMs() - before.heardMs : 0;
    const watched = this.#watch(id);
    const broker = this.parts.image()?.broker(id) ?? null;
    if (isLate(gapMs, broker?.patienceMs ?? Infinity, this.parts.leaseMs()))
      watched.crowdedUntilMs = watched.heardMs + SLOW_MS;
    if (watched.isSuspect && broker?.fenced === false && broker.stopping)
      watched.slowUntilMs = watched.heardMs + SLOW_MS;
    watched.isSuspect = false;
    this.#armAt(watched.heardMs + Math.min(broker?.patienceMs ?? Infinity, this.parts.leaseMs()));
  }

  /**
   * Probes a broker whose session ended uncleanly. A broker that was never reachable is fenced only on lease expiry.
   */
  onSessionLost(id: NodeId, epoch: bigint): void {
    const addresses = this.parts.addresses(id, epoch);
    if (addresses.length === 0) return;
    const isDialled = this.#dialled.has(id);
    this.#dialled.set(id, this.world.clock.nowMs());
    if (isDialled) return;
    const turn = this.#turns;
    const proof = this.#refusesTwice(id, addresses).then((refuses) => {
      if (turn !== this.#turns) return;
      const lostMs = this.#dialled.get(id) ?? 0;
      this.#dialled.delete(id);
      // The broker has reconnected, so any refusal came from the network path.
      if ((this.#watched.get(id)?.heardMs ?? 0) > lostMs) return;
      const broker = this.parts.image()?.broker(id) ?? null;
      if (refuses && broker?.epoch === epoch && !broker.fenced) this.parts.onDead(id, epoch, "refused");
    });
    this.world.own(proof, `dialling broker ${id}`);
  }

  /**
   * The time since the broker's last heartbeat. If it has sent none here, the time since this controller became active
   * or since its node's voter last responded, whichever is longer: a restarted node votes before its broker registers.
   */
  silentMs(id: NodeId): number | undefined {
    const watched = this.#watched.get(id);
    const unheardMs = watched === undefined ? 0 : this.world.clock.nowMs() - watched.heardMs;
    if (watched?.isUnheard === false) return unheardMs;
    const ms = this.parts.vote.silentMs(id) ?? Infinity;
    return ms < SLOW_MS ? Math.max(ms, unheardMs) : undefined; // larger if the voter has never responded
  }

  /** Returns internal state for simulators and tests, without side effects. */
  inspect() {
    return {
      watched: [...this.#watched.keys()].sort((a, b) => a - b),
      proving: this.#dialled.size,
      armed: this.#dueMs < Infinity,
    };
  }

  /** Starts or restarts the broker's heartbeat timeout. */
  #watch(id: NodeId): Watched {
    const heardMs = this.world.clock.nowMs();
    const watched = this.#watched.get(id) ?? {
      heardMs,
      isUnheard: false,
      renewedUntilMs: Infinity,
      slowUntilMs: 0,
      crowdedUntilMs: 0,
      isSuspect: false,
      doubt: null,
    };
    this.#watched.set(id, watched);
    watched.heardMs = heardMs;
    watched.isUnheard = false;
    watched.renewedUntilMs = Infinity;
    return watched;
  }

  #armAt(dueMs: number): void {
    if (dueMs >= this.#dueMs) return;
    this.#timer?.cancel();
    this.#dueMs = dueMs;
    this.#timer = this.world.clock.after(Math.max(0, dueMs - this.world.clock.nowMs()), () => {
      this.#dueMs = Infinity;
      this.#check(dueMs);
    });
  }

  #check(dueMs: number): void {
    const nowMs = this.world.clock.nowMs();
    const leaseMs = this.parts.leaseMs();
    if (nowMs - dueMs > HELD_UP_MS) this.#awakeMs = nowMs;
    let nextMs = Infinity;
    for (const [id, watched] of [...this.#watched].sort(([a], [b]) => a - b)) {
      const broker = this.parts.image()?.broker(id) ?? null;
      if (broker === null || broker.fenced) {
        this.#watched.delete(id);
        continue;
      }
      if (nowMs - dueMs > FROZEN_MS && nowMs >= watched.heardMs + leaseMs) watched.heardMs = nowMs - leaseMs / 2;
      const { liveness, nextMs: worseMs } = checkLiveness(broker, watched, this.#facts(id));
      if (liveness === "alive") watched.doubt = null;
      const confirmMs = liveness === "alive" ? null : this.#confirm(watched, liveness, nowMs);
      nextMs = Math.min(nextMs, confirmMs ?? Math.max(worseMs, nowMs + REST_MS));
      if (liveness === "alive" || confirmMs !== null) continue;
      if (liveness === "fenced") this.parts.onDead(id, broker.epoch, "silence");
      else if (this.#hearsMajority(broker)) this.#suspect(broker, watched);
    }
    if (nextMs < Infinity) this.#armAt(nextMs);
  }

  /** @returns the time at which the failure will be confirmed, or null if it is confirmed now */
  #confirm(watched: Watched, liveness: "suspect" | "fenced", nowMs: number): number | null {
    if (watched.doubt?.liveness !== liveness) watched.doubt = { liveness, confirmMs: nowMs + CONFIRM_MS[liveness] };
    if (nowMs < watched.doubt.confirmMs) return watched.doubt.confirmMs;
    watched.doubt = null;
    return null;
  }

  #suspect(broker: BrokerState, watched: Watched): void {
    const { id, patienceMs = Infinity } = broker;
    const coordinates = watched.isUnheard && this.world.clock.nowMs() < coordinatesUntilMs(patienceMs, watched);
    this.parts.onSuspect(broker, coordinates ? "unheard" : "silent", () => {
      const isSilent = this.#watched.get(id) === watched && this.#isSilent(broker);
      if (isSilent) watched.isSuspect = true;
      if (isSilent && !coordinates) watched.renewedUntilMs = Infinity;
      return isSilent;
    });
  }

  #facts(id: NodeId): Facts {
    const { leaseMs, vote } = this.parts;
    return {
      nowMs: this.world.clock.nowMs(),
      awakeMs: this.#awakeMs,
      leaseMs: leaseMs(),
      voteMs: vote.timeoutMs(),
      voteSilentMs: () => vote.silentMs(id),
    };
  }

  #isSilent({ id, patienceMs = Infinity }: BrokerState, assumed: Partial<Signs> = {}): boolean {
    const watched = this.#watched.get(id);
    return watched === undefined || silentForMs(patienceMs, { ...watched, ...assumed }, this.#facts(id)) <= 0;
  }

  /**
   * Whether a majority of brokers send timely heartbeats, ignoring timeouts extended for overload. If not, this
   * controller is probably the isolated node.
   */
  #hearsMajority({ id }: BrokerState): boolean {
    const up = (this.parts.image()?.brokers() ?? []).filter((one) => !one.fenced);
    const heard = up.filter((one) => one.id !== id && !this.#isSilent(one, { crowdedUntilMs: 0 }));
    return heard.length * 2 > up.length;
  }

  /**
   * Whether the broker's port refuses two connections. A known exit of the voter on the same node counts as one
   * refusal. An exiting process may still accept the first connection.
   */
  async #refusesTwice(id: NodeId, addresses: readonly RpcAddress[]): Promise<boolean> {
    const lostMs = this.#dialled.get(id) ?? 0;
    const hasRefused = await this.#refuses(addresses);
    for (const endMs = this.world.clock.nowMs() + DIAL_AGAIN_MS; this.world.clock.nowMs() < endMs;) {
      if (this.parts.vote.isGone(id)) return hasRefused || this.#refuses(addresses);
      await this.world.clock.sleep(VOTE_POLL_MS);
    }
    if (hasRefused) return this.#refuses(addresses);
    // Retry if the broker lost another session during the probe.
    return (this.#dialled.get(id) ?? 0) > lostMs && this.#refusesTwice(id, addresses);
  }

  /** Whether all addresses refuse connections. A single address may just no longer route to a live broker. */
  async #refuses(addresses: readonly RpcAddress[]): Promise<boolean> {
    const refused = await Promise.all(addresses.map((one) => this.#isRefused(one)));
    return refused.every((one) => one);
  }

  async #isRefused(address: RpcAddress): Promise<boolean> {
    try {
      const connection = await this.world.network.connect({ ...address, timeoutMs: DIAL_MS });
      connection.destroy();
      return false;
    } catch (error) {
      if (!(error instanceof NetworkFault)) throw error;
      return error.code === "refused"; // any other fault proves nothing
    }
  }
}
