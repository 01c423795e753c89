/** Converts error responses to UserErrors. Authorization errors include the "kontiki acls add" command to run. */
import { quoted } from "../../platform/format/shell-quoting.js";
import type { AclOperation } from "../../protocol/security/acl/operation-and-resource-codes.js";
import type { ApiName } from "../../protocol/wire/supported-apis.js";
import { type ErrorName, errorName } from "../../protocol/wire/errors.js";
import { isRetriable } from "../connection/retriable.js";
import { Retriable, UserError } from "./errors.js";
import type { RejectionFault, Permission } from "./request-failure-causes.js";
import { type CommandFormatter, unchangedCommand } from "./connection-error-messages.js";

/**
 * The first permission that brokers check for each API that the commands use. A test compares this table with the
 * brokers' table.
 */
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

/** Adds DescribeConfigs, whose permission depends on the type of resource that it describes. */
export const PERMISSIONS = {
  ...API_PERMISSIONS,
  DescribeTopicConfigs: "describe-configs topic",
  DescribeClusterConfigs: "describe-configs cluster",
} as const;

/** A KafkaClient or a ClusterClient. */
interface ClientIdentity {
  /** The user's name, or null if it is unknown. */
  readonly user: string | null;
  readonly aim?: CommandFormatter;
}

/** Returns the permission that an API requires. @param name the name of the topic or group */
export function permissionFor(client: ClientIdentity, api: keyof typeof PERMISSIONS, name = ""): Permission {
  // The table's type guarantees this format.
  const [operation, resource] = PERMISSIONS[api].split(" ") as [AclOperation, Permission["resource"]];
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

/** The advice to append to a message about a missing permission. */
export const grantAdvice = (right: Permission): string => `; an administrator can allow it with "${right.command}"`;

/** The error fields of a response. */
export interface Rejection {
  readonly errorCode: number;
  readonly errorMessage?: string | null;
}

/** The error fields of a response, or of a result from client/admin. */
type AnyRejection = Rejection | { readonly error: ErrorName; readonly message?: string | null };

/**
 * Builds a non-retriable error from an error response.
 * @param permissions the permissions that the request requires; the message suggests the one that was denied
 */
export function rejectionOf(what: string, rejection: AnyRejection, ...permissions: readonly Permission[]): UserError {
  const fault = faultOf(rejection, permissions);
  return new UserError(textOf(what, fault), fault);
}

/** Builds an error from an error response. The error is Retriable if its code is transient. */
export function errorOf(what: string, rejection: AnyRejection, ...permissions: readonly Permission[]): UserError {
  const fault = faultOf(rejection, permissions);
  // CORRUPT_MESSAGE is retriable for Kafka's producers, but a consumer would fetch the same batch forever.
  const isTransient = isRetriable(fault.error) && fault.error !== "CORRUPT_MESSAGE";
  return new (isTransient ? Retriable : UserError)(textOf(what, fault), fault);
}

function faultOf(rejection: AnyRejection, permissions: readonly Permission[]): RejectionFault {
  const [error, detail] =
    "errorCode" in rejection
      ? [errorName(rejection.errorCode), rejection.errorMessage]
      : [rejection.error, rejection.message];
  const right = permissions.find(({ resource }) => error === `${resource.toUpperCase()}_AUTHORIZATION_FAILED`) ?? null;
  return { code: "refused", error, detail: detail || null, right };
}

function textOf(what: string, { error, detail, right }: RejectionFault): string {
  return `${what}: ${error}${detail === null ? "" : `: ${detail}`}${right === null ? "" : grantAdvice(right)}`;
}
