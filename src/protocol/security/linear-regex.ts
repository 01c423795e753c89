/**
 * Matches Java's regular expressions in linear time. Each step of the pattern is tried at most once at each text
 * position, because it would fail there again. Backreferences and lookaround are therefore rejected.
 *
 * The package re2js (2.10) cannot replace this file. It rejects parts of Java's syntax, and captures different text if
 * a repeated group can match the empty string, which would map a certificate to a different principal.
 */

type Test = (character: string) => boolean;
type Step =
  | { readonly is: "one"; readonly test: Test }
  | { readonly is: "fork"; first: number; second: number }
  | { readonly is: "jump"; to: number }
  | { readonly is: "save"; readonly slot: number }
  | { readonly is: "edge"; readonly at: "begin" | "end" | "word" | "no-word" }
  | { readonly is: "found" };

/** The start and end character index of each group, with the whole match first. -1 for an unmatched group. */
export type Groups = readonly number[];

/** The maximum size of a compiled pattern, in which bounded repetitions are unrolled. */
const STEPS_MAX = 10_000;
const DEPTH_MAX = 100;

const POSIX: { readonly [name: string]: string } = {
  Lower: "a-z",
  Upper: "A-Z",
  Alpha: "a-zA-Z",
  Digit: "0-9",
  Alnum: "a-zA-Z0-9",
  Space: "\\s",
  Punct: "!-\\/:-@\\[-`\\{-~",
};

export class LinearRegex {
  readonly #steps: Step[] = [];
  readonly #pattern: string;
  #at = 0;
  #anyCase = false;
  #depth = 0;
  groupCount = 0;
  readonly names = new Map<string, number>();

  /** @throws SyntaxError that says what is wrong with the pattern */
  constructor(pattern: string) {
    this.#pattern = pattern;
    this.#add({ is: "save", slot: 0 });
    this.#alternatives();
    if (this.#at < pattern.length) throw new SyntaxError("unexpected )");
    this.#add({ is: "save", slot: 1 });
    this.#add({ is: "found" });
  }

  /** A search takes time and memory in proportion to this, times the length of the text. */
  get size(): number {
    return this.#steps.length;
  }

  /** Finds the first match at or after `from`. @param whole whether the match must cover the whole text */
  find(text: readonly string[], from: number, whole = false): Groups | null {
    const width = text.length + 1;
    const tried = new Uint8Array(this.#steps.length * width);
    for (let start = from; start <= (whole ? from : text.length); start++) {
      const found = this.#try(text, start, tried, whole);
      if (found !== null) return found;
    }
    return null;
  }

  #try(text: readonly string[], start: number, tried: Uint8Array, whole: boolean): Groups | null {
    const groups = new Array<number>(2 * this.groupCount + 2).fill(-1);
    // The backtracking stack. An entry with a negative step restores a group's previous capture.
    const open: [step: number, at: number][] = [[0, start]];
    for (let next = open.pop(); next !== undefined; next = open.pop()) {
      let [number, at] = next;
      if (number < 0) {
        groups[-number - 1] = at;
        continue;
      }
      for (;;) {
        const mark = number * (text.length + 1) + at;
        if (tried[mark] === 1) break;
        tried[mark] = 1;
        const step = this.#steps[number];
        if (step === undefined) break;
        if (step.is === "found") {
          if (!whole || at === text.length) return groups;
          break;
        }
        if (step.is === "one") {
          const character = text[at];
          if (character === undefined || !step.test(character)) break;
          at++;
        } else if (step.is === "edge") {
          if (!isAt(step.at, text, at)) break;
        } else if (step.is === "save") {
          open.push([-step.slot - 1, groups[step.slot] ?? -1]);
          groups[step.slot] = at;
        }
        if (step.is === "fork") {
          open.push([step.second, at]);
          number = step.first;
        } else number = step.is === "jump" ? step.to : number + 1;
      }
    }
    return null;
  }

  #add(step: Step): number {
    if (this.#steps.length >= STEPS_MAX) throw new SyntaxError("the pattern is too large");
    return this.#steps.push(step) - 1;
  }

  #alternatives(): void {
    if (++this.#depth > DEPTH_MAX) throw new SyntaxError("groups are nested too deeply");
    const ends: { is: "jump"; to: number }[] = [];
    for (;;) {
      const begin = this.#steps.length;
      this.#branch();
      if (!this.#take("|")) break;
      this.#insert(begin, { is: "fork", first: begin + 1, second: this.#steps.length + 2 });
      const end = { is: "jump" as const, to: 0 };
      this.#add(end);
      ends.push(end);
    }
    for (const end of ends) end.to = this.#steps.length;
    this.#depth--;
  }

  #branch(): void {
    while (this.#at < this.#pattern.length && !this.#sees("|") && !this.#sees(")")) {
      const begin = this.#steps.length;
      this.#atom();
      this.#repeat(begin);
    }
  }

  #atom(): void {
    const character = this.#next();
    if (character === "(") return this.#group();
    if (character === "[") return this.#one(this.#class());
    if (character === ".") return this.#one("[^\\n\\r\\u0085\\u2028\\u2029]");
    if (character === "^") return void this.#add({ is: "edge", at: "begin" });
    if (character === "$") return void this.#add({ is: "edge", at: "end" });
    if ("*+?{".includes(character)) throw new SyntaxError(`nothing to repeat before ${character}`);
    if (character !== "\\") return this.#one(literal(character));
    const letter = this.#next();
    if (letter === "Q") {
      const end = this.#pattern.indexOf("\\E", this.#at);
      const text = this.#pattern.slice(this.#at, end < 0 ? undefined : end);
      this.#at = end < 0 ? this.#pattern.length : end + 2;
      for (const one of text) this.#one(literal(one));
    } else if (letter === "b" || letter === "B") this.#add({ is: "edge", at: letter === "b" ? "word" : "no-word" });
    else if (letter === "A") this.#add({ is: "edge", at: "begin" });
    else if (letter === "z" || letter === "Z") this.#add({ is: "edge", at: "end" });
    else this.#one(`[${this.#escape(letter)}]`);
  }

