/**
 * RemoveRaftVoter, version 0 (KIP-853). The node stays an observer until AddRaftVoter makes it a voter again.
 *
 * Needs ALTER on the cluster.
 */
import { errorCode } from "../../../protocol/wire/errors.js";
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import { CLUSTER_DENIED } from "../shared-authorization-checks.js";
import { RESPONSE_MS } from "../admin-handler-helpers.js";
import { handler } from "../api-handler-wrapper.js";
import { NO_QUORUM } from "../raft-only-api-list.js";

const WITHIN_MS = 10_000; // the request has no timeout of its own

export const removeRaftVoter = handler("RemoveRaftVoter", async (services, request, context) => {
  if (!context.may("alter", "cluster")) return { body: CLUSTER_DENIED };
  const { quorum } = services.coordination;
  if (quorum === null) return { body: NO_QUORUM };
  const { clusterId, voterId, voterDirectoryId } = request;
  const voter = { id: voterId as NodeId, directoryId: voterDirectoryId }; // the controller validates it
  const { error, message } = await quorum.changeVoters(
    { kind: "remove-voter", clusterId, voter, withinMs: WITHIN_MS },
    WITHIN_MS + RESPONSE_MS,
  );
  return { body: { errorCode: errorCode(error ?? "NONE"), errorMessage: message } };
});
