/**
 * Draws the tail of each quorum member's log, aligned by index and labelled by term, and each broker's applied index.
 */
import { groupBy } from "../../platform/base/group-by.js";
import type { RaftMoment, RaftNode, RaftState } from "../../protocol/reports/quorum-view-types.js";
import { DRAWN_MAX, notDrawn } from "./node-circle.js";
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
import { ABSENCES, capital, idsOf, named, ROLES } from "./caption-text.js";

const LEFT = 92;
const CELL = 26;
const CELLS_MAX = 24;
const NODE_ROW = 44;
const BROKER_ROW = 22;
const TOP = 24;
/** Neighbouring terms differ in colour. */
const TERM_COLOURS = 4;

const KEYS: readonly Key[] = [
  [(at) => entry(at, 16, "term-1", ""), "committed (a colour for each term)"],
  [(at) => entry(at, 16, "term-1 open", ""), "not known to be committed"],
  [(at) => entry(at, 16, "term-1", "", true), "Raft control entry"],
  [(at) => commitMark(at, 8), "commit index"],
  [({ x, y }) => appliedMark({ x, y: y - 4 }), "applied"],
];

const COMPACTED: Key = [(at) => entry(at, 16, "compacted", "\u00b7\u00b7"), "in a snapshot"];

/** The range of log indexes that is drawn. */
interface Window {
  readonly first: number;
  readonly last: number;
  /** Returns the x coordinate of an entry's right edge. */
  end(index: number): number;
}

export function raftLogs(moment: RaftMoment, width: number): Picture {
  const [nodes, brokers] = [moment.nodes.slice(0, DRAWN_MAX), moment.brokers.slice(0, DRAWN_MAX)];
  const count = Math.max(4, Math.min(CELLS_MAX, Math.floor((width - LEFT - 8) / CELL)));
  const last = Math.max(
    count,
    ...nodes.map(({ state }) => state?.last ?? 0),
    ...brokers.map(({ state }) => state?.position ?? 0),
  );
  const first = last - count + 1;
  const window = { first, last, end: (index: number) => LEFT + (index - first + 1) * CELL };
  const isCompacted = nodes.some(({ state }) => state !== null && state.last >= first && termAt(state, first) === null);
  const brokersTop = TOP + nodes.length * NODE_ROW + 6;
  const keys = legend(isCompacted ? [...KEYS, COMPACTED] : KEYS, brokersTop + brokers.length * BROKER_ROW + 10, width);
  return picture({ width, height: keys.bottom }, logSentence(moment), [
    indexes(window),
    nodes.map((node, i) => nodeRow(node, window, TOP + i * NODE_ROW + CELL / 2 + 2)),
    line({ x: 0, y: brokersTop - 4 }, { x: window.end(last), y: brokersTop - 4 }, "rule"),
    brokers.map((broker, i) => brokerRow(broker, window, brokersTop + i * BROKER_ROW + 11)),
    keys.shapes,
  ]);
}

function indexesOf({ first, last }: Window): readonly number[] {
  return Array.from({ length: last - first + 1 }, (_, i) => first + i);
}

function indexes(window: Window): Shapes {
  const every = Math.ceil((textWidth(String(window.last)) + 4) / CELL);
  return [
    text({ x: 0, y: 14 }, "faint", "index"),
    indexesOf(window)
      .filter((index) => index % every === 0)
      .map((index) => text({ x: window.end(index) - CELL / 2, y: 14 }, "faint middle", String(index))),
  ];
}

/** Null where the entry is not known: compacted, older than what is reported, or beyond the end. */
export function termAt({ last, terms }: RaftState, index: number): number | null {
  return terms[terms.length - 1 - (last - index)] ?? null;
}

