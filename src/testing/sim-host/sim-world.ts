/** The simulated World of one role of a process. */
import { assert } from "../../platform/base/assert.js";
import { EventRing } from "../../platform/world/event-ring.js";
import type { Halt } from "../../platform/world/halt-guard.js";
import type { LogFields, Logger } from "../../platform/world/logger.js";
import { MemoryBudget, type ShareLimits } from "../../platform/world/memory-budget.js";
import type { WaterMarks } from "../../platform/world/network.js";
import type { ObjectStore } from "../../platform/world/object-store.js";
import { type Pass, TurnPass } from "../../platform/world/pass.js";
import { WorldRandom } from "../../platform/world/random.js";
import type { Rpc } from "../../platform/world/rpc.js";
import { CarrierRpc } from "../../platform/world/carrier-rpc.js";
import { TimeSlices } from "../../platform/world/time-slices.js";
import { inlineWorker } from "../../platform/world/inline-worker.js";
import type { JobTable, OffloadMemory, OffloadParameters, OwnWorker, World } from "../../platform/world/world.js";
import type { SimBucket } from "./bucket.js";
import { SimClock, type MachineClock } from "./clock.js";
import { SimDisk } from "./sim-disk.js";
import { SimLifetime } from "./sim-lifetime.js";
import { type LogSink, simLogger } from "./logger.js";
import { SimNetwork } from "./sim-network.js";
import { type RpcHub, SimCarrier } from "./rpc.js";
import type { SeededRandom } from "./seeded-random.js";
import type { Station } from "./network-link.js";
import type { MachineDisk } from "./machine-disk.js";
import type { Scheduler } from "./scheduler.js";
import type { Fabric } from "./network-fabric.js";

/** Options of all Worlds of a run. */
export interface WorldKnobs {
  readonly connectionMarks?: WaterMarks;
  readonly rpcMarks?: WaterMarks;
  /** Offloaded work takes no time. */
  readonly instantJobs?: boolean;
  /** Overrides the limits of memory budget shares, in bytes. Other shares are sized as on a node with 4 GiB. */
  readonly memoryShares?: ShareLimits;
  /** The number of steps after which long-running work yields. */
  readonly sliceSteps?: number;
}

/** The dependencies and options of a `SimWorld`. */
export interface WorldParts {
  readonly name: string;
  readonly machine: Station & { readonly clock: MachineClock; readonly disk: MachineDisk };
  readonly around: { readonly scheduler: Scheduler; readonly fabric: Fabric; readonly bucket?: SimBucket };
  readonly hub: RpcHub;
  readonly seeded: SeededRandom;
  readonly root: string;
  readonly jobs: JobTable;
  readonly knobs: WorldKnobs;
  readonly log: LogSink;
  readonly logFields: LogFields;
  readonly onHalt: (halt: Halt) => void;
}

/** Open resources and pending calls of one World. */
export interface WorldCounts {
  readonly timers: number;
  readonly connections: number;
  /** The connections that are also open on the peer's side. */
  readonly sharedConnections: number;
  readonly listeners: number;
  readonly streams: number;
  readonly files: number;
  /** Handles on deleted files, and second handles on the same file. */
  readonly spareHandles: number;
  readonly queuedBytes: number;
  /** Pending asynchronous calls. */
  readonly pending: number;
  /** Events queued for the thread. */
  readonly waiting: number;
  readonly calls: number;
}

const MEMORY_LIMITS = { processBytes: 2 ** 32, heapBytes: 2 ** 31 };
const JOB_MS = 0.15;
const JOB_BYTES_PER_MS = 200_000;

