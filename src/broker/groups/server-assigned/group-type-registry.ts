/** The registry of group types with server-side assignment: consumer, share and streams. */
import type { ConsumerGroup } from "../consumer/group.js";
import { CONSUMER_KIND } from "../consumer/coordinator-plugin.js";
import type { ShareGroup } from "../share/group.js";
import { SHARE_KIND } from "../share/coordinator-plugin.js";
import type { StreamsGroup } from "../streams/group.js";
import { STREAMS_KIND } from "../streams/coordinator-plugin.js";
import type { KeyedChange, ModernKind } from "./group-type-interface.js";

export type ModernGroup = ConsumerGroup | ShareGroup | StreamsGroup;

export type ModernKindName = ModernGroup["kind"];

/** Each entry receives only groups and changes of its own type, because callers look it up by the type's name. */
export const MODERN_KINDS: { readonly [name in ModernKindName]: ModernKind<ModernGroup, KeyedChange> } = {
  consumer: CONSUMER_KIND,
  share: SHARE_KIND,
  streams: STREAMS_KIND,
};

export const MODERN_KIND_NAMES = Object.keys(MODERN_KINDS) as readonly ModernKindName[];
