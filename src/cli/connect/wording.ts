/** Faults of connections for a person at the command line: which option or which line of their file may help. */
import { faultText, type Wording } from "../../client/cluster/fault-text.js";
import type { BrokerFault } from "../../client/cluster/faults.js";
import type { ClientSecurity } from "../../client/cluster/kafka-client.js";
import type { LoginRefusal } from "../../client/connection/sasl-login.js";

/** The options by which a command takes one cluster. */
export interface OptionNames {
  readonly bootstrap: string;
  readonly config: string;
}

export const USUAL_OPTIONS: OptionNames = { bootstrap: "--bootstrap", config: "--command-config" };

export function commandWording(security: ClientSecurity | undefined, options = USUAL_OPTIONS): Wording {
  const advised = (fault: BrokerFault) => withAdvice(fault, security, options.config);
  return (fault, aim) => {
    if (fault.code === "advertised") return faultText(fault, aim);
    if (fault.code !== "no-broker") return advised(fault);
    const question = `no broker answers; is the cluster running, and is ${options.bootstrap} right?`;
    return [question, ...fault.attempts.map(advised)].join("\n  ");
  };
}

function withAdvice(fault: BrokerFault, security: ClientSecurity | undefined, config: string): string {
  const [text, { where }, file] = [faultText(fault), fault, security?.file ?? "the file"];
  const giveFile = (protocols: string) => `give a file with security.protocol=${protocols} by ${config}`;
  const wantsCertificate = () =>
    (security?.tls?.current().own ?? null) === null
      ? `requires client certificates: name yours in ssl.keystore.location of ${file}`
      : `does not trust the certificate that ${file} names in ssl.keystore.location`;
  switch (fault.code) {
    case "speaks-tls":
      return `${text}: ${giveFile("SSL or SASL_SSL")}`;
    case "no-tls":
      return `${text}; if it is a port in plain text, take SSL out of security.protocol in ${file}`;
    case "client-untrusted":
      return `${where} ${wantsCertificate()}`;
    case "broker-untrusted":
      return `no TLS with ${where}, as ${file} wants it: ${fault.why}`;
    case "login-refused":
      return security === undefined ? text : (loginAdvice(where, fault.refusal, security) ?? text);
    case "closed":
      if (fault.lacks === "tls") return `${text}; if it requires TLS, ${giveFile("SSL or SASL_SSL")}`;
      if (fault.lacks === "login") return `${text}; if it requires a login, ${giveFile("SASL_SSL or SASL_PLAINTEXT")}`;
      return fault.lacks === "certificate" ? `${text}; perhaps it ${wantsCertificate()}` : text;
    default:
      return text;
  }
}

function loginAdvice(where: string, refusal: LoginRefusal, { file, sasl }: ClientSecurity): string | null {
  switch (refusal.kind) {
    case "unsupported":
      return null;
    case "no-such-mechanism":
      return `${where} does not offer ${sasl?.mechanism} but ${refusal.offered.join(", ") || "nothing"}: change sasl.mechanism in ${file}`;
    case "not-wanted":
      return `${where} does not accept logins: take SASL_ out of security.protocol in ${file}, or use the port of a listener with SASL`;
    case "bad-server":
      return `no login at ${where}: ${refusal.message}`;
    case "bad-credentials":
      return sasl !== null && "user" in sasl
        ? `${where} refuses user ${sasl.user}: the name or the password in ${file} is wrong`
        : `${where} refuses the token that ${file} gives${refusal.message ? `: ${refusal.message}` : ""}; it may have expired`;
  }
}
