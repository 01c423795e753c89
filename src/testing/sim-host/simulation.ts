/**
 * A simulation: machines on a network, and the loop that runs them. The same seed and the same sequence of calls always
 * produce the same trace.
 *
 *     const sim = new Simulation({ seed: 7 });
 *     const process = sim.machine("n1").start({ rpcPort: 9093 });
 *     const controller = await sim.drive(() => startController(process.world({ role: "controller" }), config));
 *     await sim.run(60_000);
 */
import { assert } from "../../platform/base/assert.js";
import { SimBucket } from "./bucket.js";
import { Fabric } from "./network-fabric.js";
import { fieldsText, type LogLevel, type LogSink } from "./logger.js";
import { Machine, type MachineHalt, type MachineOptions } from "./machine.js";
import { realMs, takeTurns } from "./deterministic-event-loop.js";
import { Scheduler, type Thread } from "./scheduler.js";
import { SeededRandom } from "./seeded-random.js";
import { EventTrace } from "./event-trace.js";

export interface SimulationOptions {
  readonly seed: number | string;
  /** Whether the trace keeps log lines. This does not affect the trace's hash. */
  readonly text?: boolean;
  /** The lowest log level that is kept if `text` is set. Defaults to "info". */
  readonly logLevel?: LogLevel;
  /** Whether nondeterministic globals, such as `Date.now`, throw during the simulation. Defaults to true. */
  readonly guarded?: boolean;
}

export interface RunOptions {
  /** Checked after each event. */
  readonly stopWhen?: () => boolean;
  /** The run throws if it needs more events than this. Unlimited by default. */
  readonly maxEvents?: number;
  /** Called when `untilMs` is reached. Returns the next end time, or null to end the run. */
  readonly onwards?: () => number | null;
  /** Called periodically between events, when the real clock and timers are usable. */
  readonly onPause?: () => void;
}

const LEVELS: readonly LogLevel[] = ["debug", "info", "warn", "error"];
/**
 * `drive` fails after this much real time without an event, which means that the work awaits something outside the
 * simulation.
 */
const IDLE_MAX_MS = 5_000;

export class Simulation {
  readonly seed: number | string;
  readonly trace: EventTrace;
  readonly scheduler: Scheduler;
  readonly network: Fabric;
  readonly bucket: SimBucket;
  /** The root random generator. Each user should fork it with its own name. */
  readonly seeded: SeededRandom;
  /** Faults that took effect, by kind. */
  readonly effects = new Map<string, number>();
  /** Counts of fault effects by machine, with keys like "n1 killed". An effect on a link counts for both machines. */
  readonly effectsAt = new Map<string, number>();
  /** Worlds that have halted, by themselves or by a fault. */
  readonly halts: MachineHalt[] = [];
  /** Called whenever a World halts, including by an injected crash. */
  onHalt: (halt: MachineHalt) => void = () => undefined;
  /** Called after each event, once its promises have settled: for invariants. An exception ends the run. */
  afterEvent: ((thread: Thread | null) => void) | null = null;
  readonly #machines = new Map<string, Machine>();
  readonly #guarded: boolean;
  readonly #minLogLevel: number;
  #running = false;
  #stray: { readonly error: unknown } | null = null;

