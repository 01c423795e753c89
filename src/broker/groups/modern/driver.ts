/** What the shard of a partition needs of the driver of a modern kind, and what it gives to it. */
import type { MetadataImage } from "../../../controller/metadata/image.js";
import type { Deadlines } from "../../shards/deadlines.js";
import type { World } from "../../../platform/world/world.js";
import type { GroupEntry, GroupStore } from "../group-store.js";
import type { GroupWatch } from "../history/watch.js";
import type { Postponement } from "../postpone.js";
import type { GroupWriter } from "./writer.js";

/** By Kafka's names. */
export interface GroupSettings {
  number(name: string): number;
  text(name: string): string | null;
}

export interface DriverParts {
  readonly world: World;
  readonly store: GroupStore;
  readonly writer: GroupWriter;
  readonly watch: GroupWatch;
  /** On the clock of sessions. */
  readonly deadlines: Deadlines;
  readonly image: () => MetadataImage;
  readonly settings: GroupSettings;
}

/** It is called only for groups of its kind. */
export interface ModernDriver {
  /** This broker has become the group's coordinator: sessions begin. */
  onLoaded(entry: GroupEntry): void;
  postpone(entry: GroupEntry, postponement: Postponement): void;
}
