/**
 * One machine: its disk and clock, which outlive its processes, and the faults that can be injected.
 *
 *     machine ─┬─ disk, clock, links
 *              └─ process (an incarnation of a node) ─┬─ hub: the port for rpc
 *                                                     ├─ World "controller" on a thread
 *                                                     └─ World "broker" on a thread
 */
import { assert } from "../../platform/base/assert.js";
import type { Halt } from "../../platform/world/halt-guard.js";
import type { JobTable } from "../../platform/world/world.js";
import type { SimBucket } from "./bucket.js";
import { MachineClock } from "./clock.js";
import type { DiskFaultEffect } from "./disk-faults.js";
import type { Fabric } from "./network-fabric.js";
import type { Survival } from "./file-content.js";
import type { LinkFaults, Station } from "./network-link.js";
import type { LogSink } from "./logger.js";
import { type DiskOptions, MachineDisk } from "./machine-disk.js";
import { RpcHub } from "./rpc.js";
import type { Scheduler } from "./scheduler.js";
import type { SeededRandom } from "./seeded-random.js";
import { SimWorld, type WorldCounts, type WorldKnobs } from "./sim-world.js";

export interface MachineOptions {
  readonly disk?: DiskOptions;
  /** How far the machine's wall clock is ahead of simulation time. */
  readonly wallAheadMs?: number;
  /** Overrides the wall clock with a source that is independent of simulation time. */
  readonly wall?: () => number;
  /** The relative speed of the machine's clock. Defaults to 1. */
  readonly rate?: number;
  readonly knobs?: WorldKnobs;
}

/** The services and callbacks that all machines of a simulation share. */
export interface MachineContext {
  readonly scheduler: Scheduler;
  readonly fabric: Fabric;
  readonly bucket?: SimBucket;
  readonly onEffect: (
    effect: DiskFaultEffect | "killed" | "power-lost" | "frozen" | "busy" | "clock-jumped" | "clock-drifted",
    machine: string,
  ) => void;
  readonly onHalt: (halt: MachineHalt) => void;
}

export interface MachineHalt extends Halt {
  readonly machine: string;
  readonly process: string;
  readonly role: string;
}

export interface ProcessOptions {
  /** The process name in logs. Defaults to "node". */
  readonly name?: string;
  /** The port on which the process serves RPCs. Without a port, it only opens outgoing streams. */
  readonly rpcPort?: number | null;
  /** Whether the process exits when any of its roles halts, as a node does. Defaults to true. */
  readonly endsTogether?: boolean;
}

export interface WorldOptions {
  readonly role: string;
  /**
   * The absolute path of the working directory, "/data" by default. Like a mount point, it exists durably before the
   * process starts.
   */
  readonly root?: string;
  readonly jobs?: JobTable;
}

export class SimProcess {
  readonly hub = new RpcHub();
  readonly worlds = new Map<string, SimWorld>();
  #ended = false;

  constructor(
    readonly machine: Machine,
    readonly name: string,
    private readonly make: (process: SimProcess, options: WorldOptions) => SimWorld,
  ) {}

  get ended(): boolean {
    return this.#ended;
  }

