/** Formats an explanation for the terminal. */
import { table } from "../../platform/base/terminal-table.js";
import type { Explanation, Finding } from "../../protocol/reports/diagnosis-types.js";
import { timeText } from "../../platform/format/times.js";
import { type CommandResult, UNHEALTHY } from "../common/command-result.js";
import { ago } from "./finding-helpers.js";

export function explanationResult(explanation: Explanation): CommandResult {
  return {
    text: explanationText(explanation),
    data: explanation,
    exitCode: explanation.severity === "ok" ? 0 : UNHEALTHY,
  };
}

export function explanationText(explanation: Explanation): string {
  const { also, timeline, unknown, atMs } = explanation;
  const rows = timeline.map((one) => [timeText(one.atMs).slice(11, 19), { figure: ago(one.atMs, atMs) }, one.text]);
  const shown = new Set(explanation.remedies.map(({ text }) => text));
  const lines = [
    ...findingLines(explanation),
    ...also.flatMap((one) => [
      "",
      ...findingLines({
        ...one,
        summary: `also: ${one.summary}`,
        remedies: one.remedies.filter(({ text }) => !shown.has(text)),
      }),
    ]),
    ...(rows.length === 0 ? [] : ["", ...table(["TIME", "", "WHAT HAPPENED"], rows).split("\n")]),
    ...(unknown.length === 0 ? [] : ["", ...unknown.map((text) => `note: ${text}`)]),
  ];
  return lines.map((line) => line.replace(/[\u0000-\u001f\u007f-\u009f]/g, "\ufffd")).join("\n");
}

function findingLines({ summary, evidence, remedies }: Finding): readonly string[] {
  return [
    summary,
    ...evidence.map((line) => `  - ${line}`),
    ...remedies.flatMap(({ text, command }, i) => [
      ...(i === 0 ? ["what to do:"] : []),
      `  - ${text}${command === null ? "" : ":"}`,
      ...(command === null ? [] : [`      ${command}`]),
    ]),
  ];
}
