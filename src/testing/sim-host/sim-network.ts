/** The network of one World: its listeners and connections. */
import { addressText } from "../../platform/world/host-port-format.js";
import type { DnsCache } from "../../platform/world/dns-cache.js";
import {
  type Connection,
  CONNECTION_MARKS,
  type Listener,
  type Network,
  NetworkFault,
  type Remote,
  type WaterMarks,
} from "../../platform/world/network.js";
import { KernelMemory, SimConnection } from "./connection.js";
import type { Bound, Fabric } from "./network-fabric.js";
import type { SimLifetime } from "./sim-lifetime.js";
import type { Station } from "./network-link.js";
import type { SeededRandom } from "./seeded-random.js";
import type { Keepalive, Socket } from "./socket.js";

/** The TCP keepalive settings of src/platform/host, with Linux's default of nine probes at 75 s intervals. */
const KEEPALIVE: Keepalive = { everyMs: 30_000, deadMs: 705_000 };

export class SimNetwork implements Network {
  readonly connections = new Set<SimConnection>();
  listeners = 0;
  readonly #kernel = new KernelMemory();

  constructor(
    private readonly life: SimLifetime,
    private readonly fabric: Fabric,
    private readonly station: Station,
    private readonly draws: SeededRandom,
    private readonly names: DnsCache<string>,
    private readonly marks: WaterMarks = CONNECTION_MARKS,
  ) {}

  listen(options: Parameters<Network["listen"]>[0], onConnection: (connection: Connection) => void): Promise<Listener> {
    return this.life.awaited<Listener>((resolve, reject) => {
      if (options.tls !== undefined) return this.life.after(0, () => reject(noTls()));
      let open = true;
      const bound: Bound = {
        kind: "bytes",
        ownerFor: () => this.life,
        accept: (socket, local, remote) => {
          if (!open) return socket.close("reset"); // the listener was closed while this connection was in its backlog
          this.life.run(() => {
            if (options.welcomes?.(remote) === false) socket.close("reset");
            else onConnection(this.#wrap(socket, local, remote));
          });
        },
      };
      const port = this.fabric.bind(this.station, options.port, bound);
      if (port === null)
        return this.life.after(0, () => reject(new NetworkFault("address-in-use", addressText(options))));
      this.listeners++;
      const unbind = () => this.fabric.unbind(this.station, port, bound);
      const forget = this.life.keep(unbind);
      const close = () =>
        this.life.awaited<void>((closed) => {
          if (open) this.listeners--;
          open = false;
          forget();
          unbind();
          this.life.after(0, () => closed());
        });
      this.life.after(0, () => resolve({ host: options.host, port, close }));
    });
  }

  connect(options: Parameters<Network["connect"]>[0]): Promise<Connection> {
    const { host, port, timeoutMs } = options;
    return this.life.awaited<Connection>((resolve, reject) => {
      if (options.tls !== undefined) return this.life.after(0, () => reject(noTls()));
      this.fabric.dial({
        from: this.station,
        owner: this.life,
        to: { host, port },
        names: this.names,
        forceNew: options.forceNew ?? false,
        kind: "bytes",
        hello: "",
        keepalive: KEEPALIVE,
        timeoutMs,
        onOpen: (socket, local) => this.life.run(() => resolve(this.#wrap(socket, local, { host, port }))),
        onFault: (fault) => this.life.run(() => reject(fault)),
      });
    });
  }

  prepare(hosts: readonly string[]): void {
    for (const host of hosts) this.fabric.names.ask(this.station.name, () => void this.names.note(host, [host]));
  }

  #wrap(socket: Socket, local: Remote, remote: Remote): SimConnection {
    const connection: SimConnection = new SimConnection(
      this.life,
      socket,
      this.draws,
      this.marks,
      this.#kernel,
      local,
      remote,
      () => void this.connections.delete(connection),
    );
    this.connections.add(connection);
    return connection;
  }
}

/** TLS is not simulated, and must not silently fall back to plaintext. */
function noTls(): NetworkFault {
  return new NetworkFault("failed", "the simulated network has no TLS");
}
