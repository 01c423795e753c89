/**
 * A cluster file declares a cluster's topics, groups, users, ACLs, quotas, schemas and settings. Resources that it does
 * not mention are removed only on request. See docs/operate/apply.md.
 *
 *     input-files.ts ─▶ yaml.ts ─┬─▶ parse-document-sections.ts ──────────────────┬─▶ merge.ts ─▶ ClusterFile
 *                                └─▶ parse-kubernetes-resources.ts ─▶ strimzi.ts ─┘
 *     ClusterFile + ClusterState ─▶ plan-cluster-changes.ts ─▶ changes ─▶ topics-risking-data-loss.ts
 *     ClusterState ─▶ generate-from-cluster.ts ─▶ text
 *
 * Several files and documents merge into one `ClusterFile`. source-locations.ts explains how a `line` also encodes its
 * file. Only input-files.ts, load.ts and schemas/ perform I/O. `tools/apply` applies the file over the Kafka protocol,
 * and `testing/kit/apply-cluster-definition.ts` applies it to a test cluster.
 */
import { groupBy } from "../../platform/base/group-by.js";
import type { Acl } from "../../protocol/security/acl/acl.js";
import type { ScramMechanism } from "../../protocol/security/scram.js";
import type { SchemaEntry } from "./schemas/desired-schemas.js";

export interface ClusterFile {
  readonly topics: readonly WantedTopic[];
  readonly groups: readonly WantedGroup[];
  readonly users: readonly WantedUser[];
  readonly acls: readonly WantedAcl[];
  readonly quotas: readonly WantedQuota[];
  /** Cluster-wide broker defaults. */
  readonly settings: readonly WantedSetting[];
  readonly schemas?: readonly SchemaEntry[];
  /** Topics that the file mentions, but that are never created, changed or deleted. */
  readonly unmanagedTopics?: readonly string[];
  /** The sections that are present but empty: the cluster should have no such entry. */
  readonly emptySections?: readonly AccessSection[];
}

export const ACCESS_SECTIONS = ["users", "acls", "quotas"] as const;
export type AccessSection = (typeof ACCESS_SECTIONS)[number];

export const NOTHING: ClusterFile = { topics: [], groups: [], users: [], acls: [], quotas: [], settings: [] };

export interface WantedTopic {
  readonly line: number;
  readonly name: string;
  /** Null keeps the current value, or uses the cluster's default for a new topic. */
  readonly partitions: number | null;
  readonly replicas: number | null;
  readonly config: readonly WantedSetting[];
}

/** Declares only a group's settings. The group itself is created when a member joins. */
export interface WantedGroup {
  readonly line: number;
  readonly name: string;
  readonly config: readonly WantedSetting[];
}

export interface WantedSetting {
  readonly line: number;
  readonly name: string;
  /** The value in Kafka's format, without a unit suffix. Null resets the setting to its default. */
  readonly value: string | null;
}

export interface WantedUser {
  readonly line: number;
  readonly name: string;
  /** If null, the user must already exist or have `hashes`. */
  readonly password: { readonly from: "text" | "file" | "env"; readonly text: string } | null;
  /** An alternative to `password`. A password from another file takes precedence. */
  readonly hashes?: readonly PasswordHash[];
  /** Null selects the user's existing mechanisms, or both SCRAM mechanisms for a new user. */
  readonly mechanisms: readonly ScramMechanism[] | null;
  /** The Kubernetes Secret that holds a KafkaUser's password. */
  readonly secret?: SecretKey;
}

export interface PasswordHash {
  readonly user: string;
  readonly mechanism: string;
  /** The stored SCRAM format: salt=…,stored_key=…,server_key=…,iterations=… */
  readonly credential: string;
}

/** Returns the hashes to apply. They are ignored if the user also has a password. */
export function hashesOf({ password, hashes = [] }: WantedUser): readonly PasswordHash[] {
  return password === null ? hashes : [];
}

