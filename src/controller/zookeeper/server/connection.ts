/**
 * One client connection. Responses are sent in request order. Writes are pipelined: each is appended to the log on
 * arrival. A read waits for the client's earlier writes, and is served from the resulting tree.
 *
 *     handshake ──session──▶ serving ──close, expiry, no leader──▶ ended
 */
import { assert, unreachable } from "../../../platform/base/assert.js";
import { asBuffer, concatBytes } from "../../../platform/base/bytes.js";
import { FrameSplitter, ProtocolError } from "../../../protocol/wire/frame.js";
import type { Connection } from "../../../platform/world/network.js";
import type { World } from "../../../platform/world/world.js";
import { JuteError, JuteReader, JuteWriter } from "../wire/jute.js";
import { OPCODES, readConnectRequest, writeConnectResponse } from "../wire/messages.js";
import { changeResponse, EMPTY, encodeResponse, encodeEvent, type Response } from "./responses.js";
import type { Counters } from "./mntr-metrics.js";
import { CHANGES, encodeRequest, MEMBER_OPCODES } from "./log-entry.js";
import type { Outcome } from "./zookeeper-state-machine.js";
import { handleRead, type Readable } from "./reads.js";
import { negotiated, type ConnectionKey, type Session } from "./session-expiry.js";

/** The server operations that a connection uses. */
export interface ServerSide extends Readable<ClientConnection> {
  readonly tickMs: number;
  readonly counters: Counters;
  /** The zxid of the last transaction that this server has applied. */
  readonly zxid: bigint;
  /** Whether a leader is available to accept writes. */
  readonly serving: boolean;
  /** Writes a request to the log. `onOutcome` is called with the outcome, or the connection is closed. */
  submit(request: Uint8Array): void;
  /** Calls `done` once this server has applied everything that the leader had committed. */
  sync(done: () => void): void;
  touch(sessionId: bigint): void;
  /** Returns the response to a four-letter command, or null if the command is unknown. */
  handleFourLetterWord(word: string): string | null;
  onEnd(connection: ClientConnection): void;
}

/** ZooKeeper's default of jute.maxbuffer. */
const FRAME_MAX_BYTES = (1 << 20) - 1;
const WORD_BYTES = 4;
/** A connection is paused above this many pending requests or bytes, because all connections share the log's queue. */
const PENDING_MAX = 1_000;
const PENDING_MAX_BYTES = 4 << 20;
/** The connection is closed if the client leaves more than this many bytes of responses and events unread. */
const QUEUED_MAX_BYTES = 64 << 20;
/** The handshake timeout, which includes establishing the session. */
const HANDSHAKE_MS = 10_000;
/** How long a client gets to read the last response and close the connection. */
const LINGER_MS = 2_000;
const PASSWORD_BYTES = 16;
/** The size of a request header: xid and opcode. */
const HEADER_BYTES = 8;

/** A request without a response. */
interface Pending {
  readonly xid: number;
  readonly opcode: number;
  readonly sinceMs: number;
  readonly body: Uint8Array;
  /**
   * Whether the response can be sent after all earlier ones: immediately for a read, and on completion for a sync. A
   * write gets its response in `onOutcome`.
   */
  ready: boolean;
}

export class ClientConnection {
  readonly #splitter = new FrameSplitter(FRAME_MAX_BYTES);
  /** The initial bytes, which distinguish a four-letter command from a handshake. Null once that is determined. */
  #first: Uint8Array | null = new Uint8Array(0);
  /** Messages that are not processed yet. */
  #inbox: Uint8Array[] = [];
  /** A handshake or a sync is in progress: later messages wait. */
  #isBlocked = false;
  #pending: Pending[] = [];
  /** The total size of all pending requests. */
  #pendingBytes = 0;
  #session: Session | null = null;
  #isPaused = false;
  #isWriteBlocked = false;
  #state: "open" | "finishing" | "ended" = "open";

