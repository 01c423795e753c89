import type { ComponentChildren } from "preact";

export interface Column<Row> {
  readonly title: string;
  readonly cell: (row: Row) => ComponentChildren;
  /** Aligned to the right. */
  readonly number?: boolean;
  /** Left out on a narrow screen. */
  readonly wide?: boolean;
  /** Its name in the table's order, if rows can be sorted by it. */
  readonly sort?: string;
}

export interface Order {
  readonly by: string;
  readonly descending: boolean;
  readonly choose: (by: string) => void;
}

interface TableProps<Row> {
  label: string;
  columns: readonly Column<Row>[];
  rows: readonly Row[];
  /** Rows keep their elements from one answer to the next, and with them focus and selection. */
  rowKey: (row: Row) => string | number;
  empty?: ComponentChildren;
  order?: Order;
  /** A class, for widths of its own. */
  kind?: string;
}

export function Table<Row>({ label, columns, rows, rowKey, empty, order, kind }: TableProps<Row>) {
  if (rows.length === 0 && empty !== undefined) return <>{empty}</>;
  return (
    <div class="table">
      <table aria-label={label} class={kind}>
        <thead>
          <tr>
            {columns.map((column) => (
              <Heading key={column.title} column={column} order={order} />
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <tr key={rowKey(row)}>
              {columns.map((column) => (
                <td key={column.title} class={classOf(column)}>
                  {column.cell(row)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

function Heading<Row>({ column, order }: { column: Column<Row>; order: Order | undefined }) {
  const { title, sort } = column;
  const direction = order?.descending === true ? "descending" : "ascending";
  return (
    <th
      scope="col"
      class={classOf(column)}
      aria-sort={sort !== undefined && sort === order?.by ? direction : undefined}
    >
      {sort === undefined || order === undefined ? (
        title
      ) : (
        <button type="button" onClick={() => order.choose(sort)}>
          {title}
        </button>
      )}
    </th>
  );
}

const classOf = <Row,>({ number, wide }: Column<Row>) => `${number ? "number" : ""} ${wide ? "wide" : ""}`.trim();
