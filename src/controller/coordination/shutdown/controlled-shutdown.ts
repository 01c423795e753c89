/**
 * Controlled shutdown: a node leaves the cluster once the others can do without it, and reports its progress. It asks
 * with its heartbeats until it may go or its time to wait is over; then others take over what it leads; then it is
 * safe to end. The active controller knows of the request from each heartbeat alone, so the request ends with the
 * node's process.
 *
 *     stays ──▶ asks ──granted, or too late──▶ moves ──▶ safe
 */
import type { Timer } from "../../../platform/world/clock.js";
import type { World } from "../../../platform/world/world.js";
import type { NodeId } from "../../../platform/base/ids.js";
import { UNDECIDED, type StopVerdict } from "./verdict.js";

export type ControlledShutdown = Pick<ShutdownRequest, "standing" | "leave" | "stay" | "ask">;

export type StopPhase =
  /** The node serves, and wants to go on. */
  | "stays"
  /** The node serves, and waits until it may go. */
  | "asks"
  /** Others take over what it leads. */
  | "moves"
  /** The process can end: no partition and no quorum depends on it. */
  | "safe";

export interface StopStanding {
  readonly phase: StopPhase;
  /** What it waits for, in sentences. */
  readonly waits: readonly string[];
  /** What the stop breaks although waiting might have helped: its time to wait was over. */
  readonly broke: readonly string[];
  /** What its stop breaks in any case, until it is back. */
  readonly costs: readonly string[];
}

export interface Patience {
  /** How long the node waits for permission to stop; then it stops all the same. */
  readonly waitMs: number;
  /** How long others may take to take over after that. */
  readonly moveMs: number;
}

/**
 * What a node says of its stop, with each heartbeat. `asks`: whether it could stop, without wanting to. `node`: a
 * controller alone, which has no registration.
 */
export interface ShutdownWish {
  readonly kind: "asks" | "wants";
  readonly together: boolean;
  readonly node?: NodeId;
}

/** This is enough for others to take over even under load; a stopping node does not wait for them any longer. */
export const MOVE_MS = 5_000;

export const STAYS: StopStanding = { phase: "stays", waits: [], broke: [], costs: [] };

const NO_ANSWER: StopVerdict = {
  ...UNDECIDED,
  harms: ["no active controller is available to approve the controlled shutdown"],
};

export class ShutdownRequest {
  #phase: StopPhase = "stays";
  #verdict = UNDECIDED;
  #together = false;
  #forced = false;
  #untilMs = Infinity;
  #moveMs = 0;
  #timer: Timer | null = null;
  #waiting: (() => void)[] = [];
  #asked: ((verdict: StopVerdict | null) => void)[] = [];

  /** @param onSay there is news that should not wait for the next heartbeat */
  constructor(
    readonly world: World,
    readonly onSay: () => void,
  ) {}

  get standing(): StopStanding {
    if (this.#phase === "stays") return STAYS;
    const { waits, harms, costs } = this.#verdict;
    return this.#phase === "asks"
      ? { phase: "asks", waits: [...waits, ...harms], broke: [], costs }
      : { phase: this.#phase, waits: [], broke: this.#forced ? harms : [], costs };
  }

  /** Whether the node leaves in any case. */
  get isGoing(): boolean {
    return this.#phase === "moves" || this.#phase === "safe";
  }

  /** A caller waits for a response: the next heartbeat follows soon. */
  get isUrgent(): boolean {
    return this.#phase === "asks" || this.#phase === "moves" || this.#asked.length > 0;
  }

  /** What the next heartbeat carries. */
  says(): { readonly stopping: boolean; readonly wish?: ShutdownWish } {
    if (this.isGoing) return { stopping: true };
    if (this.#phase === "stays" && this.#asked.length === 0) return { stopping: false };
    return { stopping: false, wish: { kind: this.#phase === "asks" ? "wants" : "asks", together: this.#together } };
  }

  /** Resolves once it is safe to end. After a second call, the earlier of the two deadlines counts. */
  leave({ waitMs, moveMs }: Patience): Promise<StopStanding> {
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

  /** The node stays after all, and what it led may come back. Ends the wait of all callers. */
  stay(): void {
    this.#timer?.cancel();
    this.#phase = "stays";
    this.#verdict = UNDECIDED;
    this.#together = this.#forced = false;
    this.#untilMs = Infinity;
    this.#settle();
    this.onSay();
  }

  /** Asks whether the node could stop now. Resolves with null if the controller's build cannot say. */
  ask(deadlineMs: number): Promise<StopVerdict | null> {
    return new Promise((resolve) => {
      const timer = this.world.clock.after(deadlineMs, () => answered(NO_ANSWER));
      const answered = (verdict: StopVerdict | null): void => {
        timer.cancel();
        this.#asked = this.#asked.filter((callback) => callback !== answered);
        resolve(verdict);
      };
      this.#asked.push(answered);
      this.onSay();
    });
  }

  /** Takes the response to a heartbeat that carried `said`. */
  hear(
    said: ReturnType<ShutdownRequest["says"]>,
    reply: { readonly safeToStop: boolean; readonly stop?: StopVerdict },
  ): void {
    const { stop } = reply;
    if (said.wish !== undefined && stop?.partial !== true)
      for (const answered of [...this.#asked]) answered(stop ?? null);
    if (this.#phase === "asks" && said.wish?.kind === "wants") {
      if (stop === undefined) return this.#go(false); // an older build: it lets every node stop
      this.#verdict = stop;
      this.#together ||= stop.together;
      if (stop.may) this.#go(false);
    } else if (this.#phase === "moves" && said.stopping && reply.safeToStop) this.safe();
  }

  /** Others have taken over, or there is no other node that could. */
  safe(): void {
    if (this.#phase === "stays" || this.#phase === "safe") return;
    this.#timer?.cancel();
    this.#phase = "safe";
    this.#settle();
  }

  /** No controller is active. That is expected if all nodes stop; otherwise one may come back while there is time. */
  orphaned(): void {
    if (this.#phase === "asks" && !this.#together) this.#verdict = NO_ANSWER;
    else this.safe();
  }

  #go(forced: boolean): void {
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
