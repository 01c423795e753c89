/**
 * AddRaftVoter, versions 0-1 (KIP-853): makes a node a voter once it has caught up.
 *
 *   v1  can respond before the change is committed (KIP-1186)
 *
 * Needs ALTER on the cluster.
 */
import { errorCode } from "../../../protocol/wire/errors.js";
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import { CLUSTER_DENIED } from "../shared-authorization-checks.js";
import { RESPONSE_MS, adminDeadline } from "../admin-handler-helpers.js";
import { handler } from "../api-handler-wrapper.js";
import { NO_QUORUM } from "../raft-only-api-list.js";

export const addRaftVoter = handler("AddRaftVoter", async (services, request, context) => {
  if (!context.may("alter", "cluster")) return { body: CLUSTER_DENIED };
  const { quorum } = services.coordination;
  if (quorum === null) return { body: NO_QUORUM };
  const { clusterId, voterId, voterDirectoryId, listeners } = request;
  const listener =
    listeners.find((one) => one.name.toUpperCase() === "CONTROLLER") ??
    (listeners.length === 1 ? listeners[0] : undefined);
  if (listener === undefined)
    return {
      body: {
        errorCode: errorCode("INVALID_REQUEST"),
        errorMessage: "one of the listeners must be named CONTROLLER: the other controllers connect to it",
      },
    };
  const withinMs = adminDeadline(request.timeoutMs);
  // The controller validates it.
  const voter = { id: voterId as NodeId, directoryId: voterDirectoryId, host: listener.host, port: listener.port };
  const whenCommitted = context.version === 0 || request.ackWhenCommitted;
  const { error, message } = await quorum.changeVoters(
    { kind: "add-voter", clusterId, voter, whenCommitted, withinMs },
    withinMs + RESPONSE_MS,
  );
  return { body: { errorCode: errorCode(error ?? "NONE"), errorMessage: message } };
});
