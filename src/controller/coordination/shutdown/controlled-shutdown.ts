/** Controlled shutdown: a node leaves the cluster once the others can do without it, and reports its progress. */
import type { ShutdownRequest } from "./shutdown-request.js";

export type ControlledShutdown = Pick<ShutdownRequest, "standing" | "leave" | "stay" | "ask">;

export type StopPhase =
  /** Serves, and wants to go on. */
  | "stays"
  /** Serves, and waits until it may go. */
  | "asks"
  /** Others take over what it leads. */
  | "moves"
  /** The process can end: no partition and no quorum depends on it. */
  | "safe";

export interface StopStanding {
  readonly phase: StopPhase;
  /** What it waits for, in sentences. */
  readonly waits: readonly string[];
  /** What the stop breaks although waiting might have helped: its time to wait was over. */
  readonly broke: readonly string[];
  /** What its stop breaks in any case, until it is back. */
  readonly costs: readonly string[];
}

export interface Patience {
  /** How long the node waits for permission to stop; then it stops all the same. */
  readonly waitMs: number;
  /** How long others may take to take over after that. */
  readonly moveMs: number;
}

/** Enough for others to take over even under load; a stopping node does not wait for them any longer. */
export const MOVE_MS = 5_000;

export const STAYS: StopStanding = { phase: "stays", waits: [], broke: [], costs: [] };
