import type { Command } from "../command.js";

/** Words that Commander parses as a request for the version or the help, even if they are a subcommand's values. */
const AMBIGUOUS = /^(-V|(-h|--help|--version)$)/;

/**
 * Attaches ambiguous values to their options, as in `--key=-Vx`, and rejects other words that only begin with `-V`.
 * Otherwise, the command would do nothing and exit with code 0.
 */
export function protectValues(command: Command, given: readonly string[]): readonly string[] {
  const words: string[] = [];
  const rest = [...given];
  for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
    if (word === "--") return [...words, word, ...rest];
    if (/^-V./s.test(word)) command.error(`error: unknown option '${word}'`, { code: "commander.unknownOption" });
    const value = awaitsValue(command, word) ? rest.shift() : undefined;
    if (value === undefined) words.push(word);
    else if (AMBIGUOUS.test(value)) words.push(word.startsWith("--") ? `${word}=${value}` : word + value);
    else words.push(word, value);
  }
  return words;
}

/** Whether the next word is this option's value. Short options may be combined, as in `-Zk`. */
function awaitsValue(command: Command, word: string): boolean {
  const named = (flag: string) => command.options.find(({ long, short }) => long === flag || short === flag);
  if (!/^-[^-]./.test(word)) return named(word)?.required === true;
  return named(word.slice(0, 2))?.isBoolean() === true && awaitsValue(command, `-${word.slice(2)}`);
}
