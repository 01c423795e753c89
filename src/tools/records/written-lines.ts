/** Tracks which input lines were written, so that the user can skip them in a second attempt. */

type Span = readonly [first: number, last: number];

/** The written lines consist of a contiguous prefix and some later individual lines. */
export class WrittenLines {
  /** All lines up to and including this number have been written. */
  through = 0;
  readonly acknowledged = new Set<number>();
  readonly unknown = new Set<number>();

  /** @param noun the input unit that becomes a record: a line, a file, or an object in a JSON document */
  constructor(public noun: "line" | "file" | "object" = "line") {}

  /** Records that all lines of a round were acknowledged. */
  passed(lines: number): void {
    this.through += lines;
    this.acknowledged.clear();
  }

  text(): string {
    const known = joined([...(this.through > 0 ? [[1, this.through] as const] : []), ...spansOf(this.acknowledged)]);
    const unknown = spansOf(this.unknown);
    const [first] = known;
    if (first === undefined)
      return unknown.length === 0
        ? `no ${this.noun} was written`
        : `${this.names(unknown)} may or may not have been written, no other ${this.noun} was`;
    const there = `${this.names(known)} ${verb(known)} written`;
    if (unknown.length > 0)
      return `${there}, ${this.names(unknown)} may or may not have been, no other ${this.noun} was`;
    return known.length === 1 && first[0] === 1
      ? `${there}, nothing from ${this.noun} ${first[1] + 1} on`
      : `${there}, no other ${this.noun} was`;
  }

  /** Formats line ranges, such as `line 3` or `lines 1-10, 12`. */
  names(all: readonly Span[]): string {
    return `${this.noun}${isOne(all) ? "" : "s"} ${all.map(([first, last]) => (first === last ? first : `${first}-${last}`)).join(", ")}`;
  }
}

export function spansOf(lines: Iterable<number>): readonly Span[] {
  return joined([...lines].sort((a, b) => a - b).map((line) => [line, line]));
}

function joined(all: readonly Span[]): readonly Span[] {
  const found: Span[] = [];
  for (const [first, last] of all) {
    const before = found.at(-1);
    if (before !== undefined && before[1] + 1 === first) found[found.length - 1] = [before[0], last];
    else found.push([first, last]);
  }
  return found;
}

const isOne = (all: readonly Span[]) => all.length === 1 && all[0]?.[0] === all[0]?.[1];

const verb = (all: readonly Span[]) => (isOne(all) ? "was" : "were");
