/** What `kontiki top` shows, before it is fitted to a terminal. */
import type { Cell } from "../../platform/base/table.js";
import type { Subject } from "../../protocol/reports/explanation.js";
import type { Series } from "../../protocol/reports/live.js";

export type Place =
  | { readonly kind: "cluster" | "topics" | "groups" | "help" }
  | { readonly kind: "topic" | "group"; readonly name: string }
  | { readonly kind: "explain"; readonly subject: Subject };

export type Tone = "plain" | "strong" | "faint" | "good" | "warning" | "bad";

export interface Page {
  /** Wrapped where they are too long. */
  readonly lines: readonly { readonly text: string; readonly tone: Tone }[];
  readonly graphs: readonly Graph[];
  readonly tables: readonly Table[];
  /** Long text, which the keys scroll. */
  readonly text?: string;
  /** What `e` explains, unless the selected row has something. */
  readonly explains?: Subject;
}

export interface Graph {
  readonly label: string;
  readonly now: string;
  readonly series: Series;
  readonly format: (value: number) => string;
}

export interface Table {
  /** What its rows are: `partitions`. */
  readonly name: string;
  readonly columns: readonly string[];
  /** Columns that a narrow terminal does without, in this order. */
  readonly spare: readonly string[];
  readonly rows: readonly Row[];
  /** Where it is a part of a longer list. */
  readonly offset?: number;
  readonly total?: number;
}

export interface Row {
  readonly cells: readonly Cell[];
  readonly tone?: Tone;
  readonly opens?: Place;
  readonly explains?: Subject | undefined;
}

export const totalOf = ({ rows, total }: Table): number => total ?? rows.length;
