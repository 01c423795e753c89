/**
 * One client connection to a broker, used by followers, inter-broker links, commands, probes and simulated clients.
 *
 *     send() ──▶ correlation id, frame, deadline ──▶ broker ──▶ responses, in the order of requests ──▶ callbacks
 *
 * Any number of requests may be in flight. A lost connection is not reopened.
 *
 * A request times out on lack of progress, never on its total duration. Progress is any received byte, or the upload of
 * the oldest request. Uploads of later requests do not count: the kernel of a frozen broker still acknowledges them.
 */
import type { BufferPool } from "../../platform/base/buffer-pool.js";
import { decodeResponse, encodeRequestFrame, FrameSplitter, ProtocolError } from "../../protocol/wire/frame.js";
import type { Message } from "../../protocol/wire/message.js";
import type { Clock, Timer } from "../../platform/world/clock.js";
import type { Connection, ConnectionEnd, Network } from "../../platform/world/network.js";

/** Smaller requests fit TCP's initial window, so their upload is not monitored. */
const LARGE_REQUEST_BYTES = 8 * 1024;
/** Upload progress raises no event. It is polled this many times per timeout. */
const UPLOAD_POLLS = 20;
const SLOW_TRANSFER_MS = 250;
const UPLOAD_BACKOFF = { factor: 4, max: 16 } as const;

/**
 * Why a connection ended: a network event, a request timeout, an invalid response, or a TLS alert in response to
 * plaintext. "closed" includes a local close.
 */
type LossReason = ConnectionEnd | "no-response" | "malformed" | "speaks-tls";

export class ConnectionLost extends Error {
  override readonly name = "ConnectionLost";

  /**
   * @param detail a human-readable timeout or protocol error
   * @param sent false if the connection had already ended, so that the broker cannot have received the request
   * @param responses the number of responses received before the connection ended
   */
  constructor(
    readonly reason: LossReason,
    readonly detail = "",
    readonly sent = true,
    readonly responses = 0,
  ) {
    super(`connection lost: ${reason}${detail === "" ? "" : `${reason === "malformed" ? ":" : ""} ${detail}`}`);
  }

  /** False if the client ended the connection because of a timeout or an invalid response. */
  get isRemote(): boolean {
    return this.reason !== "no-response" && this.reason !== "malformed" && this.reason !== "speaks-tls";
  }
}

export interface ConnectionOptions {
  readonly clientId: string;
  readonly responseMaxBytes: number;
  /** A pool of buffers for large responses, which `recycle` returns. By default, each response is allocated. */
  readonly memory?: BufferPool;
  /** Whether a timeout closes the connection, as in Kafka's clients, or fails only that request. */
  readonly lateResponse?: "close" | "skip";
  /** Called on a protocol violation, before the connection is closed. It may throw to report the violation as a bug. */
  readonly onMalformed?: (error: ProtocolError) => void;
}

interface InFlight {
  readonly correlationId: number;
  readonly sentMs: number;
  readonly timeoutMs: number;
  /** For a large request: the position in the outgoing stream at which it ends. Otherwise 0. */
  readonly uploadEnd: number;
  timer: Timer | null;
  /** Handles the response. Null after the request has timed out. */
  respond: ((frame: Uint8Array) => void) | null;
  readonly fail: (error: ConnectionLost) => void;
}

export class BrokerConnection {
  /** Called when the connection ends, after the requests in flight have failed. */
  onLost: (() => void) | null = null;
  /** Intercepts frames that are not responses. @returns true if it consumed the frame. @throws ProtocolError */
  onFrame: ((frame: Uint8Array) => boolean) | null = null;
  #correlationId = 0;
  readonly #inFlight: InFlight[] = [];
  readonly #splitter: FrameSplitter;
  #responses = 0;
  #receivedBytes = 0;
  #receivedForMs = 0;
  #writtenBytes = 0;
  /** How many of `#writtenBytes` had reached the broker at the last poll. */
  #uploadedBytes = 0;
  #progressMs = -Infinity;
  /** When the first byte of the incomplete frame arrived. */
  #frameBeganMs = 0;
  #transferMs = -Infinity;
  /** Multiplies timeouts while the oldest request is a large one. */
  #uploadBackoff = 1;
  #hasUploadTimedOut = false;
  #lost: { readonly reason: LossReason; readonly detail: string } | null = null;

