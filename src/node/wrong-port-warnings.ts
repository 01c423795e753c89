/**
 * Logs clients that connect to the controller or metrics port by mistake. Those protocols cannot return an error that
 * the client would display, so the node logs the client's address and the correct port. Lines are deduplicated by
 * client and protocol, because clients reconnect immediately.
 */
import { protocolOf, type ClientProtocol } from "../broker/server/wrong-protocol-detection.js";
import { RejectionLog } from "../broker/server/rejection-log.js";
import type { MetadataImage } from "../controller/metadata/image-interfaces.js";
import { addressText } from "../platform/world/host-port-format.js";
import type { Clock } from "../platform/world/clock.js";
import type { Logger } from "../platform/world/logger.js";
import type { BrokerConfig } from "./config.js";

const CAME: { readonly [spoken in ClientProtocol]: string } = {
  kafka: "a Kafka client request",
  tls: "a TLS handshake",
  http: "an HTTP request",
  "http-connect": "an HTTP CONNECT",
  "proxy-protocol": "a PROXY protocol header",
};
const NAMED_MAX = 3;

export class WrongPortWarnings {
  readonly #log: RejectionLog;

  /** @param port a description of the port, for the message @param advice returns where to connect instead */
  constructor(
    clock: Pick<Clock, "nowMs">,
    readonly logger: Pick<Logger, "warn">,
    readonly port: string,
    readonly advice: () => string,
  ) {
    this.#log = new RejectionLog(clock);
  }

  note(client: string, opening: Uint8Array): void {
    const spoken = protocolOf(opening);
    const sent = spoken === null ? "bytes of another protocol" : CAME[spoken];
    if (!this.#log.isDue(client, sent)) return;
    this.logger.warn(
      { client, sent, detail: `this is ${this.port}: ${this.advice()}` },
      "wrong port: connection closed",
    );
  }
}

export const NO_BROKER = "clients must connect to a broker listener";

/** Returns advice that lists the client listeners of this node's broker or, failing that, of another broker. */
export function whereClientsConnect(
  image: Pick<MetadataImage, "broker" | "brokers">,
  { nodeId, interBrokerListener }: Pick<BrokerConfig, "nodeId" | "interBrokerListener">,
): string {
  const [other] = image.brokers();
  const listeners = (image.broker(nodeId) ?? other)?.listeners ?? [];
  const outer = listeners.filter((one) => one.name !== interBrokerListener);
  const named = (outer.length === 0 ? listeners : outer).slice(0, NAMED_MAX);
  return named.length === 0
    ? NO_BROKER
    : `clients must connect to ${named.map((one) => `${one.name}://${addressText(one)}`).join(" or ")}`;
}
