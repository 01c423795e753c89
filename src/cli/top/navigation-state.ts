/** The navigation state and key bindings of `kontiki top`. */
import type { Span } from "../../protocol/reports/common-view-types.js";
import { type Page, type Route, type Row, type Table, totalOf } from "./page-content-model.js";

export interface Position {
  readonly route: Route;
  /** The name of the selected table, or null for the first table. */
  readonly table: string | null;
  /** The selected row's index in the full list or, on a text page, the first visible line. */
  readonly cursor: number;
  readonly search: string;
  /** How many times the user has cycled the sort column. */
  readonly sort: number;
  readonly reverse: boolean;
}

export interface State {
  readonly here: Position;
  /** The navigation history for the Escape key, most recent last. */
  readonly before: readonly Position[];
  readonly span: Span;
  readonly isTyping: boolean;
}

const BEFORE_MAX = 20;
const SEARCH_MAX = 100;
const TABS: { readonly [key: string]: "cluster" | "topics" | "groups" } = {
  ...{ c: "cluster", t: "topics", g: "groups" },
  ...{ "1": "cluster", "2": "topics", "3": "groups" },
};

export const HELP = `c, 1       the cluster
t, 2       topics
g, 3       groups
↑ ↓, k j   select a row; also PgUp, PgDn, Home, End
Tab        go to the next table
Enter      open the selected topic or group
e          explain the selected partition or group
Esc, ←     go back
/          search; Enter keeps the result, Esc clears it
s, r       sort by another column, reverse the order
h          graphs of the last hour, or of five minutes
q          quit`;

const at = (route: Route): Position => ({ route, table: null, cursor: 0, search: "", sort: 0, reverse: false });

export const initialState = (route: Route, span: Span): State => ({
  here: at(route),
  before: [],
  span,
  isTyping: false,
});

export const isSearchable = ({ kind }: Route): boolean => kind === "topics" || kind === "groups" || kind === "group";

export interface Selection {
  /** The non-empty tables. */
  readonly tables: readonly Table[];
  readonly table: Table | null;
  readonly cursor: number;
  readonly row: Row | null;
}

export function selectionOf(here: Position, page: Page | null): Selection {
  const tables = page?.tables.filter(({ rows }) => rows.length > 0) ?? [];
  const table = tables.find(({ name }) => name === here.table) ?? tables[0] ?? null;
  if (table === null) return { tables, table, cursor: here.cursor, row: null };
  const cursor = Math.min(here.cursor, totalOf(table) - 1);
  return { tables, table, cursor, row: table.rows[cursor - (table.offset ?? 0)] ?? null };
}

/** Describes the frame that is currently on the screen. */
export interface Shown {
  readonly page: Page | null;
  /** The number of rows that PgDn moves. */
  readonly pageRows: number;
  readonly lastCursor: number;
}

/** @returns null to quit */
export function onKey(state: State, key: string, { page, pageRows, lastCursor }: Shown): State | null {
  if (key === "ctrl-c") return null;
  const { here, before } = state;
  const { tables, table, cursor, row } = selectionOf(here, page);
  const change = (changed: Partial<Position>): State => ({ ...state, here: { ...here, ...changed } });
  const reorder = (changed: Partial<Position>) => change({ ...changed, table: null, cursor: 0 });
  const move = (by: number) =>
    change({ table: table?.name ?? null, cursor: Math.max(0, Math.min(lastCursor, cursor + by)) });
  const open = (route: Route): State => ({ ...state, here: at(route), before: [...before, here].slice(-BEFORE_MAX) });
  const explains = row?.explains ?? page?.explains;
  const explain = () => (explains === undefined ? state : open({ kind: "explain", subject: explains }));
  if (state.isTyping) {
    if (key === "return" || key === "enter" || key === "down") return { ...state, isTyping: false };
    if (key === "escape") return { ...reorder({ search: "" }), isTyping: false };
    if (key === "backspace") return reorder({ search: [...here.search].slice(0, -1).join("") });
    return [...key].length === 1 ? reorder({ search: (here.search + key).slice(0, SEARCH_MAX) }) : state;
  }
  const tab = TABS[key];
  if (tab !== undefined) return initialState({ kind: tab }, state.span);
  switch (key) {
    case "q":
      return null;
    case "up":
    case "k":
      return move(-1);
    case "down":
    case "j":
      return move(1);
    case "pageup":
      return move(-pageRows);
    case "pagedown":
    case " ":
      return move(pageRows);
    case "home":
      return move(-Infinity);
    case "end":
      return move(Infinity);
    case "tab":
      return change({
        table: tables[(tables.findIndex((one) => one === table) + 1) % tables.length]?.name ?? null,
        cursor: 0,
      });
    case "return":
    case "enter":
    case "right":
      return row?.opens === undefined ? explain() : open(row.opens);
    case "e":
      return explain();
    case "escape":
    case "backspace":
    case "left":
      if (here.search !== "") return reorder({ search: "" });
      return { ...state, here: before.at(-1) ?? here, before: before.slice(0, -1) };
    case "/":
      return { ...state, isTyping: isSearchable(here.route) };
    case "s":
      return reorder({ sort: here.sort + 1, reverse: false });
    case "r":
      return reorder({ reverse: !here.reverse });
    case "h":
      return { ...state, span: state.span === "1h" ? "5m" : "1h" };
    case "?":
      return here.route.kind === "help" ? state : open({ kind: "help" });
    default:
      return state;
  }
}
