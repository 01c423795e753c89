/** Computes a line diff with Myers' algorithm and a bounded amount of work. */

export interface Line {
  readonly kind: "same" | "removed" | "added";
  readonly text: string;
  /** The line number in the newer text, or in the older text for a removed line. */
  readonly number: number;
}

export interface Difference {
  readonly lines: readonly Line[];
  /** Whether the work limit was reached. All lines from the first change to the last are then shown as replaced. */
  readonly isRough: boolean;
}

const EDITS_MAX = 2_000;
const COMPARISONS_MAX = 20_000_000;
const CONTEXT_LINES = 3;

type Pair = readonly [before: number, after: number];

export function differenceOf(before: readonly string[], after: readonly string[]): Difference {
  const [a, b] = numbered(before, after);
  let [head, tail] = [0, 0];
  const shorter = Math.min(a.length, b.length);
  while (head < shorter && a[head] === b[head]) head++;
  while (head + tail < shorter && a.at(-1 - tail) === b.at(-1 - tail)) tail++;
  const pairs = commonPairs(a.slice(head, a.length - tail), b.slice(head, b.length - tail));

  const lines: Line[] = [];
  let [x, y] = [0, 0];
  const changeUpTo = (toX: number, toY: number) => {
    while (x < toX) lines.push({ kind: "removed", text: before[x] ?? "", number: ++x });
    while (y < toY) lines.push({ kind: "added", text: after[y] ?? "", number: ++y });
  };
  const keep = (count: number) => {
    for (let i = 0; i < count; i++, x++) lines.push({ kind: "same", text: after[y] ?? "", number: ++y });
  };
  keep(head);
  for (const [inBefore, inAfter] of pairs ?? []) {
    changeUpTo(head + inBefore, head + inAfter);
    keep(1);
  }
  changeUpTo(a.length - tail, b.length - tail);
  keep(tail);
  return { lines, isRough: pairs === null };
}

/** Returns the changed lines with context. Each run of omitted lines is replaced by its length. */
export function aroundChanges(lines: readonly Line[]): readonly (Line | number)[] {
  const isChanged = ({ kind }: Line) => kind !== "same";
  const shown: (Line | number)[] = [];
  for (const [i, line] of lines.entries()) {
    const last = shown.at(-1);
    if (lines.slice(Math.max(0, i - CONTEXT_LINES), i + CONTEXT_LINES + 1).some(isChanged)) shown.push(line);
    else if (typeof last === "number") shown[shown.length - 1] = last + 1;
    else shown.push(1);
  }
  return shown;
}

/**
 * Maps equal lines to equal numbers. Ignores trailing commas, so that appending a field does not change the previous
 * line.
 */
function numbered(before: readonly string[], after: readonly string[]): readonly [number[], number[]] {
  const numbers = new Map<string, number>();
  const numberOf = (line: string) => {
    const key = line.endsWith(",") ? line.slice(0, -1) : line;
    if (!numbers.has(key)) numbers.set(key, numbers.size);
    return numbers.get(key) ?? 0;
  };
  return [before.map(numberOf), after.map(numberOf)];
}

/** A longest common subsequence, or null if that takes too long. @see Myers, "An O(ND) Difference Algorithm" */
function commonPairs(a: readonly number[], b: readonly number[]): readonly Pair[] | null {
  if (a.length === 0 || b.length === 0) return [];
  // `rows[d][i]` is the furthest x reached after d edits, of which i are removals.
  const rows: Int32Array[] = [];
  let comparisons = 0;
  for (let edits = 0; edits <= EDITS_MAX; edits++) {
    const row = new Int32Array(edits + 1);
    for (let removals = 0; removals <= edits; removals++) {
      const from = stepTo(rows[edits - 1], removals).x;
      const shift = edits - 2 * removals;
      let x = from;
      while (x < a.length && a[x] === b[x + shift]) x++;
      row[removals] = x;
      if (x >= a.length && x + shift >= b.length) return traceBack([...rows, row], removals);
      if ((comparisons += x - from) > COMPARISONS_MAX) return null;
    }
    rows.push(row);
  }
  return null;
}

/** Chooses the edit, insertion or removal, that gets furthest from the previous row with this number of removals. */
function stepTo(row: Int32Array | undefined, removals: number): { readonly x: number; readonly removals: number } {
  if (row === undefined) return { x: 0, removals };
  const [byAdding, byRemoving] = [row[removals] ?? -1, (row[removals - 1] ?? -2) + 1];
  return byAdding >= byRemoving ? { x: byAdding, removals } : { x: byRemoving, removals: removals - 1 };
}

function traceBack(rows: readonly Int32Array[], lastRemovals: number): readonly Pair[] {
  const pairs: Pair[] = [];
  for (let [edits, removals] = [rows.length - 1, lastRemovals]; edits >= 0; edits--) {
    const step = stepTo(rows[edits - 1], removals);
    for (let x = (rows[edits]?.[removals] ?? 0) - 1; x >= step.x; x--) pairs.push([x, x + edits - 2 * removals]);
    removals = step.removals;
  }
  return pairs.reverse();
}
