/**
 * Connects all rpc streams of a node: owns the gRPC listener and channels, serves the roles of its own thread directly and
 * those of other threads over MessagePorts, and connects streams to the node's own address without the network.
 */
import type { MessagePort } from "node:worker_threads";
import { assert } from "../../base/assert.js";
import { addressText } from "../../world/address.js";
import type { RpcAddress } from "../../world/rpc.js";
import type { OnStranger } from "./accept.js";
import type { Carrier, RawStream, Served } from "../../world/rpc-carrier.js";
import type { NameResolver } from "../network/name-resolver.js";
import { setImmediate } from "../real-timers.js";
import { GrpcDialer, grpcJs } from "./grpc.js";
import { GrpcListener } from "./grpc-port.js";
import { failedStream, streamPair } from "./pair.js";
import { attachPort } from "./port.js";
import type { RpcSecurity } from "./security.js";

export interface RpcHubOptions {
  /** Where this node listens; null for one that is only a broker, to which no other node connects. Port 0 for any. */
  readonly listen: RpcAddress | null;
  /** The address under which peers and its own roles know this node. Default: `listen`. Port 0: the port in use. */
  readonly self?: RpcAddress;
  readonly names?: NameResolver;
  /** Left out, or null: plaintext, without authentication. */
  readonly security?: RpcSecurity | null;
  /** Called for clients at this port that are not nodes. */
  readonly onStranger?: OnStranger;
  /** The hubs of this process by address, if they are all that is expected. They connect to each other without the network; gRPC is loaded if another node comes. */
  readonly neighbours?: Map<string, RpcHub>;
}

export class RpcHub implements Carrier {
  readonly #dialer: GrpcDialer;
  readonly #served = new Map<string, (stream: RawStream) => void>();
  readonly #ports = new Set<() => void>();
  readonly #neighbours: ReadonlyMap<string, RpcHub> | undefined;
  #closed = false;

  private constructor(
    /** Its address for other nodes; null if it has none. */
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
    if (options.neighbours === undefined) grpcJs(); // not later: its thread would pause, and files may run out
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

  /** Serves the roles behind a port, in another thread (PortCarrier). Ends when the port or its thread does. */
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
