/** Structured causes of failed requests. Callers branch on these faults, never on an error's message. */
import type { AclOperation } from "../../protocol/security/acl/operation-and-resource-codes.js";
import type { ErrorName } from "../../protocol/wire/errors.js";
import type { LoginRejection } from "../connection/sasl-login.js";

/** A permission that an ACL must grant. */
export interface Permission {
  readonly resource: "topic" | "group" | "cluster";
  /** The name of the topic or group. Empty for the cluster. */
  readonly name: string;
  readonly operations: readonly AclOperation[];
  /** The command that an administrator can run to grant the permission to this user. */
  readonly command: string;
}

/** A broker responded with an error code. */
export interface RejectionFault {
  readonly code: "refused";
  readonly error: ErrorName;
  /** The broker's own message, if it has sent one. */
  readonly detail: string | null;
  /** The missing permission, if authorization failed and the required permission is known. */
  readonly right: Permission | null;
}

/** The reason why the broker at the address `where` cannot be used. */
export type BrokerFault = { readonly where: string } & (
  | { readonly code: "unreachable"; readonly why: string }
  | { readonly code: "no-response"; readonly detail: string }
  | { readonly code: "not-kafka" | "is-controller" }
  | { readonly code: "not-serving"; readonly troubles: readonly string[] }
  /** A listener that requires TLS or SASL may close the connection without a response. `lacks` is the likely cause. */
  | { readonly code: "closed"; readonly reason: string; readonly lacks: "tls" | "certificate" | "login" | null }
  | { readonly code: "speaks-tls" | "no-tls" | "client-untrusted" }
  | { readonly code: "broker-untrusted"; readonly why: string }
  | { readonly code: "login-refused"; readonly rejection: LoginRejection }
  | { readonly code: "unsupported-api"; readonly key: number }
);

export type ConnectionFault =
  | BrokerFault
  | { readonly code: "no-broker"; readonly attempts: readonly BrokerFault[] }
  /** The broker at `from` responded, but advertised an address that the client cannot use. */
  | { readonly code: "advertised"; readonly from: string; readonly attempt: BrokerFault };

export type Fault = RejectionFault | ConnectionFault;
