/**
 * Identifies the server at an advertised address: the expected broker, another node, or nothing. A Kontiki broker
 * reports its id in the handshake. An Apache Kafka broker reveals its id in the error for a DescribeConfigs request
 * about another broker.
 */
import { errorCode } from "../platform/base/cross-realm-type-checks.js";
import { BrokerConnection, ConnectionLost } from "../client/connection/connection.js";
import { handshake } from "../client/connection/handshake.js";
import { errorName } from "../protocol/wire/errors.js";
import { ProtocolError } from "../protocol/wire/frame.js";
import { MetadataRequest, MetadataResponse } from "../protocol/wire/messages/03-metadata.js";
import { DescribeConfigsRequest, DescribeConfigsResponse } from "../protocol/wire/messages/32-describe-configs.js";
import { THIS_IS_BROKER } from "../platform/base/stable-error-message-phrases.js";
import type { Clock } from "../platform/world/clock.js";
import { type Network, NetworkFault, type NetworkFaultCode } from "../platform/world/network.js";
import type { TlsClientOptions } from "../platform/world/tls-option-types.js";
import type { Address } from "./parse-addresses.js";

export interface ExpectedBroker {
  readonly id: number;
  /** Empty or null: unknown. */
  readonly clusterId: string | null;
}

export type ProbeResult =
  /** The expected broker. `isSure` is false if the broker's id could not be confirmed. */
  | { readonly kind: "expected-broker"; readonly isSure: boolean }
  /** Another node of the cluster. `id` is null if it is unknown. */
  | { readonly kind: "other-node"; readonly id: number | null }
  | { readonly kind: "other-cluster"; readonly clusterId: string }
  | { readonly kind: "controller" }
  /** A server accepts connections at the address, but does not respond like a broker. */
  | { readonly kind: "not-a-broker" }
  | { readonly kind: "unreachable"; readonly code: NetworkFaultCode }
  /** The server's TLS certificate does not match the host name. */
  | { readonly kind: "wrong-certificate-name" };

/** What the listener at that address requires of clients. */
export interface ListenerRequirements {
  /** Omitted for a plaintext listener. */
  readonly tls?: (host: string) => TlsClientOptions;
  /**
   * Whether the listener requires SASL. The probe does not authenticate, so it only learns that some broker responds.
   */
  readonly wantsLogin?: boolean;
}

/** Node's error code for a certificate host name mismatch. */
const WRONG_NAME = "ERR_TLS_CERT_ALTNAME_INVALID";
const BROKER = 4;
const SOFTWARE = { name: "kontiki-check", version: "1", asksState: true };
const RESPONSE_MAX_BYTES = 16 << 20;

export async function probeListener(
  reach: { readonly network: Network; readonly clock: Clock },
  address: Address,
  meant: ExpectedBroker,
  timeoutMs: number,
  { tls, wantsLogin = false }: ListenerRequirements = {},
): Promise<ProbeResult> {
  const untilMs = reach.clock.nowMs() + timeoutMs;
  const leftMs = () => Math.max(1, untilMs - reach.clock.nowMs());
  let connection: BrokerConnection | null = null;
  try {
    connection = await BrokerConnection.open(
      reach,
      { ...address, timeoutMs, ...(tls === undefined ? {} : { tls: tls(address.host) }) },
      { clientId: SOFTWARE.name, responseMaxBytes: RESPONSE_MAX_BYTES },
    );
    return await identify(connection, meant, wantsLogin, leftMs);
  } catch (error) {
    if (error instanceof ProtocolError) return { kind: "not-a-broker" };
    if (error instanceof ConnectionLost)
      return error.reason === "no-response" ? { kind: "unreachable", code: "timed-out" } : { kind: "not-a-broker" };
    if (!(error instanceof NetworkFault)) throw error;
    if (error.code === "untrusted" && errorCode(error.cause) === WRONG_NAME) return { kind: "wrong-certificate-name" };
    return { kind: "unreachable", code: error.code };
  } finally {
    connection?.close();
  }
}

async function identify(
  connection: BrokerConnection,
  { id, clusterId }: ExpectedBroker,
  wantsLogin: boolean,
  leftMs: () => number,
): Promise<ProbeResult> {
  const { versions, state } = await handshake(connection, SOFTWARE, leftMs());
  const [metadata, configs] = [versions.newest(MetadataRequest), versions.newest(DescribeConfigsRequest)];
  if (metadata === null) return { kind: "controller" };
  if (wantsLogin) return { kind: "expected-broker", isSure: false };
  const question = { topics: [], allowAutoTopicCreation: false };
  const found = await connection.request(MetadataRequest, MetadataResponse, metadata, question, leftMs());
  if (found.clusterId !== null && clusterId !== null && clusterId !== "" && found.clusterId !== clusterId)
    return { kind: "other-cluster", clusterId: found.clusterId };
  // A Kontiki broker reports its id to any client. Skip DescribeConfigs, which it would log as a denied request.
  if (state !== null)
    return state.nodeId === id ? { kind: "expected-broker", isSure: true } : { kind: "other-node", id: state.nodeId };
  if (configs === null) return { kind: "expected-broker", isSure: false };
  const resource = { resourceType: BROKER, resourceName: String(id), configurationKeys: ["node.id"] };
  const { results } = await connection.request(
    DescribeConfigsRequest,
    DescribeConfigsResponse,
    configs,
    { resources: [resource] },
    leftMs(),
  );
  const error = errorName(results[0]?.errorCode ?? -1);
  if (error === "INVALID_REQUEST") return { kind: "other-node", id: ownIdIn(results[0]?.errorMessage ?? "") };
  return { kind: "expected-broker", isSure: error === "NONE" };
}

/**
 * Kontiki says "this is broker 2: …", Apache Kafka "Unexpected broker id, expected 2 or empty string, but received 1".
 */
function ownIdIn(message: string): number | null {
  const found = new RegExp(`\\b(?:${THIS_IS_BROKER}|expected) (\\d+)`).exec(message)?.[1];
  return found === undefined ? null : Number(found);
}
