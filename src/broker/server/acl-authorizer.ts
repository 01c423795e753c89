/**
 * Authorizes requests with the ACLs in the metadata. Results are cached per connection until an ACL changes, so Produce
 * and Fetch need only one map lookup per topic.
 */
import type { Coordination } from "../../controller/coordination/broker-facing-interface.js";
import type { ImageChanges, MetadataImage } from "../../controller/metadata/image-interfaces.js";
import {
  OPERATION_CODES,
  RESOURCE_CODES,
  type Operation,
  type ResourceType,
} from "../../protocol/security/acl/operation-and-resource-codes.js";
import { readEntry, readResource } from "../../protocol/security/acl/acl.js";
import { AclIndex } from "../../protocol/security/acl/acl-index.js";
import { NODE, principalTexts } from "../../protocol/security/principal.js";
import { AuditLog } from "./audit-log.js";
import type { World } from "../../platform/world/world.js";
import { ALLOW_ALL, type Authorizer, type Requester, type AccessCache } from "./authorizer.js";
import type { RequestAdmission } from "./request-admission.js";

export interface AccessConfig {
  /** Principals in ACL notation, such as `User:admin`. */
  readonly superUsers: ReadonlySet<string>;
  /** Whether a resource without ACLs is open to all: `allow.everyone.if.no.acl.found`. */
  readonly allowsUnruled: boolean;
}

const RULES = "acl/";
/** The total number of cached results at which all caches are cleared. Names above `NAME_MAX` are not cached. */
const REMEMBERED_MAX = 100_000;
const NAME_MAX = 249;
/** The resource name that Kafka uses to check whether a client may use any resource. */
const WHATEVER = "hardcode";

export class AclAuthorizer implements Authorizer {
  readonly rules = new AclIndex();
  #remembered = new Set<AccessCache>();
  #count = 0;

  constructor(
    readonly config: AccessConfig,
    readonly audit: AuditLog,
    /** Until this broker has joined, its ACLs may be incomplete. */
    readonly admission: Pick<RequestAdmission, "hasJoined">,
  ) {}

  /** Called with each image, in order. */
  follow(image: MetadataImage, changes: ImageChanges): void {
    const changed = [...changes.configs].filter((key) => key.startsWith(RULES)).map((key) => key.slice(RULES.length));
    for (const name of changed) {
      const resource = readResource(name);
      if (resource !== null)
        this.rules.set(
          resource,
          Array.from(image.config("acl", name).keys(), readEntry).filter((one) => one !== null),
        );
    }
    if (changed.length > 0) this.#forget();
  }

  allows(who: Requester, operation: Operation, type: ResourceType, name: string): boolean {
    const cache = this.#of(who);
    if (cache.rank === "super") return true;
    const question = OPERATION_CODES[operation] * 16 + RESOURCE_CODES[type];
    const known = cache.known.get(question)?.get(name);
    if (known !== undefined) return known;
    return this.#remember(cache, question, name, this.#evaluate(cache, operation, type, name));
  }

  allowsAny(who: Requester, operation: Operation, type: ResourceType): boolean {
    const cache = this.#of(who);
    const question = -(OPERATION_CODES[operation] * 16 + RESOURCE_CODES[type]);
    const known = cache.known.get(question)?.get("");
    if (known !== undefined) return known;
    const allowed =
      this.allows(who, operation, type, WHATEVER) ||
      (cache.rank === "ruled" && this.rules.allowsAny(cache.asking, operation, type));
    return this.#remember(cache, question, "", allowed);
  }

  #evaluate({ rank, asking }: AccessCache, operation: Operation, type: ResourceType, name: string): boolean {
    if (rank === "node") return isAmongNodes(operation, type);
    const decision = this.rules.evaluate(asking, operation, type, name);
    return decision === "unruled" ? this.config.allowsUnruled && this.admission.hasJoined : decision === "allowed";
  }

  #of(who: Requester): AccessCache {
    const found = who.accessCache;
    if (found !== undefined && found.principal === who.principal && found.among === this.#remembered) return found;
    const { principal, remoteHost: host } = who;
    const principals = principalTexts(principal);
    const isSuper = principals.some((one) => this.config.superUsers.has(one));
    const rank = principal === NODE ? "node" : isSuper ? "super" : "ruled";
    this.#evictIfFull();
    const asking = { principals, host };
    const made: AccessCache = { principal, asking, rank, among: this.#remembered, known: new Map() };
    this.#remembered.add(made);
    if (found === undefined) who.onClose?.(() => this.#release(who));
    else this.#release(who);
    return (who.accessCache = made);
  }

  #release({ accessCache }: Requester): void {
    if (accessCache === undefined) return;
    accessCache.known.clear();
    this.#remembered.delete(accessCache);
  }

  #remember(cache: AccessCache, question: number, name: string, decision: boolean): boolean {
    if (name.length > NAME_MAX || !this.admission.hasJoined) return decision;
    this.#evictIfFull();
    const names = cache.known.get(question);
    if (names === undefined) cache.known.set(question, new Map([[name, decision]]));
    else names.set(name, decision);
    return decision;
  }

  #evictIfFull(): void {
    if (++this.#count > REMEMBERED_MAX) this.#forget();
  }

  /** Clears each cache in place, because its connection still references it. */
  #forget(): void {
    for (const { known } of this.#remembered) known.clear();
    this.#remembered = new Set();
    this.#count = 0;
  }
}

/** @param config `access` is null if ACLs are disabled */
export function createAuthorizer(
  world: World,
  { access, isSuperUser }: { readonly access: AccessConfig | null } & Required<Pick<Authorizer, "isSuperUser">>,
  coordination: Pick<Coordination, "onImage">,
  admission: Pick<RequestAdmission, "hasJoined">,
): Authorizer {
  if (access === null) return { ...ALLOW_ALL, isSuperUser };
  const authorizer = new AclAuthorizer(access, new AuditLog(world), admission);
  coordination.onImage((image, _previous, changes) => authorizer.follow(image, changes));
  return authorizer;
}

/** Brokers may look up offsets and transactions. For everything else they need their session token. */
function isAmongNodes(operation: Operation, type: ResourceType): boolean {
  if (operation === "describe") return type === "topic" || type === "transactional-id";
  return operation === "cluster-action";
}
