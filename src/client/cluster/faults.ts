/** Why a request has failed, as a code and facts. Code decides by these, and never by an error's message. */
import type { AclOperation } from "../../protocol/security/acl/operation.js";
import type { ErrorName } from "../../protocol/wire/errors.js";
import type { LoginRefusal } from "../connection/sasl-login.js";

/** What an ACL has to allow. */
export interface Permission {
  readonly resource: "topic" | "group" | "cluster";
  /** Empty for the cluster. */
  readonly name: string;
  readonly operations: readonly AclOperation[];
  /** The command by which an administrator grants it to this user. */
  readonly command: string;
}

/** A broker has answered with an error code. */
export interface RefusalFault {
  readonly code: "refused";
  readonly error: ErrorName;
  /** The broker's own message, if it has sent one. */
  readonly detail: string | null;
  /** The right that the user lacks, if that is the cause and it is known. */
  readonly right: Permission | null;
}

/** One broker cannot be used. */
export type BrokerFault = { readonly where: string } & (
  | { readonly code: "unreachable"; readonly why: string }
  | { readonly code: "no-response"; readonly detail: string }
  | { readonly code: "not-kafka" | "is-controller" }
  | { readonly code: "not-serving"; readonly troubles: readonly string[] }
  /** A listener that requires TLS or a login may close the connection without a response: `lacks` is a guess. */
  | { readonly code: "closed"; readonly reason: string; readonly lacks: "tls" | "certificate" | "login" | null }
  | { readonly code: "speaks-tls" | "no-tls" | "client-untrusted" }
  | { readonly code: "broker-untrusted"; readonly why: string }
  | { readonly code: "login-refused"; readonly refusal: LoginRefusal }
  | { readonly code: "unsupported-api"; readonly key: number }
);

export type ConnectionFault =
  | BrokerFault
  | { readonly code: "no-broker"; readonly attempts: readonly BrokerFault[] }
  /** The broker at `from` has answered, and has named an address that does not. */
  | { readonly code: "advertised"; readonly from: string; readonly attempt: BrokerFault };

export type Fault = RefusalFault | ConnectionFault;

/** @deprecated Use `Permission`. */
export type Right = Permission;
