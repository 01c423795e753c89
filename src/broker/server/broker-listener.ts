/** Accepts connections on one listener, enforces connection limits, and closes idle connections. */
import { OPEN_LISTENER, type ListenerSecurity } from "../../protocol/security/listener-security.js";
import type { World } from "../../platform/world/world.js";
import type { Connection, Listener, NetworkFault, Remote, SocketBuffers } from "../../platform/world/network.js";
import { ClientConnection } from "./connection.js";
import { type Addressed, dialledHost, type OriginOf } from "./per-client-advertised-host.js";
import { requirementsOf, foreignProtocolOf } from "./wrong-protocol-detection.js";
import { connectionLimits, type ConnectionLimits } from "./quotas/connection-limits.js";
import { RejectionLog } from "./rejection-log.js";
import type { BrokerServices } from "./api-handler-dependencies.js";

const SWEEP_MS = 5_000;
/**
 * A follower abandons a silent connection after `replica.socket.timeout.ms`. If its reset is lost, unsent records would
 * hold replication memory for minutes. Shorter timeouts do not apply here, because a slow link shows progress in steps.
 */
const FOLLOWER_STALLED_MIN_MS = 30_000;
/**
 * How long a closing listener waits for responses to be sent. Clients retry requests that take longer, such as a
 * waiting fetch, at another broker.
 */
const DRAIN_MS = 500;
const POLL_MS = 10;
const RECEIVE_BUFFER = "socket.receive.buffer.bytes";
/** From this round-trip time on, the default receive buffer would limit a producer to less than about 30 MB/s. */
const DISTANT_MS = 5;

export class BrokerListener {
  readonly #connections = new Set<ClientConnection>();
  readonly #rejectionLog: RejectionLog;
  #listener: Listener | null = null;
  #closed = false;
  #accepted = 0;

  constructor(
    readonly services: BrokerServices,
    readonly name: string,
    readonly bind: { readonly host: string; readonly port: number },
    readonly security: ListenerSecurity = OPEN_LISTENER,
    /** Shared by the broker's listeners. */
    readonly limits: ConnectionLimits = connectionLimits(services, null),
    /** Set if the listener advertises the address that each client connected to. */
    readonly originOf: OriginOf | null = null,
    readonly buffers: SocketBuffers | null = null,
  ) {
    this.#rejectionLog = new RejectionLog(services.world.clock);
  }

  /** The port it listens on; 0 before open. */
  get port(): number {
    return this.#listener?.port ?? 0;
  }

  /** False if the system calls for socket buffers and for accepting in batches are not available. */
  get isTuned(): boolean {
    return this.#listener?.isTuned !== false;
  }

  get connectionCount(): number {
    return this.#connections.size;
  }

  async open(): Promise<void> {
    const { sasl, tls } = this.security;
    if (sasl !== null) await this.services.authenticator.prepare(this.name, sasl);
    const where = {
      ...this.bind,
      ...(tls === null ? {} : { tls, onRejected: this.#logRejected }),
      handshakesMaxBytes: this.world.memoryBudget.shares.connections.limitBytes / 4,
      welcomes: this.#mayConnect,
      ...(this.buffers === null ? {} : { buffers: this.buffers }),
    };
    this.#listener = await this.world.network.listen(where, (connection) => this.#accept(connection));
    this.#sweepLater();
  }

  /** Stops accepting connections, and closes the open ones once their responses are sent or `DRAIN_MS` has passed. */
  async close(): Promise<void> {
    this.#closed = true;
    await this.#listener?.close();
    for (let leftMs = DRAIN_MS; leftMs > 0 && [...this.#connections].some((one) => one.hasPending); leftMs -= POLL_MS)
      await this.world.clock.sleep(POLL_MS);
    for (const connection of [...this.#connections]) connection.close();
  }

  get world(): World {
    return this.services.world;
  }

  readonly #logRejected = ({ host }: Remote, { message }: NetworkFault, sent: Uint8Array | null): void => {
    const foreign =
      sent === null ? null : foreignProtocolOf(sent, "tls", requirementsOf(this.security, this.services.settings));
    const detail = foreign ?? message;
    if (this.#rejectionLog.isDue(host, detail))
      this.world.logger.warn({ client: host, listener: this.name, detail }, "TLS handshake failed");
  };

  /** Called before the TLS handshake. */
  readonly #mayConnect = ({ host }: Remote): boolean =>
    !this.#closed && !this.#isRejected(host, this.limits.checkNewConnection(this.name, host));

  #isRejected(host: string, setting: string | null): boolean {
    if (setting === null) return false;
    if (this.#rejectionLog.isDue(host, setting))
      this.world.logger.warn(
        { client: host, listener: this.name, connections: this.#connections.size, setting },
        "connection rejected: too many connections",
      );
    return true;
  }

  #accept(connection: Connection): void {
    const { host } = connection.remote;
    if (this.#closed || this.#isRejected(host, this.limits.beyond(this.name, host))) return connection.destroy();
    const onNode = () => this.#listener?.exempt?.(connection);
    const as = { ...this.#addressed(connection), number: ++this.#accepted, security: this.security, onNode };
    const client = new ClientConnection(this.services, connection, as, this.#rejectionLog, () => {
      this.#connections.delete(client);
      leave();
    });
    this.#connections.add(client);
    const leave = this.limits.enter(this.name, host, client);
  }

  #addressed(connection: Connection): Addressed {
    const { name: listener, originOf } = this;
    if (originOf === null) return { listener };
    let found: { readonly host: string | null } | undefined;
    return { listener, dialledHost: () => (found ??= { host: dialledHost(connection, originOf) }).host };
  }

  #sweepLater(): void {
    this.world.clock.after(SWEEP_MS, () => {
      if (this.#closed) return;
      const { settings } = this.services;
      const limitMs = settings.number("connections.max.idle.ms");
      const idleMaxMs = limitMs > 0 ? limitMs : Infinity;
      const stalledMaxMs = Math.max(FOLLOWER_STALLED_MIN_MS, settings.number("replica.socket.timeout.ms"));
      const now = this.world.clock.nowMs();
      for (const one of [...this.#connections]) if (one.hasExpired(now, idleMaxMs, stalledMaxMs)) one.close();
      this.#sweepLater();
    });
  }
}

export function socketBuffers({ settings, world }: Pick<BrokerServices, "settings" | "world">): SocketBuffers {
  const memoryBytes = settings.fixed.has(RECEIVE_BUFFER) ? 0 : world.memoryBudget.limits.processBytes;
  return {
    unsentBytes: settings.number("socket.send.buffer.bytes"),
    receiveBytes: settings.number(RECEIVE_BUFFER),
    distantFromMs: DISTANT_MS,
    spareBytes: { autotuned: memoryBytes / 4, enlarged: memoryBytes / 16 },
  };
}
