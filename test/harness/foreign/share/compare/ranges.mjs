/** Ranges of offsets as text, "3-5x2 7x1": steps and answers are read by people. What follows the offsets is a range's `note`. */

export const rangeText = ({ first, last, note = "" }) => `${first}${last === first ? "" : `-${last}`}${note}`;
export const rangesText = (ranges) => ranges.map(rangeText).join(" ");

export function parseRanges(text = "") {
  return [...text.matchAll(/(-?\d+)(?:-(-?\d+))?(\S*)/g)].map(([, first, last = first, note]) => ({
    first: Number(first),
    last: Number(last),
    note,
  }));
}

/** Joins neighbours that have the same note. */
export function merged(ranges) {
  const all = [];
  for (const range of ranges) {
    const before = all.at(-1);
    if (before !== undefined && before.last + 1 === range.first && before.note === range.note) before.last = range.last;
    else all.push({ ...range });
  }
  return all;
}

export const offsetsOf = (ranges) =>
  ranges.flatMap(({ first, last }) => Array.from({ length: last - first + 1 }, (_, i) => first + i));
