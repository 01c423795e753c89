/** Functions on a snapshot of the quorum's state (`Moment`) that work in both Raft and ZooKeeper mode. */
import type { Moment, Part, Span } from "../../protocol/reports/quorum-view-types.js";
import { raftLogs } from "./raft-logs.js";
import { raftNodes } from "./raft-nodes.js";
import type { Picture } from "./svg.js";
import { zookeeperNodes } from "./zookeeper.js";

/** Only the log diagram uses the available width. The other diagrams have a natural width and shrink to fit. */
export function picturesOf(moment: Moment): readonly { title: string; draw: (width: number) => Picture }[] {
  if (moment.kind === "zookeeper") return [{ title: "Controller and sessions", draw: () => zookeeperNodes(moment) }];
  return [
    { title: "Roles and votes", draw: () => raftNodes(moment) },
    { title: "The metadata log", draw: (width) => raftLogs(moment, width) },
  ];
}

/** Returns the nodes that take part in elections: the quorum members in Raft mode, the brokers in ZooKeeper mode. */
export function electable(moment: Moment): readonly Part<unknown>[] {
  return moment.kind === "raft" ? moment.nodes : moment.brokers;
}

/** Returns the role and term of each electable node. */
export function rolesOf(moment: Moment): readonly (Omit<Span, "fromMs"> & { readonly id: number })[] {
  const roles =
    moment.kind === "raft"
      ? moment.nodes.map(({ state }) => ({ role: state?.role, term: state?.term }))
      : moment.brokers.map(({ state }) => ({ role: state?.role, term: state?.role === "broker" ? 0 : state?.epoch }));
  return electable(moment).map(({ id, absence }, i) => ({
    id,
    role: absence ?? roles[i]?.role ?? "unknown",
    term: absence === null ? (roles[i]?.term ?? 0) : 0,
  }));
}
