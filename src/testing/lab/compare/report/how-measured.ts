/** The report section on measurement conditions and caveats. */
import { measuredDurationText } from "../../../../platform/format/durations.js";
import { counted, thousands } from "../../../../platform/base/plurals.js";
import { type Conditions, type Results } from "../benchmark-result-types.js";
import { DECIDING_ROUNDS } from "../summarize-measurements.js";
import { MIN_RATIO } from "../summary/statistics.js";
import { ARM_NAMES, digits, momentText, percentText } from "../summary/format-values-and-labels.js";
import { type Content, type Markup, markup } from "./markup.js";

/** With fewer rounds only large differences are visible. */
const FEW_ROUNDS = 5;
/** The CPU use of other programs, in cores, above which the report shows a warning. */
const MUCH_LOAD = 0.25;

export function howMeasured({ conditions }: Results): Markup {
  const { machine, disk, versions, othersCores, rounds, profile, startedAt } = conditions;
  const facts: readonly (readonly [string, Content])[] = [
    ["Started", momentText(startedAt)],
    ["Rounds", `up to ${rounds}, with the arms in turn`],
    ["Timeouts", profile === "equal" ? "the same for brokers and controllers in all modes" : "each design's defaults"],
    ["Leases", leases(conditions)],
    ["Machine", `${counted(machine.cores, "core")}, ${thousands(machine.memoryMb)} MB of memory, ${machine.system}`],
    [
      "Disk",
      `appending 200 bytes with fdatasync takes ${measuredDurationText(disk.p50Ms)} (median), ${measuredDurationText(disk.p99Ms)} (p99)`,
    ],
    ["Other programs", `used ${digits(othersCores)} cores`],
    [
      "Versions",
      Object.entries(versions)
        .map(([name, version]) => `${name} ${version}`)
        .join(", "),
    ],
  ];
  const careful = cautions(conditions);
  return markup`<div class="scroll"><table><tbody>
${facts.map(
  ([name, value]) => markup`<tr><th scope="row">${name}</th><td>${value}</td></tr>
`,
)}</tbody></table></div>
${careful.length === 0 ? "" : markup`<p><strong>Be careful:</strong></p><ul>${careful.map((one) => markup`<li>${one}</li>`)}</ul>`}
${conditions.notes.length === 0 ? "" : markup`<p>Notes of the run:</p><ul>${conditions.notes.map((note) => markup`<li>${note}</li>`)}</ul>`}
<h3>How arms are compared</h3>
<p>An arm is one of the compared configurations. Arms run in turn, so that temporary load affects all of them. Each round gives one ratio to the first arm; the table shows their geometric mean. Ranges that do not overlap are significant with ${DECIDING_ROUNDS} or more rounds. If they overlap, a difference counts if it is larger than the noise: the half width of the 95 % interval around that mean (Student), with the scatter of all cases of a metric pooled, and at least the difference of an arm from itself, where that was measured, and ${percentText(MIN_RATIO - 1)}. Otherwise it is a tie. One round is never significant, except for counts, such as processes. Of twenty comparisons between equals, one is expected to show a difference by chance.</p>`;
}

function leases({ leases: all }: Conditions): string {
  if (all.length === 0) return "not recorded";
  return all
    .map(({ arm, askedMs, negotiatedMs }) => {
      const requested = askedMs === negotiatedMs ? "" : ` (requested: ${measuredDurationText(askedMs)})`;
      return `${ARM_NAMES[arm]} ${measuredDurationText(negotiatedMs)}${requested}`;
    })
    .join(", ");
}

export function cautions({ rounds, othersCores, profile, leases: all }: Conditions): readonly string[] {
  const negotiated = new Set(all.map(({ negotiatedMs }) => negotiatedMs));
  return [
    ...(rounds < FEW_ROUNDS ? [`${counted(rounds, "round")} only: small differences are not visible.`] : []),
    ...(othersCores > MUCH_LOAD ? [`Other programs used ${digits(othersCores)} cores: times are upper bounds.`] : []),
    ...(profile === "equal" && negotiated.size > 1
      ? [
          "The configurations have different session timeouts, so failover times that include a timeout cannot be compared.",
        ]
      : []),
  ];
}