  #group(): void {
    const outside = this.#anyCase;
    let slot = -1;
    if (this.#take("?")) {
      const name = /^<([A-Za-z][A-Za-z0-9]*)>/.exec(this.#pattern.slice(this.#at));
      const flags = /^(-?)(i?)([:)])/.exec(this.#pattern.slice(this.#at));
      if (name !== null) {
        this.names.set(name[1] ?? "", (slot = ++this.groupCount));
        this.#at += name[0].length;
      } else if (flags !== null) {
        if (flags[2] === "i") this.#anyCase = flags[1] === "";
        this.#at += flags[0].length;
        if (flags[3] === ")") return; // applies until the enclosing group ends
      } else throw new SyntaxError("lookahead, lookbehind, and flags other than i are not supported");
    } else slot = ++this.groupCount;
    if (slot > 0) this.#add({ is: "save", slot: 2 * slot });
    this.#alternatives();
    if (!this.#take(")")) throw new SyntaxError("missing )");
    if (slot > 0) this.#add({ is: "save", slot: 2 * slot + 1 });
    this.#anyCase = outside;
  }

  #repeat(begin: number): void {
    const [quantifier = ""] = /^([*+?]|\{\d{1,4}(,\d{0,4})?\})/.exec(this.#pattern.slice(this.#at)) ?? [];
    if (quantifier === "") return;
    this.#at += quantifier.length;
    const lazy = this.#take("?");
    if (/^[*+?{]/.test(this.#pattern.slice(this.#at)))
      throw new SyntaxError("possessive quantifiers, and repetitions of repetitions, are not supported");
    const [min = 0, max = Infinity] = countOf(quantifier);
    if (max < min) throw new SyntaxError(`invalid number of repetitions: ${quantifier}`);
    const body = this.#steps.splice(begin);
    for (let i = 0; i < min; i++) this.#copy(body, begin);
    const fork = (inside: number, after: number): Step =>
      lazy ? { is: "fork", first: after, second: inside } : { is: "fork", first: inside, second: after };
    if (max === Infinity) {
      const again = this.#steps.length;
      this.#add(fork(again + 1, again + body.length + 2));
      this.#copy(body, begin);
      this.#add({ is: "jump", to: again });
    } else {
      const end = this.#steps.length + (max - min) * (body.length + 1);
      for (let i = min; i < max; i++) {
        this.#add(fork(this.#steps.length + 1, end));
        this.#copy(body, begin);
      }
    }
  }

  /** Steps refer to each other by index, so the copies are shifted. */
  #copy(body: readonly Step[], from: number): void {
    const by = this.#steps.length - from;
    for (const step of body) this.#add(moved(step, by));
  }

  #insert(at: number, step: Step): void {
    const after = this.#steps.splice(at);
    this.#add(step);
    this.#copy(after, at);
  }

  #one(source: string): void {
    const test = new RegExp(`^(?:${source})$`, this.#anyCase ? "iu" : "u");
    this.#add({ is: "one", test: (character) => test.test(character) });
  }

  #class(): string {
    let source = this.#take("^") ? "^" : "";
    for (let first = true; first || !this.#sees("]"); first = false) {
      const character = this.#next();
      if (character === "[" || (character === "&" && this.#sees("&")))
        throw new SyntaxError("nested character classes are not supported");
      const isRange = character === "-" && !first && !this.#sees("]");
      source += isRange ? "-" : character === "\\" ? this.#escape(this.#next()) : literal(character);
    }
    this.#at++;
    return `[${source}]`;
  }

  /** Translates a Java escape sequence into JavaScript syntax that is valid inside a character class. */
  #escape(letter: string): string {
    if (/^[dDwWsStnrf]$/.test(letter)) return `\\${letter}`;
    if (letter === "x" || letter === "u") {
      const [digits = ""] =
        (letter === "x" ? /^[0-9a-fA-F]{2}/ : /^[0-9a-fA-F]{4}/).exec(this.#pattern.slice(this.#at)) ?? [];
      if (digits === "") throw new SyntaxError(`invalid escape: \\${letter}`);
      this.#at += digits.length;
      return `\\u{${digits}}`;
    }
    if (letter === "p") {
      const [whole = "", name = ""] = /^\{(?:Is)?(\w+)\}/.exec(this.#pattern.slice(this.#at)) ?? [];
      this.#at += whole.length;
      return POSIX[name] === undefined ? `\\p{${name}}` : `${POSIX[name]}`;
    }
    if (/^[1-9k]$/.test(letter)) throw new SyntaxError("back references are not supported");
    if (/^[A-Za-z0-9]$/.test(letter)) throw new SyntaxError(`invalid escape: \\${letter}`);
    return literal(letter);
  }

  #sees(text: string): boolean {
    return this.#pattern.startsWith(text, this.#at);
  }

  #take(text: string): boolean {
    if (!this.#sees(text)) return false;
    this.#at += text.length;
    return true;
  }

  #next(): string {
    const code = this.#pattern.codePointAt(this.#at);
    if (code === undefined) throw new SyntaxError("unexpected end");
    const character = String.fromCodePoint(code);
    this.#at += character.length;
    return character;
  }
}

function literal(character: string): string {
  return `\\u{${(character.codePointAt(0) ?? 0).toString(16)}}`;
}

function moved(step: Step, by: number): Step {
  if (step.is === "fork") return { ...step, first: step.first + by, second: step.second + by };
  return step.is === "jump" ? { ...step, to: step.to + by } : step;
}

function countOf(quantifier: string): readonly number[] {
  if (quantifier === "?") return [0, 1];
  if (quantifier === "*" || quantifier === "+") return [quantifier === "+" ? 1 : 0];
  const [min = "", max] = quantifier.slice(1, -1).split(",");
  return max === "" ? [Number(min)] : [Number(min), Number(max ?? min)];
}

function isAt(edge: "begin" | "end" | "word" | "no-word", text: readonly string[], at: number): boolean {
  if (edge === "begin") return at === 0;
  if (edge === "end") return at === text.length || (at === text.length - 1 && text[at] === "\n");
  const isWord = (index: number) => /^\w$/.test(text[index] ?? " ");
  return (isWord(at - 1) !== isWord(at)) === (edge === "word");
}
