/** Builds a handler's request context. The default is an anonymous client on a plaintext connection. */
import { ALLOW_ALL, ANONYMOUS } from "../../../src/broker/server/authorizer.js";
import {
  type ConnectionContext,
  RequestContext,
  type RequestParts,
} from "../../../src/broker/server/request-context.js";

const nothing = () => undefined;

/** For tests of handlers without a broker. */
export const NO_AUDIT = { callerOf: nothing, record: nothing, autoCreation: () => nothing };

const PLAIN: ConnectionContext = {
  listener: "PLAINTEXT",
  number: 1,
  protocol: "PLAINTEXT",
  tls: null,
  gate: null,
  sinceMs: 0,
  remoteHost: "127.0.0.1",
  principal: ANONYMOUS,
  softwareName: "",
  softwareVersion: "",
  onClose: () => nothing,
};

export function requestContext(
  parts: Partial<Omit<RequestParts, "connection">>,
  connection: Partial<ConnectionContext> = {},
): RequestContext {
  return new RequestContext({
    authorizer: ALLOW_ALL,
    version: 0,
    clientId: null,
    admit: nothing,
    ...parts,
    connection: { ...PLAIN, ...connection },
  });
}
