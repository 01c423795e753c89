/** Splits every failover into four stages, for the terminal, the report and the manual. */
import { thousands } from "../../../../platform/base/plurals.js";
import type { Conditions, MetricId, Phase } from "../benchmark-result-types.js";
import { rowsOf, type Summary } from "../summarize-measurements.js";
import { ARM_NAMES, valueText } from "./format-values-and-labels.js";
import type { Figures, Row } from "./metric-comparison-row.js";

export interface FailoverTable {
  readonly title: string;
  /** What was done, and what decides the result. */
  readonly explanation: string;
  /** The first two columns are labels, and the others are durations. */
  readonly head: readonly string[];
  readonly rows: readonly (readonly string[])[];
}

const STAGES = ["Detection", "Election", "Loading", "First acknowledgement"] as const;

/** The phases of each stage. A partition's election ends when its new leader has applied it. */
const STAGE_PHASES = {
  "controller-failover": [["detect"], ["elect"], ["load"], ["decide", "apply", "acknowledge"]],
  "leader-failover": [["detect"], ["elect", "apply"], ["load"], ["decide", "acknowledge"]],
} as const satisfies { readonly [metric in MetricId]?: readonly (readonly Phase[])[] };

export const STAGES_LEGEND =
  "Detection lasts until the failure is noticed, election until a successor has won, and loading until a new controller has the metadata. First acknowledgement lasts until a new partition leader has acknowledged a record, or until a new controller has acknowledged a change and all brokers know the new partition leaders. Each stage is a median, scaled so that the stages add up to the median total.";

/** What the design decides comes first, and then what the probe adds. */
export function failoverTables(
  summary: Summary,
  { profile, electionMs }: Pick<Conditions, "profile" | "electionMs">,
): readonly FailoverTable[] {
  const isFair = profile === "equal" && electionMs !== undefined;
  const timeouts = isFair
    ? "Both modes wait for the same timeout from the last heartbeat, which ZooKeeper rounds up to its next tick."
    : "The modes wait for different timeouts, so detection does not compare the designs.";
  return [
    {
      title: `${isFair ? "What the design decides" : "With different timeouts"}: a node freezes`,
      explanation: `${timeouts} A new Raft controller already has the metadata, but waits at least 200 ms for the silent broker before it moves leaders. With ZooKeeper, a new controller reads all metadata, writes a znode for each partition that had a replica on the node, and sends all metadata to every broker.`,
      rows: linesOf(summary, (name) => name === "frozen"),
    },
    {
      title: "What Kontiki's port probe adds: a node is killed",
      explanation:
        "Kontiki's Raft mode notices that the node's port refuses connections, and skips the timeout. The probe is not part of Raft: Apache Kafka in KRaft mode has none.",
      rows: linesOf(summary, (name) => name.startsWith("killed")),
    },
  ]
    .filter(({ rows }) => rows.length > 0)
    .map((table) => ({ ...table, head: ["Failed node", "Mode", ...STAGES, "Total"] }));
}

function linesOf(summary: Summary, isCase: (name: string) => boolean): readonly (readonly string[])[] {
  return (["controller-failover", "leader-failover"] as const).flatMap((metric) =>
    rowsOf(summary, metric)
      .filter((row) => isCase(row.case))
      .flatMap((row) =>
        row.figures
          .filter(({ phases }) => phases.length > 0)
          .map((one, i) => [
            i === 0 ? labelOf(row) : "",
            ARM_NAMES[one.arm],
            ...[...stagesMs(STAGE_PHASES[metric], one), one.median].map((ms) => valueText(ms, "ms")),
          ]),
      ),
  );
}

function labelOf({ metric, partitions, case: name }: Row): string {
  if (metric.id === "leader-failover") return "partition leader";
  const role = name === "killed after a failover" ? "its successor" : "controller";
  return partitions === null ? role : `${role}, ${thousands(partitions)} partitions`;
}

function stagesMs(stages: readonly (readonly Phase[])[], { phases }: Figures): readonly number[] {
  return stages.map((own) => phases.reduce((sum, { phase, ms }) => sum + (own.includes(phase) ? ms : 0), 0));
}
