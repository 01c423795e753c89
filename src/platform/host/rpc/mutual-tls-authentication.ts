/** How nodes authenticate each other for gRPC over TLS: by certificates on both sides, before any HTTP/2. */
import type { RpcAddress } from "../../world/rpc.js";
import type { TlsClientOptions, TlsServerOptions } from "../../world/tls-option-types.js";

export interface RpcSecurity {
  /**
   * Which protocols the port accepts. With both, the first byte of a connection decides, so that a cluster can switch
   * to TLS node by node.
   */
  readonly accepts: { readonly plaintext: boolean; readonly tls: boolean };
  /** Requests a certificate from every peer. */
  readonly serving: TlsServerOptions;
  /** Null: this node still connects in plaintext. */
  dialling(host: string): TlsClientOptions | null;
  /**
   * Whether a peer with this certificate is a node of the cluster.
   * @param subject the subject of a trusted certificate; null if none was presented
   */
  isNode(subject: string | null, altNames?: readonly string[]): boolean;
  /** Called for each attempt of a peer that was rejected, or that has rejected this node. */
  onUntrusted(rejection: Untrusted): void;
}

export interface Untrusted {
  /** Which side opened the connection. "ours" means this node. */
  readonly dial: "ours" | "theirs";
  readonly peer: RpcAddress;
  /** The subject of the peer's certificate, if one was received. */
  readonly subject: string | null;
  readonly why: string;
}
