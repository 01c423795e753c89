/**
 * Decides whether a disk is persistently much slower than the disks of other brokers. Pure; slow-disk-monitor.ts
 * measures.
 *
 *   normal ──5 slow windows, no fast one──▶ slow ──6 windows, no slow one; doubled after each relapse──▶ normal
 *
 * The thresholds for slow and fast windows differ by a factor of two. A window in between does not restart the
 * detection. It does count toward recovery, or one stall would cost a disk of that speed its place in the ISR forever.
 * The doubling keeps a disk near the threshold from flapping.
 *
 * A very slow disk becomes slow without waiting for the windows (`afterSlowRun`), and recovers like any other.
 */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import { FAST_SYNC_MS, SUSPECT_SYNC_MS, type RelayedReport } from "../../../controller/coordination/peer-reports.js";
import { CURRENT_MS, type SlowRun } from "../../../platform/world/slow-fsync-tracker.js";

export const WINDOW_MS = 5_000;
const SLOW = { fromMs: SUSPECT_SYNC_MS, ratio: 8, windows: 5 };
const FAST_RATIO = 4;
const RECOVERY = { windows: 6, windowsMax: 384 };
const SLOW_RUN_MS = 4_000;
/** A disk that becomes slow again within this time may only have looked fast because it had less load. */
const RELAPSE_MS = 60 * 60_000;

export interface SyncWindow {
  readonly nowMs: number;
  /** The disk's fsync time; null if no fsync ended in the window. */
  readonly syncMs: number | null;
  /** The delay of the event loop, which is part of every measured fsync. */
  readonly loopDelayMs: number;
  /** The fsync times of the other brokers that have synced recently. */
  readonly peers: readonly { readonly id: NodeId; readonly syncMs: number }[];
}

export interface NormalDisk {
  readonly name: "normal";
  /** Slow windows since the last fast one. */
  readonly windows: number;
  /** The last recovery, and the number of windows that it took. */
  readonly recovery: { readonly atMs: number; readonly windows: number } | null;
}

export interface SlowDisk {
  readonly name: "slow";
  /** Windows that were not slow. The disk is normal again when this reaches `windowsNeeded`. */
  readonly windows: number;
  readonly windowsNeeded: number;
  /** The latest slow fsync time, and the latest median of the other brokers. */
  readonly syncMs: number;
  readonly peerMs: number;
  /** Brokers whose disks have been much faster. The list only grows, so that no replica's condition flaps. */
  readonly faster: readonly NodeId[];
}

export type DiskSpeed = NormalDisk | SlowDisk;

export const NORMAL: DiskSpeed = { name: "normal", windows: 0, recovery: null };

export function nextSpeed(speed: DiskSpeed, window: SyncWindow): DiskSpeed {
  const { syncMs } = window;
  if (syncMs === null) return speed;
  return speed.name === "normal" ? afterNormal(speed, syncMs, window) : afterSlow(speed, syncMs, window);
}

export interface SlowRunContext {
  readonly nowMs: number;
  /** The end of the latest pause of this process, which was part of every fsync that was running. */
  readonly resumedMs: number;
  /** The reports of the other brokers. */
  readonly reports: readonly RelayedReport[];
}

/**
 * Compares a run of very slow fsyncs with the current fsyncs of other brokers. These must have ended well after the run
 * began, or a stall of all disks would make every broker blame its own.
 */
