/**
 * Multiplexes controller requests over one stream. Responses are matched by request id, and a request fails on timeout
 * or when the stream ends.
 */
import type { RpcEnd, RpcStream } from "../../../platform/world/rpc.js";
import type { World } from "../../../platform/world/world.js";
import type {
  BrokerRequest,
  ComparisonRequest,
  ControllerResponse,
  DrainRequest,
  Push,
} from "../broker-controller-messages.js";
import { decodeCall, encodeCall, WireError } from "./envelope.js";
import { PacedStream } from "./paced-stream.js";

const OPEN_MAX = 10_000;

/** What a timeout measures: the whole call, the time without progress of a large message, or without any message. */
export type TimeoutKind = "total" | "stall" | "silence";

export class RequestMultiplexer {
  readonly stream: PacedStream;
  readonly openedMs: number;
  onDrainRequest: (request: DrainRequest) => void = () => undefined;
  onComparisonRequest: (request: ComparisonRequest) => void = () => undefined;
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
        const { id, message } = decodeCall<ControllerResponse | Push | DrainRequest | ComparisonRequest>(bytes);
        if (message.kind === "drain") this.onDrainRequest(message);
        else if (message.kind === "compare") this.onComparisonRequest(message);
        else if (id === 0) this.onPush(message as Push);
        else this.#settle(id, message as ControllerResponse); // a response carries its request's id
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

  /** Sends a request. Resolves with null if no response arrived, in which case the outcome is unknown. */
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

  /** The number of in-flight requests. */
  get open(): number {
    return this.#open.size;
  }

  /** Sends a one-way request, which gets no response. */
  send(request: BrokerRequest): void {
    if (!this.#ended) this.stream.sendUrgent(encodeCall(0, request));
  }

  close(): void {
    this.stream.close();
  }

  /** Closes the stream without waiting for the peer. In-flight requests resolve with null. */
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
