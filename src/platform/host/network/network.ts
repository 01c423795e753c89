/** TCP on Node: listeners, outgoing connections, and reads into a shared buffer. */
import * as net from "node:net";
import { errorCode } from "../../base/cross-realm-type-checks.js";
import { type Connection, type Listener, type ListenOptions, type Network, NetworkFault } from "../../world/network.js";
import type { TlsClientOptions, TlsPeer, TlsServerOptions } from "../../world/tls-option-types.js";
import { PendingAcceptor } from "./pending-acceptor.js";
import { addClient, removeClient } from "./client-socket-eviction.js";
import { HostConnection } from "./connection.js";
import { connectionFdLimit, nextDescriptor, openFilesLimit } from "../disk/file-descriptor-budget.js";
import { connectKnownFirst } from "./connect-cached-address.js";
import type { HostLifetime } from "../process/host-lifetime.js";
import { listenAt, plainHost, startListening } from "./listener-bind-addresses.js";
import { nameResolver, type NameResolver } from "./name-resolver.js";
import { networkFault } from "./socket-error-mapping.js";
import { DnsPrefetch } from "./dns-prefetch.js";
import { clearTimeout, realNowMs, setTimeout } from "../real-timers.js";
import { limitBuffers, unlimitBuffers } from "./socket-buffer-limits.js";
import { descriptorOf, socketCalls } from "./socket-syscalls.js";
import { shareTlsReads } from "./tls-shared-read-buffer.js";
import { NotTls } from "../tls/handshake-error-messages.js";
import { dialTls, TlsHandshakes } from "../tls/tls-handshakes.js";

export interface NetworkOptions {
  readonly names?: NameResolver;
  /** How many files and connections the process may have open. Default: the system's limit. */
  readonly openFilesMax?: number;
  /** Closes files that can be reopened, before a client is rejected for lack of descriptors. */
  readonly giveWay?: () => void;
  /** If true, listeners do not keep the process alive. */
  readonly unref?: boolean;
}

const SHARED_BYTES = 64 * 1024;

/**
 * The thread's shared read buffer, which is 2 to 3 times cheaper than a buffer for each read. A chunk is valid only
 * within its callback, so one is enough for all connections.
 */
const shared = Buffer.allocUnsafeSlow(SHARED_BYTES);

/** Bun has its own implementation of Node's sockets, whose handles cannot be moved or written to. */
const HAS_NODE_SOCKETS = process.versions["bun"] === undefined;

/** Receives a socket's bytes. The connection is created after the socket, and set later. */
interface Sink {
  connection: HostConnection | null;
}

export class HostNetwork implements Network {
  readonly #end: number;
  readonly #handshakes = new TlsHandshakes();
  readonly #names: NameResolver;
  readonly #prepared: DnsPrefetch;
  /** The TCP socket of each accepted connection. */
  readonly #accepted = new WeakMap<Connection, net.Socket>();

  /** @param onCrowded called when clients are rejected because the process is close to its limit of open files */
  constructor(
    private readonly life: HostLifetime,
    private readonly onCrowded: () => void,
    private readonly options: NetworkOptions,
  ) {
    this.#names = options.names ?? nameResolver;
    this.#prepared = new DnsPrefetch(life, this.#names);
    this.#end = connectionFdLimit(options.openFilesMax ?? openFilesLimit());
  }

  listen(options: ListenOptions, onConnection: (connection: Connection) => void): Promise<Listener> {
    return this.life.living(async () => {
      const [first, ...more] = await listenAt(options, (host, port) =>
        this.#listen({ ...options, host, port }, onConnection),
      );
      return {
        host: first.host,
        port: first.port,
        isTuned: socketCalls() !== null,
        exempt: (connection) => this.#exempt(connection),
        close: () => this.life.living(async () => [first, ...more].forEach((one) => one.close())),
      };
    });
  }

