/**
 * InitializeShareGroupState, version 0: a group coordinator resets the state of share partitions (KIP-932).
 *
 * Needs CLUSTER_ACTION on the cluster, or the session token of another broker. Unlike in Kafka, a request with the
 * stored state epoch is treated as a retry and changes nothing.
 */
import { handler } from "../api-handler-wrapper.js";
import { serveShareState } from "./share-coordinator-handler-helpers.js";

export const initializeShareGroupState = handler("InitializeShareGroupState", (services, request, context) =>
  serveShareState(services, request, context, {
    request: ({ stateEpoch, startOffset }) => ({
      kind: "initialize",
      state: { stateEpoch, startOffset: Number(startOffset) },
    }),
    result: () => ({}),
  }),
);
