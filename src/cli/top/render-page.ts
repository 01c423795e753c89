/** Renders a page as terminal lines or as plain text. */
import { thousands } from "../../platform/base/plurals.js";
import { width } from "../../platform/base/terminal-table.js";
import { forPeople } from "../../platform/host/output-injection-guard.js";
import { cut, graphLines, tableLines, wrap } from "./layout.js";
import { type Page, type Table, type Tone, totalOf } from "./page-content-model.js";
import { isSearchable, type Selection, selectionOf, type Shown, type State } from "./navigation-state.js";

export interface Terminal {
  readonly columns: number;
  readonly rows: number;
  readonly hasColor: boolean;
}

export interface Content {
  /** Null until the first response arrives. */
  readonly page: Page | null;
  /** The error of the most recent poll. */
  readonly error: string | null;
  /** The name of the first table's sort column. */
  readonly order: string | null;
}

interface Line {
  readonly text: string;
  readonly tone: Tone | "selected";
}

const STYLES = { plain: "", strong: "1", faint: "2", selected: "7", good: "32", warning: "33", bad: "31" } as const;
const BLANK: Line = { text: "", tone: "plain" };
/** The lines that a table needs besides its rows: a blank line and the header. */
const TABLE_LINES = 2;

export function frame(
  state: State,
  content: Content,
  terminal: Terminal,
): Shown & { readonly lines: readonly string[] } {
  const { columns, rows, hasColor } = terminal;
  const { page, error } = content;
  const height = Math.max(1, rows - 2);
  const selection = selectionOf(state.here, page);
  const failure = error === null ? [] : error.split("\n").flatMap((text) => toned(wrap(text, columns), "bad"));
  const waiting = page === null && error === null ? toned(["querying the cluster…"], "faint") : [];
  const top = [...failure.slice(0, page === null ? height : 3), ...waiting];
  const head = [...top, ...(page === null ? [] : headLines(page, columns))];
  let body: readonly Line[];
  let scrolling: Omit<Shown, "page">;
  if (selection.table === null) {
    const all = [...head, ...textLines(page, columns)];
    scrolling = { pageRows: height, lastCursor: Math.max(0, all.length - height) };
    body = all.slice(Math.min(selection.cursor, scrolling.lastCursor));
  } else {
    const minTableLines = TABLE_LINES + Math.min(3, selection.table.rows.length);
    const wanted = selection.tables.reduce((sum, { rows }) => sum + TABLE_LINES + Math.min(3, rows.length), 0);
    const words = [...top, ...(page === null ? [] : headLines({ ...page, graphs: [] }, columns))];
    // If space is short, drop the graphs in favor of the tables. Keep the text, because it contains advice.
    const shownHead = (head.length + wanted > height ? words : head).slice(0, Math.max(1, height - minTableLines));
    const shares = sharesOf(selection, height - shownHead.length);
    body = [
      ...shownHead,
      ...[...shares].flatMap(([table, count]) => windowLines(table, count, selection, columns, content.order !== null)),
    ];
    scrolling = { pageRows: shares.get(selection.table) ?? 1, lastCursor: totalOf(selection.table) - 1 };
  }
  const lines = [
    titleLine(state, content, selection, columns),
    ...Array.from({ length: height }, (_, i) => body[i] ?? BLANK),
    keysLine(state, content, selection, columns),
  ];
  return {
    page,
    ...scrolling,
    lines: lines.slice(0, rows).map(({ text, tone }) => painted({ text: cut(text, columns), tone }, hasColor)),
  };
}

/** Renders the whole page without terminal styles. */
export function plainText(page: Page, columns: number): string {
  const tables = page.tables
    .filter(({ rows }) => rows.length > 0)
    .map((table) => {
      const more = totalOf(table) - table.rows.length;
      const rest = more > 0 ? [`and ${thousands(more)} more ${table.name}`] : [];
      return [...tableLines(table, table.rows, columns), ...rest].join("\n");
    });
  const head = headLines(page, columns).map(({ text }) => text);
  return [head.join("\n"), ...tables].filter((part) => part !== "").join("\n\n");
}

const toned = (texts: readonly string[], tone: Tone): readonly Line[] => texts.map((text) => ({ text, tone }));

function painted({ text, tone }: Line, hasColor: boolean): string {
  const style = !hasColor && STYLES[tone].length > 1 ? "" : STYLES[tone];
  return style === "" || text === "" ? text : `\u001b[${style}m${text}\u001b[0m`;
}

