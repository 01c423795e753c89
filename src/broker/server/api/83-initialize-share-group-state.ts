/**
 * InitializeShareGroupState, version 0: a group coordinator replaces the state of share partitions by an empty one (KIP-932).
 *
 * Needs CLUSTER_ACTION on the cluster, or the session token of another broker. Unlike in Kafka, the stored state epoch changes nothing: the request is a retry.
 */
import { handler } from "../handler.js";
import { serveShareState } from "./share-state.js";

export const initializeShareGroupState = handler("InitializeShareGroupState", (services, request, context) =>
  serveShareState(services, request, context, {
    request: ({ stateEpoch, startOffset }) => ({
      kind: "initialize",
      state: { stateEpoch, startOffset: Number(startOffset) },
    }),
    result: () => ({}),
  }),
);
