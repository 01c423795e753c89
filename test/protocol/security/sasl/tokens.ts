/** Signed tokens as an identity provider makes them. */
import * as crypto from "node:crypto";

export interface Signer {
  readonly algorithm: string;
  /** Null: the token does not name its key. */
  readonly id: string | null;
  readonly publicKey: crypto.KeyObject;
  readonly privateKey: crypto.KeyObject;
}

export function signedToken({ algorithm, id, privateKey }: Signer, claims: object): string {
  const part = (value: object) => Buffer.from(JSON.stringify(value)).toString("base64url");
  const text = `${part({ alg: algorithm, typ: "JWT", ...(id === null ? {} : { kid: id }) })}.${part(claims)}`;
  const hash = algorithm === "EdDSA" ? null : `sha${algorithm.slice(2)}`;
  const padding = algorithm.startsWith("PS") ? crypto.constants.RSA_PKCS1_PSS_PADDING : undefined;
  const options = {
    key: privateKey,
    dsaEncoding: "ieee-p1363" as const,
    ...(padding === undefined ? {} : { padding, saltLength: crypto.constants.RSA_PSS_SALTLEN_DIGEST }),
  };
  return `${text}.${crypto.sign(hash, Buffer.from(text), options).toString("base64url")}`;
}

export function publicJwk({ id, publicKey }: Signer): object {
  return { ...publicKey.export({ format: "jwk" }), ...(id === null ? {} : { kid: id }), use: "sig" };
}
