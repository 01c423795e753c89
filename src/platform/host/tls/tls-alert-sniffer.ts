/**
 * Sends a client a TLS alert when its certificate is rejected, as Kafka's brokers do. Node only checks it after the
 * handshake, and can only close the connection: clients would take that for a network failure, and retry until they
 * time out. So the alert is written here. With TLS 1.3 it takes the place of the next record (RFC 8446, 5.2, 6, 7.3).
 * With TLS 1.2 the server's last handshake message is not sent yet, and the alert goes before it, in plaintext like
 * everything sent before (RFC 5246, 7.2).
 */
import { createCipheriv, createHmac } from "node:crypto";
import type * as net from "node:net";
import type * as tls from "node:tls";
import { clearTimeout, setImmediate, setTimeout } from "../real-timers.js";

/** Alert codes (RFC 8446, 6). */
const ALERTS: readonly (readonly [RegExp, number])[] = [
  [/^CERT_HAS_EXPIRED$/, 45],
  [/^CERT_REVOKED$/, 44],
  [/^INVALID_PURPOSE$/, 43],
  [/^UNABLE_TO_GET_CERT$/, 116],
  [/^(DEPTH_ZERO_SELF_SIGNED_CERT|SELF_SIGNED_CERT_IN_CHAIN|UNABLE_TO_GET_ISSUER_CERT\w*|UNABLE_TO_VERIFY\w*)$/, 48],
];
const CERTIFICATE_UNKNOWN = 46;
/** TLS 1.2 has no alert for a missing certificate; Java's servers send bad_certificate. */
const [CERTIFICATE_REQUIRED, BAD_CERTIFICATE] = [116, 42];
const FATAL = 2;
const [ALERT, APPLICATION_DATA] = [21, 23];
const TAG_BYTES = 16;
/** How long a client has to receive the alert. Closing a socket with unread bytes would discard it. */
const LINGER_MS = 1_000;

const CIPHERS: ReadonlyMap<string, readonly [hash: string, cipher: string, keyBytes: number]> = new Map([
  ["TLS_AES_128_GCM_SHA256", ["sha256", "aes-128-gcm", 16]],
  ["TLS_AES_256_GCM_SHA384", ["sha384", "aes-256-gcm", 32]],
  ["TLS_CHACHA20_POLY1305_SHA256", ["sha256", "chacha20-poly1305", 32]],
]);

export class TlsAlertSniffer {
  #secret: Buffer | null = null;

  /** @param plain the TCP socket below `socket`, whose handshake has not begun */
  constructor(
    private readonly socket: tls.TLSSocket,
    private readonly plain: net.Socket,
  ) {
    socket.on("keylog", this.#listen);
  }

  readonly #listen = (line: Buffer): void => {
    const [name, , secret = ""] = line.toString("latin1").trim().split(" ");
    if (name === "SERVER_TRAFFIC_SECRET_0") this.#secret = Buffer.from(secret, "hex");
  };

  /** Discards the traffic secret once the client is accepted. */
  forget(): void {
    this.socket.off("keylog", this.#listen);
    this.#secret = null;
  }

  /**
   * Sends the alert and closes the connection. Must be called in the turn in which the handshake ends.
   * @param code OpenSSL's certificate verification error
   */
  send(code: string): void {
    const { socket, plain } = this;
    const secret = this.#secret;
    const parts = CIPHERS.get(socket.getCipher().name);
    this.forget();
    const alert = ALERTS.find(([pattern]) => pattern.test(code))?.[1] ?? CERTIFICATE_UNKNOWN;
    const isOld = socket.getProtocol() === "TLSv1.2";
    // In a resumed session of TLS 1.2 the server's messages come first: all are sent by now.
    if (isOld ? socket.isSessionReused() : secret === null || parts === undefined) return void socket.destroy();
    const before = plain.bytesWritten;
    const ends = setTimeout(() => socket.destroy(), LINGER_MS);
    socket.once("close", () => clearTimeout(ends));
    socket.resume().once("end", () => socket.destroy());
    if (isOld) plain.write(inTheClear(alert === CERTIFICATE_REQUIRED ? BAD_CERTIFICATE : alert));
    setImmediate(() => {
      if (plain.destroyed) return;
      if (secret === null || parts === undefined) return void plain.end();
      // OpenSSL sends two session tickets after a full handshake, one after a resumption, and none to clients without
      // ticket support.
      const tickets = plain.bytesWritten === before ? 0 : socket.isSessionReused() ? 1 : 2;
      plain.end(sealed(Buffer.from([FATAL, alert, ALERT]), tickets, secret, parts));
    });
  }
}

function inTheClear(alert: number): Buffer {
  return Buffer.from([ALERT, 3, 3, 0, 2, FATAL, alert]);
}

function sealed(
  content: Buffer,
  sequence: number,
  secret: Buffer,
  [hash, cipher, keyBytes]: readonly [string, string, number],
): Buffer {
  const header = Buffer.from([APPLICATION_DATA, 3, 3, 0, content.length + TAG_BYTES]);
  const nonce = Buffer.from(expand(hash, secret, "iv", 12));
  nonce.writeUInt8(nonce.readUInt8(11) ^ sequence, 11);
  const key = expand(hash, secret, "key", keyBytes);
  // All three ciphers have this interface.
  const box = createCipheriv(cipher as "chacha20-poly1305", key, nonce, { authTagLength: TAG_BYTES });
  box.setAAD(header, { plaintextLength: content.length });
  return Buffer.concat([header, box.update(content), box.final(), box.getAuthTag()]);
}

/** HKDF-Expand-Label without a context. One block of the hash is enough for every key here. */
function expand(hash: string, secret: Buffer, label: string, bytes: number): Buffer {
  const name = Buffer.from(`tls13 ${label}`);
  const info = Buffer.concat([Buffer.from([0, bytes, name.length]), name, Buffer.from([0, 1])]);
  return createHmac(hash, secret).update(info).digest().subarray(0, bytes);
}