  /** Creates the World of one role, on its own thread. */
  world(options: WorldOptions): SimWorld {
    assert(!this.#ended, "the process runs");
    assert(!this.worlds.has(options.role), `this process has a ${options.role} already`);
    const world = this.make(this, options);
    this.worlds.set(options.role, world);
    return world;
  }

  /** Called by the machine when the process is killed or halts. */
  end(reason: string): void {
    if (this.#ended) return;
    this.#ended = true;
    for (const world of this.worlds.values()) world.life.halt(reason);
    this.machine.forget(this);
  }
}

export class Machine implements Station {
  readonly clock: MachineClock;
  readonly disk: MachineDisk;
  silentSinceMs: number | null = null;
  readonly processes = new Set<SimProcess>();
  /** Processes started so far. */
  starts = 0;
  readonly #knobs: WorldKnobs;
  readonly #ports = new Map<SimProcess, number>();
  #powered = true;
  #frozen: "process" | "machine" | null = null;

  constructor(
    readonly name: string,
    private readonly around: MachineContext,
    private readonly seeded: SeededRandom,
    options: MachineOptions,
    private readonly log: LogSink,
  ) {
    this.#knobs = options.knobs ?? {};
    this.clock = new MachineClock(around.scheduler, {
      baseMs: seeded.fork("clock").between(1_000, 1_000_000),
      wallAheadMs: options.wallAheadMs ?? 0,
      wall: options.wall,
    });
    this.disk = new MachineDisk(
      around.scheduler,
      seeded.fork("disk"),
      options.disk ?? {},
      () => this.clock.wallMs(around.scheduler.nowMs),
      (effect) => around.onEffect(effect, name),
    );
    if (options.rate !== undefined) this.clock.drift(options.rate, () => false);
    around.fabric.add(this);
  }

  get isFrozen(): boolean {
    return this.#frozen !== null;
  }

  get powered(): boolean {
    return this.#powered;
  }

  /** Starts a process, and powers the machine on if needed. */
  start(options: ProcessOptions = {}): SimProcess {
    this.powerOn();
    const { scheduler, fabric } = this.around;
    const number = ++this.starts;
    const process = new SimProcess(this, `${this.name}/${options.name ?? "node"}-${number}`, (owner, world) =>
      this.#world(owner, world, options.endsTogether ?? true),
    );
    this.processes.add(process);
    scheduler.trace.note("start", 0, scheduler.nowMs, number);
    if (options.rpcPort !== undefined && options.rpcPort !== null) {
      const port = fabric.bind(this, options.rpcPort, process.hub.bound);
      assert(port !== null, `port ${options.rpcPort} of ${this.name} is free`);
      this.#ports.set(process, port);
    }
    return process;
  }

  // ---- faults

  /**
   * Simulates kill -9 of one process or all processes. The page cache stays intact, and peers see connection resets.
   */
  crash(only?: SimProcess): void {
    for (const process of only === undefined ? [...this.processes] : [only]) {
      if (process.ended) continue;
      this.around.onEffect("killed", this.name);
      this.#note("fault", 1);
      process.end("killed");
    }
  }

  /**
   * Crashes at the `count`th call from now that a role makes to its World: before or during a synchronous call, or at
   * the start or end of an asynchronous call.
   */
  crashAfter(count: number, world: SimWorld, how: "kill" | "power" = "kill"): void {
    world.life.crashAfter(count, () => (how === "kill" ? this.crash() : this.powerLoss()));
  }

  /**
   * All processes stop, peers get no FIN or RST, and a random part of the unsynced data is lost unless `survives` is
   * given.
   */
  powerLoss(survives?: Survival): void {
    if (!this.#powered) return;
    const { fabric, scheduler, onEffect } = this.around;
    this.#powered = false;
    this.silentSinceMs = scheduler.nowMs;
    fabric.vanish(this);
    for (const process of [...this.processes]) process.end("power lost");
    this.#frozen = null;
    this.clock.resume();
    const lost = this.disk.losePower(survives);
    onEffect("power-lost", this.name);
    this.#note("fault", 2, lost.pages + 1000 * lost.names);
    fabric.notifyLinks(this);
  }

  powerOn(): void {
    if (this.#powered) return;
    this.#powered = true;
    this.silentSinceMs = null;
    this.around.fabric.notifyLinks(this);
  }

  /**
   * Freezing a "process" is like SIGSTOP: the kernel still accepts connections and data. A frozen "machine" does not
   * respond at all.
   */
  freeze(what: "process" | "machine" = "process"): void {
    if (!this.#powered || this.#frozen !== null) return;
    this.#frozen = what;
    if (this.processes.size > 0) this.around.onEffect("frozen", this.name);
    this.#note("fault", 3);
    for (const world of this.#worlds()) world.life.thread.freeze();
    if (what === "machine") {
      this.silentSinceMs = this.around.scheduler.nowMs;
      this.around.fabric.notifyLinks(this);
    } else this.around.fabric.suspect(this);
  }

  /**
   * Freezes the machine until `resume`. As on Linux, the wall clock advances meanwhile, but CLOCK_MONOTONIC does not.
   */
  suspend(): void {
    if (!this.#powered || this.#frozen !== null) return;
    this.freeze("machine");
    // A busy thread has already read a later time, and the clock must not go back.
    this.clock.suspend(Math.max(this.around.scheduler.nowMs, ...this.#worlds().map(({ life }) => life.thread.nowMs)));
  }

  resume(): void {
    const frozen = this.#frozen;
    if (frozen === null) return;
    this.#frozen = null;
    if (frozen === "machine") {
      this.clock.resume();
      this.silentSinceMs = null;
      this.around.fabric.notifyLinks(this);
    }
    for (const world of this.#worlds()) world.life.thread.resume();
  }

  /** Blocks the thread of one role, or all threads, as a slow handler does. */
  busy(ms: number, role?: string): void {
    this.#note("fault", 4, ms);
    const threads = [...this.processes].flatMap(({ worlds }) =>
      [...worlds].flatMap(([name, world]) => ((role ?? name) === name ? [world.life.thread] : [])),
    );
    if (threads.length > 0) this.around.onEffect("busy", this.name);
    for (const thread of threads) thread.spend(ms);
  }

  jumpWall(byMs: number): void {
    if (this.processes.size > 0) this.around.onEffect("clock-jumped", this.name);
    this.#note("fault", 5, byMs);
    this.clock.jump(byMs);
  }

  drift(rate: number): void {
    if (this.processes.size > 0 && rate !== 1) this.around.onEffect("clock-drifted", this.name);
    this.#note("fault", 6, Math.round(rate * 1e6));
    const threads = new Set(this.#worlds().map((world) => world.life.thread));
    this.clock.drift(rate, (event) => event.thread !== null && threads.has(event.thread));
  }

  /** Sets faults on the links from this machine to `others`, and on the reverse links if `ways` is "both". */
  links(others: readonly string[], change: Partial<LinkFaults>, ways: "both" | "there" = "both"): void {
    this.around.fabric.fault([this.name], others, change, ways);
  }

  /** Open resources, by process and role. */
  inspect(): { readonly [world: string]: WorldCounts } {
    return Object.fromEntries(
      [...this.processes].flatMap((process) =>
        [...process.worlds].map(([role, world]) => [`${process.name}/${role}`, world.inspect()]),
      ),
    );
  }

  forget(process: SimProcess): void {
    this.processes.delete(process);
    if (this.processes.size === 0 && this.#frozen === "process") this.#frozen = null; // the frozen processes are gone
    const port = this.#ports.get(process);
    this.#ports.delete(process);
    if (port !== undefined) this.around.fabric.unbind(this, port, process.hub.bound);
  }

  #worlds(): readonly SimWorld[] {
    return [...this.processes].flatMap((process) => [...process.worlds.values()]);
  }

  #world(process: SimProcess, options: WorldOptions, endsTogether: boolean): SimWorld {
    const root = options.root ?? "/data";
    if (this.disk.tree.find(root) === null) {
      this.disk.tree.makeDirectory(root);
      this.disk.tree.makeDurable();
    }
    const name = `${process.name}/${options.role}`;
    const world: SimWorld = new SimWorld({
      name,
      machine: this,
      around: this.around,
      hub: process.hub,
      seeded: this.seeded.fork(name),
      root,
      jobs: options.jobs ?? {},
      knobs: this.#knobs,
      log: this.log,
      logFields: { node: this.name, role: options.role },
      onHalt: (halt) => {
        this.#note("halt", world.life.calls);
        this.around.onHalt({ ...halt, machine: this.name, process: process.name, role: options.role });
        if (endsTogether) process.end(halt.reason);
      },
    });
    if (this.#frozen !== null) world.life.thread.freeze();
    return world;
  }

  #note(kind: "fault" | "halt", a: number, b = 0): void {
    this.around.scheduler.trace.note(kind, 0, this.around.scheduler.nowMs, a, b);
  }
}
