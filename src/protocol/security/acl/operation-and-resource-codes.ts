/** Kafka's operations and resource types, by name and by code on the wire. */

export type Operation =
  | "read"
  | "write"
  | "create"
  | "delete"
  | "alter"
  | "describe"
  | "cluster-action"
  | "describe-configs"
  | "alter-configs"
  | "idempotent-write";

export type ResourceType = "topic" | "group" | "cluster" | "transactional-id";

/** Kafka's name for the only resource of type "cluster". */
export const CLUSTER = "kafka-cluster";

/** ACLs may also specify All, or the operations of delegation tokens, which Kontiki does not support. */
export type AclOperation = Operation | "all" | "create-tokens" | "describe-tokens";
export type AclResourceType = ResourceType | "delegation-token" | "user";

export const OPERATION_CODES: { readonly [operation in AclOperation]: number } = {
  all: 2,
  read: 3,
  write: 4,
  create: 5,
  delete: 6,
  alter: 7,
  describe: 8,
  "cluster-action": 9,
  "describe-configs": 10,
  "alter-configs": 11,
  "idempotent-write": 12,
  "create-tokens": 13,
  "describe-tokens": 14,
};

export const RESOURCE_CODES: { readonly [type in AclResourceType]: number } = {
  topic: 2,
  group: 3,
  cluster: 4,
  "transactional-id": 5,
  "delegation-token": 6,
  user: 7,
};

/** The valid operations for each resource type. An ACL for any other operation would have no effect. */
export const OPERATIONS: { readonly [type in AclResourceType]?: readonly AclOperation[] } = {
  topic: ["read", "write", "create", "delete", "alter", "describe", "describe-configs", "alter-configs", "all"],
  group: ["read", "delete", "describe", "describe-configs", "alter-configs", "all"],
  cluster: [
    ...(["create", "alter", "describe", "cluster-action"] as const),
    ...(["describe-configs", "alter-configs", "idempotent-write", "all"] as const),
  ],
  "transactional-id": ["write", "describe", "all"],
};
