/** Formats a support bundle as text: a header that lists the included and excluded data, followed by the sections. */
import { table } from "../../platform/base/terminal-table.js";
import type { Section } from "./section-collection-helpers.js";
import { HIDDEN } from "./redact-secrets.js";

export interface Bundle {
  /** ISO 8601, in UTC. */
  readonly createdAt: string;
  readonly summary: string;
  readonly sections: readonly Section[];
}

export const CONTAINS =
  "names of hosts, directories, topics, groups, clients and users; addresses; settings that differ from their defaults; counts, sizes and offsets";
export const OMITS =
  "records, including their keys and headers; passwords, private keys, tokens, JAAS lines and credentials in URLs; values of unrecognized settings; ACLs; the nodes' logs";

export function bundleText({ createdAt, summary, sections }: Bundle): string {
  const bodies = sections.map(sectionLines);
  const head = (lines: readonly number[]) => [
    `Kontiki support bundle, ${createdAt}`,
    "",
    ...wrapped(summary),
    "",
    ...wrapped(`Review this bundle before you send it. It contains: ${CONTAINS}.`),
    "",
    ...wrapped(`It does not contain: ${OMITS}. ${HIDDEN} marks a redacted value.`),
    "",
    ...contents(sections, lines).split("\n"),
  ];
  let next = head(bodies.map(() => 0)).length + 1;
  const lines = bodies.map((body) => (next += body.length) - body.length + GAP.length);
  return `${[...head(lines), ...bodies.flat()].join("\n")}\n`;
}

const GAP = ["", ""] as const;
const WIDTH = 100;

function sectionLines({ name, text, missing }: Section): readonly string[] {
  const gaps = missing.map((why) => `missing: ${why}`);
  const parts = [gaps.join("\n"), text].filter((part) => part !== "");
  return [...GAP, `== ${name} `.padEnd(WIDTH, "="), "", ...parts.join("\n\n").split("\n")];
}

function contents(sections: readonly Section[], lines: readonly number[]): string {
  const state = ({ text, missing }: Section) =>
    missing.length === 0 ? "complete" : text === "" ? "missing" : "partial";
  const rows = sections.map((one, i) => [lines[i] ?? 0, one.name, state(one), one.about]);
  return table(["LINE", "SECTION", "STATE", "CONTENT"], rows);
}

function wrapped(text: string): readonly string[] {
  return text.match(new RegExp(String.raw`\S.{0,${WIDTH - 1}}(?=\s|$)|\S+`, "g")) ?? [];
}
