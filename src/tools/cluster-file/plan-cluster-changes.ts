/** Computes the changes that make a cluster match its cluster file. */
import { counted } from "../../platform/base/plurals.js";
import { groupBy } from "../../platform/base/group-by.js";
import { nearestOf } from "../../platform/base/similar-names.js";
import { foldedTopicName } from "../../controller/metadata/topic-name.js";
import type { Acl } from "../../protocol/security/acl/acl.js";
import { ITERATIONS, readCredential, SCRAM_MECHANISMS, type ScramMechanism } from "../../protocol/security/scram.js";
import type { SchemaType } from "../../protocol/schemas/schema-format-interface.js";
import { aclKey } from "./parse-acl-entries.js";
import {
  type ClusterFile,
  type ClusterState,
  type Credential,
  entityText,
  hashesOf,
  type Problem,
  type QuotaEntity,
  type TopicState,
  type WantedGroup,
  type WantedSetting,
  type WantedTopic,
  type WantedUser,
} from "./cluster-file.js";
import { bare } from "./yaml-field-accessors.js";
import { isSameValue, type Scope } from "./parse-settings.js";

/** Null means the default value. */
export interface Difference<Value> {
  readonly name: string;
  readonly from: Value | null;
  readonly to: Value | null;
}

/** Printed by `--json`, so it must be plain data without passwords. */
export type Change = { readonly line: number | null; readonly name: string } & (
  | {
      readonly kind: "create-topic";
      readonly partitions: number | null;
      readonly replicas: number | null;
      readonly config: readonly Difference<string>[];
    }
  | { readonly kind: "configure-topic" | "configure-group"; readonly config: readonly Difference<string>[] }
  | { readonly kind: "add-partitions"; readonly from: number; readonly to: number }
  | { readonly kind: "add-replicas"; readonly from: number; readonly to: number }
  | {
      readonly kind: "delete-topic";
      readonly partitions: number;
      /** Filled in by the caller, which queries the partition leaders. */
      readonly records?: number;
      readonly uncountedPartitions?: number;
    }
  | { readonly kind: "configure-cluster"; readonly config: readonly Difference<string>[] }
  | { readonly kind: "create-user" | "set-password"; readonly credentials: readonly NewCredential[] }
  | { readonly kind: "delete-user"; readonly credentials: readonly Credential[] }
  | { readonly kind: "add-acl" | "remove-acl"; readonly acl: Acl }
  | {
      readonly kind: "set-quota" | "remove-quota";
      readonly entity: QuotaEntity;
      readonly values: readonly Difference<number>[];
    }
  /** Planned by schemas/plan-registrations.ts, which queries the registry. `latest` is null for a new subject. */
  | { readonly kind: "add-schema"; readonly type: SchemaType; readonly latest: number | null }
  | { readonly kind: "configure-subject"; readonly config: readonly Difference<string>[] }
);

export type ChangeOf<Kind extends Change["kind"]> = Change & { readonly kind: Kind };

interface NewCredential {
  readonly mechanism: ScramMechanism;
  readonly iterations: number;
}

export interface Plan {
  readonly changes: readonly Change[];
  /** Nothing may be changed unless this is empty. */
  readonly rejections: readonly Problem[];
}

export interface PlanOptions {
  readonly deleteTopics: boolean;
  /** Users whose password differs from the file's, or must be set unconditionally. */
  readonly stalePasswords: ReadonlySet<string>;
}

type Finding = Change | Problem;

export function planChanges(file: ClusterFile, state: ClusterState, options: PlanOptions): Plan {
  const acls = new Set(state.acls.map(aclKey));
  const findings: readonly Finding[] = [
    ...clusterFindings(file.settings, state),
    ...file.topics.flatMap((topic) => topicFindings(topic, state.topics.get(topic.name))),
    ...(options.deleteTopics ? deletions(file, state) : []),
    ...file.groups.flatMap((group) => groupFindings(group, state)),
    ...file.users.flatMap((user) => userFindings(user, state, options)),
    ...file.acls
      .filter(({ acl }) => !acls.has(aclKey(acl)))
      .map(({ line, acl }): Change => ({ kind: "add-acl", line, name: acl.principal, acl })),
    ...quotaFindings(file, state),
  ];
  return { changes: findings.filter((one) => "kind" in one), rejections: findings.filter((one) => "message" in one) };
}

