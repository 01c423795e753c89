/**
 * Translates command lines in the syntax of Kafka's scripts and kcat into Kontiki's syntax before they are parsed. A
 * command's own options are never translated, so a native command line keeps its meaning.
 */
import type { Command } from "../command.js";
import { ACTIONS, CONNECTION, OPTIONS } from "./option-translation-table.js";
import { protectValues } from "./protect-values.js";
import type { Instead, Rule } from "./translation-rule-types.js";

/** Options that Kafka's scripts accept before their subcommand. */
const LEADING = /^(-b|-F|--bootstrap|--bootstrap-server|--command-config|--profile)(=|$)/;

/** Reports an error for a known option that has no exact equivalent. @param words the arguments after `kontiki` */
export function inOurWords(program: Command, words: readonly string[]): readonly string[] {
  let [command, rest] = [program, words];
  const path: string[] = [];
  const typed: string[] = [];
  while (command.subcommands().length > 0) {
    const step = subcommandIn(command, path.join(" "), rest);
    if (step === null) return [...typed, ...protectValues(command, rest)];
    [command, rest] = [step.command, step.rest];
    path.push(command.name());
    if (!step.isDefault) typed.push(command.name());
  }
  const connects = command.options.some(({ long }) => long === "--bootstrap");
  const ours = translated(command, { ...(connects && CONNECTION), ...OPTIONS[path.join(" ")] }, rest);
  return [...typed, ...protectValues(command, ours)];
}

interface Step {
  readonly command: Command;
  readonly rest: readonly string[];
  readonly isDefault?: true;
}

/** Selects a subcommand by its name or by an action option such as `--create`, falling back to the default. */
function subcommandIn(group: Command, path: string, words: readonly string[]): Step | null {
  const named = (name: string | undefined) => group.subcommands().find((one) => one.name() === name);
  const without = (at: number) => words.filter((_, i) => i !== at);
  let first = 0;
  while (LEADING.test(words[first] ?? "")) first += words[first]?.includes("=") ? 1 : 2;
  const typed = named(words[first]);
  if (typed !== undefined) return { command: typed, rest: without(first) };
  if (!(words[first] ?? "-").startsWith("-")) return null;

  const actions = new Map(Object.entries(ACTIONS[path] ?? {}));
  const [flag, other] = words.filter((word) => actions.has(word));
  if (other !== undefined) group.error(`error: ${flag} and ${other} are separate commands: specify only one`);
  if (flag === undefined) {
    // In kcat, -G implies -C. Without -G, -C or -P, kcat guesses the mode from its input, which is not supported.
    const consumer = path === "" && words.includes("-G") ? named("consume") : undefined;
    if (consumer !== undefined) return { command: consumer, rest: words };
    if (path === "" && words.includes("-t")) group.error("error: -t requires -C to consume, or -P to produce");
    const command = group.defaultSubcommand();
    return command === null ? null : { command, rest: words, isDefault: true };
  }
  // Without --topic, `kontiki groups delete` would delete the whole group.
  if (flag === "--delete-offsets" && !words.some((word) => splitOption(word)[0] === "--topic"))
    group.error("error: --delete-offsets requires --topic");
  const action = actions.get(flag);
  if (typeof action === "object") return reject(group, flag, action);
  const command = named(action);
  return command === undefined ? null : { command, rest: without(words.indexOf(flag)) };
}

function translated(command: Command, rules: Readonly<Record<string, Rule>>, given: readonly string[]): string[] {
  const words: string[] = [];
  const operands: string[] = [];
  const rest = [...given];
  for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
    if (word === "--") return [...words, "--", ...operands, ...rest];
    const [flag, attached] = splitOption(word);
    const own = command.options.find(({ long, short }) => long === flag || short === flag);
    const rule = own === undefined && flag.startsWith("-") ? rules[flag] : undefined;
    if (rule === undefined) {
      words.push(word, ...(own?.required === true && attached === null ? rest.splice(0, 1) : []));
    } else if ("instead" in rule) {
      reject(command, flag, rule);
    } else if ("flag" in rule) {
      if (attached !== null && flag.startsWith("--")) command.error(`error: option '${flag}' takes no value`);
      if (attached !== null) rest.unshift(`-${attached}`); // short options may be combined, as in kcat's -Ceq
      words.push(...rule.flag);
    } else {
      const isLeftOut = "valued" in rule && rule.usual !== undefined && (rest[0] ?? "-").startsWith("-");
      const value = attached ?? (isLeftOut ? rule.usual : rest.shift());
      if (value === undefined) command.error(`error: option '${flag}' argument missing`);
      const ours = "valued" in rule ? rule.valued(value, given) : null;
      if (ours === null) operands.push(value);
      else if ("instead" in ours) reject(command, flag, ours);
      else words.push(...ours);
    }
  }
  return operands.length === 0 ? words : [...words, "--", ...operands];
}

/** Splits `--name=value` and `-nvalue` into the option and its value. */
function splitOption(word: string): readonly [flag: string, attached: string | null] {
  const [, flag, attached] = /^(--[^=]+)=([^]*)$/.exec(word) ?? /^(-[a-zA-Z])([^]+)$/.exec(word) ?? [];
  return [flag ?? word, attached ?? null];
}

function reject(command: Command, flag: string, { instead }: Instead): never {
  return command.error(`error: unknown option '${flag}': ${instead}`);
}
