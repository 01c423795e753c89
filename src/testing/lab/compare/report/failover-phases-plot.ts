/** The phases of a failover: one bar for each arm. */
import { measuredDurationText } from "../../../../platform/format/durations.js";
import { linear, type Scale } from "../../../../console/drawings/scale.js";
import { line, type Point, text, textWidth } from "../../../../console/drawings/svg.js";
import { type Phase, PHASES } from "../benchmark-result-types.js";
import type { Figures, PhaseTime, Row } from "../summary/metric-comparison-row.js";
import { ARM_NAMES, caseText } from "../summary/format-values-and-labels.js";
import { drawing } from "./plot-helpers.js";
import { type Content, type Markup, markup } from "./markup.js";

const WIDTH = 760;
const BARS = { left: 140, right: 690 };
const HEAD = 34;
const BAR = { height: 16, step: 22 };
const GROUP_TITLE = 22;

export const PHASE_NAMES: { readonly [phase in Phase]: string } = {
  detect: "detect",
  elect: "elect",
  load: "load state",
  decide: "decide",
  apply: "update brokers",
  acknowledge: "first record",
};

/** @param rows rows that have phase timings, all in the same unit */
export function phasesPlot(rows: readonly Row[], label: string): Markup {
  const longest = Math.max(0, ...rows.flatMap(({ figures }) => figures.filter(hasPhases).map(({ median }) => median)));
  const x = linear(longest, { from: BARS.left, to: BARS.right });
  let y = HEAD;
  const groups: Content[] = [];
  for (const row of rows) {
    const title = caseText(row);
    if (title !== "") groups.push(text({ x: 0, y: y + 14 }, "group", title));
    y += title === "" ? 4 : GROUP_TITLE;
    for (const one of row.figures.filter(hasPhases)) {
      groups.push(bar(one, x, y));
      y += BAR.step;
    }
    y += 6;
  }
  return drawing({ width: WIDTH, height: y + 28 }, label, [
    PATTERNS,
    legend(PHASES.filter((phase) => rows.some((row) => row.figures.some((one) => has(one, phase))))),
    x.ticks.map((tick) => [
      line({ x: x.at(tick), y: HEAD }, { x: x.at(tick), y }, "grid"),
      text({ x: x.at(tick), y: y + 18 }, "tick middle", tick === 0 ? "0" : measuredDurationText(tick)),
    ]),
    groups,
  ]);
}

export function hasPhases({ phases }: Figures): boolean {
  return phases.length > 0;
}

function has({ phases }: Figures, phase: Phase): boolean {
  return phases.some((one) => one.phase === phase);
}

function bar({ arm, median, phases }: Figures, x: Scale, y: number): Markup {
  const middle = y + BAR.height / 2 + 4;
  return markup`${text({ x: BARS.left - 8, y: middle }, "name end", ARM_NAMES[arm])}${segments(phases, x).map(
    ({ phase, ms, from, to }) => [
      markup`<rect class="phase ${phase}" x="${from}" y="${y}" width="${to - from}" height="${BAR.height}"><title>${`${ARM_NAMES[arm]}, ${PHASE_NAMES[phase]}: ${measuredDurationText(ms)}`}</title></rect>`,
      inside(PHASE_NAMES[phase], phase, { from, to, y: middle }),
    ],
  )}${text({ x: x.at(median) + 6, y: middle }, "tick", measuredDurationText(median))}`;
}

/** Lays out the phases end to end, from 0 to the median total time. */
export function segments(
  phases: readonly PhaseTime[],
  x: Scale,
): readonly (PhaseTime & { readonly from: number; readonly to: number })[] {
  let before = 0;
  return phases.map(({ phase, ms }) => {
    const from = x.at(before);
    before += ms;
    return { phase, ms, from, to: x.at(before) };
  });
}

/** Labels a bar segment if the name fits. Otherwise, the name appears only in the legend. */
function inside(
  name: string,
  phase: Phase,
  box: { readonly from: number; readonly to: number; readonly y: number },
): Content[] {
  if (textWidth(name) + 8 > box.to - box.from) return [];
  const at: Point = { x: (box.from + box.to) / 2, y: box.y };
  return [text(at, `inside ${phase} middle`, name)];
}

function legend(phases: readonly Phase[]): readonly Markup[] {
  let x = BARS.left;
  return phases.map((phase) => {
    const at = x;
    x += textWidth(PHASE_NAMES[phase]) + 30;
    return markup`<rect class="phase ${phase}" x="${at}" y="2" width="12" height="12"/>${text({ x: at + 17, y: 12 }, "tick", PHASE_NAMES[phase])}`;
  });
}

/** Every second phase is hatched, so that neighbours also differ in greyscale. */
const PATTERNS = markup`<defs>${(["elect", "decide", "acknowledge"] as const).map(
  (phase) =>
    markup`<pattern id="hatch-${phase}" width="5" height="5" patternUnits="userSpaceOnUse" patternTransform="rotate(45)"><rect width="5" height="5" class="ground-${phase}"/><line x1="0" y1="0" x2="0" y2="5" class="hatch"/></pattern>`,
)}</defs>`;
