/**
 * All ACLs of a cluster, indexed by resource so that checks and updates touch only the relevant entries.
 *
 *   topic: literal   orders → rules, * → rules
 *          prefixed  orders. → rules, o → rules
 *
 * A check of `orders.eu` looks up that name, `*`, and its prefixes of each length in use: `orders.` and `o`.
 */
import { groupBy } from "../../../platform/base/group-by.js";
import { plainAddress } from "../quotas/normalize-ip-address.js";
import { type AclEntry, type AclFilter, ANY, ANY_USER, matches, type Resource } from "./acl.js";
import type { Operation, ResourceType, AclOperation, AclResourceType } from "./operation-and-resource-codes.js";

/** The identity of the client being authorized. */
export interface AclRequest {
  /** All forms of the client's principal that an ACL may use. */
  readonly principals: readonly string[];
  readonly host: string;
}

/** "unruled": no ACL applies to the resource. */
export type AclDecision = "allowed" | "denied" | "unruled";

interface Ruled {
  readonly resource: Resource;
  readonly entries: readonly AclEntry[];
  readonly byPrincipal: ReadonlyMap<string, readonly AclEntry[]>;
}

/** The resources of one type that have ACLs. */
interface OfType {
  readonly literal: Map<string, Ruled>;
  readonly prefixed: Map<string, Ruled>;
  /** Number of prefixes by length. */
  readonly lengths: Map<number, number>;
}

/** Allowing one of these also allows Describe. Denying one does not deny Describe. */
const IMPLY_DESCRIBE: ReadonlySet<AclOperation> = new Set(["describe", "read", "write", "delete", "alter"]);
const IMPLY_DESCRIBE_CONFIGS: ReadonlySet<AclOperation> = new Set(["describe-configs", "alter-configs"]);
const NONE: readonly AclEntry[] = [];

export class AclIndex {
  readonly #types = new Map<AclResourceType, OfType>();
  /** Number of ACLs. */
  count = 0;

  /** Replaces the ACLs of a resource. */
  set(resource: Resource, entries: readonly AclEntry[]): void {
    const ofType = this.#ofType(resource.type);
    const { [resource.pattern]: named, lengths } = ofType;
    const before = named.get(resource.name);
    this.count += entries.length - (before?.entries.length ?? 0);
    if (resource.pattern === "prefixed" && (before === undefined) !== (entries.length === 0))
      count(lengths, resource.name.length, before === undefined ? 1 : -1);
    if (entries.length === 0) named.delete(resource.name);
    else named.set(resource.name, { resource, entries, byPrincipal: byPrincipal(entries) });
  }

  /** Deny wins over allow. */
  evaluate(who: AclRequest, operation: Operation, type: ResourceType, name: string): AclDecision {
    let decision: AclDecision = "unruled";
    for (const ruled of this.#speakingOf(type, name)) {
      if (decision === "unruled") decision = "denied"; // denied unless an entry allows the operation
      for (const entry of concerning(ruled, who)) {
        if (!covers(entry, operation)) continue;
        if (entry.permission === "deny") return "denied";
        decision = "allowed";
      }
    }
    return decision;
  }

  /**
   * Whether the operation is allowed for any resource of the type. An allowed resource counts unless the same one, or a
   * prefix of it, is denied; `*` counts unless `*` is denied (KIP-679).
   */
  allowsAny(who: AclRequest, operation: Operation, type: ResourceType): boolean {
    const allowed: Resource[] = [];
    const denied = { literal: new Set<string>(), prefixed: new Set<string>() };
    for (const ruled of this.#resources(type))
      for (const entry of concerning(ruled, who)) {
        if (entry.operation !== operation && entry.operation !== "all") continue;
        if (entry.permission === "allow") allowed.push(ruled.resource);
        else denied[ruled.resource.pattern].add(ruled.resource.name);
      }
    if (denied.literal.has(ANY)) return false;
    return allowed.some(({ pattern, name }) => {
      if (pattern === "literal" && name === ANY) return true;
      if (pattern === "literal" && denied.literal.has(name)) return false;
      return denied.prefixed.size === 0 || !beginnings(name).some((prefix) => denied.prefixed.has(prefix));
    });
  }

  /** Yields the ACLs that match the filter, grouped by resource. Resources without a match are omitted. */
  *matching(filter: AclFilter): Iterable<{ readonly resource: Resource; readonly entries: readonly AclEntry[] }> {
    for (const type of filter.type === null ? this.#types.keys() : [filter.type])
      for (const { resource, entries } of this.#resources(type)) {
        const found = entries.filter((entry) => matches(filter, { ...resource, ...entry }));
        if (found.length > 0) yield { resource, entries: found };
      }
  }

  *#resources(type: AclResourceType): Iterable<Ruled> {
    const ofType = this.#types.get(type);
    if (ofType === undefined) return;
    yield* ofType.literal.values();
    yield* ofType.prefixed.values();
  }

  *#speakingOf(type: ResourceType, name: string): Iterable<Ruled> {
    const ofType = this.#types.get(type);
    if (ofType === undefined) return;
    const { literal, prefixed, lengths } = ofType;
    const itself = literal.get(name);
    if (itself !== undefined) yield itself;
    for (const length of lengths.keys()) {
      const found = length <= name.length ? prefixed.get(name.slice(0, length)) : undefined;
      if (found !== undefined) yield found;
    }
    const all = name === ANY ? undefined : literal.get(ANY);
    if (all !== undefined) yield all;
  }

  #ofType(type: AclResourceType): OfType {
    let ofType = this.#types.get(type);
    if (ofType === undefined)
      this.#types.set(type, (ofType = { literal: new Map(), prefixed: new Map(), lengths: new Map() }));
    return ofType;
  }
}

/** Groups entries by principal and normalizes hosts, so that a deny for Kafka's 0:0:0:0:0:0:0:1 matches ::1. */
function byPrincipal(entries: readonly AclEntry[]): Ruled["byPrincipal"] {
  const normalized = entries.map((entry) => ({ ...entry, host: plainAddress(entry.host) ?? entry.host }));
  return groupBy(normalized, ({ principal }) => principal);
}

/** Yields the entries that match the client's host and either one of its principals or `User:*`. */
function* concerning({ byPrincipal }: Ruled, { principals, host }: AclRequest): Iterable<AclEntry> {
  for (const one of principals.includes(ANY_USER) ? principals : [...principals, ANY_USER])
    for (const entry of byPrincipal.get(one) ?? NONE) if (entry.host === ANY || entry.host === host) yield entry;
}

function covers({ permission, operation: ruled }: AclEntry, operation: Operation): boolean {
  if (ruled === operation || ruled === "all") return true;
  if (permission === "deny") return false;
  return (
    (operation === "describe" && IMPLY_DESCRIBE.has(ruled)) ||
    (operation === "describe-configs" && IMPLY_DESCRIBE_CONFIGS.has(ruled))
  );
}

function count(lengths: Map<number, number>, length: number, change: number): void {
  const left = (lengths.get(length) ?? 0) + change;
  if (left === 0) lengths.delete(length);
  else lengths.set(length, left);
}

function beginnings(name: string): readonly string[] {
  return Array.from({ length: name.length }, (_, i) => name.slice(0, i + 1));
}
