/**
 * Decides which topics --topic and --exclude mean. Pure.
 *
 * A word that a topic could be called is that name, dots included. Any other is a regular expression of Java that must match the whole name, as with MirrorMaker.
 */
import { UsageError } from "../../client/cluster/errors.js";
import { isError } from "../../platform/base/realm.js";
import { someNames } from "../../platform/format/lists.js";
import { quoted } from "../../platform/format/shell.js";
import { LinearRegex } from "../../protocol/security/linear-regex.js";

export const isPattern = (word: string): boolean => /[^\w.-]/.test(word);

/** The words between commas. A comma within braces, as in `v\d{1,3}`, belongs to its pattern. */
export function topicWords(text: string): readonly string[] {
  return text.split(/,(?!\d*\})/).flatMap((word) => word.trim() || []);
}

/** Those of coordinators, and of other distributions' own services. */
const isInternal = (name: string) => /^(__|_confluent)/.test(name);

interface Matcher {
  readonly option: string;
  readonly word: string;
  readonly matches: (name: string) => boolean;
}

export class TopicSelection {
  /** Topics that must exist. */
  readonly names: readonly string[];
  readonly #isAll: boolean;
  readonly #patterns: readonly Matcher[];
  readonly #excluded: readonly Matcher[];

  /** @param topics null: all but the internal ones. @throws UsageError for a pattern that cannot be read */
  constructor(topics: readonly string[] | null, excluded: readonly string[] = []) {
    const words = [...new Set(topics)];
    this.#isAll = topics === null;
    this.#patterns = words.filter(isPattern).map((word) => matcherOf("--topic", word));
    this.#excluded = [...new Set(excluded)].map((word) => matcherOf("--exclude", word));
    this.names = words.filter((word) => !isPattern(word) && !this.#isExcluded(word));
  }

  /** Whether a topic that is created later can belong to it. */
  get isOpen(): boolean {
    return this.#isAll || this.#patterns.length > 0;
  }

  /** An internal topic is only taken by its name. */
  includes(name: string): boolean {
    if (this.names.includes(name)) return true;
    if (isInternal(name) || this.#isExcluded(name)) return false;
    return this.#isAll || this.#patterns.some(({ matches }) => matches(name));
  }

  /** Whether it is left out without being named by --exclude. */
  omits(name: string): boolean {
    return !this.includes(name) && !this.#isExcluded(name);
  }

  /** A sentence for each pattern of --topic that matches none of these. */
  unmatched(existing: readonly string[]): readonly string[] {
    const usual = existing.filter((name) => !isInternal(name));
    return this.#patterns
      .filter(({ matches }) => !usual.some(matches))
      .map((one) => {
        const internal = existing.filter(one.matches);
        if (internal.length === 0) return noMatch(one, usual);
        return `${typed(one)} matches only internal topics, which must be selected by exact name: ${someNames(internal)}`;
      });
  }

  /** A sentence for each word that is probably a mistake: an exclusion without effect, or a `*` as the shell means it. */
  doubts(existing: readonly string[]): readonly string[] {
    const usual = existing.filter((name) => !isInternal(name));
    const idle = this.#excluded.filter(({ matches }) => !existing.some(matches));
    const narrow = [...this.#patterns, ...this.#excluded].filter(({ matches }) => usual.some(matches));
    return [
      ...idle.map((one) => noMatch(one, usual)),
      ...narrow.flatMap((one) => {
        const missed = missedAsGlob(one, usual);
        return missed.length === 0 ? [] : `${typed(one)} does not match ${someNames(missed)}${globAdvice(one.word)}`;
      }),
    ];
  }

  excludesAny(existing: readonly string[]): boolean {
    return existing.some((name) => this.#isExcluded(name));
  }

  #isExcluded(name: string): boolean {
    return this.#excluded.some(({ matches }) => matches(name));
  }
}

function matcherOf(option: string, word: string): Matcher {
  if (!isPattern(word)) return { option, word, matches: (name) => name === word };
  try {
    const pattern = new LinearRegex(word);
    return { option, word, matches: (name) => pattern.find(Array.from(name), 0, true) !== null };
  } catch (error) {
    if (!isError(error) || error.name !== "SyntaxError") throw error;
    throw new UsageError(`${typed({ option, word })}: ${error.message}${globAdvice(word)}`);
  }
}

const typed = ({ option, word }: Omit<Matcher, "matches">) => `${option} ${quoted(word)}`;

function noMatch(one: Matcher, existing: readonly string[]): string {
  const advice = missedAsGlob(one, existing).length > 0 ? globAdvice(one.word) : "";
  return `${typed(one)} matches no topic that this user is authorized to describe${advice}`;
}

/** The pattern for a name with the shell's `*` in it; null for any other word. */
function fromGlob(word: string): string | null {
  const pattern = word.replace(/\.?\*+/g, ".*");
  return /^[\w.*-]+$/.test(word) && pattern !== word ? pattern : null;
}

function missedAsGlob({ option, word, matches }: Matcher, existing: readonly string[]): readonly string[] {
  const meant = fromGlob(word);
  return meant === null ? [] : existing.filter(matcherOf(option, meant).matches).filter((name) => !matches(name));
}

function globAdvice(word: string): string {
  const meant = fromGlob(word);
  return meant === null ? "" : `; a pattern is a regular expression: write ${quoted(meant)}`;
}
