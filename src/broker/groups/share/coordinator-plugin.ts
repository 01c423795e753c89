/**
 * Plugs share groups into the group coordinator. They commit no offsets, because share coordinators store their
 * progress.
 */
import type { ModernKind } from "../server-assigned/group-type-interface.js";
import { removalOf, replay, type Change } from "./replayable-state-changes.js";
import { bytesOf, isBlank, newShareGroup, stateOf, type ShareGroup } from "./group.js";
import { changeOf, recordOf } from "./records.js";

export const SHARE_KIND: ModernKind<ShareGroup, Change> = {
  protocolType: "share",
  yieldsToClassic: false,
  offsets: null,
  create: newShareGroup,
  isBlank,
  bytesOf,
  stateOf,
  replay,
  recordOf,
  changeOf,
  removalOf,
};
