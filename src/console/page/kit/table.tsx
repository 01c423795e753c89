import type { ComponentChildren } from "preact";

export interface Column<Row> {
  readonly title: string;
  readonly cell: (row: Row) => ComponentChildren;
  /** Whether the column is right-aligned. */
  readonly number?: boolean;
  /** Whether the column is hidden on narrow screens. */
  readonly wide?: boolean;
  /** The sort key, if the column is sortable. */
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
  /** A stable key, so that rows keep their DOM elements, focus and selection across polls. */
  rowKey: (row: Row) => string | number;
  empty?: ComponentChildren;
  order?: Order;
  /** A CSS class for custom column widths. */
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
