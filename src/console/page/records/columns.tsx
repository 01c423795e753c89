/** The choice of record fields that are shown as columns. It is stored in the URL. */
import { useState } from "preact/hooks";
import type { ShownRecord } from "../../../protocol/reports/record-view-types.js";
import { Text } from "../kit/escaped-text.js";
import { setParams } from "../kit/route.js";

const COLUMNS_MAX = 8;
const CHOICES_MAX = 100;
const WHOLE_PARTS: readonly string[] = ["key", "value"];
/** The default columns for CloudEvents in structured and in binary mode, by the field that identifies the mode. */
const CLOUD_EVENTS = {
  "value.specversion": ["key", "value.type", "value.subject", "value.data", "value.data_base64"],
  "headers.ce_specversion": ["key", "headers.ce_type", "headers.ce_subject", "value"],
};

const has = (path: string) => (record: ShownRecord) =>
  WHOLE_PARTS.includes(path) || record.fields?.texts[path] !== undefined;

/** @param chosen the URL's comma-separated paths, or "" for the default */
export function columnsOf(chosen: string, records: readonly ShownRecord[]): readonly string[] {
  const paths = chosen.split(",").filter((path) => /^(key|value|headers)\b/.test(path));
  if (paths.length > 0) return [...new Set(paths)].slice(0, COLUMNS_MAX);
  const mode = Object.entries(CLOUD_EVENTS).find(([path]) => records.filter(has(path)).length > records.length / 2);
  return mode?.[1].filter((path) => records.some(has(path))) ?? WHOLE_PARTS;
}

export const titleOf = (path: string) =>
  path === "key" ? "Key" : path === "value" ? "Value" : path.replace(/^value\./, "");

export function ColumnPicker({ columns, records }: { columns: readonly string[]; records: readonly ShownRecord[] }) {
  const [search, setSearch] = useState("");
  const seen = new Set([...columns, ...records.flatMap(({ fields }) => Object.keys(fields?.texts ?? {}))]);
  const paths = [...new Set([...WHOLE_PARTS, ...[...seen].sort()])];
  const found = paths.filter((path) => path.toLowerCase().includes(search.toLowerCase()));
  const toggle = (path: string) =>
    setParams({
      columns: (columns.includes(path) ? columns.filter((one) => one !== path) : [...columns, path]).join(),
    });
  return (
    <div class="record-columns stack" role="group" aria-label="Columns">
      <div class="row">
        <input
          type="search"
          aria-label="Find a field"
          placeholder="Find a field"
          onInput={(event) => setSearch(event.currentTarget.value)}
        />
        <button type="button" onClick={() => setParams({ columns: null })}>
          Reset
        </button>
        <span class="muted">
          Choose up to {COLUMNS_MAX}.
          {found.length > CHOICES_MAX && ` Showing ${CHOICES_MAX} of ${found.length} fields.`}
        </span>
      </div>
      <div class="record-choices">
        {found.slice(0, CHOICES_MAX).map((path) => (
          <label key={path} class="mono">
            <input
              type="checkbox"
              checked={columns.includes(path)}
              disabled={columns.length === (columns.includes(path) ? 1 : COLUMNS_MAX)}
              onChange={() => toggle(path)}
            />
            <Text text={path} />
          </label>
        ))}
      </div>
    </div>
  );
}
