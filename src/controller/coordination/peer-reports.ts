/**
 * What brokers observe about their disks and about each other. A broker cannot tell alone whether its disk is slower
 * than others, or whether others can connect to it, so the controller relays these reports with the heartbeats.
 *
 * Reports are not stored, and may be stale. They only determine which safe ISR change or election is requested.
 */
import type { NodeId } from "../../platform/base/branded-id-types.js";
import { SLOW_SYNC_MS } from "../../platform/world/slow-fsync-tracker.js";

export interface CurrentSync {
  /** The time of the latest fsync, or of a disk operation that has been running for longer. */
  readonly syncMs: number;
  /** The age of that measurement. The controller adds the time for which it has held the report. */
  readonly agoMs: number;
}

export interface PeerReport {
  /** The recent fsync time of the broker's slowest disk; null if it has not synced lately. */
  readonly syncMs: number | null;
  /** Null if the broker has not synced in the last seconds. Brokers and controllers before 0.6.0 omit it. */
  readonly current?: CurrentSync | null;
  /** Brokers to which every connection attempt has failed for `forMs`. */
  readonly unreachable: readonly { readonly id: NodeId; readonly forMs: number }[];
  /** The broker is shutting down, and may be waiting for slow replicas to take its place in the ISR. */
  readonly isLeaving?: boolean;
}

export interface RelayedReport extends PeerReport {
  readonly from: NodeId;
}

/** A disk whose fsyncs take less than this is healthy, regardless of how fast other disks are. */
export const FAST_SYNC_MS = 100;
/** A disk whose fsyncs take at least this long may be slow, depending on the other disks. */
export const SUSPECT_SYNC_MS = 2 * FAST_SYNC_MS;

/**
 * Returns the reports to include in a heartbeat response. A healthy cluster needs none.
 *
 * @param reports by broker: null from an older build, undefined before its first heartbeat
 * @returns null while a broker runs an older build, which would neither report a slow disk nor clear a "slow" condition
 */
export function relayedReports(
  reports: Iterable<readonly [NodeId, { readonly report?: PeerReport | null; readonly reportedMs?: number }]>,
  nowMs: number,
): readonly RelayedReport[] | null {
  const all: RelayedReport[] = [];
  for (const [from, { report, reportedMs = nowMs }] of reports) {
    if (report === null) return null;
    if (report === undefined) continue;
    const { syncMs, unreachable, isLeaving } = report;
    const current = report.current && { ...report.current, agoMs: report.current.agoMs + nowMs - reportedMs };
    all.push({ from, syncMs, unreachable, isLeaving: isLeaving === true, ...(current !== undefined && { current }) });
  }
  return all.some(isNotable) ? all : [];
}

function isNotable(report: PeerReport): boolean {
  // A broker needs the reports before its first slow window ends, or that window has nothing to be compared with.
  if ((report.current?.syncMs ?? 0) >= SUSPECT_SYNC_MS) return true;
  return (report.syncMs ?? 0) >= FAST_SYNC_MS || needsHeartbeats(report) || report.isLeaving === true;
}

/**
 * Whether a decision waits for further reports. The handover of an unreachable leader takes three heartbeats: to
 * report, to relay, and to check the successor. A very slow disk is compared only with current measurements.
 */
export function needsHeartbeats({ current, unreachable }: PeerReport): boolean {
  return unreachable.length > 0 || (current?.syncMs ?? 0) >= SLOW_SYNC_MS;
}

/** For how long a broker has failed to connect to `id`; null if it reports no such failure. */
export function unreachableMs(report: PeerReport | null | undefined, id: NodeId): number | null {
  return report?.unreachable.find((one) => one.id === id)?.forMs ?? null;
}

export function isPeerReport(report: unknown): boolean {
  if (typeof report !== "object" || report === null || !("syncMs" in report && "unreachable" in report)) return false;
  const isEntry = (one: unknown) =>
    typeof one === "object" && one !== null && "id" in one && "forMs" in one && Number.isFinite(one.forMs);
  const { syncMs, unreachable } = report;
  if ("current" in report && report.current !== null && !isCurrentSync(report.current)) return false;
  return (syncMs === null || Number.isFinite(syncMs)) && Array.isArray(unreachable) && unreachable.every(isEntry);
}

function isCurrentSync(one: unknown): boolean {
  if (typeof one !== "object" || one === null || !("syncMs" in one && "agoMs" in one)) return false;
  return Number.isFinite(one.syncMs) && Number.isFinite(one.agoMs);
}

/** A broker's own health report, and the reports that the controller has relayed to it. */
export class PeerReports {
  /** Called for each heartbeat. */
  own: () => PeerReport = () => ({ syncMs: null, unreachable: [] });
  /** Called after a heartbeat response that may change a decision. */
  onChange: () => void = () => undefined;
  /** Includes this broker's own report. Null unless the controller and all brokers support reports. */
  relayed: readonly RelayedReport[] | null = null;
  /** False under a controller of an older build, which neither sets nor clears the condition "slow". */
  keepsSlow = false;
  /** When the heartbeat timer last found that this process had been paused. */
  resumedMs = -Infinity;

  get leaving(): readonly NodeId[] {
    return (this.relayed ?? []).flatMap(({ from, isLeaving }) => (isLeaving === true ? from : []));
  }

  isAnotherLeaving(replicas: readonly NodeId[], id: NodeId): boolean {
    return this.leaving.some((other) => other !== id && replicas.includes(other));
  }

  of(id: NodeId): RelayedReport | undefined {
    return this.relayed?.find(({ from }) => from === id);
  }

  /** @param relayed undefined from a controller of an older build */
  onResponse(relayed: readonly RelayedReport[] | null | undefined): void {
    const wasQuiet = this.relayed?.length === 0;
    this.keepsSlow = relayed !== undefined;
    this.relayed = relayed ?? null;
    if (!wasQuiet || this.relayed?.length !== 0) this.onChange();
  }
}
