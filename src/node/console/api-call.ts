/** What the console's listener and its thread exchange: plain data. */
import type { Mechanism } from "../../protocol/security/sasl/mechanisms.js";
import type { Remote } from "../../platform/world/network.js";
import type { TlsVersion } from "../../platform/world/tls.js";

export interface ApiSettings {
  /** Of the listener that the console connects to. None: it has no logins. */
  readonly mechanisms: readonly Mechanism[];
  /** The claim of a token that names its user. */
  readonly subjectClaim: string;
  readonly allowsChanges: boolean;
  readonly hasCluster: boolean;
  /** Views that do not come from a cluster, by the name of their route. */
  readonly fixed: { readonly [name: string]: object };
}

/** How the cluster is reached now. It holds no key and no password: the console has no identity of its own. */
export interface ClusterAccess {
  readonly bootstrap: readonly Remote[];
  /** This node's listener, whose advertised address may lead there only from outside. */
  readonly own?: { readonly advertised: Remote; readonly bound: Remote };
  readonly tls?: {
    /** PEM. Null: those of the system. */
    readonly authorities: string | null;
    readonly allowsPartialChains?: true | undefined;
    readonly versions: readonly TlsVersion[];
    readonly ciphers: string | null;
    readonly checksNames: boolean;
  };
  readonly hostRules?: HostRules;
}

/** Principals as ACLs write them. */
export interface HostRules {
  /** Those with an ACL that would judge this node's address in place of the browser's. */
  readonly affected: ReadonlySet<string>;
  readonly superUsers: ReadonlySet<string>;
}

export interface ApiCall {
  readonly method: "GET" | "POST";
  readonly name: string;
  readonly query: string;
  readonly body: string;
  /** From the cookie. */
  readonly session: string | null;
  /** The browser's address. */
  readonly from: string;
  /** Nobody between the browser and here can read it. */
  readonly isConfidential: boolean;
  /** The browser is on the node's own machine. */
  readonly isLocal: boolean;
  readonly acceptsGzip: boolean;
  /** Null while the node starts. */
  readonly cluster: ClusterAccess | null;
}

export interface ApiResponse {
  readonly status: number;
  /** JSON. */
  readonly body: Uint8Array | string;
  readonly isGzipped?: boolean;
  /** The new value of the cookie; null removes it. */
  readonly session?: string | null;
  readonly retryAfterMs?: number;
}

export interface LogLine {
  readonly level: "info" | "warn" | "error";
  readonly message: string;
  readonly fields: { readonly [name: string]: string | number | null };
}

export interface Api {
  /** Gets ready for calls, if that takes time. */
  prepare?(): void;
  /** Never rejects. */
  call(call: ApiCall, gone: AbortSignal): Promise<ApiResponse>;
  close(): unknown;
}

export function failure(status: number, error: string): ApiResponse {
  return { status, body: JSON.stringify({ error }) };
}