  connect(options: DialOptions): Promise<Connection> {
    return this.life.living(() => this.#connect(options));
  }

  async #listen(
    options: ListenOptions,
    onConnection: (connection: Connection) => void,
  ): Promise<{ readonly host: string; readonly port: number; close(): void }> {
    const server = net.createServer({ pauseOnConnect: true, allowHalfOpen: true, noDelay: true });
    const pending = new PendingAcceptor(server);
    server.on("connection", (first) => {
      this.#accept(first, options, onConnection);
      for (const next of pending.nextBatch()) this.#accept(next, options, onConnection);
    });
    if (this.options.unref === true) server.unref();
    const forget = this.life.keep(() => void server.close());
    const close = () => {
      forget();
      server.close();
    };
    try {
      const { address, port } = await startListening(server, options.host, options.port);
      return { host: address, port, close };
    } catch (error) {
      forget();
      throw error;
    }
  }

  #accept(accepted: net.Socket, options: ListenOptions, onConnection: (connection: Connection) => void): void {
    if (descriptorOf(accepted) >= this.#end && !this.#tryFreeDescriptor()) {
      accepted.destroy();
      return this.onCrowded();
    }
    const { tls, welcomes, buffers } = options;
    if (welcomes !== undefined && !this.#isWelcome(accepted, welcomes)) return void accepted.destroy();
    const sink: Sink = { connection: null };
    const socket = tls === undefined && HAS_NODE_SOCKETS ? readIntoShared(accepted, sink) : accepted;
    if (buffers !== undefined) limitBuffers(socket, buffers);
    addClient(socket);
    const handOver = (connection: Connection) => {
      this.#accepted.set(connection, socket);
      onConnection(connection);
    };
    if (tls !== undefined) return this.#secure(socket, tls, options, handOver);
    socket.on("error", () => undefined); // may come before the connection is set up; "close" follows
    if (this.life.halted || socket.remoteAddress === undefined) return void socket.destroy();
    this.life.run(() => handOver(this.#wrap(socket, sink)));
  }

  #exempt(connection: Connection): void {
    const socket = this.#accepted.get(connection);
    if (socket === undefined) return;
    unlimitBuffers(socket);
    removeClient(socket);
  }

  #tryFreeDescriptor(): boolean {
    this.options.giveWay?.();
    return nextDescriptor() < this.#end;
  }

