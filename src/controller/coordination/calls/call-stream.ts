/** Requests to a controller and its responses over one stream: matched by number, ended by deadlines or with the stream. */
import type { RpcEnd, RpcStream } from "../../../platform/world/rpc.js";
import type { World } from "../../../platform/world/world.js";
import type { BrokerRequest, ControllerResponse, Push } from "../wire.js";
import { decodeCall, encodeCall, WireError } from "./envelope.js";
import { PacedStream } from "./paced-stream.js";

const OPEN_MAX = 10_000;

/** What a timeout measures: the whole call, the time without progress of a large message, or without any message. */
export type TimeoutKind = "total" | "stall" | "silence";

export class CallStream {
  readonly stream: PacedStream;
  readonly openedMs: number;
  readonly #open = new Map<number, (response: ControllerResponse | null) => void>();
  #next = 1;
  #ended = false;

  constructor(
    readonly world: World,
    transport: RpcStream,
    readonly onEnd: (end: RpcEnd) => void,
    readonly onPush: (message: Push) => void = () => undefined,
  ) {
    const stream = new PacedStream(world.clock, transport);
    this.stream = stream;
    this.openedMs = world.clock.nowMs();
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
  ask(request: BrokerRequest, timeoutMs: number, kind: TimeoutKind = "total"): Promise<ControllerResponse | null> {
    if (this.#ended || this.#open.size >= OPEN_MAX) return Promise.resolve(null);
    const id = this.#next;
    this.#next = this.#next === 0xffffffff ? 1 : this.#next + 1;
    return new Promise((resolve) => {
      const { clock } = this.world;
      const check = (): void => {
        const sinceMs = { total: -Infinity, stall: this.stream.transferredMs, silence: this.stream.receivedMs }[kind];
        const leftMs = sinceMs + timeoutMs - clock.nowMs();
        if (leftMs > 0) timer = clock.after(leftMs, check);
        else this.#settle(id, null);
      };
      let timer = clock.after(timeoutMs, check);
      this.#open.set(id, (response) => {
        timer.cancel();
        resolve(response);
      });
      if (request.kind === "heartbeat") this.stream.sendUrgent(encodeCall(id, request));
      else this.stream.send(encodeCall(id, request));
    });
  }

  /** Requests without a response yet. */
  get open(): number {
    return this.#open.size;
  }

  /** For requests without a response. */
  send(request: BrokerRequest): void {
    if (!this.#ended) this.stream.sendUrgent(encodeCall(0, request));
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
