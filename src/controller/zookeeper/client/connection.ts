/**
 * A connection to one ZooKeeper server: handshake, framing, pings and timeout. A frozen server keeps its connections
 * open, so failures are detected by missing responses.
 *
 *     last response ──── 1/3 of the session timeout: ping ──── 2/3: disconnect ──── the session expires
 *
 * The last third is left for connecting to another server.
 */
import { FrameSplitter, ProtocolError } from "../../../protocol/wire/frame.js";
import type { Timer } from "../../../platform/world/clock.js";
import type { Connection, ConnectionEnd, Remote } from "../../../platform/world/network.js";
import type { World } from "../../../platform/world/world.js";
import { JuteError, JuteReader, JuteWriter } from "../wire/jute.js";
import {
  type ConnectRequest,
  type ConnectResponse,
  errorOf,
  OPCODES,
  readConnectResponse,
  readWatchEvent,
  type WatchEvent,
  writeConnectRequest,
  XIDS,
  type ZkError,
} from "../wire/messages.js";
import { dialFaultText } from "./server-selector.js";

/** This is enough for a list of 100,000 children with names of 36 characters. */
const FRAME_IN_MAX_BYTES = 4 * 1024 * 1024;

const NOT_ZOOKEEPER = "the server does not use the ZooKeeper protocol";

export interface ReplyHeader {
  readonly xid: number;
  /** The last transaction that the server has applied. */
  readonly zxid: bigint;
  readonly error: ZkError | null;
}

/**
 * Callbacks are invoked in the order of the server's messages. The code that awaits a reply resumes before the next
 * watch event is delivered.
 */
export interface ConnectionUser {
  onSession(response: ConnectResponse): void;
  onReply(header: ReplyHeader, body: JuteReader): void;
  onEvent(event: WatchEvent): void;
  /** Called when the server responds to a request that was sent at `sentMs`. */
  onResponse(sentMs: number): void;
  /** The final callback. `why` is a human-readable reason. */
  onEnd(why: string): void;
}

export interface ConnectionOptions {
  readonly server: Remote;
  readonly handshake: ConnectRequest;
  /** The timeout of the handshake. */
  readonly timeoutMs: number;
  readonly counters: Counters;
}

export class ServerConnection {
  readonly #world: World;
  readonly #options: ConnectionOptions;
  readonly #user: ConnectionUser;
  readonly #splitter = new FrameSplitter(FRAME_IN_MAX_BYTES);
  /** Frames that are not delivered yet. */
  readonly #inbox: Uint8Array[] = [];
  /** The send times of the pings in flight. */
  readonly #pings: number[] = [];
  #connection: Connection | null = null;
  #isHandshakeDone = false;
  #ended = false;
  #sentMs = 0;
  #receivedMs = 0;
  /** When the first request since the last received data was sent, or null if no response is expected. */
  #pendingSinceMs: number | null = null;
  #timeout: Timer;
  #nextPing: Timer | null = null;

  constructor(world: World, options: ConnectionOptions, user: ConnectionUser) {
    this.#world = world;
    this.#options = options;
    this.#user = user;
    const { host, port } = options.server;
    const { timeoutMs } = options;
    this.#timeout = world.clock.after(timeoutMs, () => this.end("no response"));
    const dial = world.network.connect({ host, port, timeoutMs });
    world.own(
      dial.then(
        (connection) => this.#opened(connection),
        (fault: unknown) => this.end(dialFaultText(fault)),
      ),
      "connecting to ZooKeeper",
    );
  }

  send(frame: Uint8Array): void {
    this.#sentMs = this.#world.clock.nowMs();
    this.#pendingSinceMs ??= this.#sentMs;
    this.#options.counters.sentBytes += frame.length;
    this.#connection?.write([frame]);
  }

