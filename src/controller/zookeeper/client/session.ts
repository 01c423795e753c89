/**
 * One session with an ensemble, over any number of connections. Its id and password let every server resume it, with
 * its ephemeral nodes.
 *
 *     connecting ──handshake──▶ connected ──close──▶ closed
 *        ▲   └──"unknown session"──▶ expired
 *        └────connection lost────┘
 *
 * Requests in flight when a connection is lost fail, though they may have been executed. Those queued behind them fail
 * too, as with Apache's client, since they may depend on the earlier ones. Later requests are sent over the next
 * connection.
 */
import type { Timer } from "../../../platform/world/clock.js";
import { addressText } from "../../../platform/world/host-port-format.js";
import { RepeatingWarning } from "../../../platform/world/repeating-warning.js";
import type { Remote } from "../../../platform/world/network.js";
import { within } from "../../../platform/world/promise-timeout.js";
import type { World } from "../../../platform/world/world.js";
import { type JuteReader, JuteWriter } from "../wire/jute.js";
import { type ConnectResponse, OPCODES, type WatchEvent, XIDS } from "../wire/messages.js";
import { Counters, type ReplyHeader, ServerConnection } from "./connection.js";
import { type Reply, RequestQueue } from "./request-queue.js";
import { ServerSelector } from "./server-selector.js";
import { Watches } from "./watches.js";

export interface ZooKeeperConfig {
  /** From `host:port,host:port/chroot`, see connect-string.ts. */
  readonly servers: readonly Remote[];
  /** Empty, or a path without a trailing slash. */
  readonly chroot: string;
  /** The requested session timeout. The servers may negotiate a different value. */
  readonly sessionMs: number;
  /** The maximum number of in-flight requests. Further requests are queued. */
  readonly inFlightMax: number;
}

/**
 * `connecting` includes reconnecting, during which the session and its ephemeral znodes remain. `expired` is final: the
 * application must create a new client. A client learns of the expiry only when it reaches a server again.
 */
export type ZkState = "connecting" | "connected" | "expired" | "closed";

/** The default of ZooKeeper's `jute.maxbuffer`: a server closes the connection of a client that sends more. */
export const FRAME_OUT_MAX_BYTES = 1024 * 1024 - 1;
/** How long `close` waits for a server. */
const CLOSE_MS = 1_000;
const LENGTH_BYTES = 4;
const XID_MAX = 0x7fffffff;

export class Session {
  readonly counters = new Counters();
  readonly watches = new Watches();
  state: ZkState = "connecting";
  id = 0n;
  negotiatedMs = 0;
  /** The send time of the latest acknowledged request. */
  lastContactMs = -Infinity;
  onState: (state: ZkState) => void = () => undefined;
  onEvent: (event: WatchEvent) => void = () => undefined;
  readonly #world: World;
  readonly #config: ZooKeeperConfig;
  readonly #servers: ServerSelector;
  readonly #queue = new RequestQueue();
  readonly #reminder: RepeatingWarning;
  #password: Uint8Array = new Uint8Array(16);
  #lastZxid = 0n;
  #lastXid = 0;
  #connection: ServerConnection | null = null;
  #server: Remote | null = null;
  #reconnect: Timer | null = null;
  #isClosing = false;

