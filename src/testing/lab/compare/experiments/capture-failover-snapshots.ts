/**
 * Captures the state of nodes and ZooKeeper servers before a fault and after the failover, outside the timed interval.
 */
import { joinBrokers } from "../../../../protocol/reports/merge-broker-reports.js";
import type { Lane, Moment, Span, ZooKeeperServer } from "../../../../protocol/reports/quorum-view-types.js";
import { halvesOf } from "../../../../controller/zookeeper/coordination/ensemble-status-report.js";
import type { ZooKeeperServerProcess } from "../../zookeeper-server-process.js";
import type { MetadataCluster } from "../metadata-cluster.js";
import type { RecordedFailover } from "../failover-snapshot-schema.js";

export interface QuorumSnapshot {
  /** Wall time. */
  readonly atMs: number;
  readonly moment: Moment;
  readonly lanes: readonly Lane[];
}

export async function captureQuorum(cluster: MetadataCluster): Promise<QuorumSnapshot> {
  const { running } = cluster;
  const atMs = cluster.trial.lab.world.clock.wallMs();
  const [first, ...others] = await Promise.all(
    running.map((id, i) => cluster.node(id)("report", i === 0 ? "all" : "own")),
  );
  if (first == null) throw new Error("no node reports on its coordinator");
  const { moment, lanes } = joinBrokers(first, new Map(others.flatMap((one) => (one === null ? [] : [[one.id, one]]))));
  const withEnded = <T extends { readonly id: number }>(one: T): T =>
    running.includes(one.id) ? one : { ...one, absence: "down" };
  if (moment.kind === "raft") return { atMs, moment: { ...moment, brokers: moment.brokers.map(withEnded) }, lanes };
  const servers = await Promise.all(moment.servers.map((one, i) => asked(one, i, cluster.trial.service.servers)));
  return { atMs, moment: { ...moment, brokers: moment.brokers.map(withEnded), servers }, lanes };
}

/** Returns a ZooKeeper server's state from its response to `srvr`. */
async function asked(
  seen: ZooKeeperServer,
  i: number,
  all: readonly ZooKeeperServerProcess[],
): Promise<ZooKeeperServer> {
  const response = (await all.find(({ port }) => seen.name.endsWith(`:${port}`))?.ask("srvr")) ?? "";
  const zxid = /^Zxid: (0x[0-9a-f]+)$/m.exec(response)?.[1];
  return {
    name: `z${i + 1}`,
    absence: response === "" ? "silent" : null,
    mode: (["leader", "follower"] as const).find((mode) => response.includes(`Mode: ${mode}`)) ?? null,
    zxid: zxid === undefined ? null : halvesOf(BigInt(zxid)),
  };
}

/**
 * Combines the two captures into role histories. The killed node's history comes from `before`, and all roles are
 * unknown after the second capture.
 * @param faultMs wall time
 */
export function recordedFailover(
  before: QuorumSnapshot,
  after: QuorumSnapshot,
  victim: number,
  faultMs: number,
): RecordedFailover {
  const killed: Span = { fromMs: faultMs, role: "down", term: 0 };
  const lanes = before.lanes.map(({ id, spans }) => {
    const all = id === victim ? [...spans, killed] : (after.lanes.find((one) => one.id === id)?.spans ?? []);
    const atFault = all.findLastIndex(({ fromMs }) => fromMs < faultMs);
    const end: Span = { fromMs: Math.max(after.atMs, all.at(-1)?.fromMs ?? 0), role: "unknown", term: 0 };
    const shown = [...all.slice(Math.max(0, atFault)), end];
    return { id, spans: shown.map((one) => ({ ...one, fromMs: Math.round(one.fromMs - faultMs) })) };
  });
  return { before: before.moment, after: after.moment, lanes: lanes.sort((a, b) => a.id - b.id) };
}
