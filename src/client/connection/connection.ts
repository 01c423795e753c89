/**
 * One connection to a broker, for all that speak Kafka's protocol as a client: followers, links between brokers, commands, probes and simulated clients.
 *
 *     send() ──▶ correlation id, frame, deadline ──▶ broker ──▶ responses, in the order of requests ──▶ callbacks
 *
 * Any number of requests may be in flight. A lost connection is not reopened.
 */
import type { BufferPool } from "../../platform/base/buffer-pool.js";
import { decodeResponse, encodeRequestFrame, FrameSplitter, ProtocolError } from "../../protocol/wire/frame.js";
import type { Message } from "../../protocol/wire/schema.js";
import type { Clock, Timer } from "../../platform/world/clock.js";
import type { Connection, ConnectionEnd, Network } from "../../platform/world/network.js";

/**
 * The network's reasons, and ours: no response in time, bytes that are no response to the oldest request, and a TLS alert in answer to plain text.
 * "closed" also where this side has closed it.
 */
type LossReason = ConnectionEnd | "no-response" | "malformed" | "speaks-tls";

export class ConnectionLost extends Error {
  override readonly name = "ConnectionLost";

  /**
   * @param detail    for people: how long a response was waited for, or what was wrong with it
   * @param sent      false: the connection had ended before, and the broker has not received the request
   * @param responses that had come over the connection before it ended
   */
  constructor(
    readonly reason: LossReason,
    readonly detail = "",
    readonly sent = true,
    readonly responses = 0,
  ) {
    super(`connection lost: ${reason}${detail === "" ? "" : ` ${detail}`}`);
  }

  /** The broker or the network has ended it, not this side. */
  get isRemote(): boolean {
    return this.reason !== "no-response" && this.reason !== "malformed" && this.reason !== "speaks-tls";
  }
}

export interface ConnectionOptions {
  readonly clientId: string;
  readonly responseMaxBytes: number;
  /** Lends memory for large responses, which `recycle` gives back. Left out: every response has memory of its own. */
  readonly memory?: BufferPool;
  /** What a late response costs: the whole connection, as in Kafka's clients, or that request alone. */
  readonly lateResponse?: "close" | "skip";
  /** May throw, where a broker that breaks the protocol is a bug to be found. Otherwise the connection ends. */
  readonly onMalformed?: (error: ProtocolError) => void;
}

interface InFlight {
  readonly correlationId: number;
  readonly timer: Timer | null;
  /** Null once its deadline has passed. */
  respond: ((frame: Uint8Array) => void) | null;
  readonly fail: (error: ConnectionLost) => void;
}

export class BrokerConnection {
  /** Called when it ends, after the requests in flight have failed. */
  onLost: (() => void) | null = null;
  /** Is shown each frame first. @returns true if it has taken it, since it is no response. @throws ProtocolError */
  onFrame: ((frame: Uint8Array) => boolean) | null = null;
  #correlationId = 0;
  readonly #inFlight: InFlight[] = [];
  readonly #splitter: FrameSplitter;
  #responses = 0;
  #lost: { readonly reason: LossReason; readonly detail: string } | null = null;