  constructor(world: World, config: ZooKeeperConfig) {
    this.#world = world;
    this.#config = config;
    this.#servers = new ServerSelector(config.servers, world.random);
    this.#reminder = new RepeatingWarning(world.clock, () =>
      world.logger.warn({ detail: this.awaits }, "waiting for ZooKeeper"),
    );
    this.#reminder.begin();
    this.#connect();
  }

  get isOver(): boolean {
    return this.state === "expired" || this.state === "closed";
  }

  /** The connected server, and the highest zxid that this session has seen. */
  get connected(): { readonly server: Remote; readonly zxid: bigint } | null {
    return this.state === "connected" && this.#server !== null ? { server: this.#server, zxid: this.#lastZxid } : null;
  }

  get awaits(): string | null {
    if (this.state === "connected") return null;
    if (this.state === "expired") return "the ZooKeeper session has expired";
    return this.state === "closed" ? "the ZooKeeper client is closed" : this.#servers.awaits;
  }

  /**
   * Sends a request. Replies arrive in order, except that an oversized request or a full queue fails immediately.
   * @param parse called synchronously with the reply, so that later events cannot overtake it
   */
  ask<T>(opcode: number, write: (out: JuteWriter) => void, parse: (reply: Reply) => T): Promise<T> {
    const error = this.#isClosing || this.isOver ? "session-expired" : null;
    return new Promise((resolve) => {
      const onReply = (reply: Reply): void => resolve(parse(reply));
      if (error !== null) onReply({ ok: false, zxid: 0n, error });
      else this.#enqueue(opcode, write, onReply);
    });
  }

  /** Ends the session on the servers, if one responds in time. */
  async close(): Promise<void> {
    const endMs = this.#world.clock.nowMs() + CLOSE_MS;
    this.#isClosing = true;
    while (this.id !== 0n && !this.isOver && this.#world.clock.nowMs() < endMs) {
      const closed = new Promise<Reply>((resolve) => this.#enqueue(OPCODES.closeSession, () => undefined, resolve));
      const reply = await within(this.#world.clock, endMs - this.#world.clock.nowMs(), closed, null);
      if (reply === null || reply.ok || reply.error !== "connection-loss") break;
    }
    if (this.state !== "closed") this.end("closed");
  }

  /** Fails all pending requests. */
  end(state: "expired" | "closed"): void {
    this.#reconnect?.cancel();
    this.#reminder.end();
    this.#connection?.drop();
    this.#connection = null;
    this.#setState(state);
    for (const request of this.#queue.clear()) request.onReply({ ok: false, zxid: 0n, error: "session-expired" });
  }

  #connect(): void {
    const { server, timeoutMs } = this.#servers.next(this.#sessionMs);
    const handshake = {
      lastZxidSeen: this.#lastZxid,
      timeoutMs: this.#config.sessionMs,
      sessionId: this.id,
      password: this.#password,
    };
    this.#connection = new ServerConnection(
      this.#world,
      { server, handshake, timeoutMs, counters: this.counters },
      {
        onSession: (response) => this.#onConnected(server, response),
        onReply: (header, body) => this.#onReply(header, body),
        onEvent: (event) => {
          this.counters.events++;
          this.onEvent(event);
        },
        onResponse: (sentMs) => (this.lastContactMs = Math.max(this.lastContactMs, sentMs)),
        onEnd: (why) => this.#onLost(server, why),
      },
    );
  }

  #onConnected(server: Remote, response: ConnectResponse): void {
    if (response.timeoutMs <= 0) {
      this.#world.logger.warn({ session: idText(this.id) }, "ZooKeeper session expired");
      return this.end("expired");
    }
    const { sessionId, timeoutMs, password } = response;
    if (this.id !== 0n) this.counters.reconnects++;
    this.id = sessionId;
    this.#server = server;
    this.negotiatedMs = timeoutMs;
    this.#password = password;
    this.#servers.connected();
    this.#reminder.end();
    this.#world.logger.info(
      {
        server: addressText(server),
        session: idText(sessionId),
        sessionMs: timeoutMs,
        askedMs: this.#config.sessionMs,
      },
      "connected to ZooKeeper",
    );
    // Restore watches before any read, so that no change is missed between a read and its watch.
    for (const frame of this.watches.frames(this.#lastZxid)) this.#connection?.send(frame);
    this.#setState("connected");
    this.#send();
  }

  #onLost(server: Remote, why: string): void {
    const waitMs = this.#servers.failed(server, why, this.#sessionMs);
    this.#connection = null;
    this.#reconnect = this.#world.clock.after(waitMs, () => this.#connect());
    if (this.state !== "connected") return;
    this.#world.logger.warn({ server: addressText(server), detail: why }, "ZooKeeper connection lost");
    this.#reminder.begin();
    const lost = this.#queue.clear();
    this.#setState("connecting");
    for (const request of lost) request.onReply({ ok: false, zxid: 0n, error: "connection-loss" });
  }

  #enqueue(opcode: number, write: (out: JuteWriter) => void, onReply: (reply: Reply) => void): void {
    const xid = this.#lastXid === XID_MAX ? 1 : this.#lastXid + 1;
    const out = new JuteWriter().int(xid).int(opcode);
    write(out);
    const frame = out.frame();
    const bytes = frame.length - LENGTH_BYTES;
    if (bytes > FRAME_OUT_MAX_BYTES) {
      this.#world.logger.warn(
        { opcode, bytes, maxBytes: FRAME_OUT_MAX_BYTES },
        "request exceeds jute.maxbuffer of ZooKeeper",
      );
      return onReply({ ok: false, zxid: 0n, error: "bad-arguments" });
    }
    if (!this.#queue.hasCapacityFor(frame.length)) return onReply({ ok: false, zxid: 0n, error: "throttled" });
    this.#lastXid = xid;
    this.counters.requests++;
    this.#queue.add({ xid, frame, onReply, sentMs: -Infinity });
    this.#send();
  }

  #send(): void {
    if (this.state !== "connected" || this.#connection === null) return;
    while (this.#queue.inFlight < this.#config.inFlightMax) {
      const request = this.#queue.send(this.#world.clock.nowMs());
      if (request === null) return;
      this.#connection.send(request.frame);
    }
  }

  #onReply({ xid, zxid, error }: ReplyHeader, body: JuteReader): void {
    if (zxid > this.#lastZxid) this.#lastZxid = zxid;
    if (xid === XIDS.setWatches) {
      if (error !== null) this.#connection?.end(`the server rejected the watches: ${error}`);
      return;
    }
    const request = this.#queue.complete(xid);
    if (request === null) return this.#connection?.end("the server's responses are out of order");
    this.lastContactMs = Math.max(this.lastContactMs, request.sentMs);
    request.onReply(error === null ? { ok: true, zxid, body } : { ok: false, zxid, error });
    this.#send();
  }

  #setState(state: ZkState): void {
    if (this.state === state) return;
    this.state = state;
    this.onState(state);
  }

  get #sessionMs(): number {
    return this.negotiatedMs === 0 ? this.#config.sessionMs : this.negotiatedMs;
  }
}

/** Formats a session id as ZooKeeper's own log does. */
function idText(id: bigint): string {
  return `0x${BigInt.asUintN(64, id).toString(16)}`;
}