  /** Must be called in the same event loop iteration in which the connection was opened. */
  constructor(
    readonly clock: Clock,
    readonly connection: Connection,
    readonly options: ConnectionOptions,
  ) {
    this.#splitter = new FrameSplitter(options.responseMaxBytes, options.memory ?? null);
    this.#splitter.willRecycle = () => this.onFrame !== null; // A follower recycles tail replication frames.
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

  /** Whether a response has been partially received. */
  get isReceiving(): boolean {
    return this.#splitter.isWithinFrame;
  }

  /** For how long the current response has been arriving; 0 between responses. */
  get receivingMs(): number {
    return this.isOpen && this.isReceiving ? this.#progressMs - this.#frameBeganMs : 0;
  }

  /** The total bytes received, including incomplete responses. */
  get receivedBytes(): number {
    return this.#receivedBytes;
  }

  /** The time from the first to the last byte of each complete frame, summed. */
  get receivedForMs(): number {
    return this.#receivedForMs;
  }

  /** When a byte was last received, or an upload was last seen to advance. */
  get progressMs(): number {
    return this.#progressMs;
  }

  /**
   * Like `progressMs`, but only for transfers that take a while. Quick responses do not count, so a loop that retries
   * after errors cannot extend a timeout that is based on this.
   */
  get transferMs(): number {
    return this.#transferMs;
  }

  /**
   * A proxy or tunnel acknowledges an upload long before the broker has it, which looks like silence from here. So if
   * the previous connection timed out on an upload, and the broker is alive, this one allows uploads more time.
   */
  replaces(previous: BrokerConnection): void {
    if (previous.#hasUploadTimedOut)
      this.#uploadBackoff = Math.min(previous.#uploadBackoff * UPLOAD_BACKOFF.factor, UPLOAD_BACKOFF.max);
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
   * The callback form of `request`. Exactly one of the callbacks is called, once.
   *
   * @param timeoutMs the maximum time without progress, or Infinity to wait until the connection ends
   * @param onResponse also receives the frame that the body's byte fields point into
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
    const bytes = sizeOf(frame);
    const one: InFlight = {
      correlationId,
      sentMs: this.clock.nowMs(),
      timeoutMs,
      uploadEnd: bytes < LARGE_REQUEST_BYTES ? 0 : this.#writtenBytes + bytes,
      timer: null,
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
    if (timeoutMs !== Infinity) this.#scheduleCheck(one, timeoutMs);
    this.#write(frame);
  }

  /** Sends a request that has no response: Produce with acks=0. @returns false if the connection has ended */
  sendOneWay<Q, QIn>(request: Message<Q, QIn>, version: number, value: QIn): boolean {
    if (this.#lost !== null) return false;
    this.#write(this.#encode(request, version, value, ++this.#correlationId));
    return true;
  }

  /** Sends a raw frame that is not a request, unless the connection has ended. */
  sendFrame(parts: readonly Uint8Array[]): void {
    if (this.#lost === null) this.#write(parts);
  }

  /** Returns a response's buffer to the pool. The caller must hold no references into it. */
  recycle(frame: Uint8Array): void {
    this.#splitter.recycle(frame);
  }

  /** Closes the connection immediately. Requests in flight fail. */
  close(): void {
    this.#close("closed");
  }

  /** Closes the connection after flushing pending writes. */
  finish(): void {
    this.connection.finish();
  }

  #encode<Q, QIn>(request: Message<Q, QIn>, version: number, value: QIn, correlationId: number) {
    return encodeRequestFrame(request, version, { correlationId, clientId: this.options.clientId }, value);
  }

  #write(parts: readonly Uint8Array[]): void {
    this.#writtenBytes += sizeOf(parts);
    this.connection.write(parts);
  }

  #receive(chunk: Uint8Array): void {
    if (this.#receivedBytes === 0 && isTlsAlert(chunk)) return this.#close("speaks-tls");
    this.#receivedBytes += chunk.length;
    this.#progressMs = this.clock.nowMs();
    if (!this.isReceiving) this.#frameBeganMs = this.#progressMs;
    else if (this.receivingMs >= SLOW_TRANSFER_MS) this.#transferMs = this.#progressMs;
    try {
      for (const frame of this.#splitter.push(chunk)) {
        this.#receivedForMs += this.#progressMs - this.#frameBeganMs;
        this.#frameBeganMs = this.#progressMs;
        if (this.#lost !== null) return; // A callback closed the connection.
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

  #scheduleCheck(one: InFlight, leftMs: number): void {
    const isUploading = this.#uploadedBytes < one.uploadEnd;
    const delayMs = isUploading ? Math.min(leftMs, one.timeoutMs / UPLOAD_POLLS) : leftMs;
    one.timer = this.clock.after(delayMs, () => this.#checkProgress(one));
  }

  #checkProgress(one: InFlight): void {
    this.#pollUpload();
    const isUpload = (this.#inFlight[0]?.uploadEnd ?? 0) > 0;
    const timeoutMs = one.timeoutMs * (isUpload ? this.#uploadBackoff : 1);
    const leftMs = Math.max(one.sentMs, this.#progressMs) + timeoutMs - this.clock.nowMs();
    if (leftMs >= 1) return this.#scheduleCheck(one, leftMs);
    this.#hasUploadTimedOut = isUpload;
    this.#late(one, timeoutMs);
  }

  #pollUpload(): void {
    if (this.#uploadedBytes >= (this.#inFlight[0]?.uploadEnd ?? 0)) return;
    const uploaded = this.#writtenBytes - (this.connection.unacknowledgedBytes?.() ?? this.connection.queuedBytes());
    if (uploaded > this.#uploadedBytes) this.#transferMs = this.#progressMs = this.clock.nowMs();
    this.#uploadedBytes = uploaded;
  }

  #late(one: InFlight, timeoutMs: number): void {
    const loss = { reason: "no-response", detail: `within ${seconds(timeoutMs)} s` } as const;
    if (this.options.lateResponse !== "skip") return this.#close(loss.reason, loss.detail);
    one.respond = null; // The request stays queued, because responses are matched in order.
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

const sizeOf = (parts: readonly Uint8Array[]): number => parts.reduce((sum, part) => sum + part.length, 0);

const seconds = (ms: number): string => (ms / 1000).toFixed(1).replace(".0", "");

/** Detects a TLS server's response to plaintext: an alert record (type 21) with version 3.x. */
function isTlsAlert(chunk: Uint8Array): boolean {
  return chunk[0] === 21 && chunk[1] === 3 && chunk.length < 64;
}
