/** What the caller of a takeover gives beside the node's setup, and what it gets back. */
import type { NodeId } from "../../../platform/base/ids.js";
import type { OnProgress, TakeoverReport, Values } from "../types.js";

export interface TakeoverOptions {
  /** Dead nodes, for which nobody waits. The founder's list counts; others need it only to know the founder. */
  readonly without: readonly NodeId[];
  /** Names of losses (losses.ts). The lists of all nodes count. */
  readonly acceptLoss?: readonly string[];
  /** Kontiki's version, which all nodes must share. */
  readonly build: string;
  /** As they are given, after the overlay. */
  readonly nodeSettings: Values;
  /** Makes `world.rpc` listen at the controller's listener. Only a founder that needs other nodes calls it, once. */
  readonly listen?: () => Promise<void>;
  readonly onProgress?: OnProgress;
  /** Gets a sentence that names who is awaited, whenever that changes. */
  readonly onWaiting?: (text: string) => void;
}

export interface TakeoverOutcome {
  /**
   * "joined": the cluster runs as Kontiki already, and this node was empty or left out.
   * "nothing": its folders are those of a node of Kontiki that was not taken over.
   */
  readonly did: "taken-over" | "already" | "joined" | "nothing";
  readonly report: TakeoverReport | null;
  readonly notes: readonly string[];
}
