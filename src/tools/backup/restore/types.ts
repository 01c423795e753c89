/** The options of a restore, and its plan for each topic. */
import type { Cut } from "./committed-batches.js";
import type { Older, Tail } from "./read-target-log.js";
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import type { Ask } from "../../common/prompts-and-progress.js";
import type { SchemaConsent } from "../../common/schemas-topic-deletion-guard.js";
import type { StoredTopic } from "../manifest.js";
import type { WantedParts } from "../include-exclude-options.js";

/** The command-line arguments that identify the store and the cluster. */
export interface LocationArguments {
  readonly store: readonly string[];
  readonly cluster: readonly string[];
}

export type LocatedRestoreOptions = RestoreOptions & { readonly locationArguments: LocationArguments };

export interface RestoreOptions extends WantedParts, SchemaConsent {
  readonly backup?: string | undefined;
  /** The id of the cluster whose backups are considered. Unlike `backup`, this does not allow a partial restore. */
  readonly cluster?: string | undefined;
  readonly untilMs?: number | undefined;
  readonly replicas?: number | undefined;
  /** Restores records even if their schema ids mean other schemas in this cluster. */
  readonly acceptSchemaConflicts?: boolean | undefined;
  readonly sameRetention?: boolean | undefined;
  readonly throttle?: number | undefined;
  readonly dryRun?: boolean | undefined;
  /** False starts the restore even if the data files exceed the free disk space. */
  readonly sizeCheck?: boolean | undefined;
  readonly locationArguments?: LocationArguments;
  /** Asks for confirmation before --replace deletes anything. */
  readonly ask?: Ask;
  readonly isStopped?: () => boolean;
}

/** Records that are omitted because they lie beyond the restored end offset, although they predate --until. */
export interface LeftOut {
  /**
   * A lower bound. After the first two files, a file is read only if the previous file had such records, or if one of
   * its batches entirely predates --until.
   */
  readonly records: number;
  readonly oldestMs: number;
}

export interface PlannedCut extends Cut {
  /** The first offset to restore. Earlier offsets are already restored, or not in the backup. */
  readonly from: number;
  readonly leftOut: LeftOut;
  /** The partition's current state, or null if it will be created. */
  readonly tail: Tail | null;
  /** Whether the partition has records from an older backup below this backup's log start offset. */
  readonly hasExpired: boolean;
  /** The age and size of the records that `hasExpired` refers to. */
  readonly older: Older | null;
  /** The number of the backup's records whose offsets a kept partition uses for transaction markers. */
  readonly displaced: number;
}

export interface TopicPlan {
  readonly stored: StoredTopic;
  /** The topic's name in the target cluster. */
  readonly name: string;
  readonly cuts: readonly PlannedCut[];
  /** Whether --until excludes all of the topic's backed-up records. */
  readonly isEmptied: boolean;
  /** The origin mark that identifies this backup and time. See batch-origin-marks.ts. */
  readonly origin: number;
  /**
   * - fill: the topic exists and is empty
   * - resume: an earlier run restored part of the topic, or restored an older backup
   * - keep: `kontiki tier restore` has brought the topic back
   */
  readonly action: "create" | "fill" | "resume" | "keep" | "replace";
  readonly existing: Uuid | null;
  /** The highest end offset in the topic that --replace deletes, or 0. */
  readonly replacedEnd: number;
  /** The reasons why the restore cannot resume, one for each affected partition. */
  readonly obstacles: readonly string[];
}
