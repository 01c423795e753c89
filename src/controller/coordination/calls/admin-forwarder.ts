/**
 * Sends admin commands to the active controller, retrying across failovers, and waits until the local metadata image
 * reflects them.
 */
import type { ClusterImage } from "../../metadata/image-implementation.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import { Signal } from "../../../platform/world/signal.js";
import type { World } from "../../../platform/world/world.js";
import type { AdminReply, Rejection } from "../admin-command-types.js";

/** How long to wait for the local image to reflect a change. Waiting briefly saves clients a retry. */
const CAUGHT_UP_MS = 500;
const RETRY_MS = 20;
/** Errors that guarantee that the command had no effect: no active controller, or a stale broker registration. */
const UNDECIDED: ReadonlySet<ErrorName> = new Set(["NOT_CONTROLLER", "STALE_BROKER_EPOCH"]);

export interface AdminResponse {
  readonly reply: AdminReply;
  /** The metadata position at which the command's effect is visible. */
  readonly position: bigint;
}

export class AdminForwarder {
  readonly #newImage: Signal;

  constructor(
    readonly world: World,
    readonly image: () => ClusterImage,
    readonly isClosed: () => boolean,
  ) {
    this.#newImage = new Signal(world);
  }

  get waiting(): number {
    return this.#newImage.waiting;
  }

  /** Wakes waiting callers after the image has changed or the session has closed. */
  notify(): void {
    this.#newImage.notify();
  }

  /** Sends a command, and retries until the deadline as long as it is known to have had no effect. */
  async admin(ask: (leftMs: number) => Promise<AdminResponse | Rejection>, deadlineMs: number): Promise<AdminReply> {
    const { clock } = this.world;
    const deadline = clock.nowMs() + deadlineMs;
    for (;;) {
      const response = await ask(Math.max(1, deadline - clock.nowMs()));
      if ("reply" in response) {
        await this.caughtUp(response.position, Math.min(deadline, clock.nowMs() + CAUGHT_UP_MS));
        return response.reply;
      }
      const isUndecided = UNDECIDED.has(response.error);
      if (!isUndecided || clock.nowMs() >= deadline || this.isClosed())
        return {
          error: isUndecided ? "REQUEST_TIMED_OUT" : response.error,
          message: response.message,
          results: [],
        };
      await clock.sleep(RETRY_MS);
    }
  }

  /** Waits until the local image reaches `position`. Returns false on timeout or shutdown. */
  async caughtUp(position: bigint, deadline: number): Promise<boolean> {
    const { clock } = this.world;
    for (
      let leftMs = deadline - clock.nowMs();
      this.image().position < position && leftMs > 0 && !this.isClosed();
      leftMs = deadline - clock.nowMs()
    )
      await this.#newImage.wait(leftMs);
    return this.image().position >= position;
  }
}