function headLines({ lines, graphs }: Page, columns: number): readonly Line[] {
  return [
    ...lines.flatMap(({ text, tone }) => toned(wrap(text, columns), tone)),
    ...(graphs.length === 0 ? [] : [BLANK, ...toned(graphLines(graphs, columns), "plain")]),
  ];
}

function textLines(page: Page | null, columns: number): readonly Line[] {
  const lines = page?.text == null ? [] : forPeople(page.text).split("\n");
  return toned(
    lines.flatMap((line) => wrap(line, columns)),
    "plain",
  );
}

/**
 * Distributes rows among the tables round-robin, with two per round for the selected table. Tables that do not fit are
 * omitted.
 */
function sharesOf({ tables, table: selected }: Selection, height: number): ReadonlyMap<Table, number> {
  const fitting = Math.max(1, Math.floor(height / (TABLE_LINES + 1)));
  const first = Math.max(0, tables.findIndex((one) => one === selected) - fitting + 1);
  const shown = tables.slice(first, first + fitting);
  const shares = new Map(shown.map((table) => [table, 1]));
  let left = height - shown.length * (TABLE_LINES + 1);
  for (let round = 0; round < height; round++)
    for (const table of shown) {
      const count = shares.get(table) ?? 0;
      const more = Math.max(0, Math.min(left, table.rows.length - count, table === selected ? 2 : 1));
      shares.set(table, count + more);
      left -= more;
    }
  return shares;
}

/** @param isCounted whether the title line already shows the selected table's row count */
function windowLines(
  table: Table,
  count: number,
  selection: Selection,
  columns: number,
  isCounted: boolean,
): readonly Line[] {
  const isSelected = table === selection.table;
  const at = isSelected ? Math.max(0, Math.min(table.rows.length - 1, selection.cursor - (table.offset ?? 0))) : 0;
  const first = Math.max(0, Math.min(at - Math.floor(count / 2), table.rows.length - count));
  const rows = table.rows.slice(first, first + count);
  const more =
    count < totalOf(table) && !(isSelected && isCounted) ? ` (${count} of ${thousands(totalOf(table))})` : "";
  const [head = "", ...texts] = tableLines(table, rows, columns - 2 - more.length);
  return [
    BLANK,
    { text: `  ${head}${more}`, tone: "strong" },
    ...rows.map((row, i): Line => {
      const text = texts[i] ?? "";
      return row === selection.row
        ? { text: `> ${text}`, tone: "selected" }
        : { text: `  ${text}`, tone: row.tone ?? "plain" };
    }),
  ];
}

function titleLine(
  { here, before, span }: State,
  { page, order }: Content,
  selection: Selection,
  columns: number,
): Line {
  const { kind } = (before[0] ?? here).route;
  const tabs = ["cluster", "topics", "groups"].map((tab) => (tab.startsWith(kind) ? `[${tab}]` : ` ${tab} `)).join("");
  const { table, cursor } = selection;
  const facts = [
    ...(table === null || order === null ? [] : [`${thousands(cursor + 1)} of ${thousands(totalOf(table))}`]),
    ...(order === null ? [] : [`by ${order}${here.reverse ? ", reversed" : ""}`]),
    ...(page === null || page.graphs.length === 0 ? [] : [span === "1h" ? "last hour" : "last 5 min"]),
  ].join("  ");
  const freeColumns = columns - tabs.length - facts.length;
  return { text: freeColumns >= 2 ? tabs + " ".repeat(freeColumns) + facts : cut(tabs, columns), tone: "strong" };
}

function keysLine(state: State, { page, order }: Content, { tables, row }: Selection, columns: number): Line {
  const { here, before } = state;
  if (state.isTyping) return { text: cut(`/${here.search}█`, columns), tone: "strong" };
  const offered = [
    [true, "q quit"],
    [true, "? keys"],
    [here.search !== "", `Esc clear /${here.search}`],
    [here.search === "" && before.length > 0, "Esc back"],
    [row?.opens !== undefined, "Enter open"],
    [(row?.explains ?? page?.explains) !== undefined, "e explain"],
    [true, "c t g views"],
    [tables.length > 1, "Tab next table"],
    [isSearchable(here.route), "/ search"],
    [order !== null, "s sort"],
  ] as const;
  const text = offered.reduce(
    (line, [is, key]) => (is && width(`${line}${key}`) <= columns ? `${line}${key}  ` : line),
    "",
  );
  return { text: cut(text.trimEnd(), columns), tone: "faint" };
}
