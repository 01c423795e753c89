/** Streams groups, as the shared parts of the coordinator see them. */
import type { ModernKind } from "../modern/kind.js";
import { removalOf, replay, type Change } from "./change.js";
import { STREAMS_OFFSETS } from "./commit.js";
import { isBlank, newStreamsGroup, stateOf, type StreamsGroup } from "./group.js";
import { changeOf, recordOf } from "./records.js";

export const STREAMS_KIND: ModernKind<StreamsGroup, Change> = {
  protocolType: "streams",
  yieldsToClassic: true,
  offsets: STREAMS_OFFSETS,
  create: newStreamsGroup,
  isBlank,
  stateOf,
  replay,
  recordOf,
  changeOf,
  removalOf,
};
