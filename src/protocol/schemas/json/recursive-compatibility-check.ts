/**
 * Applies the compatibility rules to two possibly recursive schemas. Each pair of subschemas is assumed to be
 * compatible until a rule disproves it, and then the pairs that relied on that assumption are rechecked. A pair fails
 * at most once, so the running time is polynomial.
 */
import { LinearRegex } from "../../security/linear-regex.js";
import { SCHEMA_LIMITS, type Incompatibility } from "../schema-format-interface.js";
import type { Finding, Comparator } from "./compatibility-finding.js";
import { findingsOf } from "./compatibility-rules.js";
import type { Shape } from "./shape-normalizer.js";

/** About a second of work. */
const STEPS_MAX = 10_000_000;
/** The steps charged for each new pair, to account for its memory. */
const PAIR_STEPS = 25;
/** The recursion limit. More deeply nested pairs are queued instead. */
const STACK_MAX_PAIRS = 100;
const PATTERN_MAX_LENGTH = 1_000;
const PATH_MAX_LENGTH = 1_000;

interface Pair {
  readonly reader: Shape;
  readonly writer: Shape;
  isCompatible: boolean;
  /** The pairs whose result depends on this pair being compatible. */
  readonly relying: Pair[];
}

class TooComplex extends Error {}

export function compareShapes(reader: Shape, writer: Shape): readonly Incompatibility[] {
  const comparison = new Comparison();
  const found: Incompatibility[] = [];
  const explained = new Set<Pair>();
  const open: Finding[] = [{ at: "#", within: { reader, writer } }];
  try {
    for (let next = open.pop(); next !== undefined && found.length < SCHEMA_LIMITS.differences; next = open.pop()) {
      const { at, difference, within } = next;
      const path = at === "#" ? "#/" : at;
      if (difference !== undefined)
        found.push({ kind: difference.kind, path, message: `At ${path}, ${difference.reason}` });
      const pair = within && comparison.pairOf(within.reader, within.writer);
      if (pair === undefined || explained.has(pair)) continue;
      explained.add(pair);
      for (const finding of comparison.settle(pair).toReversed())
        open.push({ ...finding, at: shortened(at + finding.at) });
    }
  } catch (error) {
    if (!(error instanceof TooComplex)) throw error;
    const message = "The reader's schema and the writer's schema have too many alternatives or patterns to be compared";
    if (found.length === 0) found.push({ kind: "TOO_COMPLEX", path: "#/", message });
  }
  return found;
}

function shortened(path: string): string {
  return path.length <= PATH_MAX_LENGTH ? path : `#/…${path.slice(-PATH_MAX_LENGTH / 2)}`;
}

class Comparison implements Comparator {
  readonly #pairs = new Map<Shape, Map<Shape, Pair>>();
  readonly #patterns = new Map<string, LinearRegex | null>();
  /** The pairs being checked, innermost last. */
  readonly #stack: Pair[] = [];
  readonly #queue = new Set<Pair>();
  #steps = 0;

  /** Rechecks queued pairs until a fixed point is reached, and returns the final findings for `pair`. */
  settle(pair: Pair): readonly Finding[] {
    for (;;) {
      const findings = this.#check(pair);
      if (this.#queue.size === 0) return findings;
      for (const queued of this.#queue) {
        this.#queue.delete(queued);
        if (queued.isCompatible) this.#check(queued);
      }
    }
  }

  pairOf(reader: Shape, writer: Shape): Pair {
    let ofReader = this.#pairs.get(reader);
    if (ofReader === undefined) this.#pairs.set(reader, (ofReader = new Map<Shape, Pair>()));
    let pair = ofReader.get(writer);
    if (pair !== undefined) return pair;
    this.spend(PAIR_STEPS);
    ofReader.set(writer, (pair = { reader, writer, isCompatible: true, relying: [] }));
    if (this.#stack.length < STACK_MAX_PAIRS) this.#check(pair);
    else this.#queue.add(pair);
    return pair;
  }

  reads(reader: Shape, writer: Shape): boolean {
    this.spend(1);
    const pair = this.pairOf(reader, writer);
    const asking = this.#stack.at(-1);
    if (pair.isCompatible && asking !== undefined) pair.relying.push(asking);
    return pair.isCompatible;
  }

  matches(pattern: string, name: string): boolean | null {
    let regex = this.#patterns.get(pattern);
    if (regex === undefined) {
      this.#patterns.set(pattern, (regex = compiled(pattern)));
      this.spend(PAIR_STEPS * (regex?.size ?? PATTERN_MAX_LENGTH));
    }
    this.spend(regex === null ? 1 : Math.ceil((regex.size * (name.length + 1)) / 4));
    return regex === null ? null : regex.find([...name], 0) !== null;
  }

  spend(steps: number): void {
    if ((this.#steps += steps) > STEPS_MAX) throw new TooComplex();
  }

  #check(pair: Pair): readonly Finding[] {
    this.#stack.push(pair);
    const findings = findingsOf(this, pair.reader, pair.writer);
    this.#stack.pop();
    if (findings.length > 0 && pair.isCompatible) {
      pair.isCompatible = false;
      for (const relying of pair.relying.splice(0)) this.#queue.add(relying);
    }
    return findings;
  }
}

function compiled(pattern: string): LinearRegex | null {
  try {
    return pattern.length > PATTERN_MAX_LENGTH ? null : new LinearRegex(pattern);
  } catch {
    return null;
  }
}
