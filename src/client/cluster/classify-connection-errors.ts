/** Maps connection errors to faults, and faults to the error class that determines whether to retry. */
import { NetworkFault } from "../../platform/world/network.js";
import { ProtocolError } from "../../protocol/wire/frame.js";
import { UnsupportedApi } from "../connection/broker-client.js";
import { ConnectionLost } from "../connection/connection.js";
import { LoginRejected } from "../connection/sasl-login.js";
import { AccessRejected, BadCredentials, Retriable, ClosedWithoutResponse, UserError } from "./errors.js";
import type { BrokerFault, ConnectionFault } from "./request-failure-causes.js";

interface Offered {
  readonly hasTls: boolean;
  readonly hasLogin: boolean;
}

/** Classifies a connection error. @returns null if the error reveals nothing about the broker */
export function faultOf(error: unknown, where: string, offered: Offered): BrokerFault | null {
  if (error instanceof ConnectionLost) return lossFault(error, where, offered);
  if (error instanceof ProtocolError) return { code: "not-kafka", where };
  if (error instanceof UnsupportedApi) return { code: "unsupported-api", where, key: error.key };
  if (error instanceof LoginRejected) return { code: "login-refused", where, rejection: error.refusal };
  if (!(error instanceof NetworkFault) || !offered.hasTls) return null;
  if (error.code === "reset") return { code: "no-tls", where };
  return error.code === "untrusted" ? { code: "broker-untrusted", where, why: error.detail } : null;
}

function lossFault(
  { reason, detail, responses }: ConnectionLost,
  where: string,
  { hasTls, hasLogin }: Offered,
): BrokerFault {
  if (reason === "no-response") return { code: "no-response", where, detail };
  if (reason === "malformed") return { code: "not-kafka", where };
  if (reason === "speaks-tls") return { code: "speaks-tls", where };
  if (reason === "untrusted") return { code: "client-untrusted", where };
  if (responses === 0) return { code: "closed", where, reason, lacks: hasTls ? "certificate" : "tls" };
  return { code: "closed", where, reason, lacks: responses === 1 && !hasLogin ? "login" : null };
}

export function classOf(fault: ConnectionFault): typeof UserError {
  switch (fault.code) {
    case "unsupported-api":
      return UserError;
    case "login-refused":
      return fault.rejection.kind === "bad-credentials" ? BadCredentials : AccessRejected;
    case "speaks-tls":
    case "client-untrusted":
    case "broker-untrusted":
      return AccessRejected;
    case "no-tls":
      return ClosedWithoutResponse;
    case "closed":
      return fault.lacks === null ? Retriable : ClosedWithoutResponse;
    default:
      return Retriable;
  }
}
