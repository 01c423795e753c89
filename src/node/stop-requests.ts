/**
 * Controlled shutdown of a node, triggered by a signal, `kontiki stop` or a Kubernetes preStop hook. The node waits
 * until stopping is safe, moves leadership to other nodes, and then exits.
 */
import type { ShutdownDecision } from "../controller/coordination/shutdown/shutdown-approval.js";
import {
  MOVE_MS,
  STAYS,
  type ShutdownTimeouts,
  type StopStanding,
} from "../controller/coordination/shutdown/shutdown-request.js";
import { deadline, uptimeMs } from "../platform/host/process/args-env-stdio.js";
import type { RoleThread } from "../platform/host/threads/thread.js";
import type { LogFields } from "../platform/world/logger.js";
import type { BrokerRole } from "./broker-role.js";

/** Clients repeat an HTTP stop request until it completes. The shutdown is cancelled if none arrives for this long. */
const ABANDONED_MS = 10_000;
/** A node that has prepared to stop resumes normal operation if it is not terminated within this time. */
const UNENDED_MS = 60_000;
const CHECK_MS = 1_000;
const MAY_STOP_MS = 2_000;

/** Controlled shutdown of this node: of the broker, or of a controller without a broker. */
export interface NodeShutdown {
  leave(timeouts: ShutdownTimeouts): Promise<StopStanding>;
  stay(): unknown;
  standing(): StopStanding | Promise<StopStanding>;
  /** Asks whether stopping is safe. Returns null if the active controller runs a version without this check. */
  mayStop(deadlineMs: number): Promise<ShutdownDecision | null>;
}

export function shutdownOf(
  broker: Pick<BrokerRole, "coordination"> | null,
  thread: RoleThread | null,
): NodeShutdown | null {
  if (broker !== null) {
    const { shutdown } = broker.coordination;
    return {
      leave: (timeouts) => shutdown.leave(timeouts),
      stay: () => shutdown.stay(),
      standing: () => shutdown.standing,
      mayStop: (ms) => shutdown.ask(ms),
    };
  }
  if (thread === null) return null;
  return {
    leave: async (timeouts) => (await thread.ask("leave", timeouts)) as StopStanding,
    stay: () => thread.ask("stay"),
    standing: async () => (await thread.ask("standing")) as StopStanding,
    mayStop: async (ms) => (await thread.ask("may-stop", ms)) as ShutdownDecision | null,
  };
}

export interface StopRequest {
  readonly waitMs: number;
  /** Whether to also exit the process once that is safe. */
  readonly end: boolean;
}

/** The response to each request of `kontiki stop`. */
export interface StopResponse extends StopStanding {
  readonly node: number;
}

/** Stop requests over HTTP, repeated until the node has stopped. */
export class StopRequests {
  #prepared: Promise<void> | null = null;
  #isPrepared = false;
  #askedMs = 0;
  #ending = false;

  /**
   * @param handOver transfers quorum leadership to another node
   * @param end exits the process
   * @param isEnding whether a signal was received or `end` was called, after which the shutdown cannot be cancelled
   */
  constructor(
    readonly node: number,
    readonly shutdown: () => NodeShutdown | null,
    readonly handOver: () => Promise<unknown>,
    readonly end: () => void,
    readonly isEnding: () => boolean,
    readonly note: (message: string, facts: LogFields) => void,
  ) {}

  async ask({ waitMs, end }: StopRequest): Promise<StopResponse> {
    this.#askedMs = uptimeMs();
    const shutdown = this.shutdown();
    if (shutdown === null) {
      if (end) this.#endSoon(); // the node has not started yet, so stopping is safe
      return { node: this.node, ...STAYS, phase: "safe" };
    }
    if (this.#prepared === null) {
      this.note("stop requested", { waitMs });
      this.#prepared = this.#prepare(shutdown, waitMs);
      this.#prepared.catch(() => undefined); // fails if the controller thread exits with the process
      this.#watchForSilence(shutdown);
    }
    const standing = await shutdown.standing();
    if (this.#isPrepared && end) this.#endSoon();
    return {
      node: this.node,
      ...standing,
      phase: standing.phase === "safe" && !this.#isPrepared ? "moves" : standing.phase,
    };
  }

  async #prepare(shutdown: NodeShutdown, waitMs: number): Promise<void> {
    const { phase, broke } = await shutdown.leave({ waitMs, moveMs: MOVE_MS });
    if (phase !== "safe") return;
    await this.handOver();
    this.#isPrepared = true;
    this.note("safe to stop", broke.length === 0 ? {} : { broke });
  }

  #watchForSilence(shutdown: NodeShutdown): void {
    deadline(CHECK_MS, () => {
      if (this.isEnding()) return;
      if (uptimeMs() - this.#askedMs < (this.#isPrepared ? UNENDED_MS : ABANDONED_MS))
        return this.#watchForSilence(shutdown);
      this.#prepared = null;
      this.#isPrepared = false;
      void shutdown.stay();
      this.note("stop request abandoned: the node keeps running", {});
    });
  }

  /** Calls `end` after the response has been sent. Calls it only once, because a second call would force an exit. */
  #endSoon(): void {
    if (!this.#ending) deadline(50, this.end);
    this.#ending = true;
  }
}

/** Implements `/can-stop`: whether it is safe to stop this node now, and if not, why. */
export async function mayStopText(
  shutdown: NodeShutdown | null,
): Promise<{ readonly may: boolean; readonly text: string }> {
  if (shutdown === null) return { may: true, text: "the node has not started yet" };
  if ((await shutdown.standing()).phase !== "stays") return { may: true, text: "the node is stopping" };
  const decision = await shutdown.mayStop(MAY_STOP_MS);
  if (decision === null)
    return { may: true, text: "the active controller is an older build, which allows every node to stop" };
  const costs = decision.costs.map((one) => `\nbut ${one}`).join("");
  return decision.may
    ? { may: true, text: `the node can stop${costs}` }
    : { may: false, text: [...decision.waits, ...decision.harms].join("\n") };
}