  constructor(
    readonly world: World,
    readonly connection: Connection,
    readonly server: ServerSide,
    readonly key: ConnectionKey,
  ) {
    const handshake = world.clock.after(HANDSHAKE_MS, () => {
      if (this.#session === null) this.drop();
    });
    connection.onData((chunk) => this.#onData(chunk));
    connection.onFinish(() => this.drop());
    connection.onDrain(() => {
      this.#isWriteBlocked = false;
      this.#regulate();
    });
    connection.onEnd(() => {
      handshake.cancel();
      this.#state = "ended";
      this.#inbox = [];
      server.watches.remove(this);
      server.onEnd(this);
    });
  }

  /** The number of requests that have no response yet. */
  get outstanding(): number {
    return this.#pending.length + this.#inbox.length;
  }

  /** Closes the connection immediately. The session remains valid. */
  drop(): void {
    if (this.#state === "ended") return;
    this.#state = "finishing";
    this.connection.destroy();
  }

  // ------------------------------------------------------------------------------------------------ requests

  #onData(chunk: Uint8Array): void {
    if (this.#state !== "open") return;
    this.server.counters.bytesReceived += chunk.length;
    if (this.#session !== null) this.server.touch(this.#session.id);
    const bytes = this.#first === null ? chunk : this.#readFirst(this.#first, chunk);
    if (bytes === null) return;
    try {
      for (const frame of this.#splitter.push(bytes)) {
        this.#inbox.push(frame);
        this.#pendingBytes += frame.length;
      }
    } catch (error) {
      this.#onMalformed(error);
    }
    this.#work();
  }

  /** @returns null while there are too few bytes, and after a four-letter word */
  #readFirst(before: Uint8Array, chunk: Uint8Array): Uint8Array | null {
    const bytes = concatBytes([before, chunk]);
    this.#first = bytes;
    if (bytes.length < WORD_BYTES) return null;
    this.#first = null;
    const text = this.server.handleFourLetterWord(asBuffer(bytes).toString("latin1", 0, WORD_BYTES));
    if (text === null) return bytes;
    this.connection.write([Buffer.from(text)]);
    this.#finish();
    return null;
  }

  #work(): void {
    let taken = 0;
    try {
      for (; taken < this.#inbox.length && !this.#isBlocked && this.#state === "open"; taken++) {
        const frame = this.#inbox[taken];
        if (frame !== undefined) this.#take(frame);
      }
    } catch (error) {
      this.#onMalformed(error);
    }
    this.#inbox = this.#state === "open" ? this.#inbox.slice(taken) : [];
    this.#regulate();
  }

  #take(frame: Uint8Array): void {
    this.server.counters.packetsReceived++;
    const session = this.#session;
    if (session === null) return this.#onHandshake(frame);
    const from = new JuteReader(frame);
    const xid = from.int();
    const opcode = from.int();
    const body = frame.subarray(frame.length - from.left);
    const sinceMs = this.world.clock.nowMs();
    if (opcode === OPCODES.sync) {
      const sync = { xid, opcode, sinceMs, body, ready: false };
      this.#pending.push(sync);
      this.#isBlocked = true;
      this.server.sync(() => {
        sync.ready = true;
        this.#advance();
      });
    } else if (CHANGES.has(opcode)) {
      this.#pending.push({ xid, opcode, sinceMs, body, ready: false });
      this.server.submit(encodeRequest({ connection: this.key, sessionId: session.id, opcode, body }));
    } else {
      this.#pending.push({ xid, opcode, sinceMs, body, ready: true });
      this.#advance();
    }
  }

  /**
   * Resuming a session is also a transaction. Once it is applied, this server has everything that the client has seen.
   */
  #onHandshake(frame: Uint8Array): void {
    this.#pendingBytes -= frame.length;
    const { sessionId, password, timeoutMs } = readConnectRequest(new JuteReader(frame));
    if (!this.server.serving) return this.drop();
    this.#isBlocked = true;
    const isNew = sessionId === 0n;
    const opcode = isNew ? MEMBER_OPCODES.openSession : MEMBER_OPCODES.resumeSession;
    const body = new JuteWriter()
      .int(negotiated(timeoutMs, this.server.tickMs))
      .buffer(isNew ? this.world.random.bytes(PASSWORD_BYTES) : password)
      .bytes();
    this.server.submit(encodeRequest({ connection: this.key, sessionId, opcode, body }));
  }

