/**
 * ReadShareGroupState, version 0: a partition's leader reads the state of its share partitions, and fences earlier
 * leaders (KIP-932).
 *
 * Needs CLUSTER_ACTION on the cluster, or the session token of another broker.
 */
import { givenUpToWire } from "../../../protocol/wire/internal/undeliverable-share-record-counts.js";
import { batchToWire } from "../../share/state/state-records.js";
import { handler } from "../api-handler-wrapper.js";
import { serveShareState } from "./share-coordinator-handler-helpers.js";

export const readShareGroupState = handler("ReadShareGroupState", (services, request, context) =>
  serveShareState(services, request, context, {
    request: ({ leaderEpoch }) => ({ kind: "read", leaderEpoch }),
    result: ({ stateEpoch, startOffset, stateBatches, givenUp }) => ({
      stateEpoch,
      startOffset: BigInt(startOffset),
      stateBatches: stateBatches.map(batchToWire),
      givenUp: givenUpToWire(givenUp),
    }),
  }),
);
