/**
 * The real TCP port of one simulated broker. It refuses connections while the broker is down, as clients expect, and
 * queues them while the broker starts or is restored.
 *
 *     client ──TCP──▶ port ──▶ wire: faults, history ──▶ the broker's thread
 */
import type { ListenerConfig } from "../../node/config.js";
import type { SimLifetime } from "../sim-host/sim-lifetime.js";
import type { Connection, Listener, ListenOptions, Network } from "../../platform/world/network.js";
import type { Exchange } from "./recorded-traffic-types.js";
import type { RealTimeRunner } from "./real-time-runner.js";
import { onThread } from "./real-to-simulated-connection.js";
import type { FaultProxy } from "./wire/fault-proxy.js";

interface Listening {
  readonly life: SimLifetime;
  readonly broker: Exchange["broker"];
  readonly options: ListenOptions;
  readonly onConnection: (connection: Connection) => void;
}

export interface PortParts {
  readonly runner: RealTimeRunner;
  readonly wire: FaultProxy;
  readonly network: Network;
  /** Reserves a free port on the host until the cluster is closed. */
  reserve(host: string): Promise<number>;
}

export class ClientPort {
  port: number;
  #real: Listener | null = null;
  #listening: Listening | null = null;
  readonly #waiting = new Set<Connection>();
  #isHeld = false;

  constructor(
    private readonly parts: PortParts,
    private readonly config: ListenerConfig,
  ) {
    this.port = config.bind.port;
  }

  /**
   * Binds the port. This must precede the broker's start, because simulated time does not wait for real I/O.
   * @throws NetworkFault "address-in-use"
   */
  async open(): Promise<void> {
    const { bind, security } = this.config;
    this.port ||= await this.parts.reserve(bind.host);
    const options: ListenOptions = {
      host: bind.host,
      port: this.port,
      ...(security.tls === null ? {} : { tls: security.tls }),
      onRejected: (...why) => this.#listening?.options.onRejected?.(...why),
    };
    this.#real ??= await this.parts.network.listen(options, (connection) => this.#accept(connection));
  }

  /** Replaces the broker's `Network.listen`. */
  listen(listening: Listening): Promise<Listener> {
    const close = () => void (this.#listening === listening && this.#close());
    this.#listening = listening;
    listening.life.keep(close);
    if (!this.#isHeld) this.release();
    return Promise.resolve({ host: listening.options.host, port: this.port, close: async () => close() });
  }

  /** Keeps the port open and queues new connections until `release` is called. */
  hold(): void {
    this.#isHeld = true;
  }

  release(): void {
    this.#isHeld = false;
    for (const connection of this.#takeWaiting()) {
      connection.resume();
      this.#accept(connection);
    }
  }

  #close(): void {
    this.#listening = null;
    if (this.#isHeld) return;
    void this.#real?.close();
    this.#real = null;
    for (const connection of this.#takeWaiting()) connection.destroy();
  }

  #takeWaiting(): readonly Connection[] {
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    return waiting;
  }

  #accept(connection: Connection): void {
    const listening = this.#listening;
    if (listening === null || this.#isHeld) {
      this.#waiting.add(connection);
      connection.pause();
      return connection.onEnd(() => this.#waiting.delete(connection));
    }
    const { life, broker, options, onConnection } = listening;
    if (options.welcomes?.(connection.remote) === false) return connection.destroy();
    const { wire, runner } = this.parts;
    const accepted = onThread(wire.between(connection, broker), life, runner);
    runner.post(life.thread, () => life.run(() => onConnection(accepted)));
  }
}
