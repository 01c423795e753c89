/**
 * Access control. Each API checks each resource that a request names, before it uses the resource; test/broker/server/access-table.ts lists the rights. Without authorizer.class.name
 * every client may do everything; with it, ACLs decide (acl-authorizer.ts).
 */
import type { Operation, ResourceType } from "../../protocol/security/acl/operation.js";
import type { AclIndex, AclRequest } from "../../protocol/security/acl/acl-index.js";
import type { Principal } from "../../protocol/security/principal.js";
import type { AuditLog } from "./audit-log.js";

export { CLUSTER, type Operation, type ResourceType } from "../../protocol/security/acl/operation.js";
export { ANONYMOUS, type Principal } from "../../protocol/security/principal.js";

/** A client, and its address. */
export interface Requester {
  readonly principal: Principal;
  readonly remoteHost: string;
  /** The authorizer's cache for this client. */
  verdicts?: AccessCache;
  onClose?(callback: () => void): () => void;
}

/** The cached results of one connection. */
export interface AccessCache {
  readonly principal: Principal;
  readonly asking: AclRequest;
  readonly rank: "super" | "node" | "ruled";
  /** The cache is out of date once the authorizer has another set. */
  readonly among: ReadonlySet<AccessCache>;
  /** By operation and type of resource, then by name. */
  readonly known: Map<number, Map<string, boolean>>;
}

export interface Authorizer {
  /** Left out: nothing is logged. */
  readonly audit?: AuditLog;
  /** Left out: there are no ACLs. */
  readonly rules?: AclIndex;
  /** Called for each resource of each request, also Produce and Fetch: it must not do I/O. */
  allows(who: Requester, operation: Operation, type: ResourceType, name: string): boolean;
  /** May the client do this with at least one resource of that type? (KIP-679) */
  allowsAny(who: Requester, operation: Operation, type: ResourceType): boolean;
}

export const ALLOW_ALL: Authorizer = { allows: () => true, allowsAny: () => true };
