/**
 * Requests and users for a row of the permissions table: the request to send, the authorized users, and users that each
 * lack one permission.
 */
import { ACCESS, type Need, type Right } from "./access-table.js";
import type { Uuid } from "../../../src/platform/base/branded-id-types.js";
import { APIS, type ApiName } from "../../../src/protocol/wire/supported-apis.js";
import type { AnyField, Fields } from "../../../src/protocol/wire/field-declaration-dsl.js";

/** Names of resources that exist. A request that would delete something gets the name `ABSENT` instead. */
export const THERE = { topic: "orders-1", group: "billing-1", "transactional-id": "ledger-1" } as const;
/** Offsets of a share group cannot be changed in a group of another kind. */
export const SHARE_GROUP = "mails-1";
const ABSENT = "absent-1";

/** Fields that a request needs in order to reach the authorization check, or to get a response at all. */
const SAID: { readonly [api in ApiName]?: { readonly [member: string]: unknown } } = {
  Produce: { acks: 1 },
  Fetch: { replicaId: -1 },
  DescribeCluster: { endpointType: 1 },
  ShareFetch: { memberId: "m", "topics.partitions.acknowledgementBatches": [] },
  ShareAcknowledge: {
    memberId: "m",
    shareSessionEpoch: 1,
    "topics.partitions.acknowledgementBatches.acknowledgeTypes": 1,
  },
  ApiVersions: { clientSoftwareName: "wire", clientSoftwareVersion: "1" },
};

export interface Case {
  readonly api: ApiName;
  readonly version: number;
  /** All permissions that the request needs. */
  readonly needs: readonly Need[];
  /** The resource name for each permission that applies to a named or existing resource. */
  readonly names: ReadonlyMap<Need, string>;
  question(topicId: Uuid): object;
}

export function casesOf(api: ApiName, version: number): readonly Case[] {
  const row = ACCESS[api].filter(
    ({ versions: [first, last] = [0, Infinity], found }) => version >= first && version <= last && found === undefined,
  );
  const always = row.filter((need) => need.where === undefined);
  const variants = row.filter((need) => need.where !== undefined).map((need) => [...always, need]);
  return [always, ...variants].filter((needs) => needs.length > 0).map((needs) => caseOf(api, version, needs));
}

function caseOf(api: ApiName, version: number, asked: readonly Need[]): Case {
  const request = APIS.find(({ name }) => name === api)?.request;
  if (request === undefined) throw new Error(`there is no API ${api}`);
  const said = { ...SAID[api], ...Object.assign({}, ...asked.map(({ where }) => where ?? {})) } as object;
  const none = Object.entries(said).flatMap(([path, value]) => (value === null || Array.isArray(value) ? [path] : []));
  const isNull = ({ named = [""] }: Need) => none.some((path) => `${named[0]}.`.startsWith(`${path}.`));
  const needs = asked.filter((need) => !isNull(need));
  const creates = needs.some((need) => need.creates === true);
  const names = new Map(
    needs.map((need) => {
      const [operation, type] = need.right.split(" ") as [string, keyof typeof THERE | "cluster"];
      if (type === "cluster") return [need, "kafka-cluster"];
      if (type === "group" && api.endsWith("ShareGroupOffsets")) return [need, SHARE_GROUP];
      if (type === "topic" && creates) return [need, `new-${api}-${version}`];
      return [need, type === "topic" && operation === "delete" ? ABSENT : THERE[type]];
    }),
  );
  const question = (topicId: Uuid) => {
    const value = sample(request.fields, version) as { [member: string]: unknown };
    for (const [path, one] of Object.entries(said)) put(request.fields, value, path, one, version);
    for (const need of needs) {
      const path = need.named?.find((one) => fieldAt(request.fields, one, version) !== null);
      if (path === undefined) continue;
      const isId = fieldAt(request.fields, path, version)?.kind.is === "uuid";
      put(request.fields, value, path, isId ? topicId : names.get(need), version);
    }
    return value;
  };
  return { api, version, needs, names, question };
}

/** Gives each array of structs or integers one element, so that the response has an entry that can carry the error. */
function sample(fields: Fields, version: number): object {
  const value: { [member: string]: unknown } = {};
  for (const [name, field] of Object.entries(fields)) {
    if (!has(field, version)) continue;
    const { kind } = field;
    if (kind.is !== "array") continue;
    const { of } = kind;
    if (of.kind.is === "struct") value[name] = [sample(of.kind.fields, version)];
    else if (of.kind.is === "int32") value[name] = [0];
  }
  return value;
}

function has({ since, until }: AnyField, version: number): boolean {
  return version >= since && version <= until;
}

function fieldAt(fields: Fields, path: string, version: number): AnyField | null {
  const [first = "", ...rest] = path.split(".");
  const field = fields[first];
  if (field === undefined) throw new Error(`the table names ${path}, which the request does not have`);
  if (!has(field, version)) return null;
  const inner = field.kind.is === "array" ? field.kind.of : field;
  if (rest.length === 0) return inner;
  if (inner.kind.is !== "struct") throw new Error(`the table names ${path}, and ${first} has no members`);
  return fieldAt(inner.kind.fields, rest.join("."), version);
}

function put(fields: Fields, value: { [member: string]: unknown }, path: string, one: unknown, version: number): void {
  if (fieldAt(fields, path, version) === null) return;
  const [first = "", ...rest] = path.split(".");
  const kind = fields[first]?.kind;
  if (rest.length === 0) {
    value[first] = kind?.is === "array" && one !== null && !Array.isArray(one) ? [one] : one;
    return;
  }
  const [inside] = value[first] as { [member: string]: unknown }[];
  const of = kind?.is === "array" ? kind.of.kind : kind;
  if (inside !== undefined && of?.is === "struct") put(of.fields, inside, rest.join("."), one, version);
}

export interface User {
  readonly name: string;
  readonly rights: readonly (readonly [Right, string])[];
}

/**
 * Returns a user with all required permissions, a user for each alternative permission, and a user for each missing
 * permission.
 */
export function usersOf(one: Case): {
  readonly may: readonly User[];
  readonly lack: readonly (User & { readonly need: Need })[];
} {
  const nameOf = (need: Need) => one.names.get(need) ?? "";
  const given = (need: Need, right = need.right): readonly [Right, string] => {
    const type = right.split(" ")[1];
    if (type === "cluster") return [right, "kafka-cluster"];
    return [right, need.right.endsWith(" cluster") ? THERE.topic : nameOf(need)];
  };
  const all = one.needs.map((need) => given(need));
  const others = one.needs.flatMap((need, i) => (need.or ?? []).map((right) => all.with(i, given(need, right))));
  const named = (rights: User["rights"]): User => ({ name: rights.map((right) => right.join(" ")).join(", "), rights });
  return {
    may: [all, ...others].map(named),
    lack: one.needs.map((need, i) => ({ ...named(all.filter((_, at) => at !== i)), need })),
  };
}
