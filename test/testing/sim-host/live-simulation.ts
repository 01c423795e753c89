/**
 * A simulation for tests that runs in the background: tests await promises of its Worlds as they would real ones, and
 * hours pass within milliseconds.
 *
 *     const sim = new LiveSimulation();
 *     const log = await openLog(sim.world("n1"), settings);
 *     await sim.until("the log is on the disk", () => log.durableEnd === log.end);
 *     await sim.close();
 */
import { Simulation, type SimulationOptions } from "../../../src/testing/sim-host/simulation.js";
import type { SimWorld } from "../../../src/testing/sim-host/sim-world.js";

/** Longer than any intentional wait in a test. */
const PATIENCE_MS = 600_000;

interface Waiting {
  readonly holds: () => boolean;
  readonly settle: () => void;
}

export class LiveSimulation extends Simulation {
  #waiting: Waiting[] = [];
  #closed = false;
  readonly #holds: Promise<unknown>[] = [];
  readonly #over: Promise<void>;

  /** Does not guard the real world's globals, since test runners use them. */
  constructor(options: Partial<SimulationOptions> = {}) {
    super({ seed: 1, guarded: false, ...options });
    this.#over = this.#go();
    this.#over.catch(() => undefined); // `close` rethrows the error
  }

  /** Starts a new process on the machine and returns its World. */
  world(machine: string, role = "test"): SimWorld {
    return this.machine(machine).start().world({ role });
  }

  /** Waits in virtual time. */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.at(this.nowMs + ms, resolve));
  }

  /**
   * Waits for the first event after which `ask` returns something other than null, undefined or false.
   * @throws when `withinMs` have passed
   */
  async until<T>(what: string, ask: () => T | null | undefined | false, withinMs = PATIENCE_MS): Promise<T> {
    const endMs = this.nowMs + withinMs;
    let answer = ask();
    const isAnswered = () => answer !== null && answer !== undefined && answer !== false;
    if (!isAnswered()) {
      this.at(endMs, () => undefined); // advances time to the deadline
      await new Promise<void>((settle, reject) => {
        const holds = () => {
          answer = ask();
          return isAnswered() || this.nowMs >= endMs;
        };
        this.#waiting.push({ holds, settle });
        this.#over.catch(reject);
      });
    }
    if (answer === null || answer === undefined || answer === false)
      throw new Error(`timed out after ${withinMs} ms: ${what}`);
    return answer;
  }

  /** Pauses virtual time until real work, such as loading a module, has finished. */
  holdUntil(work: Promise<unknown>): void {
    this.#holds.push(work);
  }

  /** Ends all processes and the simulation. @throws any error that was uncaught in the simulation */
  async close(): Promise<void> {
    this.#closed = true;
    await this.#over;
    this.end();
  }

  async #go(): Promise<void> {
    while (!this.#closed) {
      const due: Waiting[] = [];
      const stopWhen = () => {
        if (this.#waiting.length > 0) due.push(...this.#waiting.filter((one) => one.holds()));
        return this.#closed || due.length > 0 || this.#holds.length > 0;
      };
      await this.run(Infinity, { stopWhen });
      this.#waiting = this.#waiting.filter((one) => !due.includes(one));
      for (const one of due) one.settle();
      while (this.#holds.length > 0) await this.#holds.shift();
    }
  }
}
