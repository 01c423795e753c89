/**
 * Tests a TLS identity by a handshake with itself in memory, so that OpenSSL decides as it will on real connections.
 */
import { Duplex } from "node:stream";
import * as tls from "node:tls";
import type { TlsIdentity } from "../../world/tls-option-types.js";
import { setImmediate } from "../real-timers.js";
import { contextOf } from "./context.js";
import { tlsFault } from "./handshake-error-messages.js";
import { verifyError } from "./tls-handshakes.js";
import { trustAllSelfSigned } from "./same-subject-certificates.js";

/** `asServer` and `asClient` say why a peer with the same trust store would reject the certificate in that role. */
export type SelfTest =
  { readonly failure: string } | { readonly asServer: string | null; readonly asClient: string | null };

/**
 * @param host the name that the server's certificate must have; null: any
 * @param requestCert whether to test the client role too
 */
export async function testIdentity(identity: TlsIdentity, host: string | null, requestCert = true): Promise<SelfTest> {
  const sockets: tls.TLSSocket[] = [];
  try {
    const secureContext = contextOf(identity);
    const near: Duplex = pipeTo(() => far);
    const far: Duplex = pipeTo(() => near);
    const server = new tls.TLSSocket(far, {
      secureContext,
      isServer: true,
      requestCert,
      rejectUnauthorized: false,
    });
    const client = tls.connect({ secureContext, socket: near, rejectUnauthorized: false });
    sockets.push(server, client);
    for (const socket of sockets) trustAllSelfSigned(socket, identity.current().authorities);
    await Promise.all(
      sockets.map((socket) => new Promise((resolve, reject) => socket.on("secure", resolve).on("error", reject))),
    );
    const otherName = host === null ? null : tls.checkServerIdentity(host, client.getPeerCertificate());
    const reason = (error: unknown) => (error == null ? null : reasonOf(error));
    return {
      asServer: reason(verifyError(client) ?? otherName),
      asClient: requestCert ? reason(verifyError(server)) : null,
    };
  } catch (error) {
    return { failure: reasonOf(error) };
  } finally {
    setImmediate(() => sockets.forEach((socket) => socket.destroy())); // OpenSSL may still be in its callback
  }
}

const reasonOf = (error: unknown) => tlsFault(error).detail;

function pipeTo(other: () => Duplex): Duplex {
  return new Duplex({
    read: () => undefined,
    write(chunk: Buffer, _, done) {
      const copy = Buffer.from(chunk);
      setImmediate(() => {
        other().push(copy);
        done();
      });
    },
  });
}
