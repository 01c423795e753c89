/** Formats connection errors for the command line, with advice on which option or setting to change. */
import { faultText, type FaultFormatter } from "../../client/cluster/connection-error-messages.js";
import type { BrokerFault } from "../../client/cluster/request-failure-causes.js";
import type { ClientSecurity } from "../../client/cluster/kafka-client.js";
import type { LoginRejection } from "../../client/connection/sasl-login.js";
import { commandTarget } from "../../platform/host/process/command-target.js";

/** The names of the options that specify a cluster. */
export interface OptionNames {
  readonly bootstrap: string;
  readonly config: string;
}

export const USUAL_OPTIONS: OptionNames = { bootstrap: "--bootstrap", config: "--command-config" };

/** A controller or an HTTP server closes the connection in the same way as a listener with other security settings. */
const CHECK_PORT = "check that this is a broker's client port, not a controller or HTTP port";

export function commandWording(security: ClientSecurity | undefined, options = USUAL_OPTIONS): FaultFormatter {
  const advised = (fault: BrokerFault) => withAdvice(fault, security, options.config);
  return (fault, aim) => {
    if (fault.code === "advertised") return faultText(fault, aim);
    if (fault.code !== "no-broker") return advised(fault);
    const profile = options.bootstrap === USUAL_OPTIONS.bootstrap ? commandTarget().label : null;
    const target = profile === null ? `${options.bootstrap} is correct` : `you meant to use ${profile}`;
    const question = `no broker is responding; check that the cluster is running and that ${target}`;
    return [question, ...fault.attempts.map(advised)].join("\n  ");
  };
}

function withAdvice(fault: BrokerFault, security: ClientSecurity | undefined, config: string): string {
  const [text, { where }, file] = [faultText(fault), fault, security?.file ?? "the file"];
  const giveFile = (protocols: string) => `pass a file with security.protocol=${protocols} to ${config}`;
  const wantsCertificate = () =>
    (security?.tls?.current().own ?? null) === null
      ? `requires client certificates: set ssl.keystore.location in ${file}`
      : `does not trust the client certificate configured by ssl.keystore.location in ${file}`;
  switch (fault.code) {
    case "speaks-tls":
      return `${text}: ${giveFile("SSL or SASL_SSL")}`;
    case "no-tls":
      return `${text}; ${CHECK_PORT}; if the listener does not use TLS, set security.protocol to PLAINTEXT or SASL_PLAINTEXT in ${file}`;
    case "client-untrusted":
      return `${where} ${wantsCertificate()}`;
    case "broker-untrusted":
      return `TLS handshake with ${where} failed, using the settings in ${file}: ${fault.why}`;
    case "login-refused":
      return security === undefined ? text : (loginAdvice(where, fault.rejection, security) ?? text);
    case "closed":
      if (fault.lacks === "tls")
        return `${text}; ${CHECK_PORT}; if the listener requires TLS, ${giveFile("SSL or SASL_SSL")}`;
      if (fault.lacks === "login")
        return `${text}; if the listener requires authentication, ${giveFile("SASL_SSL or SASL_PLAINTEXT")}`;
      return fault.lacks === "certificate" ? `${text}; ${CHECK_PORT}; perhaps the broker ${wantsCertificate()}` : text;
    default:
      return text;
  }
}

function loginAdvice(where: string, rejection: LoginRejection, { file, sasl }: ClientSecurity): string | null {
  switch (rejection.kind) {
    case "unsupported":
      return null;
    case "no-such-mechanism":
      return `${where} does not support ${sasl?.mechanism} (enabled mechanisms: ${rejection.offered.join(", ") || "none"}): change sasl.mechanism in ${file}`;
    case "not-wanted":
      return `${where} does not use SASL: remove SASL_ from security.protocol in ${file}, or use the port of a SASL listener`;
    case "bad-server":
      return `authentication to ${where} failed: ${rejection.message}`;
    case "bad-credentials":
      return sasl !== null && "user" in sasl
        ? `${where} rejected user ${sasl.user}: the user name or password in ${file} is wrong`
        : `${where} rejected the token configured in ${file}${rejection.message ? `: ${rejection.message}` : ""}; the token may have expired`;
  }
}
