/** What stages of tests in simulated time share: processes that log and end, and a test that waits until something holds. */
import { LiveSimulation } from "./live-simulation.js";

const PATIENCE_MS = 60_000;

export class LiveStage {
  readonly sim: LiveSimulation;

  /** @param seed of its own for each of two stages in a test, or they draw the same ids */
  constructor(seed = 1) {
    this.sim = new LiveSimulation({ seed, text: true });
  }

  /** What the processes have logged. */
  get lines(): readonly string[] {
    return this.sim.trace.lines().map(({ text }) => text);
  }

  /** What has ended processes that the test had not ended. */
  get faults(): readonly unknown[] {
    return this.sim.halts.flatMap(({ cause }) => (cause === undefined ? [] : [cause]));
  }

  async until<T>(what: string, ask: () => T | null | undefined | false): Promise<T> {
    try {
      return await this.sim.until(what, ask, PATIENCE_MS);
    } catch (error) {
      const halts = this.sim.halts.map(({ machine, reason }) => `${machine} ended: ${reason}`);
      throw new Error([`never: ${what}`, ...this.describe(), ...this.lines.slice(-30), ...halts].join("\n"), {
        cause: error,
      });
    }
  }

  /** The state of its parts, for a failure's message. */
  describe(): readonly string[] {
    return [];
  }

  end(): Promise<void> {
    return this.sim.close();
  }
}
