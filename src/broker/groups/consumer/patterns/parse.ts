/**
 * Parses regular expressions in RE2 syntax, as Kafka does (KIP-848). There are no backreferences or lookarounds, so
 * matching takes linear time. Patterns that Kafka rejects are also rejected here.
 *
 * @see https://github.com/google/re2/wiki/Syntax
 */
import { caseless, classSet, negated, rangeSet, setOf, united, type AsciiSet } from "./ascii-set.js";
import { unicodeClass } from "./unicode-classes.js";

export type Node =
  | { readonly is: "one"; readonly of: AsciiSet }
  | { readonly is: "all"; readonly of: readonly Node[] } // Concatenation.
  | { readonly is: "any"; readonly of: readonly Node[] }
  | { readonly is: "repeat"; readonly of: Node; readonly min: number; readonly max: number } // Infinity: unbounded
  | { readonly is: "edge"; readonly at: Edge };

export type Edge = "begin" | "end" | "word" | "no-word";

export class PatternError extends Error {
  override readonly name = "PatternError";
}

const REPEAT_MAX = 1_000; // as in RE2
const DEPTH_MAX = 1_000;

const PERL: { readonly [letter: string]: AsciiSet } = {
  d: classSet("0-9"),
  s: classSet("\\t\\n\\f\\r "),
  w: classSet("0-9A-Za-z_"),
};
const POSIX: { readonly [name: string]: string } = {
  alnum: "0-9A-Za-z",
  alpha: "A-Za-z",
  ascii: "\\x00-\\x7f",
  blank: "\\t ",
  cntrl: "\\x00-\\x1f\\x7f",
  digit: "0-9",
  graph: "!-~",
  lower: "a-z",
  print: " -~",
  punct: "!-\\/:-@\\[-`\\{-~",
  space: "\\t\\n\\v\\f\\r ",
  upper: "A-Z",
  word: "0-9A-Za-z_",
  xdigit: "0-9A-Fa-f",
};
const ESCAPES: { readonly [letter: string]: number } = { a: 7, f: 12, t: 9, n: 10, r: 13, v: 11 };

const EDGES: { readonly [letter: string]: Edge } = { A: "begin", z: "end", b: "word", B: "no-word" };

/**
 * The flags m and U are accepted and ignored: names have one line, and greediness does not change whether a name
 * matches.
 */
interface Flags {
  readonly i: boolean; // Case-insensitive.
  readonly s: boolean; // A dot also matches a newline.
}

/** @throws PatternError */
export function parsePattern(text: string): Node {
  const parser = new Parser(text);
  const node = parser.alternatives(0);
  if (!parser.atEnd) throw new PatternError("unexpected )");
  return node;
}

class Parser {
  #at = 0;
  #flags: Flags = { i: false, s: false };
  readonly #names = new Set<string>();

  constructor(readonly text: string) {}

  get atEnd(): boolean {
    return this.#at >= this.text.length;
  }

