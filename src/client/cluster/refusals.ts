/** Errors of brokers' responses, with the right that a refused user lacks as "kontiki acls add" takes it. */
import { quoted } from "../../platform/format/shell.js";
import type { AclOperation } from "../../protocol/security/acl/operation.js";
import type { ApiName } from "../../protocol/wire/apis.js";
import { type ErrorName, errorName } from "../../protocol/wire/errors.js";
import { isRetriable } from "../connection/retriable.js";
import { Retriable, UserError } from "./errors.js";
import type { RefusalFault, Permission } from "./faults.js";
import { type CommandFormatter, unchangedCommand } from "./fault-text.js";

/** The first right that each request of our commands needs. A test compares it with the brokers' own table. */
export const API_PERMISSIONS = {
  Metadata: "describe topic",
  Produce: "write topic",
  Fetch: "read topic",
  CreateTopics: "create topic",
  DeleteTopics: "delete topic",
  CreatePartitions: "alter topic",
  IncrementalAlterConfigs: "alter-configs topic",
  FindCoordinator: "describe group",
  DescribeGroups: "describe group",
  ConsumerGroupDescribe: "describe group",
  OffsetFetch: "describe group",
  OffsetCommit: "read group",
  OffsetDelete: "delete group",
  DeleteGroups: "delete group",
  DescribeAcls: "describe cluster",
  CreateAcls: "alter cluster",
  DeleteAcls: "alter cluster",
  AlterReplicaLogDirs: "alter cluster",
  DescribeLogDirs: "describe cluster",
  DescribeClientQuotas: "describe-configs cluster",
  AlterClientQuotas: "alter-configs cluster",
  DescribeUserScramCredentials: "describe cluster",
  AlterUserScramCredentials: "alter cluster",
} as const satisfies { readonly [api in ApiName]?: `${AclOperation} ${"topic" | "group" | "cluster"}` };

/** DescribeConfigs needs its right on whatever it describes. */
export const PERMISSIONS = {
  ...API_PERMISSIONS,
  DescribeTopicConfigs: "describe-configs topic",
  DescribeClusterConfigs: "describe-configs cluster",
} as const;

/** A KafkaClient or a ClusterClient. */
interface ClientIdentity {
  /** Null where it does not know its user's name. */
  readonly user: string | null;
  readonly aim?: CommandFormatter;
}

/** The right that a request needs. @param name of the topic or group */
export function permissionFor(client: ClientIdentity, api: keyof typeof PERMISSIONS, name = ""): Permission {
  const [operation, resource] = PERMISSIONS[api].split(" ") as [AclOperation, Permission["resource"]]; // as the table's type says
  return withGrantCommand(client, { resource, name, operations: [operation] });
}

export function permissionOn(
  client: ClientIdentity,
  on: "cluster" | { readonly topic: string } | { readonly group: string },
  ...operations: readonly AclOperation[]
): Permission {
  const [resource, name] =
    on === "cluster" ? [on, ""] : "topic" in on ? (["topic", on.topic] as const) : (["group", on.group] as const);
  return withGrantCommand(client, { resource, name, operations });
}

function withGrantCommand(
  { user, aim = unchangedCommand }: ClientIdentity,
  right: Omit<Permission, "command">,
): Permission {
  const on = right.resource === "cluster" ? "--cluster" : `--${right.resource} ${quoted(right.name)}`;
  const allowed = right.operations.map((operation) => `--operation ${operation}`).join(" ");
  return {
    ...right,
    command: aim(`kontiki acls add --allow ${user === null ? "USER" : quoted(user)} ${on} ${allowed}`),
  };
}

/** Follows the sentence that says what the user may not do. */
export const grantAdvice = (right: Permission): string => `; an administrator can allow it with "${right.command}"`;

/** The part of a response that says why a request was refused. */
export interface Refusal {
  readonly errorCode: number;
  readonly errorMessage?: string | null;
}

/** The same of a response, or of a result of client/admin. */
type AnyRefusal = Refusal | { readonly error: ErrorName; readonly message?: string | null };

/** An error that is not retried. @param permissions that the request needs: the one that the error names is advised */
export function refusalOf(what: string, refusal: AnyRefusal, ...permissions: readonly Permission[]): UserError {
  const fault = faultOf(refusal, permissions);
  return new UserError(textOf(what, fault), fault);
}

/** The same, but Retriable if a retry may help. */
export function errorOf(what: string, refusal: AnyRefusal, ...permissions: readonly Permission[]): UserError {
  const fault = faultOf(refusal, permissions);
  // Kafka's producers send a corrupt batch again, but a reader would wait for ever.
  const isTransient = isRetriable(fault.error) && fault.error !== "CORRUPT_MESSAGE";
  return new (isTransient ? Retriable : UserError)(textOf(what, fault), fault);
}

function faultOf(refusal: AnyRefusal, permissions: readonly Permission[]): RefusalFault {
  const [error, detail] =
    "errorCode" in refusal ? [errorName(refusal.errorCode), refusal.errorMessage] : [refusal.error, refusal.message];
  const right = permissions.find(({ resource }) => error === `${resource.toUpperCase()}_AUTHORIZATION_FAILED`) ?? null;
  return { code: "refused", error, detail: detail || null, right };
}

function textOf(what: string, { error, detail, right }: RefusalFault): string {
  return `${what}: ${error}${detail === null ? "" : `: ${detail}`}${right === null ? "" : grantAdvice(right)}`;
}

/** @deprecated Use `API_PERMISSIONS`. */
export const FIRST_RIGHTS = API_PERMISSIONS;

/** @deprecated Use `PERMISSIONS`. */
export const RIGHTS = PERMISSIONS;

/** @deprecated Use `permissionFor`. */
export const rightTo = permissionFor;

/** @deprecated Use `permissionOn`. */
export const rightOn = permissionOn;
