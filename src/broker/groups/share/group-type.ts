/**
 * Plugs share groups into the group coordinator. They commit no offsets, because share coordinators store their
 * progress.
 */
import type { ModernKind } from "../modern/group-type.js";
import { removalOf, replay, type Change } from "./change.js";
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
