/**
 * Measures each log directory's fsync time, and compares it with other brokers using the rules in
 * slow-disk-detection-rules.ts.
 */
import type { CurrentSync, PeerReport, RelayedReport } from "../../../controller/coordination/peer-reports.js";
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import { writeFileAtomically } from "../../../platform/world/atomic-file.js";
import type { Timer } from "../../../platform/world/clock.js";
import { DiskFault, isFull } from "../../../platform/world/disk.js";
import type { World } from "../../../platform/world/world.js";
import { SLOW_SYNC_MS } from "../../../platform/world/slow-fsync-tracker.js";
import type { LogDirectory } from "../../log/directory/log-directory.js";
import type { ReplicaManagerParts } from "../replica-manager-dependencies.js";
import {
  afterSlowRun,
  nextSpeed,
  NORMAL,
  WINDOW_MS,
  type DiskSpeed,
  type SlowDisk,
  type SyncWindow,
} from "./slow-disk-detection-rules.js";

/**
 * How long a measurement stays valid. It is shorter than the time needed to declare a disk slow, so that an idle
 * broker's last fsync is not enough evidence against another disk.
 */
const MEASUREMENT_LIFE_MS = 3 * WINDOW_MS;
const PROBE_FILE = "kontiki-probe";
const PROBE_BYTES = 4096;
const PROBE_SYNCS = 2;

interface Watched {
  speed: DiskSpeed;
  last: { readonly syncMs: number; readonly atMs: number } | null;
  probe: Promise<unknown> | null;
}

export class SlowDiskMonitor {
  readonly #watched = new WeakMap<LogDirectory, Watched>();
  #timer: Timer | null = null;

  /** @param onChange called when a disk becomes slow or normal, or when the set of faster brokers grows */
  constructor(
    readonly world: World,
    readonly parts: Pick<ReplicaManagerParts, "coordination" | "directories" | "nodeId">,
    readonly onChange: () => void,
  ) {}

