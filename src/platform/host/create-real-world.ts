/**
 * Builds the World of one role from the parts of host/. In a process of its own, `onHalt` ends the process; in an
 * in-process cluster only this role ends, and a restarted one gets a new World.
 */
import { EventRing } from "../world/event-ring.js";
import type { Halt } from "../world/halt-guard.js";
import type { LogFields } from "../world/logger.js";
import { MemoryBudget } from "../world/memory-budget.js";
import type { Labels } from "../world/metrics-interface.js";
import { WorldRandom } from "../world/random.js";
import { type Carrier, CarrierRpc } from "../world/carrier-rpc.js";
import { TimeSlices } from "../world/time-slices.js";
import type { World } from "../world/world.js";
import { HostClock } from "./clock.js";
import { HostDisk } from "./disk/disk.js";
import { MORE_FILES } from "./disk/file-error-mapping.js";
import type { SyncClass } from "./disk/io-scheduler.js";
import { HostLifetime } from "./process/host-lifetime.js";
import { memoryLimits } from "./process/memory-limits.js";
import type { LogSink } from "./logging/logger.js";
import { HostMeter, type MetricSnapshot } from "./metrics/host-meter.js";
import { HostNetwork, type NetworkOptions } from "./network/network.js";
import { openWorldObjectStore } from "./object-store/open.js";
import { isModule, type Jobs, makeOffload } from "./threads/worker-job-pool.js";
import { SYSTEM_RANDOM } from "./random.js";
import { realNowMs } from "./real-timers.js";
import { watchThread } from "./threads/event-loop-gc-stats.js";

export interface WorldOptions {
  /** The data directory: relative paths of the Disk are below it. It need not exist yet. */
  readonly root: string;
  /** "raft" for the controller, whose disk I/O never queues behind partition I/O. */
  readonly syncClass: SyncClass;
  /** A RpcHub of this thread, or a PortCarrier to the hub of another. */
  readonly rpc: Carrier;
  readonly log: LogSink;
  /** Fields added to every log line, such as { node, role }. */
  readonly logFields?: LogFields;
  /** Labels added to every metric, such as { role }. */
  readonly meterLabels?: Labels;
  readonly jobs?: Jobs;
  readonly network?: NetworkOptions;
  /** For nodes: disk calls wait until a file descriptor is free, instead of failing after some seconds. */
  readonly awaitsDescriptors?: boolean;
  /** Called once, after the World has halted. */
  readonly onHalt: (halt: Halt) => void;
}

export interface HostWorld extends World {
  /** Its metrics as plain data. Also works after a halt. */
  metrics(): Promise<readonly MetricSnapshot[]>;
}

export function makeWorld(options: WorldOptions): HostWorld {
  const lastWords = options.log.logger(options.logFields ?? {}, null);
  const life = new HostLifetime(({ reason, cause }) => {
    if (cause === undefined) lastWords.info({ event: "role-stopped", reason }, "stopped");
    else lastWords.error({ event: "role-halted", reason, cause }, "halted");
    options.onHalt({ reason, cause });
  });
  const meter = new HostMeter(options.meterLabels);
  const crowded = (message: string) => rarely(() => lastWords.error({ detail: MORE_FILES }, message));
  const onWait = options.awaitsDescriptors === true ? crowded("too many open files: waiting for a descriptor") : null;
  const disk = new HostDisk(life, options.root, options.syncClass, onWait);
  meter.observe("kontiki_disk_syncs_total", "Number of syncs to disk.", () => disk.syncs);
  const clock = new HostClock(life);
  const own: World["own"] = (promise, what) => {
    promise.catch((error: unknown) => life.halt(`${what} failed`, error)); // ignored once halted
  };
  return {
    clock,
    pass: life.pass,
    random: new WorldRandom(life, SYSTEM_RANDOM),
    disk,
    network: new HostNetwork(life, crowded("rejecting connections: close to the open file limit"), {
      giveWay: () => disk.giveWay(),
      ...options.network,
    }),
    rpc: new CarrierRpc(life, options.rpc),
    logger: options.log.logger(options.logFields ?? {}, life),
    events: new EventRing(clock),
    meter,
    memoryBudget: new MemoryBudget(memoryLimits()),
    slices: new TimeSlices(clock, (promise) => own(promise, "sliced work")),
    ...makeOffload(life, options.jobs ?? {}),
    openObjectStore: (url) => openWorldObjectStore(life, url, isModule(options.jobs ?? {})),
    watchThread: (onPause) => watchThread(life, onPause),
    own,
    halt: (reason, cause) => life.halt(reason, cause),
    get halted() {
      return life.halted;
    },
    metrics: () => meter.scrape(),
  };
}

/** Rejected clients and waiting calls retry immediately, so their errors are logged only this often. */
const LOG_INTERVAL_MS = 600_000;

function rarely(log: () => void): () => void {
  let loggedMs = -Infinity;
  return () => {
    if (realNowMs() - loggedMs < LOG_INTERVAL_MS) return;
    loggedMs = realNowMs();
    log();
  };
}
