/**
 * Determines the valid completions at the cursor from the command definitions. A value's kind is inferred from its
 * choices or its name (`<file>`, `<dir>`, `--topic`, `<group>`), so new commands need no changes here.
 */
import type { Argument, Command, Option } from "../command.js";
import type { Reader } from "../../tools/common/parse-option-values.js";

export interface Candidate {
  readonly word: string;
  readonly description?: string;
}

export type Expected =
  | { readonly kind: "words"; readonly candidates: readonly Candidate[] }
  | { readonly kind: "files" | "folders" | "topics" | "groups" | "subjects" | "profiles" };

export interface CursorContext {
  readonly expected: Expected;
  /** The part of the current word that precedes the value, such as `--topic=`. */
  readonly prefix: string;
  /** Option values from the command line, the environment or defaults, keyed by attribute name. */
  readonly values: ReadonlyMap<string, string>;
  /** Only the option values given on the command line. */
  readonly given: ReadonlyMap<string, string>;
}

const NOTHING: Expected = { kind: "words", candidates: [] };

/** @param words the words after the program name, ending with the word at the cursor */
export function cursorContext(
  program: Command,
  words: readonly string[],
  environment: { readonly [name: string]: string | undefined },
): CursorContext {
  const isHelp = words.length > 1 && words[0] === "help";
  const given = new Map<string, string>();
  let command = program;
  let pending: Option | undefined;
  let hasOptions = true;
  let position = 0;
  for (const word of words.slice(isHelp ? 1 : 0, -1)) {
    const below = position === 0 ? command.subcommands().find((one) => one.name() === word) : undefined;
    if (pending?.optional === true && word.startsWith("-")) pending = undefined;
    if (pending !== undefined) {
      given.set(pending.attributeName(), word);
      pending = undefined;
    } else if (hasOptions && word === "--") hasOptions = false;
    else if (hasOptions && /^-./.test(word)) {
      const { option, value } = optionIn(command, word);
      if (option !== undefined && value !== undefined) given.set(option.attributeName(), value);
      else if (option?.required === true || option?.optional === true) pending = option;
    } else if (below !== undefined) command = below;
    else position++;
  }

  const values = new Map([...presetValues(command, environment), ...given]);
  const current = words.at(-1) ?? "";
  const at = (expected: Expected, prefix = ""): CursorContext => ({ expected, prefix, values, given });
  if (pending !== undefined && (pending.required || !current.startsWith("-"))) return at(valuesOfOption(pending));
  if (hasOptions && current.startsWith("-")) {
    const { option, value } = optionIn(command, current);
    if (option === undefined || value === undefined) return at(optionsOf(command));
    return at(valuesOfOption(option), current.slice(0, current.length - value.length));
  }
  if (command.commands.length > 0) return at(position === 0 ? commandsOf(command) : NOTHING);
  if (isHelp) return at(NOTHING);
  const last = command.registeredArguments.at(-1);
  const argument = command.registeredArguments[position] ?? (last?.variadic === true ? last : undefined);
  if (argument !== undefined) return at(valuesOfArgument(command, argument));
  return at(hasOptions ? optionsOf(command) : NOTHING);
}

function optionIn(command: Command, word: string): { option: Option | undefined; value: string | undefined } {
  const [, flag = word, value] = /^(--[^=]+)=(.*)$/s.exec(word) ?? [];
  return { option: command.options.find((one) => one.long === flag || one.short === flag), value };
}

function presetValues(command: Command, environment: { readonly [name: string]: string | undefined }) {
  return command.options.flatMap((one) => {
    const value: unknown = environment[one.envVar ?? ""] ?? one.defaultValue;
    return typeof value === "string" ? [[one.attributeName(), value] as const] : [];
  });
}

/** The first clause of a help text. */
const brief = (text: string): string => text.split(/[;\n]|\.\s| \(default/, 1)[0] ?? "";

function commandsOf(command: Command): Expected {
  const help = command.createHelp();
  const candidates = help
    .visibleCommands(command)
    .map((one) => ({ word: one.name(), description: brief(help.subcommandDescription(one)) }));
  return { kind: "words", candidates };
}

function optionsOf(command: Command): Expected {
  const candidates = command
    .createHelp()
    .visibleOptions(command)
    .flatMap(({ short, long, description }) =>
      [short, long].flatMap((word) => (word?.startsWith("--") ? [{ word, description: brief(description) }] : [])),
    );
  return { kind: "words", candidates };
}

function choicesOf({ argChoices, parseArg }: Option | Argument): Expected | null {
  // Commander stores the parser unwrapped, so its `words` are still attached.
  const words = argChoices ?? (parseArg as Reader<unknown> | undefined)?.words;
  return words === undefined ? null : { kind: "words", candidates: words.map((word) => ({ word })) };
}

function namesFor(name: string): Expected | null {
  if (/^topics?$/.test(name)) return { kind: "topics" };
  if (/^groups?$/.test(name)) return { kind: "groups" };
  if (name === "profile") return { kind: "profiles" };
  if (name === "subject") return { kind: "subjects" };
  if (/^files?$/.test(name)) return { kind: "files" };
  return name === "dir" ? { kind: "folders" } : null;
}

function valuesOfOption(option: Option): Expected {
  const placeholder = /[<[]([a-z]+)/.exec(option.flags)?.[1]?.replace(/^path$/, "file") ?? "";
  return choicesOf(option) ?? namesFor(option.name()) ?? namesFor(placeholder) ?? NOTHING;
}

function valuesOfArgument(command: Command, argument: Argument): Expected {
  const isOfParent = argument.name() === "name" && command.name() !== "create"; // as in `topics delete <name>`
  return choicesOf(argument) ?? namesFor(isOfParent ? (command.parent?.name() ?? "") : argument.name()) ?? NOTHING;
}