export interface SecretKey {
  readonly namespace: string | null;
  readonly name: string;
  readonly key: string;
}

export interface WantedAcl {
  readonly line: number;
  readonly acl: Acl;
}

/** Entity names by entity type. Null is the default entity, which applies when no specific quota is set. */
export type QuotaEntity = { readonly [type in (typeof ENTITY_TYPES)[number]]?: string | null };
export const ENTITY_TYPES = ["user", "client-id", "ip"] as const;
/** The name of the default entity in Kafka's tools. */
export const DEFAULT_ENTITY = "<default>";

export interface WantedQuota {
  readonly line: number;
  readonly entity: QuotaEntity;
  /** Quota values by name. Null removes the quota. */
  readonly values: ReadonlyMap<string, number | null>;
}

/** The part of a cluster that a file can describe. */
export interface ClusterState {
  readonly topics: ReadonlyMap<string, TopicState>;
  /** Each group's config overrides. */
  readonly groups: ReadonlyMap<string, ReadonlyMap<string, string>>;
  readonly users: ReadonlyMap<string, readonly Credential[]>;
  readonly acls: readonly Acl[];
  readonly quotas: readonly { readonly entity: QuotaEntity; readonly values: { readonly [name: string]: number } }[];
  /** Cluster-wide broker defaults. A value is null if the cluster does not return it. */
  readonly settings: ReadonlyMap<string, string | null>;
}

export interface TopicState {
  readonly isInternal: boolean;
  /** Each partition's replica count after ongoing reassignments complete. */
  readonly replicas: readonly number[];
  readonly isMoving: boolean;
  /** The effective configs. Empty if they were not requested for this topic. */
  readonly config: ReadonlyMap<string, { readonly value: string | null; readonly isOwn: boolean }>;
}

export interface Credential {
  readonly mechanism: string;
  readonly iterations: number;
}

export interface Problem {
  /** Null if the problem concerns the whole file. */
  readonly line: number | null;
  readonly message: string;
  /** The file that contains `line`, if a directory or several files were read. */
  readonly file?: string;
  /** The name of the setting, if it was rejected as unknown. */
  readonly setting?: string;
}

const SHOWN_MAX = 20;

/**
 * Formats problems as `file:line: message`, in file order. Long lists are truncated, but each rejected setting appears
 * at least once.
 */
export function problemsText(path: string, problems: readonly Problem[]): string {
  const sorted = [...groupBy(problems, ({ file }) => file).values()].flatMap((ofFile) =>
    [...ofFile].sort((a, b) => (a.line ?? 0) - (b.line ?? 0)),
  );
  const firstDeclarations = new Set([...groupBy(sorted, ({ setting }) => setting).values()].map(([first]) => first));
  const lines = sorted
    .filter((one, i) => i < SHOWN_MAX || firstDeclarations.has(one))
    .map(({ file = path, line, message }) => `${file}${line === null ? "" : `:${line}`}: ${message}`);
  const more = sorted.length - lines.length;
  return [...lines, ...(more > 0 ? [`and ${more} more`] : [])].join("\n");
}

/** Formats a quota entity as a unique string, such as `user shop, client-id web`. */
export function entityText(entity: QuotaEntity): string {
  return ENTITY_TYPES.flatMap((type) =>
    entity[type] === undefined ? [] : [`${type} ${entity[type] ?? DEFAULT_ENTITY}`],
  ).join(", ");
}

/**
 * Adapts a production cluster file to a development cluster: caps replication factors at the node count, and drops
 * users and ACLs if authentication is disabled.
 */
export function forDevelopment(file: ClusterFile, cluster: { nodes: number; hasLogins: boolean }): ClusterFile {
  const topics = file.topics.map((one) => ({
    ...one,
    replicas: one.replicas && Math.min(one.replicas, cluster.nodes),
  }));
  return { ...file, topics, ...(!cluster.hasLogins && { users: [], acls: [], emptySections: [] }) };
}
