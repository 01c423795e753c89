/** Decides whether and when `kontiki dev` restarts a process that has exited. */

/** A process that runs for this long after it was ready has recovered. */
export const STABLE_MS = 10_000;
/** The maximum number of consecutive failed restarts. The delay doubles after each. */
export const RESTARTS_MAX = 3;
const DELAY_MAX_MS = 24 * 3_600_000;

export interface Exit {
  /** The exit code, or null if a signal killed the process. */
  readonly code: number | null;
  /** How long the process was ready, or null if it never became ready. */
  readonly readyForMs: number | null;
  /** The number of automatic restarts since the process last recovered or was restarted manually. */
  readonly restarts: number;
}

export type Restart =
  | { readonly kind: "later"; readonly delayMs: number; readonly restarts: number }
  | { readonly kind: "stopped" | "off" | "given-up" };

/** @param afterMs --restart-after; null: never */
export function planRestart({ code, readyForMs, restarts }: Exit, afterMs: number | null): Restart {
  if (code === 0) return { kind: "stopped" }; // a deliberate shutdown, perhaps for work on the node's disk
  if (afterMs === null) return { kind: "off" };
  const failed = readyForMs !== null && readyForMs >= STABLE_MS ? 0 : restarts;
  if (failed >= RESTARTS_MAX) return { kind: "given-up" };
  return { kind: "later", delayMs: Math.min(afterMs * 2 ** failed, DELAY_MAX_MS), restarts: failed + 1 };
}

/** @param revive the command that restarts the process immediately */
export function restartText(restart: Restart, revive: string): string {
  switch (restart.kind) {
    case "later":
      return `restarting in ${restart.delayMs / 1_000} s, or immediately with "${revive}"`;
    case "stopped":
      return `it was stopped on request: restart it with "${revive}"`;
    case "off":
      return `restart it with "${revive}"`;
    case "given-up":
      return `not retrying after ${RESTARTS_MAX} failed restarts. Fix the errors logged above, then run "${revive}"`;
  }
}
