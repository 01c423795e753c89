/** Validates AlterClientQuotas, with the error messages of Apache Kafka 4.3. */
import { plainAddress } from "./normalize-ip-address.js";

/** A quota entity as it appears in the Kafka protocol. A null name denotes the default entity of that type. */
export type NamedEntity = readonly { readonly entityType: string; readonly entityName: string | null }[];

/** Either `user` and `client`, or `ip`. */
export interface QuotaOwner {
  readonly user?: string | null;
  readonly client?: string | null;
  readonly ip?: string | null;
}

export interface QuotaOperation {
  readonly key: string;
  readonly value: number;
  readonly remove: boolean;
}

export type Validated<T> = { readonly ok: true; readonly value: T } | { readonly ok: false; readonly wrong: string };

const OF_CLIENTS = {
  producer_byte_rate: "LONG",
  consumer_byte_rate: "LONG",
  request_percentage: "DOUBLE",
  controller_mutation_rate: "DOUBLE",
} as const;
const OF_ADDRESSES = { connection_creation_rate: "INT" } as const;

export type ClientQuotaKey = keyof typeof OF_CLIENTS;
export const CLIENT_QUOTAS = Object.keys(OF_CLIENTS) as readonly ClientQuotaKey[];
export const CONNECTION_RATE = "connection_creation_rate";

const MAX_VALUES = { LONG: 2 ** 63, INT: 2 ** 31 - 1, DOUBLE: Infinity } as const;
/** The floating-point tolerance for checking that a quota is an integer. */
const WHOLE = 1e-6;

/** Maps Kafka's entity types to the fields of `QuotaOwner`. */
export const ENTITY_TYPES: ReadonlyMap<string, keyof QuotaOwner> = new Map([
  ["user", "user"],
  ["client-id", "client"],
  ["ip", "ip"],
]);

export function readOwner(entity: NamedEntity): Validated<QuotaOwner> {
  const owner: { -readonly [member in keyof QuotaOwner]: QuotaOwner[member] } = {};
  for (const { entityType, entityName } of entity) {
    const member = ENTITY_TYPES.get(entityType);
    if (member === undefined) return no(`Unhandled client quota entity type: ${entityType}`);
    if (member in owner) return no(`Invalid empty client quota entity, duplicate entity entry ${entityType}`);
    if (entityName === "") return no(`Empty ${entityType} not supported`);
    owner[member] = entityName;
  }
  if (entity.length === 0) return no("Invalid empty client quota entity");
  if (owner.ip === undefined) return { ok: true, value: owner };
  if (entity.length > 1)
    return no("Invalid quota entity combination, IP entity should not be combined with User or ClientId");
  const ip = owner.ip === null ? null : plainAddress(owner.ip);
  // Host names are not resolved.
  if (ip === null && owner.ip !== null) return no(`${owner.ip} is not a valid IP or resolvable host.`);
  return { ok: true, value: { ip } };
}

/** Validates quota operations and converts them to metadata settings. A null value removes the setting. */
export function readOperations(
  { ip }: QuotaOwner,
  operations: readonly QuotaOperation[],
): Validated<readonly { readonly name: string; readonly value: string | null }[]> {
  const types: ReadonlyMap<string, keyof typeof MAX_VALUES> = new Map(
    Object.entries(ip === undefined ? OF_CLIENTS : OF_ADDRESSES),
  );
  for (const { key, value, remove } of operations) {
    if (remove) continue;
    const type = types.get(key);
    if (type === undefined) return no(`Invalid configuration key ${key}`);
    if (!(value > 0)) return no(`Quota ${key} must be greater than 0`);
    if (value > MAX_VALUES[type])
      return no(`Proposed value for ${key} is too large for ${type === "INT" ? "an" : "a"} ${type}.`);
    if (type !== "DOUBLE" && value % 1 > WHOLE) return no(`${key} cannot be a fractional value.`);
  }
  // Unknown keys are never removed: a user's settings also hold password hashes.
  const known = operations.filter(({ key }) => types.has(key));
  return {
    ok: true,
    value: known.map(({ key, value, remove }) => ({ name: key, value: remove ? null : String(value) })),
  };
}

function no(wrong: string): { readonly ok: false; readonly wrong: string } {
  return { ok: false, wrong };
}
