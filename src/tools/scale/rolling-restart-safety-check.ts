/**
 * Decides whether a cluster tolerates a rolling restart. It normally does not while a node is down, because the next
 * restart would be a second failure. However, the change may repair that node, as a rollback does. Kubernetes replaces
 * a StatefulSet's highest ordinal first and waits until it is ready, so that particular node may be down.
 */
import type { BrokerInfo } from "../cluster/brokers.js";
import type { UnhealthyPartition } from "../cluster/unhealthy-partition-causes.js";
import { isBehind, type MemberProgress, type QuorumMember } from "../voters/voter-and-learner-status.js";

/** The part of `kontiki status --json` that matters here. */
export interface Health {
  readonly problems: readonly string[];
  readonly brokers: readonly Pick<BrokerInfo, "id" | "state">[];
  readonly quorum: { readonly members: readonly (Pick<QuorumMember, "id" | "role"> & MemberProgress)[] } | null;
  readonly unhealthy: readonly Pick<UnhealthyPartition, "leader" | "isr" | "replicas" | "election">[];
}

export interface TargetNodes {
  readonly voters: readonly number[];
  readonly brokers: readonly number[];
}

/** Returns the nodes that are down or lagging, or null if they do not explain all problems. */
function missingNodes({ brokers, quorum, unhealthy }: Health, { voters }: TargetNodes): ReadonlySet<number> | null {
  const away = new Set(brokers.filter(({ state }) => state !== "up").map(({ id }) => id));
  // It is unknown which voters are missing.
  if (quorum === null && !voters.every((id) => brokers.some((one) => one.id === id))) return null;
  for (const one of quorum?.members ?? []) if (one.role === "voter" && isBehind(one)) away.add(one.id);
  const isExplained = ({ leader, isr, replicas, election }: Health["unhealthy"][number]) =>
    leader < 0
      ? (election?.awaited ?? isr).some((id) => away.has(id))
      : replicas.every((id) => isr.includes(id) || away.has(id));
  return away.size > 0 && unhealthy.every(isExplained) ? away : null;
}

/** @param size the cluster's nodes after the change; other nodes are being removed anyway */
export function allowsRollingRestart(health: Health, size: TargetNodes): boolean {
  if (health.problems.length === 0) return true;
  const away = missingNodes(health, size);
  if (away === null) return false;
  const wanted = new Set([...size.voters, ...size.brokers]);
  const setOf = (id: number): number => (wanted.has(id - 1) ? setOf(id - 1) : id);
  const holds = (id: number) => size.brokers.includes(id);
  const known = [...health.brokers, ...(health.quorum?.members ?? [])].map(({ id }) => id);
  const staying = [...new Set(known)].filter((id) => wanted.has(id) && !away.has(id));
  return [...away].every(
    (id) =>
      !wanted.has(id) ||
      staying.every((other) => (setOf(other) === setOf(id) ? other < id : !holds(id) || !holds(other))),
  ); // different StatefulSets roll concurrently
}