function nodeRow({ id, absence, state }: RaftNode, window: Window, y: number): Shapes {
  const name = [
    text({ x: 0, y: y - 2 }, "name", `Node ${id}`),
    text({ x: 0, y: y + 12 }, "faint", ROLES[absence ?? state?.role ?? "unknown"]),
  ];
  const note = (words: string) => [name, text({ x: LEFT + 2, y: y + 4 }, "faint", words)];
  if (state === null) return note("its log is unknown");
  if (state.last < window.first)
    return note(state.last === 0 ? "its log is empty" : `\u2190 its log ends at ${state.last}`);
  const cells = indexesOf(window)
    .filter((index) => index <= state.last)
    .map((index) => {
      const term = termAt(state, index);
      const at = { x: window.end(index) - CELL / 2, y };
      if (term === null) return entry(at, CELL - 3, "compacted", "\u00b7\u00b7");
      const kind = `term-${term % TERM_COLOURS}${index > state.commit ? " open" : ""}`;
      return entry(at, CELL - 3, kind, String(term), state.internal.includes(index));
    });
  const isShown = (index: number) => index >= window.first - 1 && index <= state.last;
  return [
    name,
    cells,
    isShown(state.commit) ? commitMark({ x: window.end(state.commit), y }, 16) : [],
    isShown(state.applied) ? appliedMark({ x: window.end(state.applied), y: y + 17 }) : [],
  ];
}

function entry({ x, y }: Point, size: number, kind: string, label: string, isRound = false): Shapes {
  const bounds = { x: x - size / 2, y: y - size / 2, width: size, height: size };
  const shown = label.length > 3 ? `\u2026${label.slice(-2)}` : label;
  return shape(
    "g",
    { class: `entry ${kind}` },
    box(bounds, "body", isRound ? size / 2 : 3),
    label === "" ? [] : text({ x, y: y + 4 }, label.length > 2 ? "middle tiny" : "middle", shown),
  );
}

function commitMark({ x, y }: Point, reach: number): Shapes {
  return line({ x, y: y - reach }, { x, y: y + reach }, "commit");
}

function appliedMark({ x, y }: Point): Shapes {
  return polygon(
    [
      { x, y },
      { x: x - 5, y: y + 8 },
      { x: x + 5, y: y + 8 },
    ],
    "applied",
  );
}

function brokerRow({ id, absence, state, isFenced }: RaftMoment["brokers"][number], window: Window, y: number): Shapes {
  const name = text({ x: 0, y: y + 4 }, "", `Broker ${id}`);
  const remarks = [...(absence === null ? [] : [ABSENCES[absence]]), ...(isFenced === true ? ["fenced"] : [])];
  if (state === null || state.position < window.first) {
    const where = state === null ? (absence === null ? ["position unknown"] : []) : [`\u2190 at ${state.position}`];
    return [name, text({ x: LEFT + 2, y: y + 4 }, "faint", [...where, ...remarks].join(", "))];
  }
  const end = window.end(state.position);
  const words = remarks.join(", ");
  const isInside = LEFT + textWidth(words) + 16 < end;
  return [
    name,
    line({ x: LEFT + (isInside && words !== "" ? textWidth(words) + 6 : 0), y }, { x: end, y }, "feed"),
    appliedMark({ x: end, y: y - 4 }),
    words === "" ? [] : text({ x: isInside ? LEFT + 2 : end + 10, y: y + 4 }, "faint", words),
  ];
}

function logSentence({ nodes, brokers }: RaftMoment): string {
  const known = nodes.flatMap(({ id, state }) => (state === null ? [] : [{ id, ...state }]));
  if (known.length === 0) return "No log is known.";
  const ends = alike(known, endText).map(([end, ids]) => `${end} on ${named("node", ids)}`);
  const followed = brokers.flatMap(({ id, state }) => (state === null ? [] : [{ id, ...state }]));
  const positions = alike(followed, ({ position }) => String(position)).map(
    ([position, ids]) => `${named("broker", ids)} ${ids.length === 1 ? "has" : "have"} applied entry ${position}`,
  );
  return [
    "Each box is an entry, with the term in which it was written.",
    `The log ends ${ends.join("; ")}. It is known to be committed up to ${Math.max(...known.map(({ commit }) => commit))}.`,
    ...(positions.length === 0 ? [] : [`${capital(positions.join("; "))}.`]),
    ...notDrawn("brokers", brokers.length),
  ].join(" ");
}

function endText(state: RaftState): string {
  const term = termAt(state, state.last);
  return `at ${state.last}${term === null ? "" : ` (term ${term})`}`;
}

/** Groups the items' ids by the text that `textOf` returns. */
function alike<T extends { readonly id: number }>(ones: readonly T[], textOf: (one: T) => string) {
  return [...groupBy(ones, textOf)].map(([words, some]) => [words, idsOf(some)] as const);
}
