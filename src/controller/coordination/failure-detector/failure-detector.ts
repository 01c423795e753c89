/**
 * Which brokers are alive, as the active controller of a quorum sees it: by heartbeats and votes (verdict.ts), and by the end of a broker's session, after which its port is
 * dialled. A port that refuses twice proves a death, where the broker has answered there before (reachable-addresses.ts).
 */
import type { NodeId } from "../../../platform/base/ids.js";
import type { BrokerState, ClusterImage } from "../../metadata/cluster-image.js";
import type { Timer } from "../../../platform/world/clock.js";
import { NetworkFault } from "../../../platform/world/network.js";
import type { RpcAddress } from "../../../platform/world/rpc.js";
import type { World } from "../../../platform/world/world.js";
import { coordinatesUntilMs, isLate, judge, silentForMs, type Facts, type Signs, type Liveness } from "./verdict.js";

/** A verdict counts once it has stood for so long: heartbeats that came while this node was busy are read meanwhile. */
const CONFIRM_MS = { suspect: 30, fenced: 100 };
/** A timer that is so late shows that this node was held up: no broker was silent meanwhile. */
const HELD_UP_MS = 50;
/** One that is so late shows that it was frozen: brokers may have to dial again, and get half a lease more. */
const FROZEN_MS = 200;
/** Between two looks at all brokers, however many there are. */
const REST_MS = 100;
const SLOW_MS = 60_000;
const DIAL_MS = 1_000;
const DIAL_AGAIN_MS = 50;
/** How often it is looked meanwhile whether the vote on the same node has ended. */
const VOTE_LOOK_MS = 5;

export interface FailureDetectorParts {
  /** Null while this controller is not the active one. */
  readonly image: () => ClusterImage | null;
  readonly leaseMs: () => number;
  /** Where the broker has answered since it registered. */
  readonly addresses: (id: NodeId, epoch: bigint) => readonly RpcAddress[];
  readonly vote: {
    /** For how long the vote on a node has not responded; null where it has none. */
    readonly silentMs: (id: NodeId) => number | null;
    /** How long a vote may take. */
    readonly patienceMs: () => number;
    /** Its process has ended, by a proof like ours. */
    readonly isGone: (id: NodeId) => boolean;
  };
  /** Others should lead in its place, if `isSilent` still holds when its turn comes. "unheard": it may still rely on an earlier controller. */
  readonly onSuspect: (broker: BrokerState, how: "silent" | "unheard", isSilent: () => boolean) => void;
  readonly onDead: (id: NodeId, epoch: bigint, how: "silence" | "refused") => void;
}

interface Watched extends Signs {
  heardMs: number;
  isUnheard: boolean;
  renewedUntilMs: number;
  slowUntilMs: number;
  crowdedUntilMs: number;
  /** Others have been asked to lead in its place. */
  isSuspect: boolean;
  /** A verdict that is to be confirmed. */
  doubt: { readonly verdict: Liveness; readonly confirmMs: number } | null;
}

export class FailureDetector {
  readonly #watched = new Map<NodeId, Watched>();
  /** Brokers that are being dialled, and when their sessions were lost last. */
  readonly #dialled = new Map<NodeId, number>();
  /** How often this controller has become the active one, or ceased to be. */
  #turns = 0;
  #awakeMs = -Infinity;
  #timer: Timer | null = null;
  #dueMs = Infinity;

  constructor(
    readonly world: World,
    readonly parts: FailureDetectorParts,
  ) {}

  /**
   * This controller has become the active one. Every broker has a full lease; those that died with the last controller are found at once.
   *
   * @param renewalMs for how much longer earlier controllers may renew leases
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
    this.#look(this.world.clock.nowMs());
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

  /** Its session has ended without a goodbye. A broker that has never answered a dial is left to its lease. */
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
      if ((this.#watched.get(id)?.heardMs ?? 0) > lostMs) return; // it has come back: something on the way to its port refuses
      const broker = this.parts.image()?.broker(id) ?? null;
      if (refuses && broker?.epoch === epoch && !broker.fenced) this.parts.onDead(id, epoch, "refused");
    });
    this.world.own(proof, `dialling broker ${id}`);
  }

  /** Since its last heartbeat; for one that has sent none to this controller, since its voter responded. */
  silentMs(id: NodeId): number | undefined {
    const watched = this.#watched.get(id);
    if (watched?.isUnheard === false) return this.world.clock.nowMs() - watched.heardMs;
    const ms = this.parts.vote.silentMs(id) ?? Infinity;
    return ms < SLOW_MS ? ms : undefined; // else it has never responded
  }

  /** Plain data for simulators and tests; no effects. */
  inspect() {
    return {
      watched: [...this.#watched.keys()].sort((a, b) => a - b),
      proving: this.#dialled.size,
      armed: this.#dueMs < Infinity,
    };
  }

  /** Restarts its time. */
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
      this.#look(dueMs);
    });
  }

  #look(dueMs: number): void {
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
      const { verdict, nextMs: worseMs } = judge(broker, watched, this.#facts(id));
      if (verdict === "alive") watched.doubt = null;
      const confirmMs = verdict === "alive" ? null : this.#confirm(watched, verdict, nowMs);
      nextMs = Math.min(nextMs, confirmMs ?? Math.max(worseMs, nowMs + REST_MS));
      if (verdict === "alive" || confirmMs !== null) continue;
      if (verdict === "fenced") this.parts.onDead(id, broker.epoch, "silence");
      else if (this.#hearsMajority(broker)) this.#suspect(broker, watched);
    }
    if (nextMs < Infinity) this.#armAt(nextMs);
  }

  /** @returns when it will have stood for long enough; null: it has */
  #confirm(watched: Watched, verdict: "suspect" | "fenced", nowMs: number): number | null {
    if (watched.doubt?.verdict !== verdict) watched.doubt = { verdict, confirmMs: nowMs + CONFIRM_MS[verdict] };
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
      voteMs: vote.patienceMs(),
      voteSilentMs: () => vote.silentMs(id),
    };
  }

  #isSilent({ id, patienceMs = Infinity }: BrokerState, assumed: Partial<Signs> = {}): boolean {
    const watched = this.#watched.get(id);
    return watched === undefined || silentForMs(patienceMs, { ...watched, ...assumed }, this.#facts(id)) <= 0;
  }

  /** Else it is more likely that this controller is cut off. A broker whose silence is excused is not heard. */
  #hearsMajority({ id }: BrokerState): boolean {
    const up = (this.parts.image()?.brokers() ?? []).filter((one) => !one.fenced);
    const heard = up.filter((one) => one.id !== id && !this.#isSilent(one, { crowdedUntilMs: 0 }));
    return heard.length * 2 > up.length;
  }

  /** Where the vote on the same node has ended too, that stands for one of the dials. The port of a process that is ending may accept the first. */
  async #refusesTwice(id: NodeId, addresses: readonly RpcAddress[]): Promise<boolean> {
    const lostMs = this.#dialled.get(id) ?? 0;
    const hasRefused = await this.#refuses(addresses);
    for (const endMs = this.world.clock.nowMs() + DIAL_AGAIN_MS; this.world.clock.nowMs() < endMs;) {
      if (this.parts.vote.isGone(id)) return hasRefused || this.#refuses(addresses);
      await this.world.clock.sleep(VOTE_LOOK_MS);
    }
    if (hasRefused) return this.#refuses(addresses);
    return (this.#dialled.get(id) ?? 0) > lostMs && this.#refusesTwice(id, addresses); // it has lost another session meanwhile
  }

  /** At all of its addresses: one alone may have lost its way to a broker that is alive. */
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
