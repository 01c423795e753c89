/** Sends commands to the active controller, also where that changes meanwhile, and waits until their effect is in this broker's own metadata. */
import type { ClusterImage } from "../../metadata/cluster-image.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import { Signal } from "../../../platform/world/signal.js";
import type { World } from "../../../platform/world/world.js";
import type { AdminReply, Refusal } from "../admin.js";

/** Waiting a moment for this broker's image to have the change saves clients a retry. */
const CAUGHT_UP_MS = 500;
const RETRY_MS = 20;
/** No controller was active, or this broker's registration was not valid at that moment: nothing was decided. */
const UNDECIDED: ReadonlySet<ErrorName> = new Set(["NOT_CONTROLLER", "STALE_BROKER_EPOCH"]);

export interface AdminAnswer {
  readonly reply: AdminReply;
  /** Where the metadata stands that shows it. */
  readonly position: bigint;
}

export class AdminCaller {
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

  /** There is a new image, or no more will come. */
  notify(): void {
    this.#newImage.notify();
  }

  /** Retried within the deadline for as long as nothing was decided. */
  async admin(ask: (leftMs: number) => Promise<AdminAnswer | Refusal>, deadlineMs: number): Promise<AdminReply> {
    const { clock } = this.world;
    const deadline = clock.nowMs() + deadlineMs;
    for (;;) {
      const answer = await ask(Math.max(1, deadline - clock.nowMs()));
      if ("reply" in answer) {
        await this.caughtUp(answer.position, Math.min(deadline, clock.nowMs() + CAUGHT_UP_MS));
        return answer.reply;
      }
      const isUndecided = UNDECIDED.has(answer.error);
      if (!isUndecided || clock.nowMs() >= deadline || this.isClosed())
        return {
          error: isUndecided ? "REQUEST_TIMED_OUT" : answer.error,
          message: answer.message,
          results: [],
        };
      await clock.sleep(RETRY_MS);
    }
  }

  /** Until our own image shows what is committed there, or the deadline. */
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
