/**
 * A fault injector implements one kind of fault. A fault's nodes, times and parameters are drawn in advance, and
 * injecting it returns the observed effect.
 */
import type { SeededRandom } from "../../../../src/testing/sim-host/seeded-random.js";
import type { DamageTracker } from "../damage-tracker.js";
import type { Cluster } from "../cluster.js";
import type { Need } from "../machine.js";

/** One fault of a schedule. */
export interface Fault {
  readonly kind: string;
  /** The earliest start time. The fault starts later if another fault still occupies its nodes. */
  readonly atMs: number;
  readonly forMs: number;
  readonly nodes: readonly number[];
  readonly with: { readonly [name: string]: number | string | boolean };
}

/** A serial queue of faults. Faults in different queues run concurrently, on different nodes. */
export type Lane = "machines" | "links" | "damage" | "bucket";

export interface Scene {
  readonly cluster: Cluster;
  readonly damage: DamageTracker;
}

export interface FaultInjector {
  readonly name: string;
  readonly lane: Lane;
  readonly needs: readonly Need[];
  /** The fault destroys durable data, so the previous such fault must be repaired first. */
  readonly damages?: boolean;
  /** The fault may cause a node to exit. */
  readonly fells?: boolean;
  readonly forMs: readonly [least: number, most: number];
  /** The typical time from the end of the fault until its nodes serve again. */
  readonly afterMs: number;
  readonly nodes: (draws: SeededRandom, ids: readonly number[]) => readonly number[];
  readonly with?: (draws: SeededRandom) => Fault["with"];
  /** Injects the fault and then reverts it. @returns the observed effect. @throws NoEffect */
  readonly inject: (scene: Scene, fault: Fault) => Promise<string>;
}

/** The fault had no effect, or could not be injected. */
export class NoEffect extends Error {
  override readonly name = "NoEffect";
}

export const one = (draws: SeededRandom, ids: readonly number[]) => [draws.pick(ids)];
export const two = (draws: SeededRandom, ids: readonly number[]) => draws.shuffled(ids).slice(0, 2);
export const all = (draws: SeededRandom, ids: readonly number[]) => draws.shuffled(ids);
