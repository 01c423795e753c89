/** Calls the cluster's built-in schema registry over the Kafka protocol, with the connection's credentials. */
import type { RegistryCall, RegistryResponse } from "../../protocol/schemas/registry-request-types.js";
import { CallRegistryRequest, CallRegistryResponse } from "../../protocol/wire/internal/schema-registry-tunnel-api.js";
import type { ClusterClient } from "../cluster/cluster-client.js";
import { Retriable, UserError } from "../cluster/errors.js";
import type { KafkaClient } from "../cluster/kafka-client.js";
import { SHORT } from "../cluster/retry.js";
import type { RegistryTransport } from "./transport.js";

/** The request timeout. A broker tries to reach the registry's leader for 30 s before it responds with an error. */
const RESPONSE_MS = 40_000;

/** Whether the built-in registry is enabled. The handshake reports this, so no request is needed. */
export const hasRegistry = (client: KafkaClient): boolean => client.broker.greeting.state?.registry === "on";

export function clusterTransport(cluster: ClusterClient): RegistryTransport {
  return {
    name: "the cluster's registry",
    call: (call) => cluster.anyBroker((broker) => callAt(broker, call).catch(failed(call)), SHORT.forMs),
  };
}

async function callAt(broker: KafkaClient, { method, target, body }: RegistryCall): Promise<RegistryResponse | null> {
  if (!hasRegistry(broker)) return null;
  const request = { method, target, body: Buffer.from(body), forwarded: [] };
  const response = await broker.askOwn(CallRegistryRequest, CallRegistryResponse, request, RESPONSE_MS);
  if (response === null) throw new Retriable("the broker closed the connection during a request to its registry");
  return response.isOff ? null : { status: response.status, body: Buffer.from(response.body).toString() };
}

/** Prevents retries of deletions, because a retry would fail if the first attempt succeeded. */
function failed({ method }: RegistryCall): (error: unknown) => never {
  return (error) => {
    if (method !== "DELETE" || !(error instanceof Retriable)) throw error;
    throw new UserError(`${error.message}; the deletion may have been carried out`, error.fault);
  };
}
