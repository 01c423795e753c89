/** The options and the result of a takeover. */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { OnProgress, TakeoverReport, Values } from "../types.js";

export interface TakeoverOptions {
  /** Dead nodes to exclude. The coordinator's list applies, and other nodes use theirs only to find the coordinator. */
  readonly without: readonly NodeId[];
  /** The names of accepted data losses (data-loss-acceptance.ts). The lists of all nodes are merged. */
  readonly acceptLoss?: readonly string[];
  /** Kontiki's version, which all nodes must share. */
  readonly build: string;
  /** The node's explicit settings, after applying `TakeoverSetup.overlay`. */
  readonly nodeSettings: Values;
  /** Makes `world.rpc` listen on the controller listener. Called once, by a coordinator that needs other nodes. */
  readonly listen?: () => Promise<void>;
  readonly onProgress?: OnProgress;
  /** Receives a description of what the takeover is waiting for, whenever that changes. */
  readonly onWaiting?: (text: string) => void;
}

export interface TakeoverOutcome {
  /**
   * - joined: the cluster was already running Kontiki, and this node was empty or excluded
   * - nothing: the directories belong to a Kontiki node that was not created by a takeover
   */
  readonly did: "taken-over" | "already" | "joined" | "nothing";
  readonly report: TakeoverReport | null;
  readonly notes: readonly string[];
}
