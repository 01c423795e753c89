/**
 * Simulated RPC streams between roles, with the same links and faults as TCP connections. Each process has one hub,
 * which consists of a listening port and the methods that its roles serve. Streams within a process use the machine's
 * loopback link, which network partitions do not affect.
 */
import { assert } from "../../platform/base/assert.js";
import { DnsCache } from "../../platform/world/dns-cache.js";
import type { RpcAddress, RpcEnd } from "../../platform/world/rpc.js";
import { type Carrier, NO_HANDLERS, type RawStream, type Served } from "../../platform/world/carrier-rpc.js";
import type { Bound, Fabric } from "./network-fabric.js";
import type { SimLifetime } from "./sim-lifetime.js";
import type { Station } from "./network-link.js";
import type { Keepalive, Socket, SocketFailure, SocketUser } from "./socket.js";

/** These timeouts match those in src/platform/host. */
const OPEN_MAX_MS = 3_000;
const CLOSE_MAX_MS = 3_000;
const KEEPALIVE: Keepalive = { everyMs: 5_000, deadMs: 10_000 };

interface Method {
  readonly life: SimLifetime;
  accept(socket: Socket, remote: RpcAddress): void;
}

export class RpcHub {
  /** The DNS cache of the process. */
  readonly names = new DnsCache<string>();
  readonly served = new Map<string, Method>();
  readonly bound: Bound = {
    kind: "rpc",
    ownerFor: (method) => this.served.get(method)?.life ?? null,
    accept: (socket, _local, remote, method) => {
      const served = this.served.get(method);
      if (served === undefined)
        socket.close("reset"); // the method was unregistered in the meantime
      else served.accept(socket, remote);
    },
  };
}

/** The streams of one role. */
export class SimCarrier implements Carrier {
  readonly streams = new Set<SimStream>();

  constructor(
    readonly life: SimLifetime,
    private readonly fabric: Fabric,
    readonly station: Station,
    private readonly hub: RpcHub,
  ) {}

  serve(method: string, onStream: (stream: RawStream) => void): Served {
    const { served } = this.hub;
    assert(!served.has(method), `${method} is served by one role of a node`);
    const accept = (socket: Socket, remote: RpcAddress) => {
      const stream = new SimStream(this, remote, method);
      stream.attach(socket);
      onStream(stream);
    };
    served.set(method, { life: this.life, accept });
    return { stop: () => void served.delete(method) };
  }

  open(to: RpcAddress, method: string): RawStream {
    const stream = new SimStream(this, to, method);
    this.fabric.dial({
      from: this.station,
      owner: this.life,
      to,
      names: this.hub.names,
      kind: "rpc",
      hello: method,
      connection: `rpc ${to.port}`, // one gRPC channel for each address, as in src/platform/host
      keepalive: KEEPALIVE,
      timeoutMs: OPEN_MAX_MS,
      onOpen: (socket) => stream.attach(socket),
      onFault: ({ code }) =>
        stream.failed(code === "refused" || code === "unresolved" || code === "timed-out" ? code : "unreachable"),
    });
    return stream;
  }
}

class SimStream implements RawStream, SocketUser {
  handlers = NO_HANDLERS;
  #socket: Socket | null = null;
  #queue: Uint8Array[] = [];
  #state: "open" | "closing" | "ended" = "open";
  #closeDeadline: () => void = () => undefined;

  constructor(
    private readonly carrier: SimCarrier,
    readonly remote: RpcAddress,
    private readonly method: string,
  ) {
    carrier.streams.add(this);
  }

  attach(socket: Socket): void {
    if (this.#state === "ended") return socket.close("reset");
    this.#socket = socket;
    socket.user = this;
    this.onWritable();
  }

  send(message: Uint8Array): void {
    const { life, station } = this.carrier;
    life.observer?.sent(life, station.name, this.remote.host, this.method, message);
    this.#queue.push(message);
    if (this.#queue.length === 1) this.#flush();
  }

  queuedBytes(): number {
    return this.#queue.reduce((sum, message) => sum + message.length, 0);
  }

  close(): void {
    const { life } = this.carrier;
    this.#state = "closing";
    const deadline = life.after(CLOSE_MAX_MS, () => this.#end(this.#socket === null ? "timed-out" : "closed"));
    this.#closeDeadline = () => life.thread.scheduler.cancel(deadline);
    this.#finishIfSent();
  }

  abort(): void {
    this.carrier.streams.delete(this);
    this.#socket?.close("reset");
  }

  // ---- socket callbacks

  /** The sender's buffer is read here and not earlier: this exposes callers that change a message after `send`. */
  received(bytes: Uint8Array): void {
    if (this.#state !== "open") return;
    this.carrier.life.observer?.arrived(this.remote.host, this.carrier.station.name, this.method, bytes);
    this.handlers.message(new Uint8Array(bytes));
  }

  finished(): void {
    this.#end("closed");
  }

  finishDelivered(): void {
    this.#end("closed");
  }

  failed(end: SocketFailure | RpcEnd): void {
    this.#end(this.#state === "closing" && this.#socket !== null ? "closed" : end);
  }

  onWritable(): void {
    this.#flush();
    this.#finishIfSent();
  }

  #flush(): void {
    let sentBytes = 0;
    for (let message = this.#queue[0]; message !== undefined; message = this.#queue[0]) {
      if (this.#socket === null || this.#socket.writableBytes(message.length) < message.length) break;
      this.#queue.shift();
      sentBytes += message.length;
      this.#socket.send(message);
    }
    this.handlers.sent(sentBytes);
  }

  #finishIfSent(): void {
    if (this.#state === "closing" && this.#queue.length === 0) this.#socket?.finish();
  }

  #end(end: RpcEnd): void {
    if (this.#state === "ended") return;
    this.#state = "ended";
    this.#closeDeadline();
    this.#queue = [];
    this.carrier.streams.delete(this);
    this.#socket?.close("finish");
    this.handlers.ended(end);
  }
}
