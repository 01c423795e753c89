/** Finds brokers that reject a partition's or a group's new clients for lack of memory. */
import type { ShareName } from "../../platform/world/memory-budget-split.js";
import type { Finding } from "../../protocol/reports/diagnosis-types.js";
import { memoryPressures, memoryProblems } from "../cluster/memory-budget-warnings.js";
import type { BrokerFacts } from "./diagnosis-input-types.js";

const SHARES: { readonly [Kind in "partition" | "group"]: readonly ShareName[] } = {
  partition: ["producers", "transactions", "requests", "responses", "connections"],
  group: ["groups", "share-state", "responses", "connections"],
};

export function memoryFull(
  kind: keyof typeof SHARES,
  name: string,
  brokers: Iterable<Pick<BrokerFacts, "id" | "state">>,
): Finding | null {
  const full = memoryPressures(Array.from(brokers, ({ id, state }) => [id, state] as const)).filter(
    (one) => one.isRejecting && SHARES[kind].some((share) => share === one.share),
  );
  if (full.length === 0) return null;
  const brief = `memory for ${[...new Set(full.map((one) => one.share))].join(" and ")} is exhausted`;
  return {
    cause: "memory-full",
    severity: "warning",
    summary: `${name} may reject new clients, because ${brief}`,
    brief,
    evidence: memoryProblems(full),
    remedies: [...new Set(full.map((one) => one.advice))].map((text) => ({ text, command: null })),
  };
}
