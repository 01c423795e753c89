/** Access checks that several APIs share, and the errors for denied requests. */
import type { ConfigType } from "../../controller/metadata/image-interfaces.js";
import { errorFields } from "../../protocol/wire/errors.js";
import { OPERATION_CODES } from "../../protocol/security/acl/operation-and-resource-codes.js";
import { CLUSTER, type Operation } from "./authorizer.js";
import type { RequestContext } from "./request-context.js";

/**
 * Authorizes access to a resource's settings, and returns null if allowed. Broker and client metrics settings require
 * permissions on the cluster.
 */
export function configDenial(
  context: RequestContext,
  operation: "describe-configs" | "alter-configs",
  type: ConfigType,
  name: string,
): Denial | null {
  const resource = type === "topic" || type === "group" ? type : "cluster";
  return context.may(operation, resource, resource === "cluster" ? CLUSTER : name) ? null : DENIED[resource];
}

/** Kafka's error and message for each type of resource. */
export const DENIED = {
  topic: { error: "TOPIC_AUTHORIZATION_FAILED", message: "Topic authorization failed." },
  group: { error: "GROUP_AUTHORIZATION_FAILED", message: "Group authorization failed." },
  "transactional-id": {
    error: "TRANSACTIONAL_ID_AUTHORIZATION_FAILED",
    message: "Transactional Id authorization failed.",
  },
  cluster: { error: "CLUSTER_AUTHORIZATION_FAILED", message: "Cluster authorization failed." },
} as const;
export type Denial = (typeof DENIED)[keyof typeof DENIED];

/** The body of a response that denies the whole request, for APIs with these two fields. */
export const CLUSTER_DENIED = errorFields(DENIED.cluster);

/** The response to requests about ACLs if there is no authorizer. */
export const NO_AUTHORIZER = errorFields({ error: "SECURITY_DISABLED", message: "No Authorizer is configured." });

/** The operations on each type of resource. */
const OPERATIONS_ON = {
  topic: ["read", "write", "create", "delete", "alter", "describe", "describe-configs", "alter-configs"],
  group: ["read", "delete", "describe", "describe-configs", "alter-configs"],
  cluster: ["create", "alter", "describe", "cluster-action", "describe-configs", "alter-configs", "idempotent-write"],
} as const satisfies { readonly [type: string]: readonly Operation[] };

/** The client's authorized operations on a resource, with bit n for operation n (KIP-430). */
export function authorizedOperations(context: RequestContext, type: keyof typeof OPERATIONS_ON, name: string): number {
  let bits = 0;
  for (const operation of OPERATIONS_ON[type])
    if (context.could(operation, type, name)) bits |= 1 << OPERATION_CODES[operation];
  return bits;
}

/** The client's authorized operations on the cluster. Empty without DESCRIBE. */
export function authorizedOnCluster(context: RequestContext): number {
  return context.could("describe", "cluster") ? authorizedOperations(context, "cluster", CLUSTER) : 0;
}
