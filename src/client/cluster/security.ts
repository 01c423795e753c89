/** Login and TLS of a command, and what a person can do when either fails. client-config.ts reads them from files. */
import type { ConnectionLost } from "../connection/connection.js";
import type { LoginRefusal } from "../connection/sasl-login.js";
import type { SaslLogin } from "../../protocol/security/sasl-client.js";
import type { NetworkFault } from "../../platform/world/network.js";
import type { TlsClientOptions, TlsIdentity } from "../../platform/world/tls.js";
import { AccessRefused, type UserError, Retriable, Unanswered } from "./errors.js";

export interface ClientSecurity {
  /** Where this was read from, for messages. */
  readonly file: string;
  /** Null: plaintext. */
  readonly tls: ClientTls | null;
  readonly sasl: SaslLogin | null;
}

interface ClientTls extends TlsIdentity {
  /** Whether a broker's certificate must be for the host name of the connection. */
  readonly checksNames: boolean;
}

export function diallingOf({ tls }: ClientSecurity, host: string): TlsClientOptions | undefined {
  if (tls === null) return undefined;
  return {
    current: () => tls.current(),
    versions: tls.versions,
    ciphers: tls.ciphers,
    name: tls.checksNames ? host : null,
  };
}

/** What to change after a refused login. */
export function loginAdvice(where: string, refusal: LoginRefusal, { file, sasl }: ClientSecurity): string {
  switch (refusal.kind) {
    case "unsupported":
      return `${where} is too old for a login by SASL`;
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

// ---- TLS

/** Null for a network failure, where a retry may help. */
export function tlsRefusal(fault: NetworkFault, where: string, { file }: ClientSecurity): UserError | null {
  if (fault.code === "reset")
    return new Unanswered(
      `${where} ended the connection before it spoke TLS; if it is a port in plain text, take SSL out of security.protocol in ${file}`,
    );
  if (fault.code !== "untrusted") return null;
  return new AccessRefused(`no TLS with ${where}, as ${file} wants it: ${fault.message.replace(/^untrusted: /, "")}`);
}

/** Says why a connection was lost, and what may help. */
export function lossFault(where: string, lost: ConnectionLost, security: ClientSecurity | undefined): UserError {
  switch (lost.reason) {
    case "no-response":
      return new Retriable(`${where} did not answer ${lost.detail}`);
    case "malformed":
      return new Retriable(`${where} does not speak Kafka's protocol`);
    case "speaks-tls":
      return new AccessRefused(
        `${where} speaks TLS: give a file with security.protocol=SSL or SASL_SSL by --command-config`,
      );
    case "untrusted":
      return new AccessRefused(`${where} ${certificateWanted(security)}`);
    default: {
      const message = `${where} ended the connection (${lost.reason})`;
      const hint = whatIsMissing(lost.responses, security);
      return hint === null ? new Retriable(message) : new Unanswered(`${message}; ${hint}`);
    }
  }
}

/** A listener that requires TLS or a login may close the connection without a response. */
function whatIsMissing(answers: number, security: ClientSecurity | undefined): string | null {
  const { tls = null, sasl = null } = security ?? {};
  if (answers === 0 && tls === null)
    return "if it requires TLS, give a file with security.protocol=SSL or SASL_SSL by --command-config";
  if (answers === 0) return `perhaps it ${certificateWanted(security)}`;
  if (answers === 1 && sasl === null)
    return "if it requires a login, give a file with security.protocol=SASL_SSL or SASL_PLAINTEXT by --command-config";
  return null;
}

function certificateWanted(security: ClientSecurity | undefined): string {
  const { tls = null, file = "the file" } = security ?? {};
  const own = tls?.current().own ?? null;
  return own === null
    ? `requires client certificates: name yours in ssl.keystore.location of ${file}`
    : `does not trust the certificate that ${file} names in ssl.keystore.location`;
}
