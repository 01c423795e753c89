/**
 * Benchmarks the same brokers under several coordination modes ("arms") on one machine. The results are plain data
 * (benchmark-result-types.ts), from which the terminal table and the HTML report are generated.
 *
 * Arms run in rotating order (A B C, B C A, ...). Each turn starts the arm's coordination service
 * (coordination-service.ts). Each experiment then starts its own cluster, applies load and a fault, and returns
 * measurements.
 */
import type { HostWorld } from "../../../platform/host/create-real-world.js";
import { machineConditions, probeDisk, watchOthers } from "./measurement-environment.js";
import { nameOf, type ProfileName, PROFILES } from "./benchmarked-configurations.js";
import { reasonOf, type Experiment, type Found, type Lab, type Trial } from "./experiment-context.js";
import { planned, type PlannedTurn, timeLeftMs, unsteady, type Wanted } from "./experiment-schedule.js";
import { Processes } from "./child-process-tracker.js";
import type { Arm, Conditions, FaultArm, Results } from "./benchmark-result-types.js";
import type { CoordinationService } from "./coordination-service.js";
import { startService, unavailableReason } from "./start-zookeeper-ensemble.js";

const NOTE_MAX_CHARACTERS = 1_000;

export interface CompareOptions extends Wanted {
  /** The minimum number of rounds. An experiment then repeats until its medians are stable, up to `rounds` times. */
  readonly minRounds: number;
  readonly profile: ProfileName;
  /** The Kontiki version. */
  readonly version: string;
}

export interface Observer {
  /** Called at the start of each experiment. */
  onProgress(at: {
    readonly what: string;
    readonly done: number;
    readonly steps: number;
    readonly leftMs: number;
  }): void;
  /** Called after each arm's turn, with all results so far. */
  onFound(results: Results): void;
  /**
   * Called with a remark about the run, such as a failed experiment. Notes are also stored in the results' conditions.
   */
  onNote(text: string): void;
}

export class Comparison {
  readonly #processes: Processes;
  readonly #notes: string[] = [];
  readonly #leases = new Map<Arm, Conditions["leases"][number]>();
  readonly #versions = new Map<string, string>();
  readonly #found: (Found & { readonly experiment: string })[] = [];
  /** Conditions that are known from the start. */
  #begun: (Pick<Conditions, "startedAt" | "disk"> & { readonly othersCores: () => number }) | null = null;
  #service: CoordinationService | null = null;
  #isStopped = false;
  #hasFailed = false;

  /** @param directory the directory for temporary files, which the caller removes */
  constructor(
    readonly world: HostWorld,
    readonly directory: string,
    readonly options: CompareOptions,
    readonly observer: Observer,
  ) {
    this.#processes = new Processes(world.clock);
  }