export class SimWorld implements World {
  readonly clock: SimClock;
  readonly pass: Pass;
  readonly random: WorldRandom;
  readonly disk: SimDisk;
  readonly network: SimNetwork;
  readonly rpc: Rpc;
  readonly logger: Logger;
  readonly events: EventRing;
  readonly memoryBudget: MemoryBudget;
  readonly slices: TimeSlices;
  readonly openObjectStore?: (url: string) => ObjectStore;
  readonly meter = { observe: () => undefined }; // metrics are not simulated
  /** The simulation uses this to crash and freeze the World. */
  readonly life: SimLifetime;
  readonly #carrier: SimCarrier;
  readonly #draws: SeededRandom;
  readonly #jobs: JobTable;
  readonly #instantJobs: boolean;

  constructor(parts: WorldParts) {
    const { machine, seeded, hub, knobs } = parts;
    const { scheduler, fabric, bucket } = parts.around;
    const life = new SimLifetime(scheduler.thread(parts.name), parts.onHalt);
    this.life = life;
    this.#draws = seeded.fork("offload");
    this.#jobs = parts.jobs;
    this.#instantJobs = knobs.instantJobs === true;
    this.clock = new SimClock(life, machine.clock);
    this.pass = new TurnPass((fn) => this.clock.soon(fn));
    this.random = new WorldRandom(life, seeded.fork("random"));
    this.disk = new SimDisk(life, machine.disk, parts.root);
    this.network = new SimNetwork(life, fabric, machine, seeded.fork("network"), hub.names, knobs.connectionMarks);
    this.#carrier = new SimCarrier(life, fabric, machine, hub);
    this.rpc = new CarrierRpc(life, this.#carrier, knobs.rpcMarks);
    this.logger = simLogger(life, parts.log, parts.logFields);
    this.events = new EventRing(this.clock);
    this.memoryBudget = new MemoryBudget(MEMORY_LIMITS, knobs.memoryShares);
    this.slices = new TimeSlices(this.clock, (promise) => this.own(promise, "sliced work"), knobs.sliceSteps);
    if (bucket !== undefined) this.openObjectStore = () => bucket.open(life, machine.name);
  }

  get halted(): boolean {
    return this.life.halted;
  }

  readonly offload = (name: string, input: Uint8Array, parameters: OffloadParameters): Promise<Uint8Array> =>
    this.#run(name, input, parameters, new Map());

  /** Creates a worker whose jobs run in simulation time instead of on a real thread. */
  readonly worker = (): OwnWorker =>
    inlineWorker(
      (memory) =>
        (...given) =>
          this.#run(...given, memory),
    );

  #run(name: string, input: Uint8Array, parameters: OffloadParameters, memory: OffloadMemory): Promise<Uint8Array> {
    const { life } = this;
    return life.awaited<Uint8Array>((resolve, reject) => {
      const own = new Uint8Array(input); // copied, as if it were sent to another thread
      const delayMs = this.#instantJobs ? 0 : this.#draws.around(JOB_MS + own.length / JOB_BYTES_PER_MS);
      life.after(delayMs, () => {
        const job = this.#jobs[name];
        const run = async () => {
          assert(job !== undefined, `no job is called ${name}`);
          return job(own, parameters, memory);
        };
        run().then(resolve, reject);
      });
    });
  }

  // Fields instead of methods, so that they can be destructured.
  readonly own = (promise: Promise<unknown>, what: string): void => {
    promise.catch((error: unknown) => this.life.halt(`${what} failed`, error));
  };

  readonly halt = (reason: string, cause?: unknown): void => this.life.halt(reason, cause);

  inspect(): WorldCounts {
    const { streams } = this.#carrier;
    const queued = [...this.network.connections, ...streams].reduce((sum, one) => sum + one.queuedBytes(), 0);
    return {
      timers: this.clock.open,
      connections: this.network.connections.size,
      sharedConnections: [...this.network.connections].filter((one) => one.isShared).length,
      listeners: this.network.listeners,
      streams: streams.size,
      files: this.disk.openFiles,
      spareHandles: this.disk.spareHandles,
      queuedBytes: queued,
      pending: this.life.pending,
      waiting: this.life.thread.waiting,
      calls: this.life.calls,
    };
  }
}
