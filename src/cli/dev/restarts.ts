/** Whether and when `kontiki dev` starts a process again that has exited. */

/** A process that runs for this long after it was ready has recovered. */
export const STABLE_MS = 10_000;
/** Restarts in a row that may fail. The delay doubles with each. */
export const RESTARTS_MAX = 3;
const DELAY_MAX_MS = 24 * 3_600_000;

export interface Exit {
  /** Null after a signal. */
  readonly code: number | null;
  /** Null if it never became ready. */
  readonly readyForMs: number | null;
  /** Automatic restarts since it last recovered or was revived. */
  readonly restarts: number;
}

export type Restart =
  | { readonly kind: "later"; readonly delayMs: number; readonly restarts: number }
  | { readonly kind: "stopped" | "off" | "given-up" };

/** @param afterMs --restart-after; null: never */
export function planRestart({ code, readyForMs, restarts }: Exit, afterMs: number | null): Restart {
  if (code === 0) return { kind: "stopped" }; // on request, perhaps to work on its disk
  if (afterMs === null) return { kind: "off" };
  const failed = readyForMs !== null && readyForMs >= STABLE_MS ? 0 : restarts;
  if (failed >= RESTARTS_MAX) return { kind: "given-up" };
  return { kind: "later", delayMs: Math.min(afterMs * 2 ** failed, DELAY_MAX_MS), restarts: failed + 1 };
}

/** @param revive the command that starts it at once */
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
