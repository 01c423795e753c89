/** Parses and formats lists of names and numbers. */

const NUMBER_MAX = 2 ** 31 - 1;
/** No topic has this many partitions, so a typing error such as `0-20000000` is rejected. */
const RANGE_MAX = 100_000;

/** Splits at commas, trims the items, and drops empty items. */
export function commaList(text: string): readonly string[] {
  return text.split(",").flatMap((item) => item.trim() || []);
}

/** Parses `1,2,3` or `0-2,100-105` into distinct numbers. Returns null for invalid input. */
export function numberRanges(text: string): readonly number[] | null {
  const numbers = new Set<number>();
  for (const part of text.split(",")) {
    const [, first, last = first] = /^\s*(\d+)(?:\s*-\s*(\d+))?\s*$/.exec(part) ?? [];
    const [from, to] = [Number(first), Number(last)];
    if (!(from <= to) || to > NUMBER_MAX || to - from >= RANGE_MAX) return null;
    for (let i = from; i <= to; i++) numbers.add(i);
  }
  return [...numbers];
}

/** `a`, `a and b`, `a, b and c`. */
export function listed(names: readonly (string | number)[]): string {
  return names.length < 2 ? names.join("") : `${names.slice(0, -1).join(", ")} and ${names.at(-1) ?? ""}`;
}

/** `a, b`, `a, b and 7 more`. */
export function someNames(names: readonly string[], max = 5): string {
  return names.slice(0, max).join(", ") + (names.length > max ? ` and ${names.length - max} more` : "");
}

/** `broker 3`, `brokers 3, 4`. */
export function named(noun: string, ids: readonly number[]): string {
  return `${noun}${ids.length === 1 ? "" : "s"} ${ids.join(", ")}`;
}
