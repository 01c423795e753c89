/** What the nodes report about their certificates, for `status`, `check` and the console. */
import type { ReportedState } from "../../client/cluster/kafka-client.js";
import { groupBy } from "../../platform/base/group-by.js";
import { named } from "../../platform/format/lists.js";

export type CertificateFinding = ReportedState["certificates"][number];

/** Removes duplicates, because every broker also reports the findings of the controllers. */
export function certificateFindings(states: ReadonlyMap<number, ReportedState>): readonly CertificateFinding[] {
  const all = [...states.values()].flatMap(({ certificates }) => certificates);
  const unique = new Map(all.map((one) => [`${one.nodeId} ${one.listener} ${one.detail}`, one]));
  return [...unique.values()].sort((a, b) => a.nodeId - b.nodeId);
}

/** One line for each text, with the nodes and listeners that report it. */
export function certificateLines(findings: readonly CertificateFinding[]): readonly string[] {
  return [...groupBy(findings, ({ detail }) => detail)].map(([detail, some]) => {
    const listeners = [...new Set(some.map(({ listener }) => listener))].sort().join(", ");
    return `${named("node", [...new Set(some.map(({ nodeId }) => nodeId))])} (${listeners}): ${detail}`;
  });
}

/** Qualifies the statement that the cluster is healthy. */
export const certificateCaveats = (findings: readonly CertificateFinding[]): readonly string[] => [
  ...new Set(
    findings.map(({ code }) => `a certificate ${code === "expires-soon" ? "expires soon" : "may be rejected"}`),
  ),
];
