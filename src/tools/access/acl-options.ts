/**
 * Builds ACLs and ACL filters from command-line options. The options follow kafka-acls.sh, including its producer and
 * consumer shortcuts.
 */
import { type Acl, type AclFilter, ANY } from "../../protocol/security/acl/acl.js";
import {
  CLUSTER,
  OPERATION_CODES,
  OPERATIONS,
  type AclOperation,
  type AclResourceType,
} from "../../protocol/security/acl/operation-and-resource-codes.js";
import { canMatchHost } from "../cluster-file/parse-acl-entries.js";
import { UsageError } from "../../client/cluster/errors.js";

/** Options may be repeated. Each combination of values yields one ACL. */
export interface RuleWords {
  readonly allow?: readonly string[];
  readonly deny?: readonly string[];
  /** Matches both the ALLOW and the DENY entries of these principals. */
  readonly principal?: readonly string[];
  readonly operation?: readonly AclOperation[];
  readonly topic?: readonly string[];
  readonly group?: readonly string[];
  readonly transactionalId?: readonly string[];
  readonly cluster?: boolean;
  readonly prefixed?: boolean;
  readonly host?: readonly string[];
  readonly producer?: boolean;
  readonly consumer?: boolean;
}

/**
 * Parses comma-separated operations, spelled like `read`, `AlterConfigs`, `ALTER_CONFIGS` or `alter-configs`.
 * @throws UsageError
 */
export function operations(text: string): readonly AclOperation[] {
  return text.split(",").map((part) => {
    const bare = (name: string) => name.replace(/[-_\s]/g, "").toLowerCase();
    const found = (Object.keys(OPERATION_CODES) as AclOperation[]).find((one) => bare(one) === bare(part));
    if (found === undefined)
      throw new UsageError(`must be one of ${OPERATIONS.topic?.join(", ")}, or a cluster operation with --cluster`);
    return found;
  });
}

/** `User:` is the default type of a principal. */
function principalOf(name: string): string {
  return name.startsWith("User:") ? name : `User:${name}`;
}

interface Grant {
  readonly type: AclResourceType | null;
  readonly name: string | null;
  readonly operation: AclOperation | null;
}

/** @throws UsageError if a required option is missing */
export function rulesOf(words: RuleWords): readonly Acl[] {
  const principals = principalsOf(words);
  if (principals.some(({ permission }) => permission === null))
    throw new UsageError("missing --allow USER or --deny USER");
  return combined(words, grantsOf(words), principals).map(
    ({ type, name, operation, permission, principal, host, pattern }) => {
      if (type === null || name === null)
        throw new UsageError("missing the resource: --topic, --group, --transactional-id or --cluster");
      if (operation === null || permission === null || principal === null)
        throw new UsageError("missing --operation, --producer or --consumer");
      if (OPERATIONS[type]?.includes(operation) === false)
        throw new UsageError(`--operation ${operation}: a ${type} supports only ${OPERATIONS[type].join(", ")}`);
      rejectWildcard(type, name);
      if (permission === "deny" && !canMatchHost(host ?? ANY))
        throw new UsageError(`--host ${host}: this would deny nobody; repeat --host with each IP address`);
      return { type, name, operation, permission, principal, host: host ?? ANY, pattern: pattern ?? "literal" };
    },
  );
}

/**
 * `*` alone matches every name. Within a name it is a literal character, which is illegal in topic names.
 * @throws UsageError
 */
function rejectWildcard(type: AclResourceType, name: string): void {
  if (type !== "topic" || name === ANY || !name.includes("*")) return;
  const start = name.slice(0, name.indexOf("*"));
  throw new UsageError(
    start === ""
      ? `${name} is not a valid topic name: an ACL matches a literal name, a prefix with --prefixed, or all topics with --topic '*'`
      : `${name} is not a valid topic name: to match all topics that begin with ${start}, use --topic ${start} --prefixed`,
  );
}

/**
 * An omitted option matches everything.
 * @param pattern the pattern type without `--prefixed`: "match" finds all ACLs that apply to the resource
 */
export function filtersOf(words: RuleWords, pattern: "literal" | "match"): readonly AclFilter[] {
  return combined(words, grantsOf(words), principalsOf(words)).map((one) => ({
    ...one,
    pattern: one.pattern ?? (one.name === null ? null : pattern),
  }));
}

type Principal = Pick<AclFilter, "permission" | "principal">;

function combined(words: RuleWords, grants: readonly Grant[], principals: readonly Principal[]) {
  const hosts: readonly (string | null)[] = words.host ?? [null];
  const prefixed = words.prefixed === true ? ("prefixed" as const) : null;
  return grants.flatMap((grant) =>
    principals.flatMap((one) =>
      hosts.map((host) => ({ ...grant, ...one, host, pattern: grant.type === "cluster" ? null : prefixed })),
    ),
  );
}

function principalsOf({ allow = [], deny = [], principal = [] }: RuleWords): readonly Principal[] {
  const all = [
    ...allow.map((name) => ({ permission: "allow" as const, principal: principalOf(name) })),
    ...deny.map((name) => ({ permission: "deny" as const, principal: principalOf(name) })),
    ...principal.map((name) => ({ permission: null, principal: principalOf(name) })),
  ];
  return all.length > 0 ? all : [{ permission: null, principal: null }];
}

/** @throws UsageError if `--producer` or `--consumer` lacks a required topic or group */
function grantsOf(words: RuleWords): readonly Grant[] {
  const { topic = [], group = [], transactionalId = [] } = words;
  const on = (type: AclResourceType, names: readonly string[], ...allowed: readonly (AclOperation | null)[]) =>
    names.flatMap((name) => allowed.map((operation): Grant => ({ type, name, operation })));
  if (words.producer === true || words.consumer === true) {
    if (words.operation !== undefined)
      throw new UsageError("--operation cannot be combined with --producer or --consumer");
    if (topic.length === 0) throw new UsageError("--producer and --consumer require --topic");
    if (words.consumer === true && group.length === 0) throw new UsageError("--consumer also requires --group");
    if (words.cluster === true && words.producer !== true)
      throw new UsageError(
        "--cluster has no effect with --consumer: run a separate command with --cluster and --operation",
      );
    // A consume-transform-produce application needs both a transactional id and a group, so either shortcut covers both
    // resource types.
    const all = [
      ...(words.producer === true ? on("topic", topic, "write", "describe", "create") : []),
      ...(words.consumer === true ? on("topic", topic, "read", "describe") : []),
      ...on("transactional-id", transactionalId, "write", "describe"),
      ...on("group", group, "read"),
      ...on("cluster", words.cluster === true ? [CLUSTER] : [], "idempotent-write"),
    ];
    return [...new Map(all.map((one) => [JSON.stringify(one), one])).values()]; // both shortcuts include describe
  }
  const asked = words.operation ?? [null];
  const grants = [
    ...on("topic", topic, ...asked),
    ...on("group", group, ...asked),
    ...on("transactional-id", transactionalId, ...asked),
    ...on("cluster", words.cluster === true ? [CLUSTER] : [], ...asked),
  ];
  return grants.length > 0 ? grants : asked.map((operation) => ({ type: null, name: null, operation }));
}
