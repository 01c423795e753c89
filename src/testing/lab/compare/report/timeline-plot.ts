/** Plots one failover's events with a row per node. The time axis starts at the fault and is the same for all arms. */
import { measuredDurationText } from "../../../../platform/format/durations.js";
import { linear, type Scale } from "../../../../console/drawings/scale.js";
import { line, text, textWidth } from "../../../../console/drawings/svg.js";
import type { Timeline } from "../benchmark-result-types.js";
import { ARM_NAMES } from "../summary/format-values-and-labels.js";
import { drawing, sign } from "./plot-helpers.js";
import { type Markup, markup } from "./markup.js";

const WIDTH = 760;
const LEFT = 110;
const RIGHT = 745;
const ROW = 17;
const MAX_ROWS = 6;

/** @param until  the end of the longest timeline */
export function timelinePlot(timeline: Timeline, until: number): Markup {
  const x = linear(until, { from: LEFT, to: RIGHT });
  const events = timeline.events.filter(({ atMs }) => atMs >= 0).sort((a, b) => a.atMs - b.atMs);
  const nodes = [...new Set(events.map(({ node }) => node))].sort(byNumber);
  let y = 30;
  const lanes = nodes.map((node) => {
    const labels = layOutLabels(merged(events.filter((event) => event.node === node)), x);
    const at = y;
    y += Math.max(1, ...labels.map(({ row }) => row + 1)) * ROW + 8;
    return lane(node, timeline.arm, labels, at);
  });
  return drawing({ width: WIDTH, height: y + 24 }, `${ARM_NAMES[timeline.arm]}: ${timeline.title}, by node`, [
    text({ x: 0, y: 14 }, "group", `${ARM_NAMES[timeline.arm]}: ${timeline.title}`),
    x.ticks.map((tick) => [
      line({ x: x.at(tick), y: 24 }, { x: x.at(tick), y }, tick === 0 ? "fault" : "grid"),
      text({ x: x.at(tick), y: y + 16 }, "tick middle", tick === 0 ? "fault" : measuredDurationText(tick)),
    ]),
    lanes,
  ]);
}

interface Event {
  readonly atMs: number;
  readonly event: string;
  readonly count: number;
}

/** Merges consecutive events of the same kind. */
function merged(events: Timeline["events"]): readonly Event[] {
  const joined: Event[] = [];
  for (const { atMs, event } of events) {
    const last = joined[joined.length - 1];
    if (last?.event === event) joined[joined.length - 1] = { ...last, count: last.count + 1 };
    else joined.push({ atMs, event, count: 1 });
  }
  return joined;
}

interface Label {
  readonly x: number;
  readonly row: number;
  readonly label: string;
  readonly isLeft: boolean;
  /** The tooltip, which is available even if the label does not fit. */
  readonly title: string;
}

/** Places each label next to its marker in the first free row. If no row is free, only the marker is drawn. */
function layOutLabels(events: readonly Event[], x: Scale): readonly Label[] {
  const taken: { readonly from: number; readonly to: number }[][] = [];
  return events.map(({ atMs, event, count }) => {
    const when = atMs === 0 ? "" : `, ${measuredDurationText(atMs)}`;
    const label = `${event}${count === 1 ? "" : ` ${count} times`}${when}`;
    const position = x.at(atMs);
    const isLeft = position + textWidth(label) + 12 > WIDTH;
    const from = isLeft ? position - textWidth(label) - 12 : position - 6;
    const to = isLeft ? position + 6 : position + textWidth(label) + 12;
    let row = 0;
    while (row < MAX_ROWS && (taken[row] ?? []).some((other) => from < other.to && to > other.from)) row++;
    if (row < MAX_ROWS) taken[row] = [...(taken[row] ?? []), { from, to }];
    return {
      x: position,
      row: row < MAX_ROWS ? row : 0,
      label: row < MAX_ROWS ? label : "",
      isLeft,
      title: label,
    };
  });
}

function lane(node: string, arm: Timeline["arm"], labels: readonly Label[], top: number): Markup {
  return markup`${line({ x: 0, y: top - 4 }, { x: RIGHT, y: top - 4 }, "grid")}${text({ x: 0, y: top + 12 }, "name", node)}${labels.map(
    ({ x, row, label, isLeft, title }) => {
      const y = top + 8 + row * ROW;
      return [
        sign(arm, { x, y }, title),
        text({ x: x + (isLeft ? -8 : 8), y: y + 4 }, isLeft ? "tick end" : "tick", label),
      ];
    },
  )}`;
}

/** Sorts naturally, with "broker 2" before "broker 10". */
function byNumber(a: string, b: string): number {
  const [first, second] = [a, b].map((name) => name.replace(/\d+/g, (digits) => digits.padStart(6, "0")));
  return (first ?? "") < (second ?? "") ? -1 : 1;
}