  /**
   * Runs all experiments. A failed experiment adds a note and does not stop the others.
   * @throws Error if fewer than two arms can be measured
   */
  async run(): Promise<void> {
    const { world, directory, options } = this;
    const { clock } = world;
    const startedAt = new Date(clock.wallMs()).toISOString();
    const arms = await this.#available();
    const disk = await probeDisk(world, `${directory}/disk-probe`);
    this.#begun = { startedAt, disk, othersCores: watchOthers(clock) };
    const profile = PROFILES[options.profile];
    const lab: Lab = { world, directory, processes: this.#processes, profile };
    await this.#runAll(lab, planned({ ...options, arms }, profile));
  }

  /** Whether an experiment or a coordination service has failed. The notes give the reason. */
  get hasFailed(): boolean {
    return this.#hasFailed || this.#found.some((one) => one.hasFailed);
  }

  /** The results so far; null before the first. */
  get results(): Results | null {
    const [found, begun] = [this.#found, this.#begun];
    const isEmpty = found.every(({ measurements, faults = [] }) => measurements.length + faults.length === 0);
    if (begun === null || isEmpty) return null;
    const { othersCores, ...known } = begun;
    return {
      version: 1,
      conditions: {
        ...known,
        profile: this.options.profile,
        electionMs: PROFILES[this.options.profile].electionMs,
        rounds: Math.max(
          1,
          ...found.flatMap((one) => [...one.measurements, ...(one.faults ?? [])].map(({ round = 1 }) => round)),
        ),
        ...machineConditions(this.options.version, this.#versions),
        othersCores: othersCores(),
        leases: [...this.#leases.values()],
        notes: [...this.#notes],
      },
      measurements: found.flatMap((one) => one.measurements),
      faults: found.flatMap((one) => one.faults ?? []),
      timelines: found.flatMap((one) => one.timelines ?? []),
    };
  }

  /** Kills all processes, which may cause `run` to reject. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all([this.#processes.end(), this.#service?.kill()]);
  }

  async #available(): Promise<readonly FaultArm[]> {
    const missing = new Map<FaultArm, string>();
    for (const arm of new Set(this.options.arms)) {
      const why = await unavailableReason(this.world, arm);
      if (why !== null) missing.set(arm, why);
    }
    const arms = this.options.arms.filter((arm) => !missing.has(arm));
    if (arms.length < 2) throw new Error([...missing.values()].join("; "));
    for (const [arm, why] of missing) this.#note(`${arm} is skipped: ${why}`);
    return arms;
  }

  async #runAll(lab: Lab, plan: readonly PlannedTurn[]): Promise<void> {
    const { clock } = lab.world;
    const plannedMs = plan.flatMap((turn) => turn.experiments.map((one) => one.seconds * 1000));
    const beganMs = clock.nowMs();
    let done = 0;
    for (const turn of plan) {
      if (this.#isStopped) return;
      const repeated = unsteady(turn, this.#found, this.options.minRounds);
      const service = repeated.length === 0 ? null : await this.#start(lab, turn, `service-${done}`);
      this.#service = service;
      for (const experiment of turn.experiments) {
        if (this.#isStopped) return;
        const leftMs = timeLeftMs(plannedMs, done, clock.nowMs() - beganMs);
        const what = `${nameOf(turn.arm)}: ${experiment.title}`;
        const trial = { lab, contender: turn.arm, round: turn.round, name: `run-${done++}` };
        if (!repeated.includes(experiment)) {
          plannedMs[done - 1] = 0;
          continue;
        }
        this.observer.onProgress({ what, done: done - 1, steps: plannedMs.length, leftMs });
        if (service !== null)
          this.#found.push({
            experiment: experiment.title,
            ...(await this.#try(experiment, { ...trial, service })),
          });
      }
      await service?.kill();
      const { results } = this;
      if (results !== null && !this.#isStopped) this.observer.onFound(results);
    }
  }

  async #start(lab: Lab, { arm: { arm }, round }: PlannedTurn, name: string): Promise<CoordinationService | null> {
    try {
      const service = await startService(lab, arm, name);
      for (const [what, version] of Object.entries(service.versions)) this.#versions.set(what, version);
      const askedMs = lab.profile.leaseMs(arm);
      if (!this.#leases.has(arm))
        this.#leases.set(arm, { arm, askedMs, negotiatedMs: await service.negotiatedMs(askedMs) });
      return service;
    } catch (error) {
      this.#failed(`${arm}, round ${round}: its coordination service did not start`, error);
      return null;
    }
  }

  async #try(experiment: Experiment, trial: Trial): Promise<Found> {
    try {
      const found = await experiment.run(trial);
      for (const note of found.notes ?? []) this.#note(`${nameOf(trial.contender)}, round ${trial.round}: ${note}`);
      return found;
    } catch (error) {
      this.#failed(`${nameOf(trial.contender)}, round ${trial.round}: ${experiment.title} failed`, error);
      return { measurements: [] };
    }
  }

  #failed(what: string, error: unknown): void {
    this.#hasFailed = true;
    this.#note(`${what}: ${reasonOf(error)}`);
  }

  #note(text: string): void {
    if (this.#isStopped) return; // failures are expected after `stop` has killed the processes
    this.#notes.push(text.slice(0, NOTE_MAX_CHARACTERS));
    this.observer.onNote(text);
  }
}
