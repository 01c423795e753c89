/** Converts connection failures and broker errors to QueueErrors whose messages suggest a fix. */
import { UnsupportedApi } from "../connection/broker-client.js";
import { ConnectionLost } from "../connection/connection.js";
import { type LoginRejection, LoginRejected } from "../connection/sasl-login.js";
import { errorName } from "../../protocol/wire/errors.js";
import { ProtocolError } from "../../protocol/wire/frame.js";
import { NetworkFault } from "../../platform/world/network.js";
import type { ClientSettings, QueueSettings } from "./options.js";
import { QueueError } from "./queue-error.js";

export const NO_SHARE_GROUPS =
  "the cluster does not support share groups with lock renewal: upgrade all its brokers to a current Kontiki, or to Apache Kafka 4.2 with share.version=1";

/** Quotes a word for the shell if necessary. */
const quoted = (word: string): string => (/^[\w@+:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);

/**
 * Formats a suggested command for a group or topic. It duplicates `commandOn`, because this library must not load the
 * CLI.
 */
export function commandText(command: string, name: string, ...options: readonly string[]): string {
  const words = name.startsWith("-") ? [...options, "--", quoted(name)] : [quoted(name), ...options];
  return `"kontiki ${command} ${words.join(" ")}"`;
}

/** Whether the error is transient, so that a retry may succeed. */
export const isPassing = ({ code }: QueueError): boolean => code === "unreachable";

/** @throws `cause` if it is not a connection failure */
export function connectionError(cause: unknown, where: string, settings: ClientSettings): QueueError {
  if (cause instanceof QueueError) return cause;
  const error = (code: QueueError["code"], text: string) => new QueueError(code, `${where} ${text}`, { cause });
  if (cause instanceof UnsupportedApi) return new QueueError("unsupported", NO_SHARE_GROUPS, { cause });
  if (cause instanceof LoginRejected) return error("login-refused", loginAdvice(cause.refusal, settings));
  if (cause instanceof ProtocolError) return error("unreachable", "does not use the Kafka protocol");
  const hasTls = settings.tlsFor !== null;
  if (cause instanceof NetworkFault) {
    if (cause.code === "untrusted")
      return error("tls", `failed the TLS handshake: ${cause.detail}; check the tls option`);
    const hint = cause.code === "reset" && hasTls ? "; for a plaintext listener, omit the tls option" : "";
    return error("unreachable", `cannot be reached (${cause.code})${hint}`);
  }
  if (!(cause instanceof ConnectionLost)) throw cause;
  if (cause.reason === "speaks-tls") return error("tls", "requires TLS: set tls: true, or tls: { ca }");
  if (cause.reason === "untrusted")
    return error("tls", "requires a trusted client certificate (mTLS): set tls: { cert, key }");
  if (cause.reason === "no-response") return error("unreachable", `did not respond ${cause.detail}`);
  if (cause.reason === "malformed") return error("unreachable", "does not use the Kafka protocol");
  const missing = cause.responses === 0 && !hasTls ? "tls" : cause.responses === 1 && !settings.login ? "sasl" : null;
  return error("unreachable", `has closed the connection${missing ? `; it may require the option ${missing}` : ""}`);
}

function loginAdvice(rejection: LoginRejection, { login }: ClientSettings): string {
  switch (rejection.kind) {
    case "unsupported":
      return "is too old for SASL authentication";
    case "no-such-mechanism":
      return `does not offer ${login?.mechanism} (enabled mechanisms: ${rejection.offered.join(", ") || "none"}): change sasl.mechanism`;
    case "not-wanted":
      return "does not use SASL on this port: omit the sasl option, or use the port of a SASL listener";
    case "bad-server":
      return `failed the SASL exchange: ${rejection.message}`;
    case "bad-credentials":
      return login !== null && "user" in login
        ? `rejected user ${login.user}: sasl.username or sasl.password is wrong`
        : `rejected sasl.token${rejection.message ? `: ${rejection.message}` : ""}; the token may have expired`;
  }
}

export interface Rejection {
  readonly errorCode: number;
  readonly errorMessage?: string | null;
}

export const rejectionText = ({ errorCode, errorMessage }: Rejection): string =>
  `${errorName(errorCode)}${errorMessage ? `: ${errorMessage}` : ""}`;

/** Converts an error response. Unrecognized errors count as transient, so that a worker survives broker problems. */
export function brokerError(
  rejection: Rejection,
  { group, login }: QueueSettings,
  topics: readonly string[],
): QueueError {
  const user = login !== null && "user" in login ? login.user : "USER";
  const denied = (type: string, names: readonly string[]) =>
    new QueueError(
      "not-authorized",
      `this user is not authorized to read ${type} ${names.join(", ")}; an administrator can allow it with "kontiki acls add --allow ${quoted(user)} ${names.map((one) => `--${type} ${quoted(one)}`).join(" ")} --operation read"`,
    );
  switch (errorName(rejection.errorCode)) {
    case "GROUP_AUTHORIZATION_FAILED":
      return denied("group", [group]);
    case "TOPIC_AUTHORIZATION_FAILED":
      return denied("topic", topics);
    case "UNSUPPORTED_VERSION":
      return new QueueError("unsupported", `${NO_SHARE_GROUPS} (${rejectionText(rejection)})`);
    case "GROUP_MAX_SIZE_REACHED":
      return new QueueError(
        "refused",
        `group ${group} is full: use fewer worker loops with a higher concurrency, or raise group.share.max.size on the brokers`,
      );
    case "INVALID_TOPIC_EXCEPTION":
      return new QueueError("bad-option", `${topics.join(", ")} is not a valid topic name`);
    case "INVALID_REQUEST":
    case "INVALID_GROUP_ID":
      return new QueueError("refused", `group ${group}: ${rejectionText(rejection)}`);
    default:
      return new QueueError("unreachable", `group ${group}, topic ${topics.join(", ")}: ${rejectionText(rejection)}`);
  }
}
