/**
 * Liveness of a thread's event loop. It keeps responding while logs are recovered for hours, or without a quorum; a thread that does not respond for a minute is stuck, and only
 * a restart helps. The main thread is alive if it responds to the probe at all.
 */
import { deadline, uptimeMs } from "../platform/host/process/process.js";
import type { RoleThread } from "../platform/host/threads/thread.js";

/** Shorter than the default timeout of probes, a second. */
const PATIENCE_MS = 500;
export const STUCK_MS = 60_000;

export class Pulse {
  #askedMs: number | null = null;
  #answered: Promise<void> = Promise.resolve();

  constructor(
    readonly thread: Pick<RoleThread, "ask">,
    readonly nowMs: () => number = uptimeMs,
  ) {}

  /** For how long it has not responded; 0 if it responds now. */
  async silentMs(): Promise<number> {
    if (this.#askedMs === null) {
      this.#askedMs = this.nowMs();
      const turned = (): void => void (this.#askedMs = null);
      this.#answered = this.thread.ask("pulse").then(turned, turned); // an error is a response, too
    }
    let late = (): void => undefined;
    await Promise.race([this.#answered, new Promise<void>((resolve) => (late = deadline(PATIENCE_MS, resolve)))]);
    late();
    return this.#askedMs === null ? 0 : this.nowMs() - this.#askedMs;
  }
}
