/**
 * A node's side of controlled shutdown. The node requests approval with each heartbeat, until it is granted or the wait
 * times out. Then leadership moves to other nodes, after which the process can exit. The controller learns of the
 * request only from heartbeats, so the request does not outlive the process.
 *
 *     stays ──▶ asks ──approved or timed out, and drained──▶ moves ──▶ safe
 */
import type { Timer } from "../../../platform/world/clock.js";
import type { World } from "../../../platform/world/world.js";
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import { UNDECIDED, type ShutdownDecision } from "./shutdown-approval.js";

export type ControlledShutdown = Pick<ShutdownRequest, "standing" | "leave" | "stay" | "ask">;

export type StopPhase =
  /** No shutdown has been requested. */
  | "stays"
  /** The node keeps serving while it waits for approval. */
  | "asks"
  /** Leadership is moving to other nodes. */
  | "moves"
  /** The process can end: no partition and no quorum depends on it. */
  | "safe";

export interface StopStanding {
  readonly phase: StopPhase;
  /** Messages that explain what the shutdown is waiting for. */
  readonly waits: readonly string[];
  /**
   * Availability problems and possible losses caused by shutting down after a wait timed out.
   */
  readonly broke: readonly string[];
  /** Unavoidable availability problems, which last until the node restarts. */
  readonly costs: readonly string[];
}

export interface ShutdownDrain {
  /** Holds acks=1 requests until `stay`. @returns null if all possible successors have already caught up */
  leave(): Promise<void> | null;
  stay(): void;
  /** Set if the last `leave` gave up waiting for followers: describes the records that may be lost. */
  readonly risk?: string | null;
}

export interface ShutdownTimeouts {
  /** How long the node waits for approval before it shuts down anyway. */
  readonly waitMs: number;
  /** How long the node then waits for leadership to move. */
  readonly moveMs: number;
}

/**
 * The shutdown request in a heartbeat. The kind "asks" is a dry run. `node` identifies a controller-only node, which
 * has no registration.
 */
export interface ShutdownWish {
  readonly kind: "asks" | "wants";
  readonly together: boolean;
  readonly node?: NodeId;
}

/** How long a stopping node waits for leadership to move. This is sufficient even under load. */
export const MOVE_MS = 5_000;

export const STAYS: StopStanding = { phase: "stays", waits: [], broke: [], costs: [] };

const NO_RESPONSE: ShutdownDecision = {
  ...UNDECIDED,
  harms: ["no active controller is available to approve the controlled shutdown"],
};

export class ShutdownRequest {
  #phase: StopPhase = "stays";
  #decision = UNDECIDED;
  #together = false;
  #forced = false;
  #untilMs = Infinity;
  #moveMs = 0;
  #timer: Timer | null = null;
  /** Set while the node, which still "asks", waits for followers to fetch its acks=1 records. */
  #draining: Promise<void> | null = null;
  #waiting: (() => void)[] = [];
  #asked: ((decision: ShutdownDecision | null) => void)[] = [];

  /** @param onSay called when a state change should be sent without waiting for the next scheduled heartbeat */
  constructor(
    readonly world: World,
    readonly onSay: () => void,
    readonly drainer: () => ShutdownDrain | undefined = () => undefined,
  ) {}

