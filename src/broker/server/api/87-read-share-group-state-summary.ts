/**
 * ReadShareGroupStateSummary, versions 0-1: the start offsets of share partitions. It does not fence leaders (KIP-932).
 *
 *   v1  the number of completed records, for the lag (KIP-1226)
 *
 * Needs CLUSTER_ACTION on the cluster, or the session token of another broker.
 */
import { givenUpToWire } from "../../../protocol/wire/internal/undeliverable-share-record-counts.js";
import { handler } from "../api-handler-wrapper.js";
import { serveShareState } from "./share-coordinator-handler-helpers.js";

export const readShareGroupStateSummary = handler("ReadShareGroupStateSummary", (services, request, context) =>
  serveShareState(services, request, context, {
    request: () => ({ kind: "summary" }),
    result: ({ stateEpoch, leaderEpoch, startOffset, deliveryCompleteCount, givenUp }) => ({
      stateEpoch,
      leaderEpoch,
      startOffset: BigInt(startOffset),
      deliveryCompleteCount,
      givenUp: givenUpToWire(givenUp),
    }),
  }),
);
