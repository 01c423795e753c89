/**
 * Captures the current state of a simulated cluster's Raft quorum or ZooKeeper ensemble. This must not affect the run,
 * so it makes no counted World calls, draws no random numbers and schedules no events.
 */
import { joinReports } from "../../../controller/quorum/collect-member-states.js";
import type { MemberReport } from "../../../controller/raft/quorum-interfaces.js";
import type {
  Absence,
  Broker,
  Moment,
  RaftMoment,
  Znodes,
  ZooKeeperMoment,
} from "../../../protocol/reports/quorum-view-types.js";
import { BROKERS, CONTROLLER, CONTROLLER_EPOCH } from "../../../controller/zookeeper/coordination/paths.js";
import { halvesOf, znodesOf } from "../../../controller/zookeeper/coordination/ensemble-status-report.js";
import type { SimCluster } from "../cluster/cluster.js";
import type { Host } from "../cluster/auto-restarting-process.js";
import type { Incarnation, SimNode } from "../cluster/node.js";
import type { ActiveFaults } from "../faults/active-faults.js";

type Faults = Pick<ActiveFaults, "isCut">;

export function momentOf(cluster: SimCluster, faults: Faults): Moment {
  return cluster.ensemble.length === 0 ? ofQuorum(cluster, faults) : ofZooKeeper(cluster);
}

function ofQuorum(cluster: SimCluster, faults: Faults): RaftMoment {
  const { nodes } = cluster;
  const reports = nodes.map((node): [number, MemberReport | Absence] => [
    node.id,
    running(node)?.controller?.quorum.report() ?? "down",
  ]);
  const joined = joinReports(new Map(reports)).nodes;
  return {
    kind: "raft",
    nodes: nodes.map((node) => {
      const { isVoter = false, state = null } = joined.find(({ id }) => id === node.id) ?? {};
      return { id: node.id, isVoter, absence: absenceOf(node), state };
    }),
    brokers: brokersOf(cluster, ({ broker }) =>
      broker === null ? null : { position: Number(broker.coordination.image.position) },
    ),
    cuts: nodes.flatMap((a) => nodes.filter((b) => a.id < b.id && faults.isCut(a, b)).map((b) => [a.id, b.id])),
  };
}

function ofZooKeeper(cluster: SimCluster): ZooKeeperMoment {
  const servers = cluster.ensemble.map((member) => {
    const { mode, server } = member;
    const zxid = server?.inspect().zxid ?? 0n;
    return {
      name: member.machine.name,
      absence: absenceOf(member),
      mode: server === null ? null : mode === "leader" || mode === "follower" ? mode : "looking",
      zxid: zxid === 0n ? null : halvesOf(zxid),
    } as const;
  });
  const brokers = brokersOf(cluster, ({ zookeeper }) => zookeeper?.membership.state ?? null);
  return { kind: "zookeeper", brokers, servers, znodes: znodesIn(cluster) };
}

/** Returns the znodes of the most up-to-date server that is serving clients. */
function znodesIn({ ensemble }: SimCluster): Znodes | null {
  const [newest] = ensemble
    .flatMap(({ server, mode }) => (server === null || mode === null ? [] : server.inspect()))
    .sort((a, b) => Number(b.zxid - a.zxid));
  if (newest === undefined) return null;
  const { tree } = newest;
  const data = { controller: tree.node(CONTROLLER)?.data, epoch: tree.node(CONTROLLER_EPOCH)?.data };
  return znodesOf(data, tree.children(BROKERS));
}

/** Returns the brokers' states. The fenced flag comes from the newest metadata that any broker has. */
function brokersOf<State>(
  { nodes }: SimCluster,
  stateOf: (process: Incarnation) => State | null,
): readonly Broker<State>[] {
  const [image] = nodes
    .flatMap((node) => running(node)?.broker?.coordination.image ?? [])
    .filter(({ clusterId }) => clusterId !== "")
    .sort((a, b) => Number(b.position - a.position));
  return nodes.map((node) => {
    const process = running(node);
    return {
      id: node.id,
      absence: absenceOf(node),
      state: process === null ? null : stateOf(process),
      isFenced: image === undefined ? null : (image.broker(node.config.nodeId)?.fenced ?? true),
    };
  });
}

function running({ isUp, current }: SimNode): Incarnation | null {
  return isUp ? current : null;
}

function absenceOf({ isUp, machine }: Host): Absence | null {
  return !isUp ? "down" : machine.isFrozen ? "frozen" : null;
}
