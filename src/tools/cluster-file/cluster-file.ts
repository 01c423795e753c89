/**
 * A file that describes topics, groups, users, ACLs, quotas, schemas and settings of a cluster. What it does not name is left alone. docs/operate/apply.md is the manual.
 *
 *     sources.ts ─▶ yaml.ts ─┬─▶ read.ts ────────────────────┬─▶ merge.ts ─▶ ClusterFile ─┬─▶ plan.ts ─▶ changes ─▶ data-loss.ts
 *                            └─▶ kubernetes.ts ─▶ strimzi.ts ┘              ClusterState ─┴─▶ write.ts ─▶ text
 *
 * Several files and documents make one ClusterFile; places.ts says how a `line` names its file. All of it is pure but sources.ts, load.ts and schemas/.
 * `tools/apply` observes and changes a cluster by Kafka's protocol, `testing/kit/from.ts` one inside a test.
 */
import { groupBy } from "../../platform/base/group-by.js";
import type { Acl } from "../../protocol/security/acl/acl.js";
import type { ScramMechanism } from "../../protocol/security/scram.js";
import type { SchemaEntry } from "./schemas/wanted.js";

export interface ClusterFile {
  readonly topics: readonly WantedTopic[];
  readonly groups: readonly WantedGroup[];
  readonly users: readonly WantedUser[];
  readonly acls: readonly WantedAcl[];
  readonly quotas: readonly WantedQuota[];
  /** Defaults of all brokers. */
  readonly settings: readonly WantedSetting[];
  readonly schemas?: readonly SchemaEntry[];
  /** Named, but neither created, changed nor deleted. */
  readonly unmanagedTopics?: readonly string[];
}

export const NOTHING: ClusterFile = { topics: [], groups: [], users: [], acls: [], quotas: [], settings: [] };

export interface WantedTopic {
  readonly line: number;
  readonly name: string;
  /** Null: as it is, or the cluster's default for a new topic. */
  readonly partitions: number | null;
  readonly replicas: number | null;
  readonly config: readonly WantedSetting[];
}

/** Only its settings: a group comes into being when a member joins. */
export interface WantedGroup {
  readonly line: number;
  readonly name: string;
  readonly config: readonly WantedSetting[];
}

export interface WantedSetting {
  readonly line: number;
  readonly name: string;
  /** As Kafka takes it, without a unit. Null: back to the default. */
  readonly value: string | null;
}

export interface WantedUser {
  readonly line: number;
  readonly name: string;
  /** Null: the user has to exist, or to have `hashes`. */
  readonly password: { readonly from: "text" | "file" | "env"; readonly text: string } | null;
  /** In place of a password; one from another file takes precedence. */
  readonly hashes?: readonly PasswordHash[];
  /** Null: those that the user has, or both for a new one. */
  readonly mechanisms: readonly ScramMechanism[] | null;
  /** Where Kubernetes has the password of a KafkaUser. */
  readonly secret?: SecretKey;
}

export interface PasswordHash {
  readonly user: string;
  readonly mechanism: string;
  /** As a cluster stores it: salt=…,stored_key=…,server_key=…,iterations=… */
  readonly credential: string;
}

/** Those that count: none where the user has a password. */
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

/** By the protocol's types of entities; null: the default, for all without a quota of their own. */
export type QuotaEntity = { readonly [type in (typeof ENTITY_TYPES)[number]]?: string | null };
export const ENTITY_TYPES = ["user", "client-id", "ip"] as const;
/** How Kafka's tools write the default entity. */
export const DEFAULT_ENTITY = "<default>";

export interface WantedQuota {
  readonly line: number;
  readonly entity: QuotaEntity;
  /** Null removes one. */
  readonly values: ReadonlyMap<string, number | null>;
}

/** The part of a cluster that a file can describe. */
export interface ClusterState {
  readonly topics: ReadonlyMap<string, TopicState>;
  /** Their own settings. */
  readonly groups: ReadonlyMap<string, ReadonlyMap<string, string>>;
  readonly users: ReadonlyMap<string, readonly Credential[]>;
  readonly acls: readonly Acl[];
  readonly quotas: readonly { readonly entity: QuotaEntity; readonly values: { readonly [name: string]: number } }[];
  /** Null: the cluster does not show the value. */
  readonly settings: ReadonlyMap<string, string | null>;
}

export interface TopicState {
  readonly isInternal: boolean;
  /** The number of replicas of each partition, once moves in progress are complete. */
  readonly replicas: readonly number[];
  readonly isMoving: boolean;
  /** In force; empty where they were not asked for. */
  readonly config: ReadonlyMap<string, { readonly value: string | null; readonly isOwn: boolean }>;
}

export interface Credential {
  readonly mechanism: string;
  readonly iterations: number;
}

export interface Problem {
  /** Null: of the whole file. */
  readonly line: number | null;
  readonly message: string;
  /** Of the line, where a folder or several files were read. */
  readonly file?: string;
  /** The setting whose name is refused. */
  readonly setting?: string;
}

const SHOWN_MAX = 20;

/** One line each, as compilers write them, in the order of the files. However many there are, each refused setting is named once. */
export function problemsText(path: string, problems: readonly Problem[]): string {
  const sorted = [...groupBy(problems, ({ file }) => file).values()].flatMap((ofFile) =>
    [...ofFile].sort((a, b) => (a.line ?? 0) - (b.line ?? 0)),
  );
  const firsts = new Set([...groupBy(sorted, ({ setting }) => setting).values()].map(([first]) => first));
  const lines = sorted
    .filter((one, i) => i < SHOWN_MAX || firsts.has(one))
    .map(({ file = path, line, message }) => `${file}${line === null ? "" : `:${line}`}: ${message}`);
  const more = sorted.length - lines.length;
  return [...lines, ...(more > 0 ? [`and ${more} more`] : [])].join("\n");
}

/** Unique for each entity: `user shop, client-id web`. */
export function entityText(entity: QuotaEntity): string {
  return ENTITY_TYPES.flatMap((type) =>
    entity[type] === undefined ? [] : [`${type} ${entity[type] ?? DEFAULT_ENTITY}`],
  ).join(", ");
}

/** The file of a production cluster, for one on a developer's machine: no more replicas than nodes, and no users and ACLs where clients do not log in. */
export function forDevelopment(file: ClusterFile, cluster: { nodes: number; hasLogins: boolean }): ClusterFile {
  const topics = file.topics.map((one) => ({
    ...one,
    replicas: one.replicas && Math.min(one.replicas, cluster.nodes),
  }));
  return { ...file, topics, ...(!cluster.hasLogins && { users: [], acls: [] }) };
}
