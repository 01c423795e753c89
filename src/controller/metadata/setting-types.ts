/** Types that are derived from a settings table, so that reading an unknown name or the wrong type does not compile. */
import type { ValueRule } from "./parse-setting-value.js";

export interface SettingRow {
  readonly name: string;
  readonly type: ValueRule["type"];
}

export type NumberName<Row extends SettingRow> = Extract<Row, { type: "short" | "int" | "long" | "double" }>["name"];
export type FlagName<Row extends SettingRow> = Extract<Row, { type: "boolean" }>["name"];
export type ListName<Row extends SettingRow> = Extract<Row, { type: "list" }>["name"];