function clusterFindings(wanted: readonly WantedSetting[], { settings }: ClusterState): readonly Finding[] {
  const config = differences("broker", wanted, (name) => settings.get(name));
  const line = wanted.find(({ name }) => name === config[0]?.name)?.line;
  return line === undefined ? [] : [{ kind: "configure-cluster", line, name: "", config }];
}

/**
 * @param own returns the current override: undefined if unset, or null if the cluster hides the value, which then
 *   counts as unchanged
 */
function differences(scope: Scope, wanted: readonly WantedSetting[], own: (name: string) => string | null | undefined) {
  return wanted.flatMap(({ name, value: to }): Difference<string>[] => {
    const from = own(name);
    const isSame =
      from === undefined ? to === null : to !== null && (from === null || isSameValue(scope, name, from, to));
    return isSame ? [] : [{ name, from: from ?? null, to }];
  });
}

function topicFindings(topic: WantedTopic, now: TopicState | undefined): readonly Finding[] {
  const { line, name, partitions, replicas } = topic;
  const own = (key: string) => (now?.config.get(key)?.isOwn === true ? now.config.get(key)?.value : undefined);
  const config = differences("topic", topic.config, own);
  if (now === undefined) return [{ kind: "create-topic", line, name, partitions, replicas, config }];

  const findings: Finding[] = config.length === 0 ? [] : [{ kind: "configure-topic", line, name, config }];
  const count = now.replicas.length;
  if (partitions !== null && partitions > count)
    findings.push({ kind: "add-partitions", line, name, from: count, to: partitions });
  if (partitions !== null && partitions < count)
    findings.push({
      line,
      message: `topic ${name} has ${counted(count, "partition")}, and reducing the count to ${partitions} would lose records: set partitions: ${count}, or use a new topic`,
    });
  if (replicas === null) return findings;
  const [min, max] = [now.replicas.reduce((a, b) => Math.min(a, b)), now.replicas.reduce((a, b) => Math.max(a, b))];
  if (replicas < max)
    findings.push({
      line,
      message: `topic ${name} has ${counted(max, "replica")}, and a cluster file cannot reduce the replication factor: set replicas: ${max}, or choose the replicas to keep with "kontiki topics move ${name} --to IDS --replicas ${replicas}"`,
    });
  else if (replicas > min) findings.push({ kind: "add-replicas", line, name, from: min, to: replicas });
  return findings;
}

function groupFindings({ line, name, config: wanted }: WantedGroup, { groups }: ClusterState): readonly Finding[] {
  const config = differences("group", wanted, (key) => groups.get(name)?.get(key));
  return config.length === 0 ? [] : [{ kind: "configure-group", line, name, config }];
}

/** Never deletes topics whose names begin with `_`, such as `_schemas`, because they belong to brokers and tools. */
function deletions(file: ClusterFile, { topics }: ClusterState): readonly Finding[] {
  if (file.topics.length === 0)
    return [
      {
        line: null,
        message:
          "the file lists no topics, so --delete-topics would delete all topics: check that the file is complete",
      },
    ];
  const named = new Set([...file.topics.map(({ name }) => name), ...(file.unmanagedTopics ?? [])]);
  const created = new Map(file.topics.filter(({ name }) => !topics.has(name)).map(({ name, line }) => [name, line]));
  return [...topics]
    .filter(([name, { isInternal }]) => !isInternal && !name.startsWith("_") && !named.has(name))
    .map(([name, { replicas }]): Finding => {
      const typed = [...created.keys()].find((one) => areSimilar(one, name));
      if (typed === undefined) return { kind: "delete-topic", line: null, name, partitions: replicas.length };
      return {
        line: created.get(typed) ?? null,
        message: `topic ${typed} would be created and ${name} deleted; did you mean ${name}? If both are intended, apply the file without --delete-topics first`,
      };
    });
}

