/**
 * Converts quotas between the metadata (metadata/security-entry-names.ts) and the entities that Kafka's clients use.
 */
import type { MetadataImage, SecurityType } from "../../../controller/metadata/image-interfaces.js";
import { userClientName, userClientOf } from "../../../controller/metadata/security-entry-names.js";
import {
  CLIENT_QUOTAS,
  CONNECTION_RATE,
  ENTITY_TYPES,
  type NamedEntity,
  type QuotaOwner,
} from "../../../protocol/security/quotas/alter-validation.js";

export interface StoredQuotas {
  readonly owner: QuotaOwner;
  readonly values: ReadonlyMap<string, number>;
}

const TYPES = ["user", "client", "user-client", "ip"] as const satisfies readonly SecurityType[];
const QUOTAS: ReadonlySet<string> = new Set([...CLIENT_QUOTAS, CONNECTION_RATE]);

export function storedEntry({ user, client, ip }: QuotaOwner): { readonly type: SecurityType; readonly name: string } {
  if (ip !== undefined) return { type: "ip", name: ip ?? "" };
  if (user === undefined) return { type: "client", name: client ?? "" };
  if (client === undefined) return { type: "user", name: user ?? "" };
  return { type: "user-client", name: userClientName(user, client) };
}

type Kept = Pick<MetadataImage, "configured" | "config">;

/**
 * The quotas in the metadata.
 * @param changed restricts the result to these `type/name` keys; removed quotas have no values
 */
export function quotasIn(image: Kept, changed?: ReadonlySet<string>): readonly StoredQuotas[] {
  const names = changed ?? TYPES.flatMap((type) => image.configured(type).map((name) => `${type}/${name}`));
  return Array.from(names).flatMap((key) => {
    const type = typeOf(key);
    if (type === undefined) return [];
    const name = key.slice(type.length + 1);
    const values = valuesOf(image, type, name);
    return changed === undefined && values.size === 0 ? [] : [{ owner: ownerOf(type, name), values }];
  });
}

/** Excludes SCRAM credentials, which are stored with a user's quotas. */
function valuesOf(image: Kept, type: (typeof TYPES)[number], name: string): ReadonlyMap<string, number> {
  const values = new Map<string, number>();
  for (const [key, value] of image.config(type, name)) if (QUOTAS.has(key)) values.set(key, Number(value));
  return values;
}

/** Is there a quota among these changes? */
export function concernQuotas(changed: ReadonlySet<string>): boolean {
  return [...changed].some((key) => typeOf(key) !== undefined);
}

function typeOf(key: string) {
  return TYPES.find((type) => key.startsWith(`${type}/`));
}

export function namedEntity(owner: QuotaOwner): NamedEntity {
  return [...ENTITY_TYPES].flatMap(([entityType, member]) => {
    const entityName = owner[member];
    return entityName === undefined ? [] : [{ entityType, entityName }];
  });
}

function ownerOf(type: (typeof TYPES)[number], name: string): QuotaOwner {
  const entity = name === "" ? null : name;
  switch (type) {
    case "user":
      return { user: entity };
    case "client":
      return { client: entity };
    case "ip":
      return { ip: entity };
    case "user-client":
      return userClientOf(name);
  }
}
