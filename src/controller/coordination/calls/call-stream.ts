/** Requests to a controller and its responses over one stream: matched by number, ended by deadlines or with the stream. */
import type { RpcEnd, RpcStream } from "../../../platform/world/rpc.js";
import type { World } from "../../../platform/world/world.js";
import type { BrokerRequest, ControllerResponse, Push } from "../wire.js";
import { decodeCall, encodeCall, WireError } from "./envelope.js";

const OPEN_MAX = 10_000;

export class CallStream {
  readonly #open = new Map<number, (response: ControllerResponse | null) => void>();
  #next = 1;
  #ended = false;

  constructor(
    readonly world: World,
    readonly stream: RpcStream,
    readonly onEnd: (end: RpcEnd) => void,
    readonly onPush: (message: Push) => void = () => undefined,
  ) {
    stream.onMessage((bytes) => {
      try {
        const { id, message } = decodeCall<ControllerResponse | Push>(bytes);
        if (id === 0) this.onPush(message as Push);
        else this.#settle(id, message as ControllerResponse); // responses carry the number of their request
      } catch (error) {
        if (!(error instanceof WireError)) throw error;
        stream.close();
      }
    });
    stream.onDrain(() => undefined);
    stream.onEnd((end) => {
      this.#ended = true;
      for (const id of [...this.#open.keys()]) this.#settle(id, null);
      onEnd(end);
    });
  }

  /** Null: no response came, and what was asked for may have happened. */
  ask(request: BrokerRequest, deadlineMs: number): Promise<ControllerResponse | null> {
    if (this.#ended || this.#open.size >= OPEN_MAX) return Promise.resolve(null);
    const id = this.#next;
    this.#next = this.#next === 0xffffffff ? 1 : this.#next + 1;
    return new Promise((resolve) => {
      const timer = this.world.clock.after(deadlineMs, () => this.#settle(id, null));
      this.#open.set(id, (response) => {
        timer.cancel();
        resolve(response);
      });
      this.stream.send(encodeCall(id, request));
    });
  }

  /** Requests without a response yet. */
  get open(): number {
    return this.#open.size;
  }

  /** For requests without a response. */
  send(request: BrokerRequest): void {
    if (!this.#ended) this.stream.send(encodeCall(0, request));
  }

  close(): void {
    this.stream.close();
  }

  /** Ends it without waiting for the other side: open requests get no response. */
  abandon(): void {
    this.#ended = true;
    this.stream.close();
    for (const id of [...this.#open.keys()]) this.#settle(id, null);
  }

  #settle(id: number, response: ControllerResponse | null): void {
    const resolve = this.#open.get(id);
    this.#open.delete(id);
    resolve?.(response);
  }
}
