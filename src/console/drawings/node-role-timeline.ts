/** Draws a timeline with one row of roles and terms per node, below the faults. Gaps are shown as unknown. */
import { measuredDurationText } from "../../platform/format/durations.js";
import type { Lane, Moment, Span } from "../../protocol/reports/quorum-view-types.js";
import type { Period } from "./role-history.js";
import { DRAWN_MAX } from "./node-circle.js";
import { roundStep } from "./scale.js";
import {
  box,
  type Key,
  legend,
  line,
  type Picture,
  picture,
  type Point,
  polygon,
  shape,
  type Shapes,
  text,
  textWidth,
} from "./svg.js";
import { ABSENCES, capital, ROLES } from "./caption-text.js";

export interface TimeLine extends Period {
  readonly kind: Moment["kind"];
  readonly lanes: readonly Lane[];
  /** The time that the axis labels as zero. */
  readonly zeroMs: number;
  readonly zeroLabel?: string;
  readonly faults?: readonly (Period & { readonly label: string })[];
  readonly cursorMs?: number;
  readonly violationMs?: number | undefined;
}

/** The left and right margins of the axis. */
const AXIS = { left: 72, right: 8 } as const;
const ROW = 28;
const FAULT_ROW = 20;
const FAULT_ROWS_MAX = 6;
const TOP = 10;
const LEADERS_SAID = 5;

/** A visible span. `why` is a longer label that replaces the role name if it fits. */
type Piece = Span & Period & { readonly why?: string };

export function timeLine(given: TimeLine, width: number): Picture {
  const { fromMs, untilMs, kind, cursorMs, violationMs } = given;
  const scale = (width - AXIS.left - AXIS.right) / Math.max(untilMs - fromMs, 1e-3);
  const x = (ms: number) => AXIS.left + (Math.min(untilMs, Math.max(fromMs, ms)) - fromMs) * scale;
  const lanes = given.lanes.slice(0, DRAWN_MAX).map(({ id, spans }) => ({ id, pieces: piecesOf(spans, given) }));
  const faults = faultRows(given, x);
  const top = TOP + faults.height;
  const bottom = top + lanes.length * ROW;
  const keys = legend(
    keysOf(
      lanes.flatMap(({ pieces }) => pieces),
      x,
    ),
    bottom + 24,
    width,
  );
  const isShown = (ms: number | undefined): ms is number => ms !== undefined && ms >= fromMs && ms <= untilMs;
  return picture({ width, height: keys.bottom }, sentence(given, lanes), [
    ticks(given, width).map(([ms, label]) => [
      line({ x: x(ms), y: TOP }, { x: x(ms), y: bottom + 4 }, "rule"),
      text({ x: Math.min(x(ms), width - textWidth(label) / 2 - 4), y: bottom + 17 }, "faint middle", label),
    ]),
    faults.shapes,
    lanes.map(({ id, pieces }, i) => {
      const y = top + i * ROW + ROW / 2;
      return [
        text({ x: 0, y: y + 4 }, "name", `${kind === "raft" ? "Node" : "Broker"} ${id}`),
        pieces.map((piece) => bar(piece, { from: x(piece.fromMs), to: x(piece.untilMs), y }, kind)),
        pieces.filter((one) => isBrief(one, x)).map((one) => diamond({ x: x(one.fromMs), y })),
      ];
    }),
    isShown(violationMs) ? violation({ x: x(violationMs), y: bottom }) : [],
    isShown(cursorMs) ? cursor({ x: x(cursorMs), y: bottom }) : [],
    keys.shapes,
  ]);
}

function piecesOf(spans: readonly Span[], { fromMs, untilMs, zeroMs }: TimeLine): readonly Piece[] {
  const wasFoundAbsent = zeroMs === untilMs && (spans[0]?.role ?? "") in ABSENCES;
  const why = wasFoundAbsent ? { why: "not known before this page was opened" } : {};
  const all: readonly Span[] = [{ fromMs: -Infinity, role: "unknown", term: 0, ...why }, ...spans];
  return all
    .map((span, i) => ({ ...span, untilMs: all[i + 1]?.fromMs ?? Infinity }))
    .filter((one) => one.untilMs > fromMs && one.fromMs <= untilMs);
}

function ticks({ fromMs, untilMs, zeroMs, zeroLabel = "0" }: TimeLine, width: number): readonly [number, string][] {
  const step = roundStep((untilMs - fromMs) / Math.max(3, width / 110));
  const first = Math.ceil((fromMs - zeroMs) / step);
  return Array.from({ length: Math.floor((untilMs - zeroMs) / step) - first + 1 }, (_, i) => [
    zeroMs + (first + i) * step,
    first + i === 0 ? zeroLabel : measuredDurationText((first + i) * step),
  ]);
}