/** Compares in both directions, because the tolerated difference depends on a name's length. */
const areSimilar = (a: string, b: string): boolean => (nearestOf(a, [b]) ?? nearestOf(b, [a])) !== null;

/**
 * Like `areSimilar`, but also matches different punctuation and reordered letters or words. The looser match is
 * acceptable because a false positive is cheap.
 */
export function mayBeMisspelled(typed: string, name: string): boolean {
  const letters = (text: string) => [...bare(text)].sort().join("");
  return areSimilar(bare(typed), bare(name)) || letters(typed) === letters(name);
}

/**
 * Groups new topics whose names differ only in case into one validation request per set. Only the cluster knows whether
 * its file systems are case-sensitive.
 */
export function sameButForCase(changes: readonly Change[]): readonly (readonly Change[])[] {
  const created = changes.filter((one): one is ChangeOf<"create-topic"> => one.kind === "create-topic");
  return [...groupBy(created, ({ name }) => foldedTopicName(name, true)).values()]
    .filter((same) => same.length > 1)
    .map((same) => same.map((one) => ({ ...one, partitions: 1, config: [] })));
}

function userFindings(user: WantedUser, { users }: ClusterState, { stalePasswords }: PlanOptions): readonly Finding[] {
  const { line, name } = user;
  const now = users.get(name);
  const has = (mechanism: ScramMechanism) => now?.find((one) => one.mechanism === mechanism);
  const hashes = hashesOf(user);
  const hashOf = (mechanism: ScramMechanism) =>
    readCredential(hashes.find((one) => one.mechanism === mechanism)?.credential ?? "");
  const hashed = SCRAM_MECHANISMS.filter((one) => hashOf(one) !== null);
  const wanted = user.mechanisms ?? (hashes.length > 0 ? hashed : now === undefined ? SCRAM_MECHANISMS : []);
  const missing = wanted.filter((one) => has(one) === undefined);
  if (missing.length === 0 && !stalePasswords.has(name)) return [];
  if (user.password === null && hashes.length === 0) {
    const lack = now === undefined ? "does not exist" : `has no password for ${missing.join(" and ")}`;
    return [{ line, message: `user ${name} ${lack}: ${passwordAdvice(user)}` }];
  }
  // An old password must not stay valid for a mechanism that the file leaves out.
  const credentials = SCRAM_MECHANISMS.filter((one) => wanted.includes(one) || has(one) !== undefined).map(
    (mechanism) => ({ mechanism, iterations: (hashOf(mechanism) ?? has(mechanism))?.iterations ?? ITERATIONS.min }),
  );
  const unhashed = credentials.find(({ mechanism }) => hashes.length > 0 && !hashed.includes(mechanism));
  if (unhashed !== undefined)
    return [
      {
        line,
        message: `user ${name} also requires a password for ${unhashed.mechanism}: replace passwordHashes with passwordFrom`,
      },
    ];
  return [{ kind: now === undefined ? "create-user" : "set-password", line, name, credentials }];
}

export function passwordAdvice({ name, secret }: WantedUser): string {
  if (secret === undefined) return "add passwordFrom: {file: PATH} or {env: NAME}";
  return `add a file with the user's Secret, as printed by "kubectl get secret ${secret.name} -o yaml", or a file with users: {${name}: {passwordFrom: {file: PATH}}}`;
}

function quotaFindings(file: ClusterFile, state: ClusterState): readonly Finding[] {
  const now = new Map(state.quotas.map(({ entity, values }) => [entityText(entity), values]));
  return file.quotas.flatMap(({ line, entity, values: wanted }): Finding[] => {
    const name = entityText(entity);
    const values = [...wanted]
      .map(([key, to]) => ({ name: key, from: now.get(name)?.[key] ?? null, to }))
      .filter(({ from, to }) => from !== to);
    return values.length === 0 ? [] : [{ kind: "set-quota", line, name, entity, values }];
  });
}
