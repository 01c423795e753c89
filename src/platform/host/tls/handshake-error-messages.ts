/** Explains failed TLS handshakes, with what to do, in place of OpenSSL's messages. */
import { errorCode, isError } from "../../base/cross-realm-type-checks.js";
import { NetworkFault } from "../../world/network.js";
import { networkFault } from "../network/socket-error-mapping.js";

/** The other side does not speak TLS at all. */
export class NotTls extends NetworkFault {
  /** Its first bytes, if they were captured. */
  readonly sent: Uint8Array | null;

  constructor(detail: string, options?: { readonly cause?: unknown; readonly sent?: Uint8Array }) {
    super("untrusted", detail, options);
    this.sent = options?.sent ?? null;
  }
}

/** Problems with the peer's certificate. */
const ABOUT_ITS_CERTIFICATE: readonly (readonly [RegExp, string])[] = [
  [/^CERT_HAS_EXPIRED$/, "its certificate, or that of its CA, has expired: renew the expired one"],
  [/^CERT_NOT_YET_VALID$/, "its certificate is not valid yet: check the clocks of both machines"],
  [/^ERR_TLS_CERT_ALTNAME_INVALID$/, "its certificate does not match the host name"],
  [/^CERT_REVOKED$/, "its certificate was revoked"],
  [/^INVALID_PURPOSE$/, "its certificate is not valid for this purpose: check its extended key usage"],
  [/^UNABLE_TO_GET_CERT$/, "the peer presented no certificate"],
  [
    /^CERT_SIGNATURE_FAILURE$/,
    "its certificate is from an untrusted authority that has the name of a trusted one, or ssl.truststore has several CAs of that name and the certificate lacks an authority key identifier",
  ],
  [
    /^UNABLE_TO_GET_ISSUER_CERT$/,
    "its certificate is from an untrusted authority: the trust store has an intermediate CA without its root",
  ],
  [
    /^(DEPTH_ZERO_SELF_SIGNED_CERT|SELF_SIGNED_CERT_IN_CHAIN|UNABLE_TO_\w+|CERT_UNTRUSTED)$/,
    "its certificate is from an untrusted authority: add that authority to ssl.truststore",
  ],
];

/** Verification errors that OpenSSL's message explains. Node reports all that it has no name for as UNSPECIFIED. */
const OTHER_VERIFY_ERRORS = /^(UNSPECIFIED|INVALID_CA|PATH_LENGTH_EXCEEDED|CERT_\w+|ERROR_IN_CERT_\w+)$/;
const STRONGER = ": reissue it, and its CA if necessary, with SHA-256 and an EC key or at least 2048 bits of RSA";

/** Alerts from the other side, and failed negotiation. */
const ABOUT_US: readonly (readonly [RegExp, string])[] = [
  [/CERTIFICATE_REQUIRED|PEER_DID_NOT_RETURN/, "the client must present a certificate: set ssl.keystore on the client"],
  [/ALERT_CERTIFICATE_EXPIRED/, "the peer rejected the local certificate, because it or its CA has expired"],
  [/ALERT_UNKNOWN_CA/, "the peer does not trust the CA that signed the local certificate"],
  [
    /ALERT_(BAD_CERTIFICATE|CERTIFICATE_UNKNOWN|UNSUPPORTED_CERTIFICATE|ACCESS_DENIED)/,
    "the peer does not trust the local certificate: its log has the reason",
  ],
  [/ALERT_PROTOCOL_VERSION|UNSUPPORTED_PROTOCOL|VERSION_TOO_LOW/, "no common TLS version: check ssl.enabled.protocols"],
  [
    /NO_SHARED_CIPHER|HANDSHAKE_FAILURE|NO_SUITABLE_SIGNATURE/,
    "no common cipher suite: check ssl.cipher.suites and the type of the key",
  ],
];

export function tlsFault(error: unknown): NetworkFault {
  if (error instanceof NetworkFault) return error;
  const code = errorCode(error);
  if (/WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG|HTTP_REQUEST/.test(code))
    return new NotTls("the peer does not use TLS: this may be a plaintext port", { cause: error });
  const reason = reasonOf(code, error);
  if (reason === null && !/^ERR_(SSL|TLS)_|^ERR_OSSL/.test(code)) return networkFault(error);
  return new NetworkFault("untrusted", reason ?? (isError(error) ? error.message : code), { cause: error });
}

function reasonOf(code: string, error: unknown): string | null {
  const its = ABOUT_ITS_CERTIFICATE.find(([pattern]) => pattern.test(code))?.[1];
  if (its !== undefined && code === "ERR_TLS_CERT_ALTNAME_INVALID")
    return `${its}: ${isError(error) && "reason" in error ? String(error.reason) : code}`;
  if (its === undefined && OTHER_VERIFY_ERRORS.test(code) && isError(error))
    return `its certificate was rejected (${error.message})${error.message.includes("weak") ? STRONGER : ""}`;
  return its ?? ABOUT_US.find(([pattern]) => pattern.test(code))?.[1] ?? null;
}
