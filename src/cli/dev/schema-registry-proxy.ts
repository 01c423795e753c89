/**
 * The schema registry proxy of `kontiki dev`. The supervisor process forwards each request to a running node, so that
 * one address works while any node is down.
 */
import { serveRegistry } from "../../node/schemas/registry-http-server.js";
import { errorCode, errorMessage } from "../../platform/base/cross-realm-type-checks.js";
import { HttpClient } from "../../platform/host/http/client.js";
import { NetworkFault } from "../../platform/world/network.js";
import {
  type RegistryCall,
  registryError,
  type RegistryResponse,
} from "../../protocol/schemas/registry-request-types.js";
import { note } from "../output/stderr-messages.js";

/** Longer than a node takes to respond that the registry has no leader. */
const STALL_MS = 40_000;

/**
 * @param ports the ports to try in order; 0 means any free port
 * @param nodes returns the registry ports of the nodes that are ready
 * @returns the proxy's port, or null if it cannot listen
 */
export async function startDevRegistry(
  ports: readonly number[],
  nodes: () => readonly number[],
): Promise<number | null> {
  const forward = forwarder(nodes);
  for (const port of ports) {
    try {
      return (await serveRegistry({ at: { host: "localhost", port }, tls: null, names: [], respond: forward })).port;
    } catch (error) {
      if (!(error instanceof NetworkFault)) throw error;
      if (port === 0) note(`cannot start the schema registry: ${error.message}`);
    }
  }
  return null;
}

function forwarder(nodes: () => readonly number[]): (call: RegistryCall) => Promise<RegistryResponse> {
  const http = new HttpClient(STALL_MS);
  /** The port that failed most recently. It is tried last, because its node may be frozen. */
  let failed: number | null = null;
  return async (call) => {
    let why = "no node is ready";
    for (const port of nodes().toSorted((a, b) => Number(a === failed) - Number(b === failed))) {
      try {
        return await send(http, port, call);
      } catch (error) {
        [failed, why] = [port, errorMessage(error)];
        // Do not retry a DELETE that may have run: deleting "latest" twice would delete two versions.
        if (call.method === "DELETE" && errorCode(error) !== "ECONNREFUSED") break;
      }
    }
    return registryError(50003, `Error while forwarding the request to a node: ${why}`);
  };
}

async function send(http: HttpClient, port: number, call: RegistryCall): Promise<RegistryResponse> {
  const body = Buffer.from(call.body);
  const response = await http.send({
    method: call.method,
    origin: `http://127.0.0.1:${port}`,
    path: call.target,
    headers: { "content-length": String(body.length) },
    body,
  });
  const parts: Uint8Array[] = [];
  for await (const part of response.body) parts.push(part);
  return { status: response.status, body: Buffer.concat(parts).toString() };
}
