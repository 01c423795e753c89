/** How a listener authenticates its clients. Made from its settings in app/security. */
import type { TlsClientOptions, TlsMaterial, TlsServerOptions } from "../../platform/world/tls.js";
import type { World } from "../../platform/world/world.js";
import { ANONYMOUS, type Principal } from "./principal.js";
import type { SaslServerOptions } from "./sasl/server-options.js";

export const SECURITY_PROTOCOLS = ["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"] as const;
export type SecurityProtocol = (typeof SECURITY_PROTOCOLS)[number];

export interface ListenerSecurity {
  readonly protocol: SecurityProtocol;
  /** Null: plaintext. */
  readonly tls: ListenerTls | null;
  /** Maps a client's certificate to a principal, by `ssl.principal.mapping.rules`. */
  principalOf(subject: string): Principal;
  /** Null: no login. */
  readonly sasl: SaslServerOptions | null;
}

/** Used for clients, and between nodes, which present the same certificate and trust the same authorities. */
export interface ListenerTls extends TlsServerOptions {
  /** Nodes that connect to such a listener check that its certificate is for the host name. */
  readonly checksNames: boolean;
  /** The state of its certificate files. */
  state(): CertificateState;
  /** Switches to changed files if they pass the test. After the first call, nothing else reloads the files. */
  renew(world: Pick<World, "worker">, test: MaterialTest): Promise<void>;
}

/** @returns the reason to reject the material, or null */
export type MaterialTest = (material: TlsMaterial) => Promise<string | null>;

export interface CertificateState {
  /** In use. */
  readonly material: TlsMaterial;
  /** When the certificate in use expires, by the wall clock; null if there is none. */
  readonly untilMs: number | null;
  /** Why the current files could not be loaded; null: they are in use. */
  readonly wrong: string | null;
}

/** The default: plaintext, no login. */
export const OPEN_LISTENER: ListenerSecurity = {
  protocol: "PLAINTEXT",
  tls: null,
  principalOf: () => ANONYMOUS,
  sasl: null,
};

/** How a node connects to another node's listener with the same settings. @param host the host name that is connected to */
export function tlsClientOptions(tls: ListenerTls, host: string): TlsClientOptions {
  return {
    current: () => tls.current(),
    versions: tls.versions,
    ciphers: tls.ciphers,
    name: tls.checksNames ? host : null,
  };
}
