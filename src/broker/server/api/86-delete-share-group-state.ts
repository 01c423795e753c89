/**
 * DeleteShareGroupState, version 0: a group coordinator deletes the state of share partitions (KIP-932).
 *
 * Needs CLUSTER_ACTION on the cluster, or the session token of another broker. Kontiki's brokers send a state epoch, so
 * that a delayed request cannot delete newer state.
 */
import { handler } from "../api-handler-wrapper.js";
import { serveShareState } from "./share-coordinator-handler-helpers.js";

export const deleteShareGroupState = handler("DeleteShareGroupState", (services, request, context) =>
  serveShareState(services, request, context, {
    request: ({ stateEpoch }) => ({ kind: "delete", stateEpoch }),
    result: () => ({}),
  }),
);
