/** Types that the components of a run share. run-plan.ts executes the run. */
import { isError } from "../../platform/base/cross-realm-type-checks.js";
import type { PartitionImage } from "../../controller/metadata/image-interfaces.js";
import type { TopicTier } from "../../controller/metadata/tier-table.js";
import type { SimCluster } from "./cluster/cluster.js";
import type { Excuse } from "./invariant-exemptions.js";
import type { Plan } from "./plan/plan-schema.js";
import type { DamagedReplicas } from "./probes/damaged-replicas.js";
import type { EventListeners } from "./probes/event-listeners.js";
import type { SeededRandom } from "../sim-host/seeded-random.js";
import type { Simulation } from "../sim-host/simulation.js";
import type { CoveragePoint } from "./coverage/rare-scenario-list.js";

/** A broken invariant or oracle rule. */
export interface Violation {
  /** The `name` of the invariant or rule, such as "election-safety". */
  readonly rule: string;
  readonly atMs: number;
  readonly text: string;
}

/** The interface through which checkers, faults and clients access a run. */
export interface Run {
  readonly sim: Simulation;
  readonly cluster: SimCluster;
  readonly plan: Plan;
  /** Reports a violation. The first violation ends the run. */
  violate(rule: string, text: string): void;
  /** Records that a coverage point was reached. */
  cover(point: CoveragePoint): void;
  /**
   * Whether durable data of this node was wiped or corrupted and is not repaired yet. See
   * faults/corruption-tracker.ts.
   */
  isCorrupt(node: number): boolean;
  /** Whether the node is corrupt because it has started from an old copy of its disk. */
  hasOldCopy?(node: number): boolean;
  /** Whether the replicas on these nodes suffice to elect a leader. Set by the probes, if the run has any. */
  canElect?: (partition: PartitionImage, nodes: readonly number[]) => boolean;
  /** Whether the node has started from an old copy that includes its metadata log. */
  hasOldMetadataLog?(node: number): boolean;
  /** The single replicas whose files are damaged. Their nodes do not count as corrupt. */
  readonly damaged?: DamagedReplicas;
  /** The active faults that damage objects in the bucket. */
  readonly objectFaults?: Set<ObjectFault>;
  /** A spare cluster has restored a topic, and the command has reported success. */
  readonly onRestored?: EventListeners<Restored>;
  /** Records that a checker has exempted a node or a partition from a rule. */
  readonly excuse?: (excuse: Excuse, subject: number | string) => void;
  readonly removals: Removals;
  /** Partitions, as `topic-index`, that had an unclean election which the plan explains. */
  readonly uncleanlyLed: Set<string>;
  /** The partition states, as `topicId/index/partitionEpoch`, in which the operator has accepted a loss. */
  readonly givenUp?: ReadonlySet<string>;
  /** The committed records that may be lost, by `topicId/index`. See probes/allowed-losses.ts. */
  readonly losses: Map<string, AllowedLoss[]>;
  /** The highest log start that any leader had, by `topic-index`. */
  readonly highestStarts: Map<string, number>;
}

/** See probes/damaged-objects.ts. */
export interface ObjectFault {
  readonly effect: "object-lost" | "object-shortened";
  /** The fraction of uploads that it damages. */
  readonly share: number;
  readonly seeded: SeededRandom;
  readonly machines: readonly string[];
}

/** The start of the machine names of spare clusters. See faults/restore-rehearsal.ts. */
export const SPARE_MACHINE = "spare-";

/** Part of the keys of injected claims. */
export const FOREIGN_CLAIM = "/claims/ffffffff";

export interface Restored {
  /** What the source had committed before the command started. */
  readonly source: TopicTier;
  readonly partitions: readonly { readonly partition: number; readonly end: number }[];
}

/** The records from `from` to below `end` that leaders before `epoch` wrote. The range may be empty. */
export interface AllowedLoss {
  readonly topic: string;
  readonly from: number;
  /** Grows if a deposed leader commits more records. */
  end: number;
  readonly epoch: number;
}

/**
 * Tracks the voters that clients remove from the quorum. Removed and corrupt nodes together must remain a minority. See
 * faults/corruption-tracker.ts.
 */
export interface Removals {
  /** Called before a removal is requested. @returns whether the quorum can currently do without this node */
  begin(node: number): boolean;
  /** The node is a voter again, and no removal is pending. */
  end(node: number): void;
}

export type Phase = "faults" | "core" | "healed" | "over";

/** The number of client requests by outcome, and the number of acknowledged records by `acks` setting. */
export interface Counts {
  readonly requests: { ok: number; failed: number; unknown: number };
  readonly acknowledged: { none: number; leader: number; all: number };
}

export interface RunResult extends Counts {
  readonly seed: string;
  readonly violations: readonly Violation[];
  /** Planned length of the first phase. */
  readonly faultsMs: number;
  readonly virtualMs: number;
  readonly realMs: number;
  readonly events: number;
  readonly traceHash: string;
  readonly diskHash: string;
  /** Faults that took effect, by kind. */
  readonly bites: { readonly [kind: string]: number };
  /** Whether two faults that took effect overlapped. */
  readonly overlapped: boolean;
  readonly sometimes: { readonly [point: string]: number };
  /** The number of nodes or partitions that checkers exempted, by reason (invariant-exemptions.ts). */
  readonly excuses?: { readonly [excuse: string]: number };
  /** The last lines of each node; empty without `text`. */
  readonly lines: readonly string[];
}

/** An error with its stack, as the text of a violation. */
export function textOf(error: unknown): string {
  return isError(error) ? (error.stack ?? error.message) : String(error);
}
