/** The interface between a coordinator shard and the drivers of consumer, share and streams groups. */
import type { MetadataImage } from "../../../controller/metadata/image-interfaces.js";
import type { Deadlines } from "../../shards/deadline-timer-heap.js";
import type { World } from "../../../platform/world/side-effects-interface.js";
import type { GroupEntry, GroupStore } from "../group-store.js";
import type { GroupWatch } from "../history/rebalance-recorder.js";
import type { Postponement } from "../clock-skip-member-deadlines.js";
import type { SettingsReader } from "../../../controller/metadata/broker-settings.js";
import type { GroupWriter } from "./group-record-writer.js";

/** Looks up broker settings by their Kafka names. */
export type GroupSettings = SettingsReader<"number" | "text">;

export interface DriverParts {
  readonly world: World;
  readonly store: GroupStore;
  readonly writer: GroupWriter;
  readonly watch: GroupWatch;
  /** Timers on the session clock. */
  readonly deadlines: Deadlines;
  readonly image: () => MetadataImage;
  readonly settings: GroupSettings;
}

/** Handles the timers and requests of one group type. It is called only with groups of that type. */
export interface ModernDriver {
  /** Starts the members' sessions after this broker has become the group's coordinator. */
  onLoaded(entry: GroupEntry): void;
  postpone(entry: GroupEntry, postponement: Postponement): void;
}
