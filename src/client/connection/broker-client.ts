/**
 * A connection to one broker with version negotiation and authentication. It sends each request in the highest version
 * that both sides support, and reauthenticates before its SASL session expires.
 */
import type { BufferPool } from "../../platform/base/buffer-pool.js";
import type { Message } from "../../protocol/wire/message.js";
import { SaslAuthenticateRequest } from "../../protocol/wire/messages/36-sasl-authenticate.js";
import type { SaslLogin } from "../../protocol/security/sasl-client.js";
import type { Clock } from "../../platform/world/clock.js";
import type { Network, Remote } from "../../platform/world/network.js";
import type { Random } from "../../platform/world/random.js";
import type { TlsClientOptions } from "../../platform/world/tls-option-types.js";
import { BrokerConnection } from "./connection.js";
import {
  type ReportedState,
  type ClientSoftware,
  type Handshake,
  handshake,
  type SupportedVersions,
} from "./handshake.js";
import { LoginRejected, logIn } from "./sasl-login.js";

const RESPONSE_MAX_BYTES = 100 * 1024 * 1024;
/** The fraction of the SASL session lifetime after which to reauthenticate, leaving time for a slow exchange. */
const RENEW_AFTER = 0.85;

export interface ClientServices {
  readonly network: Network;
  readonly clock: Clock;
  readonly random: Random;
  /** A pool of buffers for large responses, which the caller must recycle. By default, each response is allocated. */
  readonly memory?: BufferPool;
}

interface BrokerClientOptions {
  readonly clientId: string;
  readonly software: ClientSoftware;
  /** The request timeout. */
  readonly timeoutMs: number;
  /** Omit for plaintext. */
  readonly tls?: TlsClientOptions;
  /** The SASL credentials. Omit to skip authentication. */
  readonly login?: SaslLogin;
}

/** The broker does not support this API in any version that the caller supports. */
export class UnsupportedApi extends Error {
  override readonly name = "UnsupportedApi";
  constructor(readonly key: number) {
    super(`the broker does not support API ${key} in any version that this client supports`);
  }
}

export class BrokerClient {
  #renewAtMs = Infinity;
  #renewal: Promise<void> | null = null;

  private constructor(
    readonly services: ClientServices,
    readonly options: BrokerClientOptions,
    readonly connection: BrokerConnection,
    readonly greeting: Handshake,
  ) {}

  /**
   * Connects and performs the ApiVersions handshake. With SASL, the caller must then call `logIn`.
   *
   * @param withinMs the timeout for both steps together
   * @throws NetworkFault, ConnectionLost, ProtocolError
   */
  static async open(
    services: ClientServices,
    { host, port }: Remote,
    options: BrokerClientOptions,
    withinMs = options.timeoutMs,
  ): Promise<BrokerClient> {
    const { clock } = services;
    const untilMs = clock.nowMs() + withinMs;
    const { clientId, software, tls } = options;
    const connection = await BrokerConnection.open(
      services,
      { host, port, timeoutMs: withinMs, ...(tls === undefined ? {} : { tls }) },
      { clientId, responseMaxBytes: RESPONSE_MAX_BYTES, ...(services.memory && { memory: services.memory }) },
    );
    try {
      const greeting = await handshake(connection, software, Math.max(1, untilMs - clock.nowMs()));
      return new BrokerClient(services, options, connection, greeting);
    } catch (error) {
      connection.close();
      throw error;
    }
  }

  get isOpen(): boolean {
    return this.connection.isOpen;
  }

  get versions(): SupportedVersions {
    return this.greeting.versions;
  }

  /** @throws LoginRejected, ConnectionLost */
  async logIn(): Promise<void> {
    const { login } = this.options;
    const { clock, random } = this.services;
    if (login === undefined) return;
    if (this.versions.newest(SaslAuthenticateRequest) === null) throw new LoginRejected({ kind: "unsupported" });
    if ("prepare" in login) await login.prepare?.();
    const lifetimeMs = await logIn((...request) => this.#send(...request), login, random.uuid());
    this.#renewAtMs = lifetimeMs > 0 ? clock.nowMs() + lifetimeMs * RENEW_AFTER : Infinity;
  }

  /**
   * Repeats the handshake, and returns a new client for the same authenticated connection. This client must not be used
   * afterwards.
   * @throws ConnectionLost, ProtocolError
   */
  async reuse(timeoutMs: number, withinMs: number, version = this.options.software.version): Promise<BrokerClient> {
    const software = { ...this.options.software, version };
    const greeting = await handshake(this.connection, software, withinMs);
    const next = new BrokerClient(this.services, { ...this.options, software, timeoutMs }, this.connection, greeting);
    next.#renewAtMs = this.#renewAtMs;
    return next;
  }

  /** Requests the broker's current state. Returns null unless `software.asksState` is set and the broker reports it. */
  async state(): Promise<ReportedState | null> {
    const { software, timeoutMs } = this.options;
    return (await handshake(this.connection, software, timeoutMs)).state;
  }

  /**
   * @param value the request body, or a function of the negotiated version
   * @param newest the highest version that the caller supports; defaults to the highest declared version
   * @throws UnsupportedApi, ConnectionLost, LoginRejected, ProtocolError
   */
  async request<Q, QIn extends object, R, RIn>(
    request: Message<Q, QIn>,
    response: Message<R, RIn>,
    value: QIn | ((version: number) => QIn),
    newest = request.versions[1],
  ): Promise<R> {
    if (this.services.clock.nowMs() >= this.#renewAtMs)
      this.#renewal ??= this.logIn().finally(() => (this.#renewal = null)); // Reauthentication (KIP-368).
    if (this.#renewal !== null) await this.#renewal;
    return this.#send(request, response, value, newest);
  }

  /** Closes the connection after flushing pending writes. */
  close(): void {
    this.connection.finish();
  }

  #send<Q, QIn extends object, R, RIn>(
    request: Message<Q, QIn>,
    response: Message<R, RIn>,
    value: QIn | ((version: number) => QIn),
    newest = request.versions[1],
  ): Promise<R> {
    const version = this.versions.newest(request, newest);
    if (version === null) throw new UnsupportedApi(request.key);
    const asked = typeof value === "function" ? value(version) : value;
    return this.connection.request(request, response, version, asked, this.options.timeoutMs);
  }
}
