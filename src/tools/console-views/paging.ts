/** Sorts, filters and paginates the console's lists. */
import type { ListQuery, Paged } from "../../protocol/reports/common-view-types.js";

export const PAGE_ROWS = { usual: 50, max: 500 } as const;

/** Rows sort in ascending key order. Null keys come last in both directions. */
export type SortKey<Row> = (row: Row) => string | number | null;

/** A sort key that puts the largest amount first. */
export const largest = (amount: number | null | undefined): number | null => (amount == null ? null : -amount);

/** @param rows rows with equal keys keep this order */
export function pageOf<Row>(rows: readonly Row[], key: SortKey<Row>, query: ListQuery<string>): Paged<Row> {
  const direction = query.reverse === true ? -1 : 1;
  const keyed = rows.map((row) => ({ row, key: key(row) }));
  keyed.sort(({ key: a }, { key: b }) =>
    a === b ? 0 : a === null ? 1 : b === null ? -1 : a < b ? -direction : direction,
  );
  const limit = Math.max(1, Math.min(query.limit ?? PAGE_ROWS.usual, PAGE_ROWS.max));
  const wanted = query.offset ?? 0;
  const offset = wanted < rows.length ? wanted : Math.max(0, Math.ceil(rows.length / limit) - 1) * limit;
  return { rows: keyed.slice(offset, offset + limit).map(({ row }) => row), offset, limit, total: rows.length };
}

export function matcher({ search = "" }: ListQuery<string>): (name: string) => boolean {
  const part = search.trim().toLowerCase();
  return (name) => part === "" || name.toLowerCase().includes(part);
}

/** CPU time in ms to filter and sort a row. */
export const ROW_COST_MS = 0.0008;

export function sortsOf<Sort extends string>(keys: { readonly [sort in Sort]: unknown }): readonly Sort[] {
  return Object.keys(keys) as Sort[]; // `keys` has no other properties
}
