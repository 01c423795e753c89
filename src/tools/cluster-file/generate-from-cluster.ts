/** Generates a cluster file from the current cluster state. Applying it to the same cluster changes nothing. */
import { groupBy } from "../../platform/base/group-by.js";
import { topicNameFault } from "../../controller/metadata/topic-name.js";
import { ANY, type Acl, isSubnet } from "../../protocol/security/acl/acl.js";
import { CLUSTER, OPERATIONS } from "../../protocol/security/acl/operation-and-resource-codes.js";
import { aclKey, canMatchHost, isDoubtfulUser, TYPED_PRINCIPAL } from "./parse-acl-entries.js";
import {
  type ClusterState,
  DEFAULT_ENTITY,
  ENTITY_TYPES,
  entityText,
  type PasswordHash,
  type TopicState,
} from "./cluster-file.js";
import { amountText } from "../../platform/format/setting-values-with-units.js";
import { yamlText } from "./yaml.js";

/** Throttle settings are omitted, because they exist only during a reassignment. */
const THROTTLE = /\.replication\.throttled\./;
const RESOURCE_FIELDS: { readonly [type: string]: string } = { "transactional-id": "transactionalId" };

export interface Description {
  readonly data: object;
  readonly text: string;
  /** Items that a cluster file cannot express. */
  readonly leftOut: readonly string[];
}

/**
 * @param schemas the `schemas` section
 * @param hashes password hashes, if the user requested them
 * @param complete the sections that are written even if they are empty
 */
export function describeCluster(
  state: ClusterState,
  schemas: object = {},
  hashes: readonly PasswordHash[] = [],
  complete: readonly string[] = [],
): Description {
  const topics = [...state.topics].filter(([name, { isInternal }]) => !isInternal && !name.startsWith("__"));
  const isWildcard = ({ entity }: ClusterState["quotas"][number]) => Object.values(entity).includes("*");
  const sections = {
    topics: sorted(topics.map(([name, topic]) => [name, topicEntry(topic)])),
    groups: sorted(
      [...state.groups].filter(([, own]) => own.size > 0).map(([name, own]) => [name, { config: values([...own]) }]),
    ),
    users: sorted<object>([
      ...[...state.users].map(([name, all]) => [name, { mechanisms: all.map((one) => one.mechanism).sort() }] as const),
      ...[...groupBy(hashes, ({ user }) => user)].map(
        ([name, all]) => [name, { passwordHashes: sorted(all.map((one) => [one.mechanism, one.credential])) }] as const,
      ),
    ]),
    acls: aclEntries(state.acls.filter(isWritable)),
    quotas: state.quotas.filter((one) => !isWildcard(one)).map(quotaEntry),
    settings: values([...state.settings]),
    schemas,
  };
  const data = Object.fromEntries(
    Object.entries(sections).filter(
      ([name, one]) => name === "topics" || complete.includes(name) || Object.keys(one).length > 0,
    ),
  );
  const leftOut = [
    ...state.acls.filter((one) => !isWritable(one)).map((one) => `the ACL ${aclKey(one).replace("\0", ": ")}`),
    ...state.quotas.filter(isWildcard).map(({ entity }) => `the quota of ${entityText(entity)}`),
    ...[...state.settings].flatMap(([name, value]) =>
      value === null ? [`${name}, whose value the cluster does not return`] : [],
    ),
  ];
  const header =
    state.users.size > 0 ? "# Passwords cannot be exported: to create the users, add passwordFrom to each.\n" : "";
  return { data, text: header + yamlText(data), leftOut };
}

function sorted<Value>(entries: readonly (readonly [string, Value])[]): { readonly [name: string]: Value } {
  return Object.fromEntries([...entries].sort(([a], [b]) => (a < b ? -1 : 1)));
}

function values(all: readonly (readonly [name: string, value: string | null])[]) {
  return sorted(
    all.flatMap(([name, value]) => {
      if (value === null || THROTTLE.test(name)) return [];
      const text = amountText(name, value);
      const isPlain = /^-?\d{1,15}(\.\d+)?$/.test(text) && String(Number(text)) === text;
      return [[name, isPlain ? Number(text) : text === "true" || text === "false" ? text === "true" : text] as const];
    }),
  );
}

function topicEntry({ replicas, config }: TopicState) {
  const own = values([...config].flatMap(([name, { value, isOwn }]) => (isOwn ? [[name, value] as const] : [])));
  return {
    partitions: replicas.length,
    ...(new Set(replicas).size === 1 && { replicas: replicas[0] }),
    ...(Object.keys(own).length > 0 && { config: own }),
  };
}

function quotaEntry({ entity, values: rates }: ClusterState["quotas"][number]) {
  const named = ENTITY_TYPES.filter((type) => entity[type] !== undefined);
  return {
    ...Object.fromEntries(named.map((type) => [type, entity[type] ?? DEFAULT_ENTITY])),
    ...values(Object.entries(rates).map(([name, rate]) => [name, String(rate)])),
  };
}

/** Whether a cluster file can express the ACL. The remaining ACLs have no effect or concern delegation tokens. */
function isWritable({ type, name, pattern, operation, permission, principal, host }: Acl): boolean {
  if (isSubnet(host) || (permission === "deny" && !canMatchHost(host))) return false;
  if ([name, host, principal.replace(/^User:/, "")].some((text) => text !== text.trim())) return false;
  if (type === "cluster" && (name !== CLUSTER || pattern !== "literal")) return false;
  return (
    OPERATIONS[type]?.includes(operation) === true && TYPED_PRINCIPAL.test(principal) && !/[^:]\*$/.test(principal)
  );
}

/** ACLs that differ only in the operation share an entry. */
function aclEntries(acls: readonly Acl[]) {
  const groups = groupBy(acls, (acl) => `${acl.principal}\0${aclKey({ ...acl, operation: "all" })}`);
  return Object.values(sorted([...groups])).flatMap((same) =>
    same.slice(0, 1).map(({ type, name, pattern, permission, principal, host }) => {
      const user = principal.replace(/^User:/, "");
      const isAll = name === ANY && pattern === "literal";
      const isOdd = !isAll && (name.includes("*") || (type === "topic" && topicNameFault(name) !== null));
      const resource = type === "cluster" || (pattern === "prefixed" && !isOdd ? `${name}*` : name);
      return {
        [permission]: TYPED_PRINCIPAL.test(user) || isDoubtfulUser(user) || user === "" ? principal : user,
        [RESOURCE_FIELDS[type] ?? type]: resource,
        ...(isOdd && { pattern }),
        operations: same.map(({ operation }) => operation).sort(),
        ...(host !== ANY && { host }),
      };
    }),
  );
}
