/** The effect of each fault in each arm. Colour only highlights bugs. */
import { counted, thousands } from "../../../../platform/base/plurals.js";
import type { FaultOutcome } from "../benchmark-result-types.js";
import { ARM_NAMES } from "../summary/format-values-and-labels.js";
import { faultArms, gapsMs, gapTexts, worstOutcome } from "../summary/worst-fault-outcome.js";
import { type Markup, markup } from "./markup.js";

export function faultMatrix(faults: readonly FaultOutcome[]): Markup {
  const arms = faultArms(faults);
  const names = [...new Set(faults.map(({ fault }) => fault))];
  return markup`<div class="scroll"><table>
<thead><tr><th scope="col">Fault</th>${arms.map((arm) => markup`<th scope="col">${ARM_NAMES[arm]}</th>`)}</tr></thead>
<tbody>
${names.map(
  (name) =>
    markup`<tr><th scope="row">${name}</th>${arms.map((arm) => cell(worstOutcome(faults, name, arm), gapsMs(faults, name, arm)))}</tr>
`,
)}</tbody></table></div>
`;
}

function cell(one: FaultOutcome | undefined, gaps: readonly number[]): Markup {
  if (one === undefined) return markup`<td>-</td>`;
  const lost = one.lostAcknowledged;
  return markup`<td>${mark(one.produce)} writing ${one.produce}<br>${mark(one.administration)} administration ${one.administration}<small>longest gap ${gapTexts(gaps).join(", ")}; ${
    one.believers > 1 ? `${thousands(one.believers)} active controllers at a time` : "never two controllers"
  }; ${one.healsByItself ? "recovers automatically" : "does not recover automatically"}</small>${
    lost > 0 ? markup`<span class="bad">${counted(lost, "acknowledged record")} lost</span>` : ""
  }${
    one.lostAcknowledgedByLeader > 0
      ? markup`<small>${counted(one.lostAcknowledgedByLeader, "record")} lost that only the leader had acknowledged (acks=1)</small>`
      : ""
  }</td>`;
}

/**
 * Returns a full, half or empty circle for no outage, a temporary outage, or an outage that lasts as long as the fault.
 */
function mark(outcome: FaultOutcome["produce"]): string {
  return { "goes on": "\u25cf", "comes back": "\u25d0", stops: "\u25cb" }[outcome];
}
