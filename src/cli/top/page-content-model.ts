/** The content model of a `kontiki top` page, independent of the terminal's size. */
import type { Cell } from "../../platform/base/terminal-table.js";
import type { Subject } from "../../protocol/reports/diagnosis-types.js";
import type { Series } from "../../protocol/reports/common-view-types.js";

export type Route =
  | { readonly kind: "cluster" | "topics" | "groups" | "help" }
  | { readonly kind: "topic" | "group"; readonly name: string }
  | { readonly kind: "explain"; readonly subject: Subject };

export type Tone = "plain" | "strong" | "faint" | "good" | "warning" | "bad";

export interface Page {
  /** Text lines, which are wrapped if they are too long. */
  readonly lines: readonly { readonly text: string; readonly tone: Tone }[];
  readonly graphs: readonly Graph[];
  readonly tables: readonly Table[];
  /** A long, scrollable text. */
  readonly text?: string;
  /** The subject that the `e` key explains if the selected row has none. */
  readonly explains?: Subject;
}

export interface Graph {
  readonly label: string;
  readonly now: string;
  readonly series: Series;
  readonly format: (value: number) => string;
}

export interface Table {
  /** A plural noun for the rows, such as `partitions`. */
  readonly name: string;
  readonly columns: readonly string[];
  /** The columns to drop on a narrow terminal, in order. */
  readonly spare: readonly string[];
  readonly rows: readonly Row[];
  /** The first row's index and the total row count, if the table is one page of a longer list. */
  readonly offset?: number;
  readonly total?: number;
}

export interface Row {
  readonly cells: readonly Cell[];
  readonly tone?: Tone;
  readonly opens?: Route;
  readonly explains?: Subject | undefined;
}

export const totalOf = ({ rows, total }: Table): number => total ?? rows.length;
