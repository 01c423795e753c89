/** Maps Node's socket errors, for failed connections and for those that have ended. */
import { errorCode, errorMessage } from "../../base/cross-realm-type-checks.js";
import { type ConnectionEnd, NetworkFault, type NetworkFaultCode } from "../../world/network.js";

export function networkFault(error: unknown): NetworkFault {
  if (error instanceof NetworkFault) return error;
  const code = faultCode(errorCode(error));
  const message = errorMessage(error);
  return new NetworkFault(code, code === "address-in-use" ? `${message}: ${IN_USE}` : message, { cause: error });
}

/** The advice appended to an "address in use" startup error. */
export const IN_USE = "stop the process that uses the port, or configure another one";

function faultCode(code: string): NetworkFaultCode {
  switch (code) {
    case "ECONNREFUSED":
      return "refused";
    case "ECONNRESET":
    case "EPIPE":
      return "reset";
    case "ETIMEDOUT":
      return "timed-out";
    case "EHOSTUNREACH":
    case "ENETUNREACH":
    case "EHOSTDOWN":
    case "ENETDOWN":
      return "unreachable";
    case "ENOTFOUND":
    case "EAI_AGAIN":
    case "EAI_FAIL":
    case "EAI_NODATA":
      return "unresolved";
    case "EADDRINUSE":
      return "address-in-use";
    default:
      return "failed";
  }
}

/** @param error null if both sides had finished, or this side has closed it */
export function connectionEnd(error: Error | null): ConnectionEnd {
  if (error === null) return "closed";
  const code = errorCode(error);
  if (/^ERR_SSL_.*ALERT_.*(CERT|UNKNOWN_CA|ACCESS)/.test(code)) return "untrusted";
  return code === "ETIMEDOUT" ? "timed-out" : "reset";
}
