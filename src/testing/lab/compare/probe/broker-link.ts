/** A connection to one broker, for measuring: a broker that does not answer costs the deadline and nothing more. Both sides are of one build, so versions are not negotiated. */
import { BrokerConnection, ConnectionLost } from "../../../../client/connection/connection.js";
import type { Message } from "../../../../protocol/wire/schema.js";
import { NetworkFault, type Remote } from "../../../../platform/world/network.js";
import type { World } from "../../../../platform/world/world.js";

const RESPONSE_MAX_BYTES = 64 << 20;
const CONNECT_MS = 1_000;

export class BrokerLink {
  #connection: BrokerConnection | null = null;
  #opening: Promise<BrokerConnection> | null = null;

  constructor(
    readonly world: Pick<World, "network" | "clock">,
    readonly address: Remote,
  ) {}

  /** @returns null where there was no answer: it may have happened */
  async ask<Q, QIn, R, RIn>(
    request: Message<Q, QIn>,
    response: Message<R, RIn>,
    value: QIn,
    withinMs: number,
  ): Promise<R | null> {
    try {
      const connection = this.#connection?.isOpen === true ? this.#connection : await this.#open();
      return await connection.request(request, response, request.versions[1], value, withinMs);
    } catch (error) {
      if (error instanceof NetworkFault || error instanceof ConnectionLost) return null;
      throw error;
    }
  }

  close(): void {
    this.#connection?.close();
  }

  async #open(): Promise<BrokerConnection> {
    this.#opening ??= BrokerConnection.open(
      this.world,
      { ...this.address, timeoutMs: CONNECT_MS },
      { clientId: "kontiki-compare", responseMaxBytes: RESPONSE_MAX_BYTES, lateResponse: "skip" },
    ).finally(() => (this.#opening = null));
    return (this.#connection = await this.#opening);
  }
}