export function afterSlowRun(speed: DiskSpeed, run: SlowRun, { nowMs, resumedMs, reports }: SlowRunContext): DiskSpeed {
  // One stall can delay several concurrent fsyncs, so another must have begun after it.
  if (run.lastFromMs < run.firstEndMs || run.endMs - Math.max(run.fromMs, resumedMs) < SLOW_RUN_MS) return speed;
  if (reports.some(({ current }) => current === undefined)) return speed;
  // A peer's window also covers its slower disks that are idle at the moment.
  const peers = reports.flatMap(({ from: id, current, syncMs }) =>
    current && current.agoMs <= CURRENT_MS ? { id, syncMs: Math.max(current.syncMs, syncMs ?? 0) } : [],
  );
  const syncMs = run.endMs - run.lastFromMs;
  const window = { nowMs, syncMs, loopDelayMs: 0, peers };
  const peerMs = medianMs(window);
  if (peerMs === null || !isMuchSlower(syncMs, peerMs, window)) return speed;
  if (speed.name === "normal") return becomeSlow(speed, syncMs, peerMs, window);
  return { ...speed, faster: allFasterPeers(speed, syncMs, window) };
}

function afterNormal(speed: NormalDisk, syncMs: number, window: SyncWindow): DiskSpeed {
  const peerMs = medianMs(window);
  if (isFast(syncMs, peerMs ?? 0)) return { ...speed, windows: 0 };
  if (peerMs === null || !isMuchSlower(syncMs, peerMs, window)) return speed;
  if (speed.windows + 1 < SLOW.windows) return { ...speed, windows: speed.windows + 1 };
  return becomeSlow(speed, syncMs, peerMs, window);
}

function becomeSlow({ recovery }: NormalDisk, syncMs: number, peerMs: number, window: SyncWindow): SlowDisk {
  const isRelapse = recovery !== null && window.nowMs - recovery.atMs < RELAPSE_MS;
  const windowsNeeded = isRelapse ? Math.min(RECOVERY.windowsMax, 2 * recovery.windows) : RECOVERY.windows;
  return { name: "slow", windows: 0, windowsNeeded, syncMs, peerMs, faster: fasterPeers(syncMs, window) };
}

function afterSlow(speed: SlowDisk, syncMs: number, window: SyncWindow): DiskSpeed {
  const peerMs = medianMs(window) ?? speed.peerMs;
  if (isMuchSlower(syncMs, peerMs, window)) {
    const faster = allFasterPeers(speed, syncMs, window);
    // Even a healthy disk has a slow window now and then, which must not restart a long observation.
    return { ...speed, windows: Math.max(0, speed.windows - RECOVERY.windows), syncMs, peerMs, faster };
  }
  if (speed.windows + 1 < speed.windowsNeeded) return { ...speed, windows: speed.windows + 1, peerMs };
  return { name: "normal", windows: 0, recovery: { atMs: window.nowMs, windows: speed.windowsNeeded } };
}

function isFast(syncMs: number, peerMs: number): boolean {
  return syncMs < FAST_SYNC_MS || syncMs < FAST_RATIO * peerMs;
}

function isMuchSlower(syncMs: number, peerMs: number, { loopDelayMs }: SyncWindow): boolean {
  return syncMs >= SLOW.fromMs && syncMs >= SLOW.ratio * Math.max(peerMs, loopDelayMs);
}

function fasterPeers(syncMs: number, window: SyncWindow): readonly NodeId[] {
  return window.peers.flatMap((peer) => (isMuchSlower(syncMs, peer.syncMs, window) ? peer.id : []));
}

function allFasterPeers({ faster }: SlowDisk, syncMs: number, window: SyncWindow): readonly NodeId[] {
  return [...new Set([...faster, ...fasterPeers(syncMs, window)])];
}

/** The upper median: more than half of the peers are at least this fast. */
function medianMs({ peers }: SyncWindow): number | null {
  return peers.map(({ syncMs }) => syncMs).sort((a, b) => a - b)[peers.length >> 1] ?? null;
}

/**
 * Whether most other replicas of a partition are on faster disks. A busy partition can saturate the disks of all its
 * replicas. Each is then slower than the rest of the cluster, but removing one from the ISR would gain nothing.
 */
export function isSlowAmong({ faster }: SlowDisk, others: readonly NodeId[]): boolean {
  return 2 * others.filter((id) => faster.includes(id)).length > others.length;
}
