/** The interface between a coordinator shard and the drivers of consumer, share and streams groups. */
import type { MetadataImage } from "../../../controller/metadata/image-interfaces.js";
import type { DeadlineHeap } from "../../shards/deadline-heap.js";
import type { World } from "../../../platform/world/world.js";
import type { GroupEntry, GroupStore } from "../group-store.js";
import type { RebalanceRecorder } from "../history/rebalance-recorder.js";
import type { Postponement } from "../clock-skip-member-deadlines.js";
import type { SettingsReader } from "../../../controller/metadata/broker-settings.js";
import type { GroupRecordWriter } from "./group-record-writer.js";

/** Looks up broker settings by their Kafka names. */
export type GroupSettings = SettingsReader<"number" | "text">;

export interface DriverParts {
  readonly world: World;
  readonly store: GroupStore;
  readonly writer: GroupRecordWriter;
  readonly watch: RebalanceRecorder;
  /** Timers on the session clock. */
  readonly deadlines: DeadlineHeap;
  readonly image: () => MetadataImage;
  readonly settings: GroupSettings;
}

/** Handles the timers and requests of one group type. It is called only with groups of that type. */
export interface ModernDriver {
  /** Starts the members' sessions after this broker has become the group's coordinator. */
  onLoaded(entry: GroupEntry): void;
  postpone(entry: GroupEntry, postponement: Postponement): void;
}
