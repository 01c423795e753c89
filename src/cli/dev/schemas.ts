/** The schema registry of `kontiki dev`. The supervising process passes each call on to a node that runs, so that one address outlives any of them. */
import { serveRegistry } from "../../node/schemas/serve.js";
import { errorCode, errorMessage } from "../../platform/base/realm.js";
import { HttpClient } from "../../platform/host/http/client.js";
import { NetworkFault } from "../../platform/world/network.js";
import { type RegistryCall, registryError, type RegistryResponse } from "../../protocol/schemas/call.js";
import { note } from "../output/note.js";

/** Longer than a node takes to answer that it has no leader. */
const STALL_MS = 40_000;

/**
 * @param ports to try in turn; 0: a free one
 * @param nodes the ports at which the nodes that are ready serve the registry
 * @returns its port; null if it cannot listen
 */
export async function startDevRegistry(
  ports: readonly number[],
  nodes: () => readonly number[],
): Promise<number | null> {
  const answer = forwarder(nodes);
  for (const port of ports) {
    try {
      return (await serveRegistry({ at: { host: "localhost", port }, tls: null, names: [], answer })).port;
    } catch (error) {
      if (!(error instanceof NetworkFault)) throw error;
      if (port === 0) note(`cannot start the schema registry: ${error.message}`);
    }
  }
  return null;
}

function forwarder(nodes: () => readonly number[]): (call: RegistryCall) => Promise<RegistryResponse> {
  const http = new HttpClient(STALL_MS);
  /** It is asked last: it may be frozen. */
  let failed: number | null = null;
  return async (call) => {
    let why = "no node is ready";
    for (const port of nodes().toSorted((a, b) => Number(a === failed) - Number(b === failed))) {
      try {
        return await send(http, port, call);
      } catch (error) {
        [failed, why] = [port, errorMessage(error)];
        // A second DELETE of "latest" would take another version.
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
