/** What the beginning of a connection shows: the client's protocol, and the identity in its certificate. */
import type { ListenerSecurity } from "../../protocol/security/listener-security.js";
import type { TlsPeer } from "../../platform/world/tls-option-types.js";
import type { BrokerServices } from "./api-handler-dependencies.js";
import { ANONYMOUS, type Principal } from "./authorizer.js";
import type { RejectionLog } from "./rejection-log.js";
import type { ConnectionContext } from "./request-context.js";
import { foreignProtocolOf, OPENING_BYTES, requirementsOf } from "./wrong-protocol-detection.js";

/** Collects the first bytes, until there are enough to recognise the protocol. */
export class ConnectionOpening {
  isComplete = false;
  #bytes: Uint8Array = new Uint8Array(0);

  constructor(
    readonly services: BrokerServices,
    readonly security: ListenerSecurity,
    readonly rejectionLog: RejectionLog,
  ) {}

  /** Whether the client speaks another protocol, which is logged. */
  isForeign(chunk: Uint8Array, { listener, remoteHost: client }: ConnectionContext): boolean {
    this.#bytes = Buffer.concat([this.#bytes, chunk.subarray(0, OPENING_BYTES)]).subarray(0, OPENING_BYTES);
    this.isComplete = this.#bytes.length === OPENING_BYTES;
    const sent = foreignProtocolOf(this.#bytes, "kafka", requirementsOf(this.security, this.services.settings));
    if (sent === null) return false;
    if (this.rejectionLog.isDue(client, sent))
      this.services.world.logger.warn({ client, listener, sent }, "connection closed: not a Kafka client");
    return true;
  }
}

/** Without SASL, the client's certificate is its identity. */
export function principalOf(tls: TlsPeer | null, security: ListenerSecurity): Principal {
  return tls === null || tls.subject === null || security.sasl !== null ? ANONYMOUS : security.principalOf(tls.subject);
}