  /** To be made in the turn in which the connection was opened. */
  constructor(
    readonly clock: Clock,
    readonly connection: Connection,
    readonly options: ConnectionOptions,
  ) {
    this.#splitter = new FrameSplitter(options.responseMaxBytes, options.memory ?? null);
    connection.onData((chunk) => this.#receive(chunk));
    connection.onDrain(() => undefined);
    connection.onFinish(() => connection.destroy());
    connection.onEnd((end) => this.#end(end));
  }

  /** @throws NetworkFault */
  static async open(
    { network, clock }: { readonly network: Network; readonly clock: Clock },
    to: Parameters<Network["connect"]>[0],
    options: ConnectionOptions,
  ): Promise<BrokerConnection> {
    return new BrokerConnection(clock, await network.connect(to), options);
  }

  get isOpen(): boolean {
    return this.#lost === null;
  }

  /** Requests without a response yet. */
  get inFlight(): number {
    return this.#inFlight.length;
  }

  /** Part of a response has come. */
  get isReceiving(): boolean {
    return this.#splitter.isWithinFrame;
  }

  /** @throws ConnectionLost, ProtocolError for a response that cannot be decoded */
  request<Q, QIn, R, RIn>(
    request: Message<Q, QIn>,
    response: Message<R, RIn>,
    version: number,
    value: QIn,
    timeoutMs: number,
  ): Promise<R> {
    return new Promise((resolve, reject) => this.send(request, response, version, value, timeoutMs, resolve, reject));
  }

  /**
   * The same without a promise. One of the callbacks is called, once.
   *
   * @param timeoutMs  Infinity: it waits for as long as the connection lasts
   * @param onResponse `frame` is what the body's byte fields point into
   */
  send<Q, QIn, R, RIn>(
    request: Message<Q, QIn>,
    response: Message<R, RIn>,
    version: number,
    value: QIn,
    timeoutMs: number,
    onResponse: (body: R, frame: Uint8Array) => void,
    onError: (error: ConnectionLost | ProtocolError) => void,
  ): void {
    if (this.#lost !== null) return onError(this.#loss(this.#lost, false));
    const correlationId = ++this.#correlationId;
    const frame = this.#encode(request, version, value, correlationId);
    const one: InFlight = {
      correlationId,
      timer: timeoutMs === Infinity ? null : this.clock.after(timeoutMs, () => this.#late(one, timeoutMs)),
      respond: (bytes) => {
        let body: R;
        try {
          ({ body } = decodeResponse(response, version, bytes));
        } catch (error) {
          if (!(error instanceof ProtocolError)) throw error;
          return onError(error);
        }
        onResponse(body, bytes);
      },
      fail: onError,
    };
    this.#inFlight.push(one);
    this.connection.write(frame);
  }

  /** Sends a request that has no response: Produce with acks=0. @returns false if the connection has ended */
  sendOneWay<Q, QIn>(request: Message<Q, QIn>, version: number, value: QIn): boolean {
    if (this.#lost !== null) return false;
    this.connection.write(this.#encode(request, version, value, ++this.#correlationId));
    return true;
  }

  /** Sends a frame that is no request, unless the connection has ended. */
  sendFrame(parts: readonly Uint8Array[]): void {
    if (this.#lost === null) this.connection.write(parts);
  }

  /** Nothing of this response is used any more. */
  recycle(frame: Uint8Array): void {
    this.#splitter.recycle(frame);
  }

  /** At once: requests in flight fail. */
  close(): void {
    this.#close("closed");
  }

  /** Closes once all that was sent has left this side. */
  finish(): void {
    this.connection.finish();
  }

  #encode<Q, QIn>(request: Message<Q, QIn>, version: number, value: QIn, correlationId: number) {
    return encodeRequestFrame(request, version, { correlationId, clientId: this.options.clientId }, value);
  }

  #receive(chunk: Uint8Array): void {
    if (this.#responses === 0 && isTlsAlert(chunk)) return this.#close("speaks-tls");
    try {
      for (const frame of this.#splitter.push(chunk)) {
        if (this.#lost !== null) return; // a callback has closed it
        if (this.onFrame?.(frame) !== true) this.#respond(frame);
      }
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      this.options.onMalformed?.(error);
      this.#close("malformed", error.message);
    }
  }

  #respond(frame: Uint8Array): void {
    const correlationId = frame.length < 4 ? null : Buffer.from(frame.buffer, frame.byteOffset, 4).readInt32BE(0);
    const one = this.#inFlight[0];
    if (one === undefined || one.correlationId !== correlationId)
      throw new ProtocolError(
        `response to request ${correlationId}, where ${one === undefined ? "none is" : `request ${one.correlationId} is the oldest`} in flight`,
      );
    this.#inFlight.shift();
    this.#responses++;
    one.timer?.cancel();
    one.respond?.(frame);
  }

  #late(one: InFlight, timeoutMs: number): void {
    const loss = { reason: "no-response", detail: `within ${seconds(timeoutMs)} s` } as const;
    if (this.options.lateResponse !== "skip") return this.#close(loss.reason, loss.detail);
    one.respond = null; // it stays in its place, since responses are matched in order
    one.fail(this.#loss(loss));
  }

  #close(reason: LossReason, detail = ""): void {
    if (this.#lost !== null) return;
    this.connection.destroy();
    this.#end(reason, detail);
  }

  #end(reason: LossReason, detail = ""): void {
    if (this.#lost !== null) return;
    this.#lost = { reason, detail };
    for (const one of this.#inFlight.splice(0)) {
      one.timer?.cancel();
      if (one.respond !== null) one.fail(this.#loss(this.#lost));
    }
    this.onLost?.();
  }

  #loss({ reason, detail }: { readonly reason: LossReason; readonly detail: string }, sent = true): ConnectionLost {
    return new ConnectionLost(reason, detail, sent, this.#responses);
  }
}

const seconds = (ms: number): string => (ms / 1000).toFixed(1).replace(".0", "");

/** What a TLS server answers to plain text: a record of type 21, version 3.x. */
function isTlsAlert(chunk: Uint8Array): boolean {
  return chunk[0] === 21 && chunk[1] === 3 && chunk.length < 64;
}
