/** Default messages for connection faults. They name no option or file: a FaultFormatter can add such advice. */
import type { LoginRejection } from "../connection/sasl-login.js";
import { named } from "../../platform/format/lists.js";
import type { BrokerFault, ConnectionFault } from "./request-failure-causes.js";

/** Adds connection options, such as --bootstrap, to a command that a message suggests. */
export type CommandFormatter = (command: string) => string;
export const unchangedCommand: CommandFormatter = (command) => command;

export type FaultFormatter = (fault: ConnectionFault, formatCommand: CommandFormatter) => string;

/** The advice for a broker that does not respond. */
const checkAdvice = (formatCommand: CommandFormatter) =>
  `run "${formatCommand("kontiki check")}" to see whether the broker is down or advertises the wrong address`;
export const CHECK_ADVICE = checkAdvice(unchangedCommand);
/** The short form of CHECK_ADVICE. */
export const SEE_CHECK = 'see "kontiki check"';

export function faultText(fault: ConnectionFault, formatCommand = unchangedCommand): string {
  switch (fault.code) {
    case "no-broker":
      return `no broker is responding: ${fault.attempts.map((attempt) => faultText(attempt)).join("; ")}`;
    case "advertised": {
      const { from, attempt } = fault;
      const where = attempt.where === from ? from : `${from} directs clients to ${attempt.where}`;
      return `${where}: ${predicateOf(attempt)}; ${checkAdvice(formatCommand)}`;
    }
    default:
      return `${fault.where}${fault.code === "unreachable" ? ":" : ""} ${predicateOf(fault)}`;
  }
}

function predicateOf(fault: BrokerFault): string {
  switch (fault.code) {
    case "unreachable":
      return fault.why;
    case "no-response":
      return `did not respond ${fault.detail}`;
    case "not-kafka":
      return "does not use the Kafka protocol";
    case "is-controller":
      return "is a controller, not a broker";
    case "not-serving":
      return `is not ready yet: ${fault.troubles.join("; ") || "it has not joined its cluster"}`;
    case "closed":
      return `closed the connection (${fault.reason})`;
    case "speaks-tls":
      return "requires TLS";
    case "no-tls":
      return "closed the connection during the TLS handshake";
    case "client-untrusted":
      return "requires a trusted client certificate";
    case "broker-untrusted":
      return `failed the TLS handshake: ${fault.why}`;
    case "login-refused":
      return rejectionText(fault.rejection);
    case "unsupported-api":
      return `does not support API ${fault.key} in any version that this command can use`;
  }
}

function rejectionText(rejection: LoginRejection): string {
  switch (rejection.kind) {
    case "unsupported":
      return "is too old to support SASL authentication";
    case "no-such-mechanism":
      return `does not support this SASL mechanism (enabled: ${rejection.offered.join(", ") || "none"})`;
    case "not-wanted":
      return "does not use SASL authentication";
    case "bad-server":
      return `sent an invalid SASL response: ${rejection.message}`;
    case "bad-credentials":
      return `rejected the credentials${rejection.message ? `: ${rejection.message}` : ""}`;
  }
}

interface Reached {
  readonly clients: ReadonlyMap<number, unknown>;
  readonly cluster: { readonly brokers: readonly { readonly brokerId: number; readonly isFenced: boolean }[] };
}

/**
 * Returns a message that lists the unfenced brokers that did not respond, or null if all responded.
 * @param consequence a clause that explains the effect on the command's result
 */
export function silenceText({ clients, cluster }: Reached, consequence = ""): string | null {
  const silent = cluster.brokers.flatMap(({ brokerId, isFenced }) =>
    isFenced || clients.has(brokerId) ? [] : [brokerId],
  );
  if (silent.length === 0) return null;
  return `${named("broker", silent)} ${silent.length === 1 ? "is" : "are"} not responding${consequence === "" ? "" : `, ${consequence}`}: ${SEE_CHECK}`;
}