  /** Closes the connection, and calls `onEnd`. */
  end(why: string): void {
    if (this.#ended) return;
    this.drop();
    this.#user.onEnd(why);
  }

  /** Closes the connection without calling `onEnd`. */
  drop(): void {
    this.#ended = true;
    this.#timeout.cancel();
    this.#nextPing?.cancel();
    this.#connection?.destroy();
  }

  #opened(connection: Connection): void {
    if (this.#ended) return connection.destroy();
    this.#connection = connection;
    connection.onData((chunk) => this.#received(chunk));
    connection.onFinish(() => this.#onClosed("closed"));
    connection.onEnd((end) => this.#onClosed(end));
    const handshake = new JuteWriter();
    writeConnectRequest(handshake, this.#options.handshake);
    this.send(handshake.frame());
  }

  #received(chunk: Uint8Array): void {
    if (this.#ended) return;
    this.#receivedMs = this.#world.clock.nowMs();
    this.#pendingSinceMs = null;
    this.#options.counters.receivedBytes += chunk.length;
    try {
      for (const frame of this.#splitter.push(chunk)) this.#inbox.push(frame);
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      this.#deliver("at once");
      return this.end(this.#isHandshakeDone ? `a response is larger than ${FRAME_IN_MAX_BYTES} bytes` : NOT_ZOOKEEPER);
    }
    this.#deliver("in order");
  }

  /**
   * With "in order", a watch event that follows a reply is deferred until the code awaiting that reply has resumed.
   * Otherwise a caller could see the change first, and then mistake the older reply for the current state.
   */
  #deliver(how: "in order" | "at once"): void {
    let hasReplied = false;
    try {
      while (!this.#ended && this.#inbox[0] !== undefined) {
        const from = new JuteReader(this.#inbox[0]);
        if (!this.#isHandshakeDone) {
          this.#inbox.shift();
          this.#onHandshake(readConnectResponse(from));
          continue;
        }
        const header = { xid: from.int(), zxid: from.long(), error: errorOf(from.int()) };
        const isEvent = header.xid === XIDS.notification;
        if (isEvent && hasReplied && how === "in order") return this.#world.clock.soon(() => this.#deliver(how));
        this.#inbox.shift();
        if (isEvent) this.#deliverEvent(from);
        else if (header.xid === XIDS.ping) this.#user.onResponse(this.#pings.shift() ?? 0);
        else {
          hasReplied = true;
          this.#user.onReply(header, from);
        }
      }
    } catch (error) {
      if (!(error instanceof JuteError)) throw error;
      this.end(NOT_ZOOKEEPER);
    }
  }

  #deliverEvent(from: JuteReader): void {
    const event = readWatchEvent(from);
    if (event !== null) this.#user.onEvent(event);
  }

  #onHandshake(response: ConnectResponse): void {
    this.#isHandshakeDone = true;
    this.#timeout.cancel();
    this.#user.onResponse(this.#sentMs);
    this.#user.onSession(response);
    if (this.#ended) return;
    this.#watchSilence((response.timeoutMs * 2) / 3);
    this.#schedulePing(response.timeoutMs / 3);
  }

  /**
   * Closes the connection if the server stops responding. The check is deferred by one event loop iteration, so that
   * pending responses are read first after a process pause. If the pause delayed a request, the server still gets the
   * usual time to respond to it.
   */
  #watchSilence(silenceMaxMs: number): void {
    const leftMs = (): number =>
      Math.max(this.#receivedMs + silenceMaxMs, (this.#pendingSinceMs ?? 0) + silenceMaxMs / 2) -
      this.#world.clock.nowMs();
    this.#timeout = this.#world.clock.after(leftMs(), () =>
      this.#world.clock.soon(() => {
        if (this.#ended) return;
        if (leftMs() > 0) this.#watchSilence(silenceMaxMs);
        else this.end(`no response for ${Math.round(silenceMaxMs)} ms`);
      }),
    );
  }

  /**
   * Pings do not wait for responses, because the server measures the session timeout from the last ping it received.
   */
  #schedulePing(everyMs: number): void {
    const dueMs = this.#sentMs + everyMs - this.#world.clock.nowMs();
    this.#nextPing = this.#world.clock.after(dueMs, () => {
      if (this.#sentMs + everyMs <= this.#world.clock.nowMs()) {
        this.send(new JuteWriter().int(XIDS.ping).int(OPCODES.ping).frame());
        this.#pings.push(this.#sentMs);
        this.#options.counters.pings++;
      }
      this.#schedulePing(everyMs);
    });
  }

  #onClosed(end: ConnectionEnd): void {
    if (this.#ended) return;
    this.#deliver("at once");
    if (this.#isHandshakeDone)
      return this.end(end === "closed" ? "the server closed the connection" : `the connection was ${end}`);
    const cause =
      this.#options.handshake.lastZxidSeen > 0n
        ? "have lost transactions that this client has seen"
        : "not be a ZooKeeper server";
    this.end(`the server closes connections immediately: it may have no quorum yet, or ${cause}`);
  }
}

/** The counters of a client, over all of its connections. */
export class Counters {
  requests = 0;
  /** How many of those requests were writes. */
  writes = 0;
  pings = 0;
  sentBytes = 0;
  receivedBytes = 0;
  events = 0;
  reconnects = 0;
}
