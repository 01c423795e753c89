/**
 * WriteShareGroupState, versions 0-1: a partition's leader stores changes to its share partitions (KIP-932).
 *
 *   v1  the number of completed records, for the lag (KIP-1226)
 *
 * Needs CLUSTER_ACTION on the cluster, or the session token of another broker.
 */
import { givenUpFromWire } from "../../../protocol/wire/internal/undeliverable-share-record-counts.js";
import { batchFromWire } from "../../share/state/state-records.js";
import { handler } from "../api-handler-wrapper.js";
import { serveShareState } from "./share-coordinator-handler-helpers.js";

export const writeShareGroupState = handler("WriteShareGroupState", (services, request, context) =>
  serveShareState(services, request, context, {
    request: ({ stateEpoch, leaderEpoch, startOffset, deliveryCompleteCount, stateBatches, givenUp }) => ({
      kind: "write",
      write: {
        stateEpoch,
        leaderEpoch,
        startOffset: Number(startOffset),
        deliveryCompleteCount,
        stateBatches: stateBatches.map(batchFromWire),
        givenUp: givenUpFromWire(givenUp),
      },
    }),
    result: () => ({}),
  }),
);