  start(): void {
    const dueMs = this.world.clock.nowMs() + WINDOW_MS;
    this.#timer = this.world.clock.after(WINDOW_MS, () => {
      this.#endWindow(dueMs);
      this.start();
    });
  }

  async close(): Promise<void> {
    this.#timer?.cancel();
    for (const directory of this.parts.directories.online) await this.#of(directory).probe;
  }

  slow(directory: LogDirectory): SlowDisk | null {
    const { speed } = this.#of(directory);
    return speed.name === "slow" ? speed : null;
  }

  /** The directory's fsync time, or null if it has not synced recently. */
  syncMs(directory: LogDirectory): number | null {
    const { last } = this.#of(directory);
    return last !== null && this.world.clock.nowMs() - last.atMs < MEASUREMENT_LIFE_MS ? last.syncMs : null;
  }

  /**
   * The fsync times that other brokers compare against. The slowest disk is reported, so that no disk counts as slow
   * when all brokers have the same mix of disks.
   */
  report(): Pick<PeerReport, "syncMs" | "current"> {
    const times = this.parts.directories.online.flatMap((directory) => this.syncMs(directory) ?? []);
    return { syncMs: times.length === 0 ? null : Math.max(...times), current: this.#current() };
  }

  /** Checks for very slow disks. Called for a heartbeat response, because only then are the reports' ages right. */
  onPeerReports(): void {
    const { coordination, directories } = this.parts;
    const nowMs = this.world.clock.nowMs();
    const context = { nowMs, resumedMs: coordination.peers.resumedMs, reports: this.#reports() };
    for (const directory of directories.online) {
      const run = directory.services.pacer.recentSyncs.slowRun(nowMs);
      if (run !== null) this.#setSpeed(directory, afterSlowRun(this.#of(directory).speed, run, context));
    }
  }

  #current(): CurrentSync | null {
    const { clock, disk } = this.world;
    const { silentMs } = disk;
    // An operation that has only just begun does not show that the disk is fast.
    let slowest = silentMs < SLOW_SYNC_MS ? null : { syncMs: silentMs, agoMs: 0 };
    for (const { services } of this.parts.directories.online) {
      const one = services.pacer.recentSyncs.current(clock.nowMs());
      if (one !== null && one.syncMs >= (slowest?.syncMs ?? 0)) slowest = one;
    }
    return slowest;
  }

  #of(directory: LogDirectory): Watched {
    let watched = this.#watched.get(directory);
    if (watched === undefined) this.#watched.set(directory, (watched = { speed: NORMAL, last: null, probe: null }));
    return watched;
  }

  #endWindow(dueMs: number): void {
    const nowMs = this.world.clock.nowMs();
    const shared = { nowMs, loopDelayMs: nowMs - dueMs, peers: this.#peers() };
    for (const directory of this.parts.directories.online) {
      const watched = this.#of(directory);
      const syncMs = directory.services.pacer.syncTimes.take(WINDOW_MS);
      if (syncMs !== null) watched.last = { syncMs, atMs: nowMs };
      this.#setSpeed(directory, nextSpeed(watched.speed, { ...shared, syncMs }));
      if (watched.speed.name === "slow" && watched.probe === null) this.#startProbe(directory, watched);
    }
  }

  #setSpeed(directory: LogDirectory, speed: DiskSpeed): void {
    const watched = this.#of(directory);
    const before = watched.speed;
    watched.speed = speed;
    if (speed.name !== before.name) this.#log(directory, speed);
    if (fasterCount(speed) !== fasterCount(before)) this.onChange();
  }

  #peers(): SyncWindow["peers"] {
    return this.#reports().flatMap(({ from: id, syncMs }) => (syncMs === null ? [] : { id, syncMs }));
  }

  #reports(): readonly RelayedReport[] {
    const { coordination, nodeId } = this.parts;
    const isPeer = (id: NodeId) => id !== nodeId && coordination.image.broker(id)?.fenced === false;
    return (coordination.peers.relayed ?? []).filter(({ from }) => isPeer(from));
  }

  /**
   * Measures a slow disk with a test write. Follower traffic normally provides measurements, but if producers pause,
   * only the probe can show that the disk has recovered.
   */
  #startProbe(directory: LogDirectory, watched: Watched): void {
    const { directories } = this.parts;
    const probe = directories.attend(directory, this.#probe(directory));
    watched.probe = probe.then(() => (watched.probe = null));
    this.world.own(watched.probe, "probing a slow disk");
  }

  async #probe({ disk, path, services }: LogDirectory): Promise<void> {
    const { clock } = this.world;
    if (services.diskSpace.isFull) return;
    const beganMs = clock.nowMs();
    try {
      await writeFileAtomically(disk, `${path}/${PROBE_FILE}`, new Uint8Array(PROBE_BYTES));
      services.pacer.syncTimes.add((clock.nowMs() - beganMs) / PROBE_SYNCS);
      await disk.unlink(`${path}/${PROBE_FILE}`);
    } catch (error) {
      if (!isFull(error) && !(error instanceof DiskFault && error.code === "crowded")) throw error;
    }
  }

  #log({ path }: LogDirectory, speed: DiskSpeed): void {
    const { logger } = this.world;
    if (speed.name === "normal")
      return logger.info({ event: "disk-recovered", path }, "disk is no longer slow: its replicas rejoin the ISR");
    logger.warn(
      { event: "disk-degraded", path, syncMs: Math.round(speed.syncMs), otherBrokersMs: Math.round(speed.peerMs) },
      "disk is much slower than those of other brokers: its replicas give up leadership, and leave the ISR where enough others remain. Check the disk and other processes that use it",
    );
  }
}

function fasterCount(speed: DiskSpeed): number {
  return speed.name === "slow" ? speed.faster.length : 0;
}