  /** Malformed requests end the connection, as with ZooKeeper. */
  #onMalformed(error: unknown): void {
    if (!(error instanceof JuteError || error instanceof ProtocolError)) throw error;
    this.world.logger.warn(
      { client: this.connection.remote, detail: error.message },
      "client connection closed: malformed request",
    );
    this.drop();
  }

  // ------------------------------------------------------------------------------------------------ responses

  /** Handles the outcome of the oldest pending request, since requests are executed in order. */
  onOutcome(outcome: Outcome): void {
    if (this.#state !== "open") return;
    if (outcome.kind === "session") return this.#onSession(outcome.session);
    const pending = this.#pending.shift();
    assert(pending !== undefined && CHANGES.has(pending.opcode), "each outcome belongs to a pending change");
    this.server.counters.latency.add(this.world.clock.nowMs() - pending.sinceMs);
    // Keep the session alive, since the client's pings are not read while the connection is paused.
    if (this.#isPaused && this.#session !== null) this.server.touch(this.#session.id);
    switch (outcome.kind) {
      case "changes":
        this.#respond(pending, changeResponse(pending.opcode, outcome.outcome, outcome.opcodes));
        return this.#advance();
      case "refused":
        this.#respond(pending, outcome.error);
        return this.#finish(); // the session has moved or expired, or the request was malformed
      case "closed":
        this.#respond(pending, EMPTY);
        return this.#finish();
      default:
        unreachable(outcome);
    }
  }

  /** @param session null if the session has expired */
  #onSession(session: Session | null): void {
    this.#session = session;
    const response = session ?? { timeoutMs: 0, id: 0n, password: new Uint8Array(PASSWORD_BYTES) };
    const out = new JuteWriter();
    writeConnectResponse(out, { ...response, sessionId: response.id });
    this.send(out.frame());
    if (session === null) return this.#finish();
    this.#isBlocked = false;
    this.#work();
  }

  /** Responds to the oldest pending requests that are ready. */
  #advance(): void {
    for (let next = this.#pending[0]; next?.ready === true && this.#state === "open"; next = this.#pending[0]) {
      this.#pending.shift();
      this.#read(next);
      if (next.opcode !== OPCODES.sync) continue;
      this.#isBlocked = false;
      this.world.clock.soon(() => this.#work());
    }
    this.#regulate();
  }

  #read(pending: Pending): void {
    try {
      const from = new JuteReader(pending.body);
      this.#respond(
        pending,
        handleRead(pending.opcode, from, this.server, this, (event) => this.send(encodeEvent(event))),
      );
    } catch (error) {
      this.#onMalformed(error);
    }
  }

  #respond({ xid, body }: Pending, response: Response): void {
    this.#pendingBytes -= HEADER_BYTES + body.length;
    this.send(encodeResponse(xid, this.server.zxid, response));
  }

  /** @param frame an encoded response or event */
  send(frame: Uint8Array): void {
    if (this.#state !== "open") return;
    const { counters } = this.server;
    counters.packetsSent++;
    counters.bytesSent += frame.length;
    if (this.connection.write([frame])) return;
    this.#isWriteBlocked = true;
    if (this.connection.queuedBytes() > QUEUED_MAX_BYTES) {
      this.world.logger.warn(
        { client: this.connection.remote },
        "client connection closed: the client is not reading responses",
      );
      this.drop();
    }
  }

  /** Stops reading from a client with too many pending requests, or one that does not read its responses. */
  #regulate(): void {
    if (this.#state !== "open") return;
    const share = this.#isPaused ? 0.5 : 1; // hysteresis
    const full =
      this.#isWriteBlocked || this.outstanding > share * PENDING_MAX || this.#pendingBytes > share * PENDING_MAX_BYTES;
    if (full === this.#isPaused) return;
    this.#isPaused = full;
    if (full) this.connection.pause();
    else this.connection.resume();
  }

  #finish(): void {
    this.#state = "finishing";
    this.connection.finish();
    this.world.clock.after(LINGER_MS, () => this.drop());
  }
}
