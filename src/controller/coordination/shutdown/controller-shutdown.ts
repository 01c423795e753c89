/**
 * Controlled shutdown of a controller-only node. Without a broker session to carry the request, the node sends it
 * directly to the active controller. If the node is itself the active controller, it transfers leadership before
 * exiting.
 */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { Timer } from "../../../platform/world/clock.js";
import type { World } from "../../../platform/world/world.js";
import { RequestMultiplexer } from "../calls/request-multiplexer.js";
import {
  SESSION,
  type ControllerAddress,
  type ControllerResponse,
  type RequestOf,
} from "../broker-controller-messages.js";
import type { ShutdownQueue } from "./shutdown-queue.js";
import { ShutdownRequest } from "./shutdown-request.js";

/** The quorum operations that a controller needs to shut down. */
export interface LeavingQuorum {
  status(): {
    readonly leader: NodeId | null;
    readonly voters: readonly ControllerAddress[];
  };
  transferLeadership(): Promise<boolean>;
}

const SOON_MS = 50;
/** The resend interval. The active controller forgets a shutdown request unless it is repeated. */
const LATER_MS = 500;
const RESPONSE_TIMEOUT_MS = 1_000;
/** How long to wait for a new active controller to be elected. */
const LEADERLESS_MS = 1_500;

export class ControllerShutdown {
  readonly shutdown: ShutdownRequest;
  #call: { readonly to: NodeId; readonly stream: RequestMultiplexer } | null = null;
  #timer: Timer | null = null;
  #sending = false;
  #heardMs = -Infinity;
  #closed = false;

  constructor(
    readonly world: World,
    readonly id: NodeId,
    readonly quorum: LeavingQuorum,
    readonly stops: ShutdownQueue,
  ) {
    this.shutdown = new ShutdownRequest(world, () => this.#sendSoon());
  }

  close(): void {
    this.#closed = true;
    this.#timer?.cancel();
    this.#call?.stream.close();
  }

  #sendSoon(): void {
    if (this.#sending || this.#closed) return;
    this.#timer?.cancel();
    const said = this.shutdown.says();
    if (!said.stopping && said.wish === undefined) {
      this.#heardMs = -Infinity;
      this.#call?.stream.close();
      this.#call = null;
      return;
    }
    this.#sending = true;
    this.world.own(this.#send(said), "reporting to the active controller that this one stops");
  }

  async #send(said: ReturnType<ShutdownRequest["says"]>): Promise<void> {
    const nowMs = this.world.clock.nowMs();
    if (this.#heardMs === -Infinity) this.#heardMs = nowMs;
    const { leader, voters } = this.quorum.status();
    if (!voters.some((one) => one.id === this.id))
      this.shutdown.safe(); // the quorum does not depend on a non-voter
    else {
      const reply =
        leader === null
          ? null
          : await this.#ask(leader, {
              kind: "heartbeat",
              applied: 0n,
              ends: [],
              ...said,
              wish: { ...(said.wish ?? { kind: "wants", together: false }), node: this.id },
            });
      if (reply !== null && reply.kind !== "not-active") this.#heardMs = this.world.clock.nowMs();
      if (reply?.kind === "heartbeat" && said.stopping && leader === this.id && voters.length > 1)
        await this.quorum.transferLeadership();
      else if (reply?.kind === "heartbeat") this.shutdown.hear(said, reply);
      else if (reply?.kind === "refused")
        this.shutdown.hear(said, { safeToStop: true }); // older builds accept heartbeats only from brokers
      else if (this.world.clock.nowMs() - this.#heardMs >= LEADERLESS_MS) this.shutdown.orphaned();
    }
    this.#sending = false;
    this.#timer = this.world.clock.after(this.shutdown.isUrgent ? SOON_MS : LATER_MS, () => this.#sendSoon());
  }

  async #ask(leader: NodeId, request: RequestOf<"heartbeat">): Promise<ControllerResponse | null> {
    if (leader === this.id) return this.stops.replyTo(this.id, request);
    const found = this.quorum.status().voters.find((one) => one.id === leader);
    if (found === undefined) return null;
    if (this.#call?.to !== leader) {
      this.#call?.stream.close();
      const stream = new RequestMultiplexer(this.world, this.world.rpc.open(found, SESSION), () => {
        if (this.#call?.stream === stream) this.#call = null;
      });
      this.#call = { to: leader, stream };
    }
    return this.#call.stream.ask(request, RESPONSE_TIMEOUT_MS);
  }
}
