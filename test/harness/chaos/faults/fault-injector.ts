/** A fault injector does the faults of one kind. Their nodes, times and details are drawn beforehand; injecting it tells what was seen of it. */
import type { SeededRandom } from "../../../../src/testing/sim-host/seeded-random.js";
import type { DamageTracker } from "../damage-tracker.js";
import type { Cluster } from "../cluster.js";
import type { Need } from "../machine.js";

/** One fault of a schedule. */
export interface Fault {
  readonly kind: string;
  /** Not before then; later if its nodes are still busy with another. */
  readonly atMs: number;
  readonly forMs: number;
  readonly nodes: readonly number[];
  readonly with: { readonly [name: string]: number | string | boolean };
}

/** Faults of one lane come one after another, those of different lanes at the same time, on different nodes. */
export type Lane = "machines" | "links" | "damage" | "bucket";

export interface Scene {
  readonly cluster: Cluster;
  readonly damage: DamageTracker;
}

export interface FaultInjector {
  readonly name: string;
  readonly lane: Lane;
  readonly needs: readonly Need[];
  /** It takes from a disk what was durable, so the one before must be repaired. */
  readonly damages?: boolean;
  /** A node may end by itself of it. */
  readonly fells?: boolean;
  readonly forMs: readonly [least: number, most: number];
  /** What usually passes after that until its nodes serve again. */
  readonly afterMs: number;
  readonly nodes: (draws: SeededRandom, ids: readonly number[]) => readonly number[];
  readonly with?: (draws: SeededRandom) => Fault["with"];
  /** Injects it and puts all back. @returns what was seen of it. @throws NoEffect */
  readonly inject: (scene: Scene, fault: Fault) => Promise<string>;
}

/** The fault was injected, or could not be, and nothing came of it. */
export class NoEffect extends Error {
  override readonly name = "NoEffect";
}

export const one = (draws: SeededRandom, ids: readonly number[]) => [draws.pick(ids)];
export const two = (draws: SeededRandom, ids: readonly number[]) => draws.shuffled(ids).slice(0, 2);
export const all = (draws: SeededRandom, ids: readonly number[]) => draws.shuffled(ids);
