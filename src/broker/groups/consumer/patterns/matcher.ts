/**
 * Matches whole topic names against a regular expression by simulating an NFA. All paths through the pattern advance
 * together, one character at a time, so the work is at most the name's length times the pattern's size.
 *
 * The package re2js (2.10) cannot replace this directory. It rejects patterns that groups may have stored, such as
 * `([a-z]{1,63}\.){1,20}`, and it takes seconds to compile some patterns that any client can send.
 */
import { ASCII, type AsciiSet } from "./ascii-set.js";
import { parsePattern, PatternError, type Edge, type Node } from "./parse.js";

/** The maximum number of NFA states after expanding repetitions. It allows 300 alternatives of 30 characters. */
const STEPS_MAX = 10_000;
const PATTERN_MAX_LENGTH = 20_000;
/** The maximum number of syntax nodes to compile. Repeating an empty group adds no states, but still takes time. */
const WRITES_MAX = 100_000;

type Step =
  | { readonly is: "one"; readonly of: AsciiSet; readonly next: number }
  | { readonly is: "fork"; a: number; readonly b: number }
  | { readonly is: "edge"; readonly at: Edge; readonly next: number }
  | { readonly is: "found" };

export class Matcher {
  readonly #steps: Step[] = [{ is: "found" }];
  #writes = 0;
  readonly #start: number;
  // Scratch buffers for matching: the active states before and after a character, the stack of states to expand, and
  // the position in the name at which each state was last reached.
  #waiting: Int32Array;
  #following: Int32Array;
  readonly #open: Int32Array;
  readonly #seen: Int32Array;

  /** @throws PatternError */
  constructor(pattern: string) {
    if (pattern.length > PATTERN_MAX_LENGTH) throw new PatternError("the pattern is too long");
    this.#start = this.#write(parsePattern(pattern), 0);
    const count = this.#steps.length;
    this.#waiting = new Int32Array(count);
    this.#following = new Int32Array(count);
    this.#open = new Int32Array(2 * count + 1);
    this.#seen = new Int32Array(count);
  }

  matches(name: string): boolean {
    this.#seen.fill(-1);
    let count = this.#reach(this.#start, name, 0, 0);
    for (let at = 0; at < name.length && count > 0; at++) {
      const code = name.charCodeAt(at);
      const waiting = this.#following;
      this.#following = this.#waiting;
      this.#waiting = waiting;
      let next = 0;
      for (let i = 0; i < count; i++) {
        const step = this.#steps[waiting[i] as number] as Step;
        if (step.is === "one" && code < ASCII && step.of[code] === 1) next = this.#reach(step.next, name, at + 1, next);
      }
      count = next;
    }
    return this.#seen[0] === name.length;
  }

  /** Adds the states that are reachable without consuming a character. @returns the new number of active states */
  #reach(from: number, name: string, at: number, count: number): number {
    const [open, seen, following] = [this.#open, this.#seen, this.#following];
    open[0] = from;
    for (let left = 1; left > 0;) {
      const number = open[--left] as number;
      if (seen[number] === at) continue;
      seen[number] = at;
      const step = this.#steps[number] as Step;
      if (step.is === "one") following[count++] = number;
      else if (step.is === "fork") {
        open[left++] = step.b;
        open[left++] = step.a;
      } else if (step.is === "edge" && isAt(step.at, name, at)) open[left++] = step.next;
    }
    return count;
  }

  /** Compiles a node into NFA states that lead to `next`, and returns the entry state. */
  #write(node: Node, next: number): number {
    if (++this.#writes > WRITES_MAX) throw new PatternError("the pattern is too large");
    switch (node.is) {
      case "one":
        return this.#add({ is: "one", of: node.of, next });
      case "edge":
        return this.#add({ is: "edge", at: node.at, next });
      case "all":
        return node.of.reduceRight((after, one) => this.#write(one, after), next);
      case "any":
        return node.of.map((one) => this.#write(one, next)).reduceRight((b, a) => this.#add({ is: "fork", a, b }));
      case "repeat":
        return this.#repeat(node, next);
    }
  }

  #repeat({ of, min, max }: Node & { readonly is: "repeat" }, next: number): number {
    let first = next;
    let copies = min;
    if (max === Infinity) {
      const again = { is: "fork" as const, a: 0, b: next };
      const fork = this.#add(again);
      again.a = this.#write(of, fork);
      first = min === 0 ? fork : again.a;
      copies = Math.max(0, min - 1);
    } else for (let i = min; i < max; i++) first = this.#add({ is: "fork", a: this.#write(of, first), b: next });
    for (; copies > 0; copies--) first = this.#write(of, first);
    return first;
  }

  #add(step: Step): number {
    if (this.#steps.length >= STEPS_MAX) throw new PatternError("the pattern is too large");
    return this.#steps.push(step) - 1;
  }
}

function isAt(edge: Edge, name: string, at: number): boolean {
  switch (edge) {
    case "begin":
      return at === 0;
    case "end":
      return at === name.length;
    default:
      return (isWord(name, at - 1) !== isWord(name, at)) === (edge === "word");
  }
}

function isWord(name: string, at: number): boolean {
  return /\w/.test(name[at] ?? " ");
}
