/**
 * FindCoordinator, versions 0-6: finds the broker that coordinates a group, a transactional id or a share partition.
 *
 *   v1  transactional ids (KIP-98), and an error message
 *   v4  several keys (KIP-699)
 *   v6  share partitions, as `groupId:topicId:partition` (KIP-932)
 *
 * Needs DESCRIBE on the group or the transactional id. Share partitions need CLUSTER_ACTION on the cluster.
 */
import { coordinatorUnknown, type CoordinatorLocation } from "../../shards/find-coordinator.js";
import { errorCode, type ErrorName } from "../../../protocol/wire/errors.js";
import { parseKey } from "../../share/state/share-state.js";
import { DENIED } from "../shared-authorization-checks.js";
import { asDialled } from "../per-client-advertised-host.js";
import { handler } from "../api-handler-wrapper.js";
import type { RequestContext } from "../request-context.js";
import type { BrokerServices } from "../api-handler-dependencies.js";
import type { AllowedError } from "./transaction-errors.js";

const GROUP = 0;
const TRANSACTION = 1;
const SHARE = 2;
const SHARE_SINCE = 6;

export const findCoordinator = handler("FindCoordinator", (services, request, context) => {
  const find = (key: string) => {
    const { error, message, ...coordinator } = findGroupCoordinator(services, context, request.keyType, key);
    const shown = asDialled(services.coordination.image, context.connection, coordinator);
    return { ...shown, errorCode: errorCode(error), errorMessage: message };
  };
  if (context.version < 4) return { body: find(request.key) };
  return { body: { coordinators: request.coordinatorKeys.map((key) => ({ key, ...find(key) })) } };
});

function findGroupCoordinator(
  services: BrokerServices,
  context: RequestContext,
  keyType: number,
  key: string,
): CoordinatorLocation<ErrorName> {
  switch (keyType) {
    case GROUP:
      if (!context.may("describe", "group", key)) return coordinatorUnknown(DENIED.group.error, DENIED.group.message);
      return services.groups.find(key, context.connection.listener);
    case TRANSACTION:
      return findTransactionCoordinator(services, context, key);
    case SHARE:
      return findShareCoordinator(services, context, key);
    default:
      return coordinatorUnknown("INVALID_REQUEST", `Unknown coordinator type ${keyType}.`);
  }
}

function findTransactionCoordinator(
  { transactions }: BrokerServices,
  context: RequestContext,
  key: string,
): CoordinatorLocation<AllowedError<"findCoordinator">> {
  if (!context.may("describe", "transactional-id", key))
    return coordinatorUnknown(DENIED["transactional-id"].error, DENIED["transactional-id"].message);
  return transactions.find(key, context.connection.listener);
}

function findShareCoordinator(
  { shareState }: BrokerServices,
  context: RequestContext,
  text: string,
): CoordinatorLocation<ErrorName> {
  if (context.version < SHARE_SINCE)
    return coordinatorUnknown(
      "INVALID_REQUEST",
      `Share coordinators require FindCoordinator version ${SHARE_SINCE} or later.`,
    );
  if (!context.may("cluster-action", "cluster"))
    return coordinatorUnknown(DENIED.cluster.error, DENIED.cluster.message);
  const key = parseKey(text);
  if (key === null)
    return coordinatorUnknown(
      "INVALID_REQUEST",
      "A share coordinator key must have the format groupId:topicId:partition.",
    );
  return shareState.find(key, context.connection.listener);
}
