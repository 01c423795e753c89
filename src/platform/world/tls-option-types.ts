/**
 * TLS settings of one side: its certificate, and the authorities it trusts. Files, formats and passwords are read
 * elsewhere.
 */

/**
 * PEM text. Holds secrets: never logged, never in an error. Each change needs a new object, since the network caches by
 * identity.
 */
export interface TlsMaterial {
  /** Null for a client that presents no certificate. */
  readonly own: { readonly key: string; readonly chain: string } | null;
  /** Null: the authorities that the system trusts. */
  readonly authorities: string | null;
  /** Each of the authorities is a trust anchor, as in Java. Otherwise only the self-signed ones are. */
  readonly allowsPartialChains?: true | undefined;
  /** The authorities include the issuers of a key in the trust store, which Java would not trust. */
  readonly trustsKeyIssuers?: true | undefined;
}

export interface TlsIdentity {
  /** Called for each handshake, since certificates are renewed while the node runs. */
  current(): TlsMaterial;
  readonly versions: readonly TlsVersion[];
  /** Cipher suites by their OpenSSL names, or null for the default. */
  readonly ciphers: string | null;
}

export type TlsVersion = "TLSv1.2" | "TLSv1.3";

export interface TlsServerOptions extends TlsIdentity {
  /** Whether clients present a certificate. One that is presented must be trusted in any case. */
  readonly clients: "none" | "requested" | "required";
  /** Whether a client with this certificate subject is accepted. Default: every trusted one. */
  readonly admits?: (subject: string, altNames?: readonly string[]) => boolean;
  /** For the log: why `admits` rejects a certificate. Default: no principal mapping rule matches it. */
  readonly rejection?: string;
}

export interface TlsClientOptions extends TlsIdentity {
  /** The name that the server's certificate must be for; null: any. */
  readonly name: string | null;
}

/** The other end of a TLS connection. */
export interface TlsPeer {
  /** Its certificate's subject as RFC 2253 writes it, `CN=alice,O=Example`; null if it presented none. */
  readonly subject: string | null;
  /** Only if the subject is empty: the alternative names that identify the peer instead, such as `DNS:node-1`. */
  readonly altNames?: readonly string[];
}
