/** The server side of gRPC: one generic bidirectional method per name, with messages as bytes. */
import type { Http2Server, Http2Session } from "node:http2";
import type { Socket } from "node:net";
import type * as grpc from "@grpc/grpc-js";
import { asBuffer } from "../../base/bytes.js";
import type { RpcAddress, RpcEnd } from "../../world/rpc.js";
import { NO_HANDLERS, type RawStream } from "../../world/carrier-rpc.js";
import { listenAt, plainHost } from "../network/listener-bind-addresses.js";
import { setImmediate, setTimeout } from "../real-timers.js";
import { type BoundPort, listenForNodes, type OnStranger } from "./grpc-connection-acceptor.js";
import { COMMON, FLOW_WINDOW_BYTES, grpcJs, ownBytes, same } from "./grpc-dialer.js";
import { watchSilence } from "./keepalive.js";
import type { RpcSecurity } from "./mutual-tls-authentication.js";

/** A stream's end counts as a reset if one follows within this time. */
const CANCEL_FOLLOWS_MS = 50;

/** Listens immediately, but creates the gRPC server only when the first node connects. */
export class GrpcListener {
  #opened: readonly BoundPort[] = []; // one for each address
  #running: { readonly server: grpc.Server; readonly injector: grpc.ConnectionInjector } | null = null;
  readonly #served = new Map<string, (stream: RawStream) => void>();

  /** @throws NetworkFault "address-in-use", "failed"; @returns the port */
  async listen(
    at: RpcAddress,
    security: RpcSecurity | null = null,
    onStranger: OnStranger = () => undefined,
  ): Promise<number> {
    const take = (socket: Socket) => this.#take(socket);
    const opened = await listenAt(at, (host, port) => listenForNodes(host, port, { security, onStranger, take }));
    this.#opened = opened;
    return opened[0].port;
  }

  serve(method: string, onStream: (stream: RawStream) => void): void {
    this.#served.set(method, onStream);
    if (this.#running !== null) register(this.#running.server, method, onStream);
  }

  stopServing(method: string): void {
    this.#served.delete(method);
    this.#running?.server.unregister(`/${method}`);
  }

  close(): void {
    for (const one of this.#opened) one.close();
    this.#running?.server.forceShutdown();
  }

  #take(socket: Socket): void {
    try {
      grpcJs();
    } catch {
      return void socket.destroy(); // the module could not be loaded for lack of descriptors; the peer retries
    }
    if (this.#running === null) {
      const server = new (grpcJs().Server)(COMMON);
      const injector = server.createConnectionInjector(grpcJs().ServerCredentials.createInsecure());
      configureSessions(server);
      for (const [method, onStream] of this.#served) register(server, method, onStream);
      this.#running = { server, injector };
    }
    this.#running.injector.injectConnection(socket);
  }
}

function register(server: grpc.Server, method: string, onStream: (stream: RawStream) => void): void {
  const handle: grpc.handleBidiStreamingCall<Buffer, Uint8Array> = (call) => {
    call.sendMetadata(new (grpcJs().Metadata)()); // confirms the stream to the client immediately
    onStream(new ServerStream(call));
  };
  // The type of `register` does not cover all kinds of handlers.
  server.register(`/${method}`, handle as unknown as grpc.UntypedHandleCall, asBuffer, same, "bidi");
}

/**
 * grpc-js applies its flow-control option only to clients. Without this, a server receives only HTTP/2's default of 64
 * KiB per round trip, so at 100 ms, half a MiB takes longer than an election. The code uses private grpc-js fields, so
 * the version is pinned, and test/platform/host/rpc-distance.test.ts fails if this no longer has an effect.
 */
function configureSessions(server: grpc.Server): void {
  const { http2Servers } = server as unknown as { readonly http2Servers: ReadonlyMap<Http2Server, unknown> };
  for (const http2 of http2Servers.keys()) {
    http2.updateSettings({ initialWindowSize: FLOW_WINDOW_BYTES }); // for each stream
    http2.on("session", (session) => session.setLocalWindowSize(FLOW_WINDOW_BYTES)); // for all streams of a connection
    http2.on("session", watchSession);
  }
}

function watchSession(session: Http2Session): void {
  let windowBytes = FLOW_WINDOW_BYTES;
  const stop = watchSilence({
    counters: () => (session.destroyed ? null : session.socket),
    acknowledge: () => session.setLocalWindowSize(++windowBytes), // unlike a ping, a WINDOW_UPDATE awaits no response
    onSilent: () => session.destroy(),
  });
  session.once("close", stop);
}

class ServerStream implements RawStream {
  handlers = NO_HANDLERS;
  readonly remote: RpcAddress;
  #over = false;
  #closing = false;

  constructor(private readonly call: grpc.ServerDuplexStream<Buffer, Uint8Array>) {
    this.remote = peerOf(call.getPeer());
    call.on("data", (message: Buffer) => {
      if (!this.#over) this.handlers.message(ownBytes(message));
    });
    call.on("end", () => {
      // Node ends a cancelled stream before it resets it, so an end alone may still be a reset, which would be the next
      // frame. Streams of a process that dies break without an end.
      setTimeout(() => {
        if (this.#over) return;
        call.end();
        this.#finish("closed");
      }, CANCEL_FOLLOWS_MS);
    });
    call.on("cancelled", () => this.#finish(this.#closing ? "closed" : "reset"));
    call.on("error", () => this.#finish("reset"));
    call.on("finish", () => {
      if (this.#closing) this.#finish("closed");
    });
  }

  send(message: Uint8Array): void {
    if (this.#over || this.#closing) return;
    this.call.write(message, (error: Error | null | undefined) => {
      if (error === null || error === undefined) this.handlers.sent(message.length);
    });
  }

  close(): void {
    if (this.#over || this.#closing) return;
    this.#closing = true;
    this.call.end();
  }

  abort(): void {
    if (this.#over) return;
    this.#over = true;
    this.call.emit("error", { code: grpcJs().status.UNAVAILABLE, details: "the broker or controller has stopped" });
  }

  #finish(end: RpcEnd): void {
    if (this.#over) return;
    this.#over = true;
    setImmediate(() => this.handlers.ended(end)); // deferred, so that it never re-enters the stream's owner
  }
}

function peerOf(peer: string): RpcAddress {
  const [, host = peer, port = 0] = /^\[?(.*?)\]?:(\d+)$/.exec(peer) ?? [];
  return { host: plainHost(host), port: Number(port) };
}
