/** Links between machines, one for each direction: their latency, their bandwidth and their faults. */
import { Bottleneck } from "./bottleneck.js";
import type { Scheduler } from "./scheduler.js";
import type { SeededRandom } from "./seeded-random.js";

/** The faults of one direction of a link. */
export interface LinkFaults {
  /** "stalled" holds back data. "black-hole" also drops connection attempts and RST packets. */
  readonly state: "up" | "stalled" | "black-hole";
  /** Connection attempts are refused although the port is open. */
  readonly refuses: boolean;
  /** A multiplier for the latency. */
  readonly slowness: number;
}

export const NO_LINK_FAULTS: LinkFaults = { state: "up", refuses: false, slowness: 1 };

/** Permanent properties of the links between two machines. Omitted properties are unchanged. */
export interface LinkShape {
  readonly roundTripMs?: number;
  /** The bandwidth in each direction. Infinity removes the limit. */
  readonly bytesPerSecond?: number;
}

export type NetworkFaultEffect =
  | "bytes-held"
  | "bytes-slow"
  | "name-unanswered"
  | "dial-refused"
  | "dial-unanswered"
  | "connection-reset"
  | "connection-half-open";

/** A machine as the network sees it. */
export interface Station {
  readonly name: string;
  /** When the machine became unreachable because of a power loss or a freeze, or null if it is reachable. */
  readonly silentSinceMs: number | null;
}

/** A socket that is notified when a link goes down or recovers. */
export interface LinkUser {
  linkUp(): void;
  linkDown(): void;
}

const RETRANSMIT_MS = 120; // typical time until a stalled stream retransmits

export class NetworkLink {
  readonly #usualMs: number;
  /** The latency caused by distance. It is not a fault, so it remains when faults end. */
  distanceMs = 0;
  /** The bandwidth. Like `distanceMs`, it remains when faults end. */
  bytesPerSecond = Infinity;
  readonly bottleneck: Bottleneck;
  #faults: LinkFaults = NO_LINK_FAULTS;
  #downSinceMs: number | null = null;
  readonly users = new Set<LinkUser>();

  constructor(
    private readonly scheduler: Scheduler,
    private readonly seeded: SeededRandom,
    readonly from: Station,
    readonly to: Station,
  ) {
    this.#usualMs = from === to ? 0.03 : seeded.fork("speed").between(0.08, 0.6);
    this.bottleneck = new Bottleneck(scheduler, () => this.bytesPerSecond);
  }

  get faults(): LinkFaults {
    return this.#faults;
  }

  /** Updates the given faults, and leaves the others unchanged. */
  fault(change: Partial<LinkFaults>): void {
    const before = this.#faults.state;
    this.#faults = { ...this.#faults, ...change };
    if ((before === "up") === (this.#faults.state === "up")) return;
    this.#downSinceMs = this.#faults.state === "up" ? null : this.scheduler.nowMs;
    this.notifyUsers();
  }

  /** Called when the link or one of its ends has gone down or come back. */
  notifyUsers(): void {
    for (const user of [...this.users]) {
      if (this.carries()) user.linkUp();
      else user.linkDown();
    }
  }

  /**
   * Whether the link delivers data.
   * @param fromGone whether the sender has lost power. Data that it sent earlier still arrives.
   */
  carries(fromGone = false): boolean {
    return (
      this.#faults.state === "up" && this.to.silentSinceMs === null && (fromGone || this.from.silentSinceMs === null)
    );
  }

  /** How long the link has been down, or 0 if it is up. */
  downForMs(): number {
    const sinceMs = Math.min(
      this.#downSinceMs ?? Infinity,
      this.from.silentSinceMs ?? Infinity,
      this.to.silentSinceMs ?? Infinity,
    );
    return sinceMs === Infinity ? 0 : this.scheduler.nowMs - sinceMs;
  }

  /** Whether a packet without retransmission gets through, such as a SYN or RST. */
  passesPacket(): boolean {
    return this.#faults.state !== "black-hole" && this.to.silentSinceMs === null && this.from.silentSinceMs === null;
  }

  latencyMs(): number {
    return this.seeded.around(this.#usualMs * this.#faults.slowness) + this.distanceMs;
  }

  retransmitMs(): number {
    return this.seeded.around(RETRANSMIT_MS, 2_000);
  }

  below(end: number): number {
    return this.seeded.below(end);
  }
}
