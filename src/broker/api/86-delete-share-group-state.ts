/**
 * DeleteShareGroupState, version 0: a group coordinator deletes the state of share partitions (KIP-932).
 *
 * Needs CLUSTER_ACTION on the cluster, or the session token of another broker.
 */
import { handler } from "../handler.js";
import { serveShareState } from "./share-state.js";

export const deleteShareGroupState = handler("DeleteShareGroupState", (services, request, context) =>
  serveShareState(services, request, context, { request: () => ({ kind: "delete" }), result: () => ({}) }),
);
