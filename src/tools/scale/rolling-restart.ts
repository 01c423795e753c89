/**
 * Does a cluster tolerate that its nodes are replaced one after the other? Not while one of them is missing, since the next one would be a second failure. But the change may
 * repair the missing node, as a rollback does, and Kubernetes replaces the last node of a set first, and no other before that one is ready. So that node may be missing.
 */
import type { BrokerInfo } from "../cluster/brokers.js";
import type { UnhealthyPartition } from "../cluster/health.js";
import { isBehind, type QuorumMember } from "../voters/members.js";

/** The part of `kontiki status --json` that matters here. */
export interface Health {
  readonly problems: readonly string[];
  readonly brokers: readonly Pick<BrokerInfo, "id" | "state">[];
  readonly quorum: { readonly members: readonly Pick<QuorumMember, "id" | "role" | "lag" | "caughtUpMsAgo">[] } | null;
  readonly unhealthy: readonly Pick<UnhealthyPartition, "leader" | "isr" | "replicas">[];
}

export interface TargetNodes {
  readonly voters: readonly number[];
  readonly brokers: readonly number[];
}

/** Nodes that are missing, if that explains all problems; null if it does not. */
function missingNodes({ brokers, quorum, unhealthy }: Health, { voters }: TargetNodes): ReadonlySet<number> | null {
  const away = new Set(brokers.filter(({ state }) => state !== "up").map(({ id }) => id));
  if (quorum === null && !voters.every((id) => brokers.some((one) => one.id === id))) return null; // it is unknown which voters are missing
  for (const one of quorum?.members ?? []) if (one.role === "voter" && isBehind(one)) away.add(one.id);
  const isExplained = ({ leader, isr, replicas }: Health["unhealthy"][number]) =>
    leader < 0 ? isr.some((id) => away.has(id)) : replicas.every((id) => isr.includes(id) || away.has(id));
  return away.size > 0 && unhealthy.every(isExplained) ? away : null;
}

/** @param size of the cluster after the change; other nodes leave anyway */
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
  ); // StatefulSets are replaced at the same time
}
