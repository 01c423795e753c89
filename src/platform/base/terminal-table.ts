/** Tables for terminals: numbers on the right, text on the left, no frames. */
export type Cell = string | number | Figure;

/** A formatted number, with a unit or a sign. */
export interface Figure {
  readonly figure: string;
}

/** A column that contains any number is right-aligned, including its title and `-` placeholders. */
export function table(head: readonly string[], rows: readonly (readonly Cell[])[]): string {
  const shown = rows.map((row) => row.map(cellText));
  const widths = head.map((title, i) => shown.reduce((max, row) => Math.max(max, width(row[i] ?? "")), width(title)));
  const isNumeric = head.map((_, i) => rows.some((row) => isNumber(row[i])));
  const line = (cells: readonly string[]) =>
    cells
      .map((cell, i) => {
        const space = " ".repeat(Math.max(0, (widths[i] ?? 0) - width(cell)));
        return isNumeric[i] === true ? `${space}${cell}` : `${cell}${space}`;
      })
      .join("  ")
      .trimEnd();
  return [line(head), ...shown.map(line)].join("\n");
}

function isNumber(cell: Cell | undefined): boolean {
  return typeof cell === "number" || typeof cell === "object";
}

/** Names chosen by clients may hold control characters, which would move the cursor: they are replaced. */
export function cellText(cell: Cell): string {
  return String(typeof cell === "object" ? cell.figure : cell).replace(/[\u0000-\u001f\u007f-\u009f]/g, "\ufffd");
}

/** Columns on a terminal: East Asian letters and emoji take two, combining marks none. */
export function width(cell: string): number {
  if (/^[\x20-\x7e]*$/.test(cell)) return cell.length;
  return [...cell].reduce(
    (sum, letter) => sum + (/^[\p{Mn}\p{Me}\p{Cf}]$/u.test(letter) ? 0 : WIDE.test(letter) ? 2 : 1),
    0,
  );
}
const WIDE =
  /^[\u1100-\u115f\u2e80-\u303e\u3041-\ua4cf\uac00-\ud7a3\uf900-\ufaff\ufe30-\ufe6f\uff00-\uff60\uffe0-\uffe6\u{1f300}-\u{1f64f}\u{1f680}-\u{1f6ff}\u{1f900}-\u{1f9ff}\u{20000}-\u{3fffd}]$/u;
