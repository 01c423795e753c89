/**
 * The benchmark client's connection pool for one broker. A broker responds in order on each connection, so every
 * in-flight request gets its own connection to avoid head-of-line blocking. Client and broker are the same build, so
 * API versions are not negotiated.
 */
import { BrokerConnection, ConnectionLost } from "../../../../client/connection/connection.js";
import type { Message } from "../../../../protocol/wire/message.js";
import { NetworkFault, type Remote } from "../../../../platform/world/network.js";
import type { World } from "../../../../platform/world/world.js";

const RESPONSE_MAX_BYTES = 64 << 20;
const CONNECT_MS = 1_000;

export class BrokerConnectionPool {
  readonly #open = new Set<BrokerConnection>();
  readonly #idle = new Set<BrokerConnection>();

  constructor(
    readonly world: Pick<World, "network" | "clock">,
    readonly address: Remote,
  ) {}

  /** @returns null if no response arrived, in which case the request may still have been processed */
  async ask<Q, QIn, R, RIn>(
    request: Message<Q, QIn>,
    response: Message<R, RIn>,
    value: QIn,
    withinMs: number,
  ): Promise<R | null> {
    try {
      const connection = this.#takeIdle() ?? (await this.#connect());
      const decoded = await connection.request(request, response, request.versions[1], value, withinMs);
      if (connection.isOpen) this.#idle.add(connection);
      return decoded;
    } catch (error) {
      if (error instanceof NetworkFault || error instanceof ConnectionLost) return null;
      throw error;
    }
  }

  close(): void {
    for (const connection of [...this.#open]) connection.close();
  }

  #takeIdle(): BrokerConnection | undefined {
    const [connection] = this.#idle;
    if (connection !== undefined) this.#idle.delete(connection);
    return connection;
  }

  async #connect(): Promise<BrokerConnection> {
    const connection = await BrokerConnection.open(
      this.world,
      { ...this.address, timeoutMs: CONNECT_MS },
      { clientId: "kontiki-compare", responseMaxBytes: RESPONSE_MAX_BYTES, lateResponse: "close" },
    );
    this.#open.add(connection);
    connection.onLost = () => {
      this.#open.delete(connection);
      this.#idle.delete(connection);
    };
    return connection;
  }
}
