/** What a restore is asked for, and what it plans for each topic. */
import type { Cut } from "./committed.js";
import type { Older, Tail } from "./target.js";
import type { Uuid } from "../../../platform/base/ids.js";
import type { Ask } from "../../common/operator.js";
import type { SchemaConsent } from "../../common/schema-loss.js";
import type { StoredTopic } from "../manifest.js";
import type { WantedParts } from "../parts.js";

/** The options, as words, that name the store and the cluster. */
export interface Places {
  readonly store: readonly string[];
  readonly cluster: readonly string[];
}

export type Placed = RestoreOptions & { readonly places: Places };

export interface RestoreOptions extends WantedParts, SchemaConsent {
  readonly backup?: string | undefined;
  /** The id of the cluster whose backups count. Unlike `backup`, it accepts no shortfall. */
  readonly cluster?: string | undefined;
  readonly untilMs?: number | undefined;
  readonly replicas?: number | undefined;
  /** Restores records even if their schema ids mean other schemas in this cluster. */
  readonly acceptSchemaConflicts?: boolean | undefined;
  readonly sameRetention?: boolean | undefined;
  readonly throttle?: number | undefined;
  readonly dryRun?: boolean | undefined;
  /** False: it begins although the size of the files does not fit. */
  readonly sizeCheck?: boolean | undefined;
  readonly places?: Places;
  /** Before --replace deletes anything. */
  readonly ask?: Ask;
  readonly isStopped?: () => boolean;
}

/** Records beyond a cut that are dated before its time. */
export interface LeftOut {
  /** At least: beyond the first two, a file is only read if the one before it had some, or a whole batch of it is that old. */
  readonly records: number;
  readonly oldestMs: number;
}

export interface PlannedCut extends Cut {
  /** All below it is restored already, or not in the backup. */
  readonly from: number;
  readonly leftOut: LeftOut;
  /** What the partition has now; null: it is going to be created. */
  readonly tail: Tail | null;
  /** It has records of an older backup below the start of this one's log. */
  readonly hasExpired: boolean;
  /** Those records. */
  readonly older: Older | null;
}

export interface TopicPlan {
  readonly stored: StoredTopic;
  /** In the target. */
  readonly name: string;
  readonly cuts: readonly PlannedCut[];
  /** By --until it gets no record, though the backup has some. */
  readonly isEmptied: boolean;
  /** The mark that stands for this backup and time; see marks.ts. */
  readonly origin: number;
  /** fill: it exists without records. resume: an earlier run has begun it, or has restored an older backup. */
  readonly action: "create" | "fill" | "resume" | "replace";
  readonly existing: Uuid | null;
  /** Why the restore cannot go on in a partition. */
  readonly obstacles: readonly string[];
}
