/**
 * CallRegistry, version 0 (Kontiki-specific): carries one schema registry REST request, which runs with the permissions
 * of the connection's principal.
 *
 * A forwarding broker includes the original caller. Its request is handled even if the registry is disabled here, and
 * is never forwarded again.
 */
import { asBuffer } from "../../../protocol/records/batch.js";
import { registryError, type RegistryResponse } from "../../../protocol/schemas/registry-request-types.js";
import { NODE } from "../../../protocol/security/principal.js";
import { errorFields } from "../../../protocol/wire/errors.js";
import { REGISTRY_LIMITS } from "../../schemas/limits.js";
import { isRegistryOn } from "../api-versions-extra-fields.js";
import { handler } from "../api-handler-wrapper.js";

export const callRegistry = handler("CallRegistry", async ({ audit, peers, schemas, settings }, request, context) => {
  const { connection } = context;
  const rejection = oversized(request.body.length);
  if (rejection !== null) return responded(rejection);
  const call = { method: request.method, target: request.target, body: asBuffer(request.body).toString() };
  const [forwarded, client] = request.forwarded;
  if (forwarded === undefined) {
    if (!isRegistryOn(settings)) return { body: { isOff: true } };
    return responded(await schemas.call(call, audit.callerOf(context)));
  }
  if (peers.linkState(connection) !== "peer") {
    const message = "Only a broker of this cluster can forward a request on behalf of another user.";
    return { body: errorFields({ error: "CLUSTER_AUTHORIZATION_FAILED", message }) };
  }
  context.admit(); // many callers share the link
  const { principalType: type, principalName: name, formerName, host } = forwarded;
  const named = formerName === null ? { type, name } : { type, name, formerName };
  const principal = type === NODE.type ? NODE : named; // the authorizer compares `NODE` by object identity
  const browser = client?.host === "" ? undefined : client?.host;
  const attempt = await schemas.handleLocally(call, { principal, host, clientId: client?.principalName, browser });
  if ("status" in attempt) return responded(attempt);
  const error = attempt.mayHaveRun ? "REQUEST_TIMED_OUT" : "NOT_LEADER_OR_FOLLOWER";
  return { body: errorFields({ error, message: attempt.why }) };
});

/**
 * Checked before a body is decoded or forwarded, because exceeding `socket.request.max.bytes` would close a shared
 * inter-broker link.
 */
export function oversized(bytes: number): RegistryResponse | null {
  const { bodyBytes } = REGISTRY_LIMITS;
  return bytes > bodyBytes ? registryError(413, `The request has more than ${bodyBytes} bytes.`) : null;
}

function responded({ status, body }: RegistryResponse) {
  return { body: { status, body: Buffer.from(body) } };
}
