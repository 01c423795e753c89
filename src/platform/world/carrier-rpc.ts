/**
 * The World's Rpc over any transport of streams: gRPC, a pair of queues within one node, a MessagePort between threads,
 * or the simulator's links.
 *
 *     role ── CarrierRpc ── Carrier ─┬─ hub (same thread) ─┬─ gRPC server and channels
 *                                    │                     └─ pair: to a role of the same node
 *                                    ├─ port ═ thread ═ hub
 *                                    └─ simulated links
 *
 * CarrierRpc adds what all carriers need: the World's lifetime, queue watermarks, and a single end after which nothing
 * is delivered.
 */
import type { Lifetime } from "./halt-guard.js";
import type { WaterMarks } from "./network.js";
import type { Rpc, RpcAddress, RpcEnd, RpcStream } from "./rpc.js";

/**
 * A raw stream: no buffering, no back-pressure. Handlers are set in the turn in which it was handed over; `ended` is
 * called once, after `open` has returned.
 */
export interface RawStream {
  readonly remote: RpcAddress;
  handlers: RawHandlers;
  send(message: Uint8Array): void;
  /** Sends what is queued, then closes; `ended("closed")` follows on this side, too. */
  close(): void;
  /** Closes immediately; the other side sees "reset". */
  abort(): void;
}

export interface RawHandlers {
  /**
   * `message` only posts a copy to another thread and calls no role, so it is safe to call within the peer's `send`.
   */
  readonly isRelay?: true;
  message(message: Uint8Array): void;
  /** Messages totaling `bytes` have left the send queue. Not called for messages that are lost with the stream. */
  sent(bytes: number): void;
  ended(end: RpcEnd): void;
}

export interface Carrier {
  serve(method: string, onStream: (stream: RawStream) => void): Served;
  open(to: RpcAddress, method: string): RawStream;
}

export interface Served {
  stop(): void;
}

export const NO_HANDLERS: RawHandlers = { message: () => undefined, sent: () => undefined, ended: () => undefined };
export const RPC_MARKS: WaterMarks = { highBytes: 4 << 20, lowBytes: 1 << 20 };

export class CarrierRpc implements Rpc {
  constructor(
    private readonly life: Lifetime,
    private readonly carrier: Carrier,
    private readonly marks: WaterMarks = RPC_MARKS,
  ) {}

  serve(method: string, onStream: (stream: RpcStream) => void): void {
    this.life.check();
    const served = this.carrier.serve(method, (raw) => {
      if (this.life.halted) return raw.abort();
      this.life.run(() => onStream(new CarriedStream(this.life, raw, this.marks)));
    });
    this.life.keep(() => served.stop());
  }

  open(to: RpcAddress, method: string): RpcStream {
    this.life.check();
    return new CarriedStream(this.life, this.carrier.open(to, method), this.marks);
  }
}

class CarriedStream implements RpcStream {
  readonly #forget: () => void;
  #onMessage: (message: Uint8Array) => void = () => undefined;
  #onEnd: (end: RpcEnd) => void = () => undefined;
  #onDrain: () => void = () => undefined;
  #queuedBytes = 0;
  #aboveHigh = false;
  #state: "open" | "closing" | "ended" = "open";

  constructor(
    private readonly life: Lifetime,
    private readonly raw: RawStream,
    private readonly marks: WaterMarks,
  ) {
    this.#forget = life.keep(() => raw.abort());
    raw.handlers = {
      message: (message) => {
        if (this.#state === "open") life.run(() => this.#onMessage(message));
      },
      sent: (bytes) => this.#sent(bytes),
      ended: (end) => this.#end(end),
    };
  }

  get remote(): RpcAddress {
    return this.raw.remote;
  }

  onMessage(callback: (message: Uint8Array) => void): void {
    this.#onMessage = callback;
  }

  onEnd(callback: (end: RpcEnd) => void): void {
    this.#onEnd = callback;
  }

  onDrain(callback: () => void): void {
    this.#onDrain = callback;
  }

  send(message: Uint8Array): boolean {
    this.life.check();
    if (this.#state !== "open") return true; // dropped: the end is or will be reported
    this.#queuedBytes += message.length;
    this.raw.send(message); // may call `sent` synchronously
    if (this.#queuedBytes > this.marks.highBytes) this.#aboveHigh = true;
    return !this.#aboveHigh;
  }

  queuedBytes(): number {
    return this.#queuedBytes;
  }

  close(): void {
    this.life.check();
    if (this.#state !== "open") return;
    this.#state = "closing";
    this.raw.close();
  }

  #sent(bytes: number): void {
    if (this.#state === "ended") return;
    this.#queuedBytes -= bytes;
    if (!this.#aboveHigh || this.#queuedBytes >= this.marks.lowBytes) return;
    this.#aboveHigh = false;
    if (this.#state === "open") this.life.run(this.#onDrain);
  }

  #end(end: RpcEnd): void {
    if (this.#state === "ended") return;
    this.#state = "ended";
    this.#queuedBytes = 0;
    this.#forget();
    this.life.run(() => this.#onEnd(end));
  }
}
