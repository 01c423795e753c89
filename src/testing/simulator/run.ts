/** What the parts of a run share. The run itself is in run-plan.ts. */
import { isError } from "../../platform/base/realm.js";
import type { SimCluster } from "./cluster/cluster.js";
import type { Excuse } from "./excuses.js";
import type { Plan } from "./plan/plan.js";
import type { Simulation } from "../sim-host/simulation.js";
import type { CoveragePoint } from "./coverage/points.js";

/** A broken invariant or oracle rule. */
export interface Violation {
  /** Its `name` in invariants/ or oracle/, for instance "election-safety". */
  readonly rule: string;
  readonly atMs: number;
  readonly text: string;
}

/** The run, as its parts see it. */
export interface Run {
  readonly sim: Simulation;
  readonly cluster: SimCluster;
  readonly plan: Plan;
  /** The first one ends the run. */
  violate(rule: string, text: string): void;
  /** Records that a coverage point was reached. */
  cover(point: CoveragePoint): void;
  /** Whether durable data of this node was wiped or corrupted and is not repaired yet. See faults/damage-tracker.ts. */
  isDamaged(node: number): boolean;
  /** Counts that a checker makes an exception for a node or a partition. */
  readonly excuse?: (excuse: Excuse, subject: number | string) => void;
  readonly removals: Removals;
  /** Partitions, as `topic-index`, that had an unclean election which the plan explains: acknowledged records may be lost. */
  readonly uncleanlyLed: Set<string>;
  /** The highest log start that any leader had, by `topic-index`. */
  readonly highestStarts: Map<string, number>;
}

/** Voters that clients remove from the quorum. Together with damaged nodes they must leave a majority. See faults/damage-tracker.ts. */
export interface Removals {
  /** Called before the removal is requested. @returns whether the others are enough now */
  begin(node: number): boolean;
  /** The node is a voter again, and no removal is pending. */
  end(node: number): void;
}

export type Phase = "faults" | "core" | "healed" | "over";

/** What became of the clients' requests, and how many records were acknowledged, by acks. */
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
  /** Whether two of them overlapped. */
  readonly overlapped: boolean;
  readonly sometimes: { readonly [point: string]: number };
  /** Nodes or partitions for which checkers made an exception, by reason (excuses.ts). */
  readonly excuses?: { readonly [excuse: string]: number };
  /** The last lines of each node; empty without `text`. */
  readonly lines: readonly string[];
}

/** An error with its stack, as the text of a violation. */
export function textOf(error: unknown): string {
  return isError(error) ? (error.stack ?? error.message) : String(error);
}
