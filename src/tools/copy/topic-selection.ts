/**
 * Matches topics against --topic and --exclude. Performs no I/O.
 *
 * A valid topic name is matched literally, including its dots. Any other value is a Java regular expression that must
 * match the whole name, as in MirrorMaker.
 */
import { UsageError } from "../../client/cluster/errors.js";
import { isError } from "../../platform/base/cross-realm-type-checks.js";
import { someNames } from "../../platform/format/lists.js";
import { quoted } from "../../platform/format/shell-quoting.js";
import { LinearRegex } from "../../protocol/security/linear-regex.js";

export const isPattern = (word: string): boolean => /[^\w.-]/.test(word);

/** The words between commas. A comma within braces, as in `v\d{1,3}`, belongs to its pattern. */
export function topicWords(text: string): readonly string[] {
  return text.split(/,(?!\d*\})/).flatMap((word) => word.trim() || []);
}

/** Matches the topics of coordinators, and the internal topics of other Kafka distributions. */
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

  /** @param topics null selects all non-internal topics @throws UsageError for an invalid pattern */
  constructor(topics: readonly string[] | null, excluded: readonly string[] = []) {
    const words = [...new Set(topics)];
    this.#isAll = topics === null;
    this.#patterns = words.filter(isPattern).map((word) => matcherOf("--topic", word));
    this.#excluded = [...new Set(excluded)].map((word) => matcherOf("--exclude", word));
    this.names = words.filter((word) => !isPattern(word) && !this.#isExcluded(word));
  }

  /** Whether the selection can match topics that are created later. */
  get isOpen(): boolean {
    return this.#isAll || this.#patterns.length > 0;
  }

  /** An internal topic is selected only by its exact name. */
  includes(name: string): boolean {
    if (this.names.includes(name)) return true;
    if (isInternal(name) || this.#isExcluded(name)) return false;
    return this.#isAll || this.#patterns.some(({ matches }) => matches(name));
  }

  /** Whether a pattern or --all-topics may select a topic that begins with the prefix. */
  mayIncludePrefix(prefix: string): boolean {
    const isExcluded = this.#excluded.some(({ word }) => word.replaceAll("\\.", ".") === `${prefix}.*`);
    return this.isOpen && !isInternal(prefix) && !isExcluded;
  }

  /** Whether the topic is neither selected nor explicitly excluded. */
  omits(name: string): boolean {
    return !this.includes(name) && !this.#isExcluded(name);
  }

  /** Returns a message for each --topic pattern that matches no existing topic. */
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

  /** Warns about likely mistakes: an exclusion that matches nothing, or a `*` that is used as a shell glob. */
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

/** For listing, where a shell-style `*` is accepted as well. @throws UsageError */
export const topicMatcher = (pattern: string) => matcherOf("pattern", fromGlob(pattern) ?? pattern).matches;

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

/** Converts a name with shell-style `*` wildcards to a regular expression. Returns null for any other value. */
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
