/** A listener's TLS and authentication configuration, which src/node builds from the listener's settings. */
import type { TlsClientOptions, TlsMaterial, TlsServerOptions } from "../../platform/world/tls-option-types.js";
import type { World } from "../../platform/world/world.js";
import { ANONYMOUS, type Principal } from "./principal.js";
import type { SaslServerOptions } from "./sasl/server-options.js";

export const SECURITY_PROTOCOLS = ["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"] as const;
export type SecurityProtocol = (typeof SECURITY_PROTOCOLS)[number];

export interface ListenerSecurity {
  readonly protocol: SecurityProtocol;
  /** Null for a plaintext listener. */
  readonly tls: ListenerTls | null;
  /** Maps a client's certificate to a principal, by `ssl.principal.mapping.rules`. */
  principalOf(subject: string): Principal;
  /** Null if the listener does not use SASL. */
  readonly sasl: SaslServerOptions | null;
}

/** Used both for clients and for inter-node connections, with the same certificate and trusted CAs. */
export interface ListenerTls extends TlsServerOptions {
  /** Whether nodes that connect to this listener verify the certificate's host name. */
  readonly checksNames: boolean;
  /** Returns the state of the listener's certificate files. */
  state(): CertificateState;
  /** Loads changed certificate files if they pass `test`. After the first call, only this method reloads the files. */
  renew(world: Pick<World, "worker">, test: MaterialTest): Promise<void>;
}

/** @returns the reason to reject the material, or null */
export type MaterialTest = (material: TlsMaterial) => Promise<string | null>;

export interface CertificateState {
  /** The certificates and key currently in use. */
  readonly material: TlsMaterial;
  /** When the certificate in use expires, by the wall clock; null if there is none. */
  readonly untilMs: number | null;
  /** Why the files on disk could not be loaded, or null if they are in use. */
  readonly wrong: string | null;
}

/** The default: plaintext without authentication. */
export const OPEN_LISTENER: ListenerSecurity = {
  protocol: "PLAINTEXT",
  tls: null,
  principalOf: () => ANONYMOUS,
  sasl: null,
};

/** Returns the TLS options for connecting to the same listener on another node. @param host that node's host name */
export function tlsClientOptions(tls: ListenerTls, host: string): TlsClientOptions {
  return {
    current: () => tls.current(),
    versions: tls.versions,
    ciphers: tls.ciphers,
    name: tls.checksNames ? host : null,
  };
}