  get standing(): StopStanding {
    if (this.#phase === "stays") return STAYS;
    const { waits, harms, costs } = this.#decision;
    const risk = this.drainer()?.risk ?? null;
    return this.#phase === "asks"
      ? { phase: "asks", waits: [...waits, ...harms], broke: [], costs }
      : {
          phase: this.#phase,
          waits: [],
          broke: [...(this.#forced ? harms : []), ...(risk === null ? [] : [risk])],
          costs,
        };
  }

  /** Whether the shutdown is proceeding, with or without approval. */
  get isGoing(): boolean {
    return this.#phase === "moves" || this.#phase === "safe";
  }

  /** Whether a caller is waiting for the controller, so that heartbeats should be sent more often. */
  get isUrgent(): boolean {
    return this.#phase === "asks" || this.#phase === "moves" || this.#asked.length > 0;
  }

  /** Returns the shutdown fields for the next heartbeat. */
  says(): { readonly stopping: boolean; readonly wish?: ShutdownWish } {
    if (this.isGoing) return { stopping: true };
    if (this.#phase === "stays" && this.#asked.length === 0) return { stopping: false };
    return { stopping: false, wish: { kind: this.#phase === "asks" ? "wants" : "asks", together: this.#together } };
  }

  /** Starts the shutdown, and resolves once the process can exit. With several calls, the earliest deadline applies. */
  leave({ waitMs, moveMs }: ShutdownTimeouts): Promise<StopStanding> {
    this.#untilMs = Math.min(this.#untilMs, this.world.clock.nowMs() + waitMs);
    this.#moveMs = moveMs;
    if (this.#phase === "stays") this.#phase = "asks";
    const leftMs = this.#untilMs - this.world.clock.nowMs();
    if (this.#phase === "asks" && leftMs <= 0) this.#go(true);
    else if (this.#phase === "asks") this.#arm(leftMs, () => this.#go(true));
    return new Promise((resolve) => {
      if (this.#phase === "safe") return resolve(this.standing);
      this.#waiting.push(() => resolve(this.standing));
      this.onSay();
    });
  }

  /** Cancels the shutdown, so that the node can lead again, and resolves all pending `leave` calls. */
  stay(): void {
    this.#timer?.cancel();
    this.#phase = "stays";
    this.#draining = null;
    this.drainer()?.stay();
    this.#decision = UNDECIDED;
    this.#together = this.#forced = false;
    this.#untilMs = Infinity;
    this.#settle();
    this.onSay();
  }

  /** Checks whether the node could shut down now. Resolves with null if the controller does not support the check. */
  ask(deadlineMs: number): Promise<ShutdownDecision | null> {
    return new Promise((resolve) => {
      const timer = this.world.clock.after(deadlineMs, () => onResult(NO_RESPONSE));
      const onResult = (decision: ShutdownDecision | null): void => {
        timer.cancel();
        this.#asked = this.#asked.filter((callback) => callback !== onResult);
        resolve(decision);
      };
      this.#asked.push(onResult);
      this.onSay();
    });
  }

  /** Handles the response to a heartbeat that carried `said`. */
  hear(
    said: ReturnType<ShutdownRequest["says"]>,
    reply: { readonly safeToStop: boolean; readonly stop?: ShutdownDecision },
  ): void {
    const { stop } = reply;
    if (said.wish !== undefined && stop?.partial !== true)
      for (const onResult of [...this.#asked]) onResult(stop ?? null);
    if (this.#phase === "asks" && said.wish?.kind === "wants") {
      if (stop === undefined) return this.#go(false); // older controllers allow every shutdown
      this.#decision = stop;
      this.#together ||= stop.together;
      if (stop.may) this.#go(false);
    } else if (this.#phase === "moves" && said.stopping && reply.safeToStop) this.safe();
  }

  /** Completes the shutdown, because leadership has moved or no other node can take it. */
  safe(): void {
    if (this.#phase === "stays" || this.#phase === "safe") return;
    this.#timer?.cancel();
    this.#phase = "safe";
    this.#settle();
  }

  /**
   * Called when no controller is active. This is expected if the whole cluster is stopping. Otherwise a node that has
   * no approval yet keeps waiting for a controller.
   */
  orphaned(): void {
    if (this.#phase === "asks" && !this.#together) this.#decision = NO_RESPONSE;
    else this.safe();
  }

  #go(forced: boolean): void {
    if (this.#draining !== null) return;
    const draining = this.drainer()?.leave() ?? null;
    this.#draining = draining;
    if (draining === null) return this.#move(forced);
    const moving = draining.then(
      () => void (this.#draining === draining && this.#phase === "asks" && this.#move(forced)),
    );
    this.world.own(moving, "draining leaders before a shutdown");
  }

  #move(forced: boolean): void {
    this.#phase = "moves";
    this.#forced = forced;
    this.#arm(this.#moveMs, () => this.safe());
    this.onSay();
  }

  #arm(delayMs: number, then: () => void): void {
    this.#timer?.cancel();
    this.#timer = this.world.clock.after(delayMs, then);
  }

  #settle(): void {
    for (const resolve of this.#waiting.splice(0)) resolve();
  }
}
