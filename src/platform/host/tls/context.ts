/** Caches OpenSSL's contexts, each of which takes a millisecond to create, for as long as certificates and keys stay the same. */
import { constants } from "node:crypto";
import * as tls from "node:tls";
import type { TlsIdentity, TlsMaterial } from "../../world/tls.js";

const contexts = new WeakMap<TlsMaterial, Map<string, tls.SecureContext>>();

/** Sessions from before a change of certificates or authorities cannot be resumed, since each context has its own ticket keys. */
export function contextOf(identity: TlsIdentity): tls.SecureContext {
  const material = identity.current();
  const { versions, ciphers } = identity;
  const key = `${versions.join()} ${ciphers ?? ""}`;
  let made = contexts.get(material);
  if (made === undefined) contexts.set(material, (made = new Map()));
  let context = made.get(key);
  if (context === undefined) made.set(key, (context = makeContext(material, identity)));
  return context;
}

function makeContext({ own, authorities }: TlsMaterial, { versions, ciphers }: TlsIdentity): tls.SecureContext {
  return tls.createSecureContext({
    ...(own === null ? {} : { key: own.key, cert: own.chain }),
    ...(authorities === null ? {} : { ca: authorities }),
    ...(ciphers === null ? {} : { ciphers }),
    minVersion: versions.includes("TLSv1.2") ? "TLSv1.2" : "TLSv1.3",
    maxVersion: versions.includes("TLSv1.3") ? "TLSv1.3" : "TLSv1.2",
    secureOptions: constants.SSL_OP_NO_RENEGOTIATION,
    sessionIdContext: "kontiki",
  });
}