function bar(
  { role, term, why }: Piece,
  { from, to, y }: { from: number; to: number; y: number },
  kind: Moment["kind"],
): Shapes {
  const name = ROLES[role];
  const labels =
    term === 0
      ? [why ?? name, name, role === "unknown" ? "?" : name]
      : [`${name}, ${kind === "raft" ? "term" : "epoch"} ${term}`, name];
  const label = labels.find((one) => textWidth(one) + 4 <= to - from);
  return shape(
    "g",
    { class: `span is-${role}` },
    shape("title", {}, labels[0] ?? name),
    box({ x: from, y: y - 11, width: Math.max(1, to - from), height: 22 }, "body", 2),
    label === undefined ? [] : text({ x: (from + to) / 2, y: y + 4 }, "middle", label),
  );
}

/** Whether an election span is too narrow to see, and needs a marker. */
function isBrief({ role, fromMs, untilMs }: Piece, x: (ms: number) => number): boolean {
  return (role === "candidate" || role === "loading") && x(untilMs) - x(fromMs) < 5;
}

function diamond({ x, y }: Point): Shapes {
  return polygon(
    [
      { x, y: y - 8 },
      { x: x + 6, y },
      { x, y: y + 8 },
      { x: x - 6, y },
    ],
    "brief",
  );
}

function cursor({ x, y }: Point): Shapes {
  return [
    line({ x, y: 4 }, { x, y: y + 4 }, "cursor"),
    polygon(
      [
        { x: x - 6, y: 0 },
        { x: x + 6, y: 0 },
        { x, y: 8 },
      ],
      "applied",
    ),
  ];
}

function violation({ x, y }: Point): Shapes {
  return [line({ x, y: 0 }, { x, y: y + 4 }, "violation"), text({ x: x - 8, y: 9 }, "end name harmed", "violation")];
}

/** Places each fault in the first row where it overlaps no other. Faults that fit nowhere share the last row. */
function faultRows({ faults = [], fromMs, untilMs }: TimeLine, x: (ms: number) => number) {
  const ends: number[] = [];
  const shapes = faults
    .filter((one) => one.untilMs >= fromMs && one.fromMs <= untilMs)
    .map((fault) => {
      const free = ends.findIndex((end) => end <= fault.fromMs);
      const row = free >= 0 ? free : Math.min(ends.length, FAULT_ROWS_MAX - 1);
      ends[row] = Math.max(ends[row] ?? -Infinity, fault.untilMs);
      const bounds = { x: x(fault.fromMs), y: TOP + row * FAULT_ROW + 1, height: FAULT_ROW - 3 };
      const width = Math.max(2, x(fault.untilMs) - bounds.x);
      const label = [fault.label, fault.label.split(":")[0] ?? ""].find((one) => textWidth(one) + 4 <= width);
      return shape(
        "g",
        { class: "plate harm" },
        shape("title", {}, fault.label),
        box({ ...bounds, width }, "ground"),
        label === undefined ? [] : text({ x: bounds.x + width / 2, y: bounds.y + 13 }, "middle", label),
      );
    });
  const name = shapes.length === 0 ? [] : text({ x: 0, y: TOP + 14 }, "faint", "faults");
  return { shapes: [name, shapes], height: Math.max(faults.length === 0 ? 0 : 1, ends.length) * FAULT_ROW };
}

/** Returns legend entries for the visible roles and markers only. */
function keysOf(pieces: readonly Piece[], x: (ms: number) => number): readonly Key[] {
  const roles = new Set<string>(pieces.filter((one) => x(one.untilMs) - x(one.fromMs) > 3).map(({ role }) => role));
  const swatch = (role: string) => (at: Point) =>
    shape("g", { class: `span is-${role}` }, box({ x: at.x - 11, y: at.y - 7, width: 22, height: 14 }, "body", 2));
  return [
    ...Object.entries(ROLES).flatMap(([role, name]): Key[] => (roles.has(role) ? [[swatch(role), name]] : [])),
    ...(pieces.some((one) => isBrief(one, x)) ? [[diamond, "election"] as const] : []),
  ];
}

function sentence(
  { kind, fromMs, untilMs, zeroMs }: TimeLine,
  lanes: readonly { id: number; pieces: readonly Piece[] }[],
): string {
  const [who, term] = kind === "raft" ? ["node", "term"] : ["broker", "epoch"];
  const when = (ms: number) =>
    zeroMs === untilMs
      ? `elected ${measuredDurationText(-ms)} ago`
      : `from ${measuredDurationText(ms)}${zeroMs === 0 ? "" : " on this axis"}`;
  const leads = lanes
    .flatMap(({ id, pieces }) => pieces.map((piece) => ({ id, ...piece })))
    .filter(({ role }) => role === "leader" || role === "controller")
    .sort((a, b) => a.term - b.term);
  const said = leads
    .slice(-LEADERS_SAID)
    .map(
      (one) => `${who} ${one.id} in ${term} ${one.term}${one.fromMs > fromMs ? `, ${when(one.fromMs - zeroMs)}` : ""}`,
    );
  const title = kind === "raft" ? "leader" : "controller";
  return `Roles over ${measuredDurationText(untilMs - fromMs)}. ${
    said.length === 0
      ? `No ${title} is known.`
      : `${capital(`${leads.length > said.length ? "the last " : ""}${title}s`)}: ${said.join("; ")}.`
  }`;
}
