/**
 * Connects all rpc streams of a node: owns the gRPC listener and channels, serves the roles of its own thread directly
 * and those of other threads over MessagePorts, and connects streams to the node's own address without the network.
 */
import type { MessagePort } from "node:worker_threads";
import { assert } from "../../base/assert.js";
import { addressText } from "../../world/host-port-format.js";
import type { RpcAddress } from "../../world/rpc.js";
import type { OnStranger } from "./grpc-connection-acceptor.js";
import type { Carrier, RawStream, Served } from "../../world/carrier-rpc.js";
import type { NameResolver } from "../network/name-resolver.js";
import { setImmediate } from "../real-timers.js";
import { GrpcDialer, grpcJs } from "./grpc-dialer.js";
import { GrpcListener } from "./grpc-listener.js";
import { failedStream, streamPair } from "./in-memory-stream-pair.js";
import { attachPort } from "./port-carrier.js";
import type { RpcSecurity } from "./mutual-tls-authentication.js";

export interface RpcHubOptions {
  /** The listen address, with port 0 for any port. Null on a broker-only node, which accepts no RPC connections. */
  readonly listen: RpcAddress | null;
  /** The address under which peers and its own roles know this node. Default: `listen`. Port 0: the port in use. */
  readonly self?: RpcAddress;
  readonly names?: NameResolver;
  /** Undefined or null means plaintext without authentication. */
  readonly security?: RpcSecurity | null;
  /** Called for clients at this port that are not nodes. */
  readonly onStranger?: OnStranger;
  /**
   * The hubs in this process by address, if no other nodes are expected. They connect in memory, and gRPC is loaded
   * only if another node appears.
   */
  readonly neighbours?: Map<string, RpcHub>;
}

export class RpcHub implements Carrier {
  readonly #dialer: GrpcDialer;
  readonly #served = new Map<string, (stream: RawStream) => void>();
  readonly #ports = new Set<() => void>();
  readonly #neighbours: ReadonlyMap<string, RpcHub> | undefined;
  #closed = false;

  private constructor(
    /** The advertised address, or null if there is none. */
    readonly self: RpcAddress | null,
    private readonly listener: GrpcListener | null,
    /** The port it listens on; 0 if it does not. */
    readonly port: number,
    { names, security, neighbours }: RpcHubOptions,
  ) {
    this.#neighbours = neighbours;
    if (self !== null) neighbours?.set(addressText(self), this);
    this.#dialer = new GrpcDialer(names, security);
  }

  /** @throws NetworkFault "address-in-use", "failed" */
  static async start(options: RpcHubOptions): Promise<RpcHub> {
    const { listen, self = listen } = options;
    // Load gRPC now. Later it would stall the thread, and file descriptors may have run out.
    if (options.neighbours === undefined) grpcJs();
    if (listen === null) return new RpcHub(self, null, 0, options);
    const listener = new GrpcListener();
    const port = await listener.listen(listen, options.security, options.onStranger);
    const at = self ?? listen;
    return new RpcHub({ host: at.host, port: at.port === 0 ? port : at.port }, listener, port, options);
  }

  serve(method: string, onStream: (stream: RawStream) => void): Served {
    assert(!this.#served.has(method), `${method} is already served by another role of this node`);
    this.#served.set(method, onStream);
    this.listener?.serve(method, onStream);
    return {
      stop: () => {
        if (this.#served.get(method) !== onStream) return;
        this.#served.delete(method);
        this.listener?.stopServing(method);
      },
    };
  }

  open(to: RpcAddress, method: string): RawStream {
    if (this.#closed) return failedStream(to, "unreachable");
    const isOwn = to.host === this.self?.host && to.port === this.self.port;
    const hub = isOwn ? this : this.#neighbours?.get(addressText(to));
    if (hub === undefined) return this.#dialer.open(to, method);
    if (hub.#closed) return failedStream(to, "refused");
    const serve = hub.#served.get(method);
    if (serve === undefined) return failedStream(to, "unreachable");
    const { opener, server } = streamPair(to, { host: to.host, port: 0 });
    setImmediate(() => serve(server)); // the opener sets its callbacks first
    return opener;
  }

  /**
   * Serves the roles on another thread through a MessagePort (PortCarrier), until the port closes or the thread ends.
   */
  attach(port: MessagePort): void {
    const detach = attachPort(this, port, () => this.#ports.delete(detach));
    this.#ports.add(detach);
  }

  /** Ends every stream ("reset" for the other sides) and stops listening. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    for (const detach of [...this.#ports]) detach();
    this.listener?.close();
    this.#dialer.close();
  }
}
