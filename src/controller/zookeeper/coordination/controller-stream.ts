/** Accepts the streams that controllers open to this broker. It ignores any controller with an outdated epoch. */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import { RequestMultiplexer } from "../../coordination/calls/request-multiplexer.js";
import type { SessionPort } from "../../coordination/broker-membership-interface.js";
import { LEAD, type Push } from "../../coordination/broker-controller-messages.js";
import type { ClusterImage } from "../../metadata/image-implementation.js";
import { ImageFollower } from "../../metadata/image-follower.js";
import type { World } from "../../../platform/world/world.js";

export class ControllerStream {
  /** The number of ignored messages from deposed controllers. */
  staleCommands = 0;
  readonly #followed = new ImageFollower();
  #call: RequestMultiplexer | null = null;
  #controllerEpoch = 0;
  #closed = false;

  constructor(
    readonly world: World,
    readonly session: SessionPort,
    readonly onController: (id: NodeId) => void,
  ) {
    world.rpc.serve(LEAD, (stream) => {
      const call: RequestMultiplexer = new RequestMultiplexer(
        world,
        stream,
        () => {
          if (this.#call === call) this.#call = null;
          session.ended(call);
        },
        (message) => this.#onPush(call, message),
      );
    });
  }

  get image(): ClusterImage {
    return this.#followed.image;
  }

  /** The highest controller epoch that this broker has accepted, or 0 initially. */
  get controllerEpoch(): number {
    return this.#controllerEpoch;
  }

  close(): void {
    this.#closed = true;
    this.#call?.close();
  }

  #onPush(call: RequestMultiplexer, message: Push): void {
    if (message.kind === "lead") return this.#follow(call, message);
    if (call !== this.#call) {
      this.staleCommands++;
      return;
    }
    const advance = this.#followed.take(message);
    if (advance === null) return;
    call.send({ kind: "applied", position: advance.image.position });
    this.session.advanced(advance);
  }

  #follow(call: RequestMultiplexer, { controller, epoch }: Extract<Push, { kind: "lead" }>): void {
    if (!Number.isSafeInteger(epoch) || epoch < this.#controllerEpoch || this.#closed) {
      this.staleCommands++;
      call.send({ kind: "stale", epoch: this.#controllerEpoch });
      return call.close();
    }
    this.#call = call;
    this.#controllerEpoch = epoch;
    this.#followed.restart();
    this.onController(controller);
    this.session.connected(call);
  }
}
