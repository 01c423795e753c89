/** Lists of names and of numbers, as people write and read them. */

const NUMBER_MAX = 2 ** 31 - 1;
/** No topic has this many partitions, so a typing error such as `0-20000000` is refused. */
const RANGE_MAX = 100_000;

/** The items between commas, without spaces around them. Empty items are left out. */
export function commaList(text: string): readonly string[] {
  return text.split(",").flatMap((item) => item.trim() || []);
}

/** `1,2,3`, `0-2,100-105`: each number once. Null for anything else. */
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
export function someNames(names: readonly string[], most = 5): string {
  return names.slice(0, most).join(", ") + (names.length > most ? ` and ${names.length - most} more` : "");
}

/** `broker 3`, `brokers 3, 4`. */
export function named(noun: string, ids: readonly number[]): string {
  return `${noun}${ids.length === 1 ? "" : "s"} ${ids.join(", ")}`;
}