  #isWelcome(accepted: net.Socket, welcomes: NonNullable<ListenOptions["welcomes"]>): boolean {
    let welcome = false;
    this.life.run(() => (welcome = welcomes(remoteOf(accepted))));
    return welcome;
  }

  #secure(
    accepted: net.Socket,
    tls: TlsServerOptions,
    { onRejected, handshakesMaxBytes: maxBytes = Infinity }: ListenOptions,
    onConnection: (connection: Connection) => void,
  ): void {
    const remote = remoteOf(accepted);
    const forget = this.life.keep(() => void accepted.destroy());
    this.#handshakes.accept(accepted, tls, { maxBytes }).then(
      ({ socket, peer }) => {
        forget();
        if (socket.destroyed) return; // already closed
        this.life.run(() => onConnection(this.#wrapStream(socket, peer)));
      },
      (error: unknown) => {
        forget();
        const fault = networkFault(error);
        // Resets are not reported, because port probes close without sending anything.
        if (fault.code !== "reset")
          this.life.run(() => onRejected?.(remote, fault, fault instanceof NotTls ? fault.sent : null));
      },
    );
  }

  prepare(hosts: readonly string[]): void {
    this.#prepared.set(hosts);
  }

  #connect(options: DialOptions): Promise<Connection> {
    const dial = (lookup: net.LookupFunction) => this.#dial(options, lookup);
    return options.forceNew === true
      ? dial(this.#names.forSockets)
      : connectKnownFirst(this.#names, options.host, dial, (late) => late.destroy());
  }

  #dial(options: DialOptions, lookup: net.LookupFunction): Promise<Connection> {
    const { tls } = options;
    const startMs = realNowMs();
    const sink: Sink = { connection: null };
    return new Promise((resolve, reject) => {
      const socket = net.connect({
        host: options.host,
        port: options.port,
        allowHalfOpen: true,
        noDelay: true,
        lookup,
        ...(tls === undefined && HAS_NODE_SOCKETS ? { onread: sinkReader(sink) } : {}),
      });
      const forget = this.life.keep(() => void socket.destroy());
      const settle = () => {
        clearTimeout(timeout);
        forget();
        socket.removeAllListeners("error");
        socket.on("error", () => undefined);
      };
      const fail = (fault: NetworkFault) => {
        settle();
        socket.destroy();
        reject(fault);
      };
      const timeout = setTimeout(
        () => fail(new NetworkFault("timed-out", `no connection within ${options.timeoutMs} ms`)),
        options.timeoutMs,
      );
      socket.once("error", (error) =>
        fail(networkFault("errors" in error && Array.isArray(error.errors) ? worst(error.errors) : error)),
      );
      socket.once("connect", () => {
        // TCP may connect a socket to itself on a free local port, and a dead node would look alive.
        const itself = socket.localPort === socket.remotePort && socket.localAddress === socket.remoteAddress;
        if (itself)
          return fail(new NetworkFault("refused", "TCP self-connection: no process is listening on the port"));
        settle();
        if (tls === undefined) return resolve(this.#wrap(socket, sink));
        const done = this.life.keep(() => void socket.destroy());
        const timeoutMs = Math.max(1, options.timeoutMs - (realNowMs() - startMs));
        dialTls(socket, tls, { timeoutMs })
          .then(({ socket: its, peer }) => {
            if (its.destroyed)
              reject(new NetworkFault("reset", "the peer closed the connection after the TLS handshake"));
            else resolve(this.#wrapStream(its, peer));
          }, reject)
          .finally(done);
      });
    });
  }

  #wrap(socket: net.Socket, sink: Sink): HostConnection {
    if (!HAS_NODE_SOCKETS) return this.#wrapStream(socket);
    return (sink.connection = new HostConnection(this.life, socket, { descriptor: descriptorOf(socket) }));
  }

  #wrapStream(socket: net.Socket, tls?: TlsPeer): HostConnection {
    const connection = new HostConnection(this.life, socket, tls === undefined ? {} : { tls });
    const deliver = (chunk: Uint8Array) => connection.deliver(chunk);
    socket.on("data", deliver);
    if (tls !== undefined) shareTlsReads(socket, deliver);
    else socket.resume(); // it was accepted paused
    return connection;
  }
}

interface DialOptions {
  readonly host: string;
  readonly port: number;
  readonly timeoutMs: number;
  readonly tls?: TlsClientOptions;
  readonly forceNew?: boolean;
}

function remoteOf(socket: net.Socket): { readonly host: string; readonly port: number } {
  return { host: plainHost(socket.remoteAddress), port: socket.remotePort ?? 0 };
}

/** Picks the error to report for a name with several addresses. A timeout outranks a refused connection elsewhere. */
function worst(errors: readonly unknown[]): unknown {
  return errors.find((error) => errorCode(error) === "ETIMEDOUT") ?? errors[0];
}

function sinkReader(sink: Sink): net.OnReadOpts {
  return {
    buffer: shared,
    callback(bytes, buffer) {
      sink.connection?.deliver(buffer.subarray(0, bytes));
      return true;
    },
  };
}

/**
 * Moves an accepted connection's handle to a socket that reads into the shared buffer. Node offers that only for
 * outgoing connections.
 */
function readIntoShared(accepted: net.Socket, sink: Sink): net.Socket {
  const inner = accepted as unknown as { _handle: unknown }; // not in Node's types
  const handle = inner._handle;
  if (handle === null) return accepted; // already closed
  inner._handle = null;
  // `handle` and `onread` together are not in the types either; the constructor reads both in Node 20 to 26.
  const options = { handle, allowHalfOpen: true, onread: sinkReader(sink) } as net.SocketConstructorOpts;
  return new net.Socket(options);
}
