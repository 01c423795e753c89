/**
 * Access control. Each API checks each resource that a request names, before it uses the resource;
 * test/broker/server/access-table.ts lists the required permissions. Without authorizer.class.name every client may do
 * everything except read password hashes (password-access.ts); with it, ACLs decide (acl-authorizer.ts).
 */
import type { Operation, ResourceType } from "../../protocol/security/acl/operation-and-resource-codes.js";
import type { AclIndex, AclRequest } from "../../protocol/security/acl/acl-index.js";
import type { Principal } from "../../protocol/security/principal.js";
import type { AuditLog } from "./audit-log.js";

export {
  CLUSTER,
  type Operation,
  type ResourceType,
} from "../../protocol/security/acl/operation-and-resource-codes.js";
export { ANONYMOUS, type Principal } from "../../protocol/security/principal.js";

/** A client, and its address. */
export interface Requester {
  readonly principal: Principal;
  readonly remoteHost: string;
  /** The authorizer's cache for this client. */
  accessCache?: AccessCache;
  onClose?(callback: () => void): () => void;
}

/** The cached results of one connection. */
export interface AccessCache {
  readonly principal: Principal;
  readonly asking: AclRequest;
  readonly rank: "super" | "node" | "ruled";
  /** The authorizer's set of caches at creation time. This cache is stale once that set has been replaced. */
  readonly among: ReadonlySet<AccessCache>;
  /** By operation and type of resource, then by name. */
  readonly known: Map<number, Map<string, boolean>>;
}

export interface Authorizer {
  /** Undefined if nothing is logged. */
  readonly audit?: AuditLog;
  /** Undefined if ACLs are disabled. */
  readonly rules?: AclIndex;
  /**
   * Takes a principal such as `User:admin`. Defined only without ACLs, where it decides who may read password hashes.
   */
  readonly isSuperUser?: (principal: string) => boolean;
  /** Must not perform I/O, because it runs for every resource of every request, including Produce and Fetch. */
  allows(who: Requester, operation: Operation, type: ResourceType, name: string): boolean;
  /** May the client do this with at least one resource of that type? (KIP-679) */
  allowsAny(who: Requester, operation: Operation, type: ResourceType): boolean;
}

export const ALLOW_ALL: Authorizer = { allows: () => true, allowsAny: () => true };
