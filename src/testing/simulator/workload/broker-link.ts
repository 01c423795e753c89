/** A simulated client's connection to one broker. Out-of-order responses are treated as a broker bug. */
import { BrokerConnection, ConnectionLost } from "../../../client/connection/connection.js";
import { handshake } from "../../../client/connection/handshake.js";
import { errorName } from "../../../protocol/wire/errors.js";
import type { Message } from "../../../protocol/wire/message.js";
import { NetworkFault, type Remote } from "../../../platform/world/network.js";
import type { World } from "../../../platform/world/world.js";
import type { Completion } from "../oracle/client-operation-types.js";
import { outcomeOf, type Subject } from "../oracle/error-outcomes.js";

const RESPONSE_MAX_BYTES = 64 * 1024 * 1024;
const SOFTWARE = { name: "kontiki-simulated", version: "1.0.0" };

/** The result of a request. After a failure, `sent` indicates that part of the request may have reached the broker. */
export type RequestResult<R> =
  { readonly ok: true; readonly body: R } | { readonly ok: false; readonly sent: boolean; readonly why: string };

export interface LinkOptions extends Remote {
  readonly clientId: string;
  readonly timeoutMs: number;
  /** Returns the broker's name, including its incarnation number. */
  readonly broker: () => string;
}

export class BrokerLink {
  private constructor(
    readonly connection: BrokerConnection,
    readonly broker: string,
    /** The cluster's feature levels, from the broker's ApiVersions response. */
    readonly features: ReadonlyMap<string, number>,
  ) {}

  /** @returns the connection, or the reason for the failure */
  static async open(
    world: World,
    { host, port, clientId, timeoutMs, broker }: LinkOptions,
  ): Promise<BrokerLink | string> {
    const onMalformed = (error: Error) => {
      throw error;
    };
    try {
      const connection = await BrokerConnection.open(
        world,
        { host, port, timeoutMs },
        { clientId, responseMaxBytes: RESPONSE_MAX_BYTES, onMalformed },
      );
      const name = broker();
      const { error, features } = await handshake(connection, SOFTWARE, timeoutMs);
      if (error === "NONE") return new BrokerLink(connection, name, features);
      connection.close();
      return error;
    } catch (error) {
      if (error instanceof NetworkFault) return error.code;
      if (error instanceof ConnectionLost) return error.reason;
      throw error;
    }
  }

  get isOpen(): boolean {
    return this.connection.isOpen;
  }

  /** Sends the request immediately. @throws ProtocolError if the response cannot be decoded */
  ask<Q, QIn, R, RIn>(
    request: Message<Q, QIn>,
    response: Message<R, RIn>,
    version: number,
    value: QIn,
    timeoutMs: number,
  ): Promise<RequestResult<R>> {
    return new Promise((resolve, reject) =>
      this.connection.send(
        request,
        response,
        version,
        value,
        timeoutMs,
        (body) => resolve({ ok: true, body }),
        (error) => {
          if (!(error instanceof ConnectionLost)) return reject(error);
          resolve({ ok: false, sent: error.sent, why: error.sent ? error.reason : "not connected" });
        },
      ),
    );
  }

  close(): void {
    this.connection.close();
  }
}

/**
 * Returns an operation's outcome and the reason for it.
 * @param code the operation's error code, or undefined if no response contained one
 */
export function outcomeIn(
  result: RequestResult<unknown>,
  subject: Subject,
  code: number | undefined,
): { readonly outcome: Completion; readonly why: string } {
  if (code !== undefined) return { outcome: outcomeOf(subject, code), why: code === 0 ? "" : errorName(code) };
  if (result.ok) return { outcome: "info", why: "no answer for it" };
  return { outcome: result.sent ? "info" : "fail", why: result.why };
}