  alternatives(depth: number): Node {
    if (depth > DEPTH_MAX) throw new PatternError("groups are nested too deeply");
    const branches = [this.#branch(depth)];
    while (this.#take("|")) branches.push(this.#branch(depth));
    return branches.length === 1 && branches[0] !== undefined ? branches[0] : { is: "any", of: branches };
  }

  #branch(depth: number): Node {
    const parts: Node[] = [];
    while (!this.atEnd && !this.#sees("|") && !this.#sees(")")) {
      if (this.#take("\\Q")) {
        const end = this.text.indexOf("\\E", this.#at);
        const literal = this.text.slice(this.#at, end < 0 ? undefined : end);
        this.#at = end < 0 ? this.text.length : end + 2;
        for (const character of literal) parts.push(this.#literal(character));
        const last = parts.pop();
        if (last !== undefined) parts.push(this.#repeated(last)); // a repetition belongs to the last character
        continue;
      }
      // After a flag group such as `(?i)`, a quantifier applies to the preceding atom.
      const atom = this.#atom(depth) ?? parts.pop();
      if (atom !== undefined) parts.push(this.#repeated(atom));
    }
    return { is: "all", of: parts };
  }

  /** Returns null for a group that only sets flags. */
  #atom(depth: number): Node | null {
    const character = this.#next();
    switch (character) {
      case "(":
        return this.#group(depth);
      case "[":
        return { is: "one", of: this.#class() };
      case ".":
        return { is: "one", of: setOf((code) => this.#flags.s || code !== 10) };
      case "^":
        return { is: "edge", at: "begin" };
      case "$":
        return { is: "edge", at: "end" };
      case "*":
      case "+":
      case "?":
        throw new PatternError(`nothing to repeat before ${character}`);
      case "{":
        return this.#brace();
      case "\\":
        return this.#escape();
      default:
        return this.#literal(character);
    }
  }

  /** A brace that does not start a repetition count is a literal, but RE2 does not allow a quantifier after it. */
  #brace(): Node {
    this.#at--;
    if (this.#count() !== null) throw new PatternError("nothing to repeat before {");
    this.#at++;
    if (/[*+?]/.test(this.text[this.#at] ?? "") || this.#count() !== null)
      throw new PatternError("a brace cannot be repeated: write \\{");
    return this.#literal("{");
  }

  #group(depth: number): Node | null {
    const outside = this.#flags; // flags that are set within a group end with it
    if (this.#take("?")) {
      if (this.#take("P<") || this.#take("<")) this.#nameGroup();
      else if (this.#setFlags()) return null;
    }
    const node = this.alternatives(depth + 1);
    if (!this.#take(")")) throw new PatternError("missing )");
    this.#flags = outside;
    return node;
  }

  #nameGroup(): void {
    const name = this.#until(">");
    if (!/^\w+$/.test(name) || this.#names.has(name)) throw new PatternError(`invalid group name: ${name}`);
    this.#names.add(name);
  }

  /**
   * @returns true for `(?i)`, which applies until the enclosing group ends, and false for `(?i:`, which opens a group
   */
  #setFlags(): boolean {
    const said = /^([imsU]*)(?:-([imsU]+))?([:)])/.exec(this.text.slice(this.#at, this.#at + 20));
    const [whole = "", on = "", off = "", end] = said ?? [];
    if (end === undefined) throw new PatternError("invalid or unsupported group");
    const flag = (name: keyof Flags) => !off.includes(name) && (on.includes(name) || this.#flags[name]);
    this.#flags = { i: flag("i"), s: flag("s") };
    this.#at += whole.length;
    return end === ")";
  }

  #repeated(node: Node): Node {
    const count = this.#count();
    if (count === null) return node;
    this.#take("?"); // a lazy quantifier matches the same names
    if (this.#count() !== null) throw new PatternError("a repetition cannot be repeated without a group around it");
    return { is: "repeat", of: node, ...count };
  }

  #count(): { readonly min: number; readonly max: number } | null {
    if (this.#take("*")) return { min: 0, max: Infinity };
    if (this.#take("+")) return { min: 1, max: Infinity };
    if (this.#take("?")) return { min: 0, max: 1 };
    if (!this.#sees("{")) return null;
    const said = /^\{(\d{1,9})(,(\d{0,9}))?\}/.exec(this.text.slice(this.#at, this.#at + 22));
    if (said === null) return null; // a literal brace
    this.#at += said[0].length;
    const min = Number(said[1]);
    const max = said[2] === undefined ? min : said[3] === "" ? Infinity : Number(said[3]);
    if (min > REPEAT_MAX || (max > REPEAT_MAX && max !== Infinity) || max < min)
      throw new PatternError(`invalid number of repetitions: ${said[0]}`);
    return { min, max };
  }

  #escape(): Node {
    const edge = EDGES[this.text[this.#at] ?? ""];
    if (edge !== undefined) {
      this.#at++;
      return { is: "edge", at: edge };
    }
    const escaped = this.#escaped();
    return typeof escaped === "number" ? this.#literal(String.fromCodePoint(escaped)) : { is: "one", of: escaped };
  }

  /** An escape, inside or outside of a class: the code of a character, or a set. */
  #escaped(): number | AsciiSet {
    const letter = this.#next();
    const perl = PERL[letter.toLowerCase()];
    if (perl !== undefined) return letter === letter.toLowerCase() ? perl : negated(perl);
    if (letter === "p" || letter === "P") return this.#unicode(letter === "P");
    if (letter === "x") return this.#hexadecimal();
    if (/[0-7]/.test(letter)) {
      const [more = ""] = /^[0-7]{0,2}/.exec(this.text.slice(this.#at, this.#at + 2)) ?? [];
      if (letter !== "0" && more === "") throw new PatternError(`back references are not supported: \\${letter}`);
      this.#at += more.length;
      return parseInt(letter + more, 8);
    }
    const control = ESCAPES[letter];
    if (control !== undefined) return control;
    if (/^[0-9A-Za-z]$/.test(letter)) throw new PatternError(`invalid escape: \\${letter}`);
    return letter.codePointAt(0) ?? 0;
  }

  #hexadecimal(): number {
    const isLong = this.#take("{");
    const digits = isLong ? this.#until("}") : this.text.slice(this.#at, (this.#at += 2));
    const code = /^[0-9a-fA-F]+$/.test(digits) && (isLong || digits.length === 2) ? parseInt(digits, 16) : Infinity;
    if (code > 0x10ffff) throw new PatternError(`invalid character code: ${digits}`);
    return code;
  }

  /** A general category or a script: `\pL`, `\p{Greek}`, `\p{^Greek}`. */
  #unicode(not: boolean): AsciiSet {
    const said = this.#take("{") ? this.#until("}") : this.#next();
    const name = said.replace(/^\^/, "");
    const set = unicodeClass(name);
    if (set === null) throw new PatternError(`invalid character class: ${said}`);
    return not === (name !== said) ? set : negated(set);
  }

  #class(): AsciiSet {
    const not = this.#take("^");
    const sets: AsciiSet[] = [];
    for (let first = true; first || !this.#take("]"); first = false) {
      if (this.#take("[:")) {
        const said = this.#until(":]");
        const source = POSIX[said.replace(/^\^/, "")];
        if (source === undefined) throw new PatternError(`invalid character class: [:${said}:]`);
        sets.push(said.startsWith("^") ? negated(classSet(source)) : classSet(source));
        continue;
      }
      const low = this.#member();
      if (typeof low !== "number") {
        sets.push(low);
        continue;
      }
      const isRange = this.#sees("-") && !this.#sees("-]");
      if (isRange) this.#next();
      const high = isRange ? this.#member() : low;
      if (typeof high !== "number" || high < low) throw new PatternError("invalid character range");
      sets.push(rangeSet(low, high));
    }
    const set = this.#flags.i ? caseless(united(sets)) : united(sets);
    return not ? negated(set) : set;
  }

  #member(): number | AsciiSet {
    const character = this.#next();
    return character === "\\" ? this.#escaped() : (character.codePointAt(0) ?? 0);
  }

  #literal(character: string): Node {
    const code = character.codePointAt(0);
    const set = setOf((one) => one === code);
    return { is: "one", of: this.#flags.i ? caseless(set) : set };
  }

  #sees(text: string): boolean {
    return this.text.startsWith(text, this.#at);
  }

  #take(text: string): boolean {
    if (!this.#sees(text)) return false;
    this.#at += text.length;
    return true;
  }

  #until(end: string): string {
    const at = this.text.indexOf(end, this.#at);
    if (at < 0) throw new PatternError(`missing ${end}`);
    const text = this.text.slice(this.#at, at);
    this.#at = at + end.length;
    return text;
  }

  #next(): string {
    const code = this.text.codePointAt(this.#at);
    if (code === undefined) throw new PatternError("unexpected end");
    const character = String.fromCodePoint(code);
    this.#at += character.length;
    return character;
  }
}
