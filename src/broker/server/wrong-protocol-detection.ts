/** Recognises a client's protocol by its first bytes, and explains what to change if it is not the listener's. */
import type { ListenerSecurity, SecurityProtocol } from "../../protocol/security/listener-security.js";
import type { Mechanism } from "../../protocol/security/sasl/mechanisms.js";
import type { SettingsReader } from "../../controller/metadata/broker-settings.js";

/** The number of bytes needed to identify the protocol. */
export const OPENING_BYTES = 12;
/** Four letters cannot be the length of a Kafka request: they would mean more than a gigabyte. */
const HTTP = /^(GET |HEAD|POST|PUT |DELE|OPTI|PATC|TRAC|PRI )/;
const PROXY_PROTOCOL = /^(PROX|\r\n\r\n\0\r\nQUIT)/;
/** Upper bounds for the first two fields of a Kafka request: its length and API key. */
const LENGTH_MAX = 1 << 24;
const KEY_MAX = 200;

export type ClientProtocol = "tls" | "http-connect" | "http" | "proxy-protocol" | "kafka";

/** Returns null for an unrecognized protocol. */
export function protocolOf(opening: Uint8Array): ClientProtocol | null {
  const bytes = Buffer.from(opening.buffer, opening.byteOffset, opening.length);
  const text = bytes.toString("latin1", 0, OPENING_BYTES);
  // A record of SSL 3 or TLS 1.x that holds a ClientHello, which names its version too.
  if (bytes[0] === 0x16 && bytes[1] === 3 && bytes[5] === 1 && bytes[9] === 3) return "tls";
  if (text.startsWith("CONN")) return "http-connect";
  if (HTTP.test(text)) return "http";
  if (PROXY_PROTOCOL.test(text)) return "proxy-protocol";
  const isRequest = bytes.length >= 6 && bytes.readUInt32BE(0) <= LENGTH_MAX && bytes.readUInt16BE(4) <= KEY_MAX;
  return isRequest ? "kafka" : null;
}

/** What a listener expects of its clients. */
export interface ClientRequirements {
  readonly protocol: SecurityProtocol;
  /** The SASL mechanisms that are enabled; none without SASL. */
  readonly mechanisms: readonly Mechanism[];
  /** `kontiki.http.listener`; empty if it is not set. */
  readonly http: string;
}

export function requirementsOf(
  { protocol, sasl }: Pick<ListenerSecurity, "protocol" | "sasl">,
  settings: SettingsReader<"text">,
): ClientRequirements {
  return { protocol, mechanisms: sasl?.mechanisms ?? [], http: settings.text("kontiki.http.listener") ?? "" };
}

/**
 * Describes a protocol that the listener does not serve, and what to do about it; null if it may be the expected one.
 */
export function foreignProtocolOf(
  opening: Uint8Array,
  expected: "kafka" | "tls",
  required: ClientRequirements,
): string | null {
  const { protocol, http } = required;
  const found = protocolOf(opening);
  if (found === expected) return null;
  switch (found) {
    case "tls":
      return `received a TLS handshake, but this listener is ${protocol}: set ${clientSettings(required)}`;
    case "kafka":
      return `received a plaintext request, but this listener is ${protocol}: set ${clientSettings(required)}`;
    case "http-connect":
      return "received an HTTP CONNECT: the client is configured to use this port as an HTTP proxy";
    case "http":
      return `received an HTTP request, but this port is for Kafka clients: ${httpAdvice(http)}`;
    case "proxy-protocol":
      return "received a PROXY protocol header: disable the PROXY protocol in the load balancer";
    case null:
      return null;
  }
}

/** The Kafka client settings that this listener requires. */
export function clientSettings({ protocol, mechanisms }: Pick<ClientRequirements, "protocol" | "mechanisms">): string {
  const login = mechanisms.length === 0 ? "" : ` and sasl.mechanism=${mechanisms.join(" or ")}`;
  return `security.protocol=${protocol}${login} in the client`;
}

export function httpAdvice(listener: string): string {
  return listener === ""
    ? "set kontiki.http.listener=host:port on the node to serve /metrics, /live and /ready"
    : `/metrics, /live and /ready are at ${listener} (kontiki.http.listener)`;
}
