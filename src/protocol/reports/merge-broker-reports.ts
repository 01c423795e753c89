/** Merges the reports of several brokers into one cluster snapshot, for the console and Raft/ZooKeeper comparisons. */
import type { BrokerReport, ZooKeeperReport } from "./raft-zookeeper-status.js";
import type { Broker, Lane, Moment } from "./quorum-view-types.js";

/**
 * @param first the report of the broker that queried the quorum or ZooKeeper
 * @param others the other reports by broker id; null if the broker did not respond
 */
export function joinBrokers(
  first: BrokerReport,
  others: ReadonlyMap<number, BrokerReport | null>,
): { readonly moment: Moment; readonly lanes: readonly Lane[] } {
  const reports = new Map([...others, [first.id, first]]);
  const brokers = <State>(stateOf: (report: BrokerReport) => State | null): readonly Broker<State>[] =>
    first.brokers
      .toSorted((a, b) => a.id - b.id)
      .map(({ id, isFenced }) => {
        const report = reports.get(id);
        return { id, isFenced, absence: report === null ? "silent" : null, state: report ? stateOf(report) : null };
      });
  const { coordinator } = first;
  if (coordinator.kind === "raft") {
    const { nodes, lanes } = coordinator;
    return { moment: { kind: "raft", nodes, brokers: brokers(({ position }) => ({ position })), cuts: [] }, lanes };
  }
  const seen = [...reports].flatMap(([id, one]) =>
    one?.coordinator.kind === "zookeeper" ? [{ id, ...one.coordinator }] : [],
  );
  const servers = joinServers([coordinator, ...seen]);
  const states = brokers(({ coordinator: own }) => {
    if (own.kind !== "zookeeper") return null;
    const name = own.servers[own.state.server ?? -1]?.name; // brokers may list the servers in another order
    return { ...own.state, server: name === undefined ? null : servers.findIndex((one) => one.name === name) };
  });
  return {
    moment: { kind: "zookeeper", brokers: states, servers, znodes: coordinator.znodes },
    lanes: seen.map(({ id, roles }) => ({ id, spans: roles })),
  };
}

/** Merges the ZooKeeper server lists. Each server's zxid comes from the first broker that is connected to it. */
function joinServers(reports: readonly ZooKeeperReport[]): ZooKeeperReport["servers"] {
  const all = reports.flatMap(({ servers }) => servers);
  return [...new Set(all.map(({ name }) => name))].flatMap(
    (name) => all.find((one) => one.name === name && one.zxid !== null) ?? all.find((one) => one.name === name) ?? [],
  );
}