  constructor(options: SimulationOptions) {
    this.seed = options.seed;
    this.#guarded = options.guarded ?? true;
    this.#minLogLevel = LEVELS.indexOf(options.logLevel ?? "info");
    this.trace = new EventTrace({ text: options.text ?? false });
    this.scheduler = new Scheduler(this.trace);
    this.seeded = SeededRandom.from(options.seed);
    this.network = new Fabric(this.scheduler, this.seeded.fork("network"), this.tookEffect);
    this.bucket = new SimBucket(this.scheduler, this.seeded.fork("bucket"), this.tookEffect);
    this.#around = {
      scheduler: this.scheduler,
      fabric: this.network,
      bucket: this.bucket,
      onEffect: this.tookEffect,
      onHalt: (halt) => {
        this.halts.push(halt);
        const cause = () => (halt.cause === undefined ? "" : `: ${String(halt.cause)}`);
        this.say(halt.machine, () => `${halt.process} ${halt.role}: ${halt.reason}${cause()}`);
        this.onHalt(halt);
      },
    };
  }

  readonly #around: ConstructorParameters<typeof Machine>[1];

  /** Records that an injected fault has taken effect on these machines. */
  readonly tookEffect = (kind: string, ...machines: readonly string[]): void => {
    this.effects.set(kind, (this.effects.get(kind) ?? 0) + 1);
    for (const machine of machines)
      this.effectsAt.set(`${machine} ${kind}`, (this.effectsAt.get(`${machine} ${kind}`) ?? 0) + 1);
  };

  /** The simulation time since the start. */
  get nowMs(): number {
    return this.scheduler.nowMs;
  }

  get machines(): readonly Machine[] {
    return [...this.#machines.values()];
  }

  /** The machine with that host name, created on first use; `options` apply only then. */
  machine(name: string, options: MachineOptions = {}): Machine {
    let machine = this.#machines.get(name);
    if (machine === undefined) {
      const write: LogSink = (level, fields, message) => {
        if (LEVELS.indexOf(level) >= this.#minLogLevel)
          this.say(name, () => `${level} ${message} ${fieldsText(fields)}`);
      };
      const log = this.trace.withText ? write : null;
      machine = new Machine(name, this.#around, this.seeded.fork(`machine ${name}`), options, log);
      this.#machines.set(name, machine);
    }
    return machine;
  }

  /** Adds a text line to the trace, if lines are kept. */
  say(where: string, text: () => string): void {
    if (this.trace.withText) this.trace.say(where, this.nowMs, text());
  }

  /** Schedules an action of the simulation itself: a fault, a step of a workload. */
  at(atMs: number, act: () => void): void {
    this.scheduler.at(atMs, null, act);
  }

  /** Runs until the simulation time is `untilMs`, or until `stopWhen` is true. @returns the reason for stopping */
  async run(untilMs: number, options: RunOptions = {}): Promise<"time" | "stopped"> {
    const last = this.scheduler.count + (options.maxEvents ?? Infinity);
    let stopped = false;
    let endMs: number | null = untilMs;
    const step = () => {
      if (options.stopWhen?.() === true) {
        stopped = true;
        return false;
      }
      if (this.scheduler.count >= last)
        throw new Error(`more than ${options.maxEvents ?? 0} events by ${this.nowMs} ms`);
      if (endMs !== null && this.scheduler.runNext(endMs)) return true;
      endMs = options.onwards?.() ?? null;
      return endMs !== null;
    };
    await this.#loop(step, options.onPause);
    return stopped ? "stopped" : "time";
  }

  /** Starts `work` and runs until it has settled. */
  async drive<T>(work: () => Promise<T>): Promise<T> {
    let settled = false;
    let promise: Promise<T> | null = null;
    let idleSinceMs: number | null = null;
    await this.#loop(() => {
      if (promise === null) {
        promise = work();
        promise.then(
          () => (settled = true),
          () => (settled = true),
        );
        return true;
      }
      if (settled) return false;
      if (this.scheduler.runNext(Infinity)) idleSinceMs = null;
      else if (realMs() - (idleSinceMs ??= realMs()) > IDLE_MAX_MS)
        throw new Error("no events are left, but the work has not settled");
      return true;
    });
    assert(promise !== null, "the work has begun");
    return promise;
  }

  /** Hashes of the durable content of every disk. */
  diskHash(): string {
    return this.machines.map((machine) => `${machine.name}:${machine.disk.hash()}`).join(" ");
  }

  /** Ends every process. */
  end(): void {
    for (const machine of this.machines)
      for (const process of [...machine.processes]) process.end("the simulation is over");
  }

  async #loop(step: () => boolean, onPause: () => void = () => undefined): Promise<void> {
    assert(!this.#running, "the simulation is not running already");
    this.#running = true;
    let count = this.scheduler.count;
    try {
      await takeTurns(
        () => {
          if (this.#stray !== null) throw this.#stray.error;
          if (this.afterEvent !== null && this.scheduler.count !== count) {
            count = this.scheduler.count;
            this.afterEvent(this.scheduler.current);
          }
          return step();
        },
        { guarded: this.#guarded, onStray: (error) => this.#onStray(error), onPause },
      );
    } finally {
      this.#running = false;
    }
  }

  /**
   * An unhandled rejection halts the node in whose event it happened, as it ends a real process; outside of nodes it
   * ends the run.
   */
  #onStray(error: unknown): void {
    const { current } = this.scheduler;
    if (current?.ended === true) return; // the node was killed during this event
    for (const machine of this.machines) {
      for (const process of [...machine.processes]) {
        for (const world of process.worlds.values())
          if (world.life.thread === current && current !== null) return world.life.halt("unhandled rejection", error);
      }
    }
    this.#stray = { error };
  }
}
