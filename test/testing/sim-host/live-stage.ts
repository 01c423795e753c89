/**
 * Common base for test fixtures in simulated time: access to process logs and failures, and waiting for a condition.
 */
import { LiveSimulation } from "./live-simulation.js";

const PATIENCE_MS = 60_000;

export class LiveStage {
  readonly sim: LiveSimulation;

  /** @param seed must differ between two stages in one test, or they generate the same ids */
  constructor(seed = 1) {
    this.sim = new LiveSimulation({ seed, text: true });
  }

  get lines(): readonly string[] {
    return this.sim.trace.lines().map(({ text }) => text);
  }

  /** The errors that ended processes which the test did not stop. */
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

  /** Describes the state of the stage's components, for failure messages. */
  describe(): readonly string[] {
    return [];
  }

  end(): Promise<void> {
    return this.sim.close();
  }
}
